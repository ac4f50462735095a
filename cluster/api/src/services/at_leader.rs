//! The way of an operator's change to the leader, which decides it.

use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, LeaderEndpoint, RequestKind};
use jam_engine::net::peers::{classify, is_forwarded};
use jam_proto::wire::v1::cluster_client::ClusterClient;
use tokio::time::Instant;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};

use super::cluster::ClusterService;

const TIMEOUT: Duration = Duration::from_secs(5);
const OLDER_LEADER: &str =
    "the leader runs an older build, which does not know this command; upgrade all nodes first";

impl ClusterService {
    /// Serves a request `here` if this node leads or another node has passed it on, and asks the
    /// leader `there` otherwise. It may be served more than once.
    pub(super) async fn at_leader<Asked: Clone, Reply, Here, There>(
        &self,
        request: Request<Asked>,
        here: impl Fn(Asked) -> Here,
        there: impl Fn(ClusterClient<Channel>, Request<Asked>) -> There,
    ) -> Result<Response<Reply>, Status>
    where
        Here: Future<Output = Result<Reply, ApiError>>,
        There: Future<Output = Result<Response<Reply>, Status>>,
    {
        if is_forwarded(&request) {
            return Ok(Response::new(here(request.into_inner()).await?));
        }
        let (asked, here, there) = (&request.into_inner(), &here, &there);
        let attempt = |leader| async move {
            let Leader::There(LeaderEndpoint { channel, .. }) = leader else {
                return here(asked.clone()).await;
            };
            let request = self.forwarder.links().request(asked.clone());
            let reply = there(ClusterClient::new(channel), request).await;
            reply.map(Response::into_inner).map_err(|status| match status.code() {
                Code::Unimplemented => ApiError::Invalid(OLDER_LEADER.to_owned()),
                _ => classify(&status),
            })
        };
        let deadline = Instant::now() + TIMEOUT;
        Ok(Response::new(self.forwarder.at_leader(RequestKind::Edit, deadline, attempt).await?))
    }
}
