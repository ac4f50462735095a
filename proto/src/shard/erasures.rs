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

impl Shard {
    /// A number that rises with each log entry that erases somebody's data.
    pub fn erasures(&self) -> u64 {
        let playlists = self.features.playlists.trash.erasures;
        self.core.people.forgotten().saturating_add(playlists).saturating_add(self.other_erasures)
    }

    pub(super) fn erasable(&self, entry: &log::LogEntry) -> Erasable {
        Erasable {
            level: self.core.level,
            rooms: self.core.rooms.len(),
            trash: self.features.playlists.trash.all.lists.clone(),
            is_deletion: entry.op.as_ref().is_some_and(|op| self.is_new_deletion(op)),
        }
    }

    pub(super) fn count_erasure(&mut self, before: &Erasable, outcome: &Outcome) {
        let is_deleted = before.is_deletion && matches!(Answer::from_outcome(outcome), Some(Ok(_)));
        let is_room_closed = self.core.rooms.len() < before.rooms;
        // The log of an earlier run may hold erasures that its level did not count, and the
        // readable addresses of stations that are over.
        let is_upgraded =
            before.level < FeatureLevel::PRIVATE && self.epoch.term > 1 && before.rooms > 0;
        if is_deleted || is_room_closed || is_upgraded || self.has_left_trash(&before.trash) {
            self.other_erasures = self.other_erasures.saturating_add(1);
        }
    }

    /// Whether one of these deleted playlists is gone now, and was not restored.
    fn has_left_trash(&self, before: &OrdMap<u64, Deleted>) -> bool {
        let playlists = &self.features.playlists;
        let now = &playlists.trash.all.lists;
        if before.is_empty() || before.ptr_eq(now) {
            return false;
        }

        let mut left = before.iter().filter(|(revision, _)| !now.contains_key(*revision));
        left.any(|(_, deleted)| !playlists.lists.contains_key(&deleted.list.id))
    }

    /// Whether an operation deletes data of a feature, and is not the repeat of a request.
    fn is_new_deletion(&self, op: &Op) -> bool {
        match op {
            Op::Library(change) => {
                let is_new = |caller| self.answer_to(caller).is_none();
                change.kind.as_ref().is_some_and(is_deletion)
                    && change.caller.as_ref().is_none_or(is_new)
            }
            Op::Plays(change) => matches!(change.kind, Some(plays_change::Kind::Fold(_))),
            _ => false,
        }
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
