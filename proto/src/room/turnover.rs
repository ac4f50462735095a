//! What a room tells its shard of entries that came and went, so that the shard can count without looking at queues.

use super::Room;
use crate::event::Entry;
use crate::ids::{PersonId, TrackId};

/// Entries that came to be queued or remembered, and those that are so no longer.
#[derive(Debug, Default)]
pub(crate) struct Turnover {
    pub came: Vec<Usage>,
    pub gone: Vec<Usage>,
}

/// What is counted of one entry.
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
    /// Of each entry that is queued, current or remembered.
    pub(crate) fn usages(&self) -> impl Iterator<Item = Usage> {
        let known = self.history().chain(self.current()).map(Entry::usage);
        known.chain(self.upcoming.iter().map(|entry| entry.usage()))
    }
}
