//! For operators: the songs that are lost, and to say that one is.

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
    /// Answers here, or has the leader answer: only the leader knows what all the others said.
    pub(super) async fn lost_songs_at_leader(
        &self,
        request: LostSongsRequest,
    ) -> Result<LostSongsReply, ApiError> {
        // To mark a song twice does nothing.
        let kind = if request.mark.is_empty() { RequestKind::Read } else { RequestKind::Edit };
        let asked = self.forwarder.at_leader(kind, Instant::now() + TIMEOUT, |leader| {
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
        asked.await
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
