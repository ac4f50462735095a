//! Reports the entries that a room added and dropped, so that its shard can keep counts without
//! scanning queues.

use super::Room;
use crate::event::Entry;
use crate::ids::{PersonId, TrackId};

/// The entries that were added to a room, and those that are no longer in its queue or history.
#[derive(Debug, Default)]
pub(crate) struct Turnover {
    pub added: Vec<Usage>,
    pub dropped: Vec<Usage>,
}

/// The properties of an entry that the shard counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Usage {
    pub track: TrackId,
    /// Who added it, if they had logged in.
    pub person: Option<PersonId>,
}

impl Entry {
    pub(super) fn usage(&self) -> Usage {
        Usage { track: self.track, person: self.added_by.id() }
    }
}

impl Room {
    /// Returns the usage of the current entry and of each entry in the history and the queue.
    pub(crate) fn usages(&self) -> impl Iterator<Item = Usage> {
        let outside_queue = self.history().chain(self.current()).map(Entry::usage);
        outside_queue.chain(self.upcoming.iter().map(|entry| entry.usage()))
    }
}
