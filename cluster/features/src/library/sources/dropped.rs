//! Sources whose folder is no longer configured on any node.

use std::collections::BTreeSet;

use jam_engine::error::api_error::ApiError;
use jam_engine::task::poll;
use jam_proto::library::{Source, SourceId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::SetSource;
use jam_proto::wire::log::v1::folder_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;

use super::Sources;
use super::batch::folder_change;
use super::claim::{reading_node, release};
use super::folder::Folder;
use super::monitor::INTERVAL;
use crate::changes::NO_CALLER;

impl Sources {
    /// Keeps dropping the sources that are not configured. Also scans again when a source becomes
    /// absent, since its songs may be in another folder.
    pub(super) async fn watch_unconfigured(&self) {
        let mut known = BTreeSet::new();
        loop {
            poll::pause(INTERVAL).await;
            if let Err(error) = self.drop_unconfigured().await {
                tracing::debug!(%error, "could not mark a source as dropped");
            }

            let absent = self.absent_sources(&self.changes.group.read(Shard::clone));
            if !absent.is_subset(&known) {
                for folder in self.folders.iter().filter(|folder| folder.server.is_none()) {
                    folder.request_scan();
                }
            }
            known = absent;
        }
    }

    /// Drops the sources that this node read before it was restarted without their flags.
    pub async fn drop_unconfigured(&self) -> Result<(), ApiError> {
        if self.drops(&self.changes.group.read(Shard::clone)).is_empty() {
            return Ok(());
        }

        for drop in self.drops(&self.changes.current().await?) {
            self.changes.propose(drop).await?;
        }
        Ok(())
    }

    /// Forgets the absent sources that have nothing left, as after a rename.
    pub(super) async fn retire_vacated(&self) -> Result<(), ApiError> {
        let state = self.changes.group.read(Shard::clone);
        for source in self.absent_sources(&state) {
            let library = state.library().clone();
            if self.changes.compute(move || library.is_vacated(source)).await? {
                self.changes.propose(folder_change(NO_CALLER, Kind::Retire(source.0))).await?;
            }
        }
        Ok(())
    }

    /// The operations that drop this node's unconfigured sources, and release the orphaned ones.
    fn drops(&self, state: &Shard) -> Vec<Op> {
        let node = self.changes.group.node_id();
        let sources = || state.library().sources().map(|(_, source)| source);

        // A cluster that was recovered on a friend's machine gives it the founder's node id. Nobody
        // has dropped the founder's folders.
        let had_other_id = self.folders.iter().any(|folder| {
            let mut same = sources().filter(|source| source.is_restored && folder.reads(source));
            same.next()
                .is_some_and(|source| source.node != node && source.location == folder.location)
        });

        let unread =
            sources().filter(|source| source.node == node && self.reader_of(source).is_none());
        let drop = |source: &Source| {
            if source.is_dropped || source.is_restored && self.folders.is_empty() {
                None
            } else if source.is_restored && had_other_id {
                Some(release(source))
            } else {
                let name = source.name.clone();
                let set = SetSource { name, node, online: false, if_node: Some(node) };
                Some(folder_change(NO_CALLER, Kind::Drop(set)))
            }
        };

        let node_ids =
            Vec::from_iter(self.changes.group.status().members.iter().map(|it| it.node_id));
        let is_read_here = |source: &Source| self.folders.iter().any(|folder| folder.reads(source));
        let orphans =
            sources().filter(|source| is_orphan(source, &node_ids) && !is_read_here(source));

        unread.filter_map(drop).chain(orphans.map(release)).collect()
    }

    /// The folder of one of this node's sources, also while that is offline.
    pub(super) fn reader_of(&self, source: &Source) -> Option<&Folder> {
        let is_own = source.node == self.changes.group.node_id();
        self.folders.iter().find(|folder| is_own && folder.reads(source))
    }

    /// The sources that were dropped or forgotten, or whose node has left the cluster. Their songs
    /// may turn up in any folder.
    pub(super) fn absent_sources(&self, state: &Shard) -> BTreeSet<SourceId> {
        let members = self.changes.group.status().members;
        let has_left = |node| !members.is_empty() && members.iter().all(|it| it.node_id != node);
        let absent = state.library().all_sources().filter(|(_, source)| {
            !source.is_online
                && self.reader_of(source).is_none()
                && (source.is_dropped || has_left(source.node))
        });
        absent.map(|(id, _)| id).collect()
    }

    /// Whether a running scan of this node may still find songs of a dropped source. With
    /// `only_renamed`, only scans of folders that were recognized as a dropped source count.
    pub fn may_find_dropped(&self, state: &Shard, only_renamed: bool) -> bool {
        let source = |id: Option<SourceId>| state.library().source(id?);
        self.folders.iter().any(|folder| {
            let scan = folder.state.borrow();
            let predecessor = source(scan.active).and_then(|active| source(active.predecessor));
            let is_renamed = predecessor.is_some_and(|old| old.is_dropped && !old.is_forgotten);
            scan.answered == 0 && (is_renamed || !only_renamed)
        })
    }
}

/// Whether a source comes from a backup, and names a node id that no member has. The next machine
/// to join gets such an id, and must not inherit the source with it.
fn is_orphan(source: &Source, node_ids: &[u64]) -> bool {
    source.is_restored
        && !node_ids.is_empty()
        && reading_node(source).is_some_and(|node| !node_ids.contains(&node))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_restored_source_of_a_missing_node_is_released() {
        for (is_restored, node, node_ids, wanted) in [
            (true, 3, &[1][..], true),
            (true, 3, &[1, 2, 3], false),
            (true, 3, &[], false),
            (true, 0, &[1], false),
            (false, 3, &[1], false),
        ] {
            let source = Source { is_restored, node, ..Source::default() };
            assert_eq!(is_orphan(&source, node_ids), wanted, "{is_restored} {node} {node_ids:?}");
        }
    }
}
