//! Raising and holding the cluster's feature level on request.

use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, LeaderEndpoint, RequestKind};
use jam_engine::group::shard::RaiseError;
use jam_engine::net::peers::{classify, is_forwarded};
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{HoldLevelReply, HoldLevelRequest, RaiseLevelReply, RaiseLevelRequest};
use tokio::time::Instant;
use tonic::{Request, Response, Status};

use super::cluster::ClusterService;

const RAISE_TIMEOUT: Duration = Duration::from_secs(8);

impl ClusterService {
    /// Raises the level here if this node leads, and otherwise at the leader. It is idempotent.
    pub(super) async fn raise_at_leader(
        &self,
        request: Request<RaiseLevelRequest>,
    ) -> Result<Response<RaiseLevelReply>, Status> {
        let force = request.get_ref().force;
        if is_forwarded(&request) {
            return Ok(Response::new(self.raise_here(force).await?));
        }

        let attempt = |leader| async move {
            match leader {
                Leader::Here => self.raise_here(force).await,
                Leader::There(LeaderEndpoint { channel, .. }) => {
                    let request = self.forwarder.links().request(RaiseLevelRequest { force });
                    let reply = ClusterClient::new(channel).raise_level(request).await;
                    reply.map(Response::into_inner).map_err(|status| classify(&status))
                }
            }
        };
        let deadline = Instant::now() + RAISE_TIMEOUT;
        let reply = self.forwarder.at_leader(RequestKind::Read, deadline, attempt).await?;
        Ok(Response::new(reply))
    }

    async fn raise_here(&self, force: bool) -> Result<RaiseLevelReply, ApiError> {
        match self.group.raise_level(force).await {
            Ok(level) => Ok(RaiseLevelReply { level: level.0 }),
            Err(RaiseError::Held(held)) => Err(ApiError::LevelHeld(held.to_string())),
            Err(RaiseError::Backup(why)) => Err(ApiError::LevelHeld(why)),
            // If the outcome is unknown, the next attempt finds it out.
            Err(RaiseError::Propose(error)) => Err(error.into()),
        }
    }

    /// Holds the level here if this node leads, and otherwise at the leader. It is idempotent.
    pub(super) async fn hold_at_leader(
        &self,
        request: Request<HoldLevelRequest>,
    ) -> Result<Response<HoldLevelReply>, Status> {
        let here = |_| self.hold_here();
        self.at_leader(
            request,
            here,
            |mut leader, input| async move { leader.hold_level(input).await },
        )
        .await
    }

    async fn hold_here(&self) -> Result<HoldLevelReply, ApiError> {
        let level = self.group.hold_level(true).await?;
        tracing::info!(%level, "an operator holds the feature level");
        Ok(HoldLevelReply { level: level.0 })
    }
}
