//! Routes an operator's change to the leader, which decides on it.

use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, LeaderEndpoint, RequestKind};
use jam_engine::net::peers::{classify, is_forwarded};
use jam_proto::wire::v1::cluster_client::ClusterClient;
use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::cluster::ClusterService;

const TIMEOUT: Duration = Duration::from_secs(5);

impl ClusterService {
    /// Calls `here` if this node leads or another node has forwarded the request. Otherwise calls
    /// `there` with a client of the leader. The request may be served more than once.
    pub(super) async fn at_leader<Input: Clone, Reply, Here, There>(
        &self,
        request: Request<Input>,
        here: impl Fn(Input) -> Here,
        there: impl Fn(ClusterClient<Channel>, Request<Input>) -> There,
    ) -> Result<Response<Reply>, Status>
    where
        Here: Future<Output = Result<Reply, ApiError>>,
        There: Future<Output = Result<Response<Reply>, Status>>,
    {
        if is_forwarded(&request) {
            let reply = here(request.into_inner()).await?;
            return Ok(Response::new(reply));
        }

        // Each attempt captures only references, so that there can be several.
        let message = &request.into_inner();
        let here = &here;
        let there = &there;
        let attempt = |leader| async move {
            let Leader::There(LeaderEndpoint { channel, .. }) = leader else {
                return here(message.clone()).await;
            };

            let request = self.forwarder.links().request(message.clone());
            let reply = there(ClusterClient::new(channel), request).await;
            reply.map(Response::into_inner).map_err(|status| classify(&status))
        };

        let deadline = Instant::now() + TIMEOUT;
        let reply = self.forwarder.at_leader(RequestKind::Edit, deadline, attempt).await?;
        Ok(Response::new(reply))
    }
}
