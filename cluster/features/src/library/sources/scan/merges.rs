//! After a scan, merges the songs that are in the catalog twice because they have moved.

use std::collections::BTreeSet;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::{Library, SourceId};
use jam_proto::shard::Shard;

use super::Scan;
use crate::library::sources::identity;

/// What the last search for merges has seen.
pub(super) struct MergeSearch {
    library: Library,
    /// The number of batches that the scanned source had.
    batches: u64,
    absent_sources: BTreeSet<SourceId>,
}

impl Scan<'_> {
    /// Commits the merges of moved songs. `last` records the previous search, so that none is made
    /// while this source and the set of absent ones are unchanged.
    pub(super) async fn merge(&mut self, last: &mut Option<MergeSearch>) -> Result<(), ApiError> {
        let state = self.changes.group.read(Shard::clone);
        let absent_sources = self.sources.absent_sources(&state);
        if let Some(last) = last
            && last.batches == self.batch.number()
            && last.absent_sources == absent_sources
        {
            return Ok(());
        }

        let earlier = last.take().map(|last| last.library).unwrap_or_default();
        let library = state.library().clone();
        let find = move || identity::merges_since(state.library(), &earlier);
        for merge in self.changes.compute(find).await? {
            self.batch.merge(merge).await?;
        }
        self.batch.commit().await?;

        self.sources
            .merge_doubles(self.folder, self.source, &absent_sources, &mut self.batch)
            .await?;
        *last = Some(MergeSearch { library, batches: self.batch.number(), absent_sources });
        Ok(())
    }
}
