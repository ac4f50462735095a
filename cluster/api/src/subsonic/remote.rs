//! What a node remembers of an app that controls a room. It is not replicated: another node starts
//! from the room's queue.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jam_people::Requester;
use jam_proto::event::Entry;
use jam_proto::ids::{EntryId, RoomCode, SessionId};
use jam_proto::limits::QUEUE_ENTRIES_MAX;
use jam_proto::people::Actor;
use lru::LruCache;
use tokio::time::Instant;

const REMOTES_MAX: NonZeroUsize = NonZeroUsize::new(256).expect("not zero");
/// An app stays with its room for so long after its last request, whatever happens in the person's
/// other rooms.
const CHOICE_LIFETIME: Duration = Duration::from_secs(600);

/// An app's edits hold the lock, so that a retry sees what the first attempt did.
type Locked = Arc<tokio::sync::Mutex<Remote>>;

/// By the device that an app password stands for.
pub(super) struct Remotes(Mutex<LruCache<[u8; 16], Locked>>);

#[derive(Default)]
pub(super) struct Remote {
    /// The session of its commands, and the last number.
    pub session: Option<(SessionId, u64)>,
    room: Option<(RoomCode, Instant)>,
    /// The jukebox's list as the app knows it. Its indexes stay valid while the queue moves on.
    pub list: Vec<Entry>,
    /// The entries that it queued through the jukebox.
    pub own: BTreeSet<EntryId>,
}

impl Default for Remotes {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(REMOTES_MAX)))
    }
}

impl Remotes {
    pub fn of(&self, who: &Requester) -> Locked {
        let Actor::Device(device) = who.actor() else { return Locked::default() };
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.get_or_insert(device.0, Locked::default).clone()
    }
}

impl Remote {
    pub fn chosen(&self) -> Option<&RoomCode> {
        self.room.as_ref().filter(|(_, at)| at.elapsed() < CHOICE_LIFETIME).map(|(code, _)| code)
    }

    pub fn choose(&mut self, code: &RoomCode) {
        if self.room.as_ref().is_none_or(|(known, _)| known != code) {
            *self = Self { session: self.session, ..Self::default() };
        }
        self.room = Some((code.clone(), Instant::now()));
    }

    /// Appends the entries of the queue that the list lacks.
    pub fn follow(&mut self, queue: Vec<Entry>) {
        if self.list.len() > QUEUE_ENTRIES_MAX {
            self.list.clear();
        }
        self.own = queue.iter().map(|entry| entry.id).filter(|id| self.own.contains(id)).collect();
        let listed: BTreeSet<EntryId> = self.list.iter().map(|entry| entry.id).collect();
        self.list.extend(queue.into_iter().filter(|entry| !listed.contains(&entry.id)));
    }
}
