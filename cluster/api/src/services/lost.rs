//! Lets operators list the songs that are lost, and mark one as lost.

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, LeaderEndpoint, RequestKind};
use jam_engine::net::peers::classify;
use jam_proto::ids::TrackId;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{LostSongsReply, LostSongsRequest};
use jam_songs::lost;
use tokio::time::{Duration, Instant};

use super::cluster::ClusterService;

const TIMEOUT: Duration = Duration::from_secs(5);

impl ClusterService {
    /// Answers at the leader, because only the leader has the reports of all other nodes.
    pub(super) async fn lost_songs_at_leader(
        &self,
        request: LostSongsRequest,
    ) -> Result<LostSongsReply, ApiError> {
        // Marking a song twice has no effect, so the request may be retried.
        let kind = if request.mark.is_empty() { RequestKind::Read } else { RequestKind::Edit };
        let reply = self.forwarder.at_leader(kind, Instant::now() + TIMEOUT, |leader| {
            let request = request.clone();
            async move {
                match leader {
                    Leader::Here => self.lost_songs_here(request).await,
                    Leader::There(LeaderEndpoint { channel, .. }) => {
                        let request = self.forwarder.links().request(request);
                        let reply = ClusterClient::new(channel).lost_songs(request).await;
                        reply.map(tonic::Response::into_inner).map_err(|status| classify(&status))
                    }
                }
            }
        });
        reply.await
    }

    pub(super) async fn lost_songs_here(
        &self,
        request: LostSongsRequest,
    ) -> Result<LostSongsReply, ApiError> {
        let status = self.group.status();
        if status.leader != Some(status.id) {
            return Err(ApiError::NotLeader);
        }

        if !request.mark.is_empty() {
            let id = TrackId::from_wire(&request.mark)?;
            lost::mark_for_operator(&self.group, &self.blobs, &id).await?;
        }
        Ok(LostSongsReply { songs: lost::list(&self.group, &self.blobs) })
    }
}
