//! Counts the log entries that erase somebody's data. A node rewrites its files whenever the count
//! has risen, so it also learns of the erasures in a snapshot that it receives.

use imbl::OrdMap;

use super::{Answer, Outcome, Shard};
use crate::level::FeatureLevel;
use crate::playlists::trash::Deleted;
use crate::wire::log::v1 as log;
use log::log_entry::Op;
use log::{change_stations, change_subscription, library_change, plays_change, scrobbling_change};

/// What is compared after an entry, to find out whether it has erased anything.
pub(super) struct Erasable {
    level: FeatureLevel,
    rooms: usize,
    trash: OrdMap<u64, Deleted>,
    /// The entry erases something if it is accepted.
    is_deletion: bool,
}

impl Erasable {
    pub(super) fn before(shard: &Shard, entry: &log::LogEntry) -> Self {
        Self {
            level: shard.core.level,
            rooms: shard.core.rooms.len(),
            trash: shard.features.playlists.trash.all.lists.clone(),
            is_deletion: entry.op.as_ref().is_some_and(|op| is_new_deletion(shard, op)),
        }
    }

    /// Counts the entry if it has erased anything.
    pub(super) fn count(&self, shard: &mut Shard, outcome: &Outcome) {
        let is_deleted = self.is_deletion && matches!(Answer::from_outcome(outcome), Some(Ok(_)));
        let is_room_closed = shard.core.rooms.len() < self.rooms;
        // The log of an earlier run may hold erasures that its level did not count, and the
        // readable addresses of stations that are over.
        let is_upgraded =
            self.level < FeatureLevel::PRIVATE && shard.epoch.term > 1 && self.rooms > 0;
        if is_deleted || is_room_closed || is_upgraded || self.has_left_trash(shard) {
            shard.other_erasures = shard.other_erasures.saturating_add(1);
        }
    }

    /// Whether a playlist that was in the trash is gone now, and was not restored.
    fn has_left_trash(&self, shard: &Shard) -> bool {
        let playlists = &shard.features.playlists;
        let now = &playlists.trash.all.lists;
        if self.trash.is_empty() || self.trash.ptr_eq(now) {
            return false;
        }

        let mut left = self.trash.iter().filter(|(revision, _)| !now.contains_key(*revision));
        left.any(|(_, deleted)| !playlists.lists.contains_key(&deleted.list.id))
    }
}

/// Whether an operation deletes data of a feature, and is not the repeat of a request.
fn is_new_deletion(shard: &Shard, op: &Op) -> bool {
    match op {
        Op::Library(change) => {
            let is_new = |caller| shard.answer_to(caller).is_none();
            change.kind.as_ref().is_some_and(is_deletion)
                && change.caller.as_ref().is_none_or(is_new)
        }
        Op::Plays(change) => matches!(change.kind, Some(plays_change::Kind::Fold(_))),
        _ => false,
    }
}

fn is_deletion(kind: &library_change::Kind) -> bool {
    match kind {
        library_change::Kind::ChangeStations(change) => matches!(
            change.kind,
            Some(change_stations::Kind::Remove(_) | change_stations::Kind::Seal(_))
        ),
        library_change::Kind::ChangeSubscription(change) => {
            matches!(change.kind, Some(change_subscription::Kind::Remove(_)))
        }
        library_change::Kind::ChangeScrobbling(change) => {
            matches!(change.kind, Some(scrobbling_change::Kind::Remove(_)))
        }
        _ => false,
    }
}
