//! What becomes of the files that a scan can't use, and of the items whose files it has not found.

use jam_engine::error::api_error::ApiError;
use jam_proto::error_code::ErrorCode;
use jam_proto::library::ItemId;
use jam_proto::phrase;
use tokio::time::Instant;

use super::Scan;
use crate::library::sources::folder::Unindexed;
use crate::library::sources::headers::Skip;
use crate::library::sources::obstacle::Obstacle;
use crate::library::sources::root::Lane;
use crate::library::sources::unreachable::Mark;
use crate::library::sources::walk::Changed;

impl Scan<'_> {
    /// Records why a file is not indexed. If the cause may be temporary, its items are noted as
    /// unreachable instead of missing.
    pub(super) fn skip(&mut self, file: Changed, why: Skip) {
        let unindexed = match why {
            Skip::Refused(unindexed) => unindexed,
            Skip::Unreadable { path, reason } => {
                self.walk.obstacles.insert(path, Obstacle::Reading);
                self.walk.unreachable.extend(&file.items);
                Unindexed { stamp: None, reason: Some(reason) }
            }
            Skip::Unfinished => {
                self.unfinished.push(file.path.clone());
                self.walk.unreachable.extend(&file.items);
                let reason = phrase!(
                    being_written,
                    "it is still being written, and is read when it is complete"
                );
                Unindexed { stamp: None, reason: Some(reason) }
            }
        };

        // The next scan tries the file again, so its items must not be marked as missing.
        if unindexed.stamp.is_none() {
            for id in &file.items {
                self.candidates.remove(*id);
            }
        }
        self.walk.unindexed.insert(file.path, unindexed);
    }

    /// Commits as missing the items whose files the scan has not found, unless the whole folder has
    /// become unavailable.
    pub(super) async fn mark_missing(&mut self) -> Result<(), ApiError> {
        let was_present = |id: &ItemId| self.library.item(*id).is_some_and(|item| !item.is_missing);
        let gone: Vec<_> = self.candidates.remaining().filter(was_present).collect();
        if !gone.is_empty() {
            // The disk may have been unmounted during the scan.
            let probe = self.folder.root.clone().run(Lane::Scan, |root| root.probe(None));
            probe.await?.map_err(|why| ApiError::phrased(ErrorCode::Unavailable, why))?;
            self.folder.state.send_modify(|state| state.missing_since = Some(Instant::now()));
        }

        // The songs are marked as unreachable first, since a play order drops a missing song
        // without that mark.
        let expected = self.walk.unreachable.iter().chain(&gone).copied().collect();
        self.sources.mark(self.source, expected, Mark::Unreachable).await?;
        for id in gone {
            self.batch.mark_missing(id).await?;
        }
        self.batch.commit().await
    }
}
