//! Has a node copy a file that is a song of the library, so that it can be queued like an upload.

use jam_listener::error::Failure;
use jam_listener::songs::upload::{Stage, Uploaded, known};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::wire::v1::PrepareRequest;
use jam_proto::wire::v1::library_client::LibraryClient;

use super::Adding;
use crate::common::progress::SongBar;

impl Adding<'_> {
    /// Returns when a majority of the nodes has the song at this index of the plan.
    pub(super) async fn copy_hosted(
        &mut self,
        index: usize,
        bar: Option<&SongBar>,
    ) -> Result<Uploaded, Failure> {
        let request = PrepareRequest {
            room: self.target.room.to_string(),
            id: self.hosted[&index].id.clone(),
            request: format!("{}-copy-{index}", self.request_id),
            user: self.options.user()?,
        };

        // The request is repeated for as long as the node answers with its progress.
        let cluster = &mut self.target.cluster;
        cluster.allow_slow_answers();
        let track = loop {
            cluster.extend(self.options.deadline);
            let asking = cluster.ask("the copy of the song", async |node, _| {
                node.service(LibraryClient::new).prepare(request.clone()).await
            });
            let reply = asking.await?;
            let Some(preparation) = reply.preparing else { break reply.track };
            if let Some(bar) = bar {
                bar.show(Stage::Checked(preparation.percent));
            }
        };

        cluster.extend(self.options.deadline);
        let uploaded = known(cluster, TrackId::from_wire(&track)?).await?;
        uploaded.ok_or_else(|| {
            Failure::refused(ErrorCode::TrackGone, "the song's copy is gone already; try again")
        })
    }
}
