//! The state that a node keeps for an app that controls a room. It is not replicated: another node
//! starts from the room's queue.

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
/// An app stays with its room for this long after its last request, whatever happens in the
/// person's other rooms.
const CHOICE_LIFETIME: Duration = Duration::from_secs(600);

/// An app's edits hold the lock, so that a retry sees what the first attempt did.
type Locked = Arc<tokio::sync::Mutex<Remote>>;

/// The states of the most recently active apps, by the id of the device that an app password stands
/// for.
pub(super) struct Remotes(Mutex<LruCache<[u8; 16], Locked>>);

/// The state of one app that acts as a remote control.
#[derive(Default)]
pub(super) struct Remote {
    pub session: Option<Session>,
    room: Option<ChosenRoom>,
    /// The jukebox's list as the app knows it. Its indexes stay valid while the queue moves on.
    pub list: Vec<Entry>,
    /// The entries that the app queued through the jukebox.
    pub own_entries: BTreeSet<EntryId>,
}

/// The session in which an app's commands are sent.
#[derive(Clone, Copy)]
pub(super) struct Session {
    pub id: SessionId,
    /// The number of the latest command.
    pub last_number: u64,
}

/// The room that an app has used last.
struct ChosenRoom {
    code: RoomCode,
    used_at: Instant,
}

impl Session {
    pub const FIRST_NUMBER: u64 = 1;
}

impl Default for Remotes {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(REMOTES_MAX)))
    }
}

impl Remotes {
    /// Returns the state of the requester's app. A requester that is no device gets a new state
    /// each time.
    pub fn of(&self, requester: &Requester) -> Locked {
        let Actor::Device(device) = requester.actor() else { return Locked::default() };
        let mut remotes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        remotes.get_or_insert(device.0, Locked::default).clone()
    }
}

impl Remote {
    /// The room that the app has used recently, if any.
    pub fn chosen_room(&self) -> Option<&RoomCode> {
        let recent = self.room.as_ref().filter(|room| room.used_at.elapsed() < CHOICE_LIFETIME);
        recent.map(|room| &room.code)
    }

    /// Notes that the app uses this room. A change of room discards the app's list.
    pub fn choose_room(&mut self, code: &RoomCode) {
        if self.room.as_ref().is_none_or(|room| room.code != *code) {
            *self = Self { session: self.session, ..Self::default() };
        }
        self.room = Some(ChosenRoom { code: code.clone(), used_at: Instant::now() });
    }

    /// Appends the entries of the queue that the list lacks, and forgets own entries that have left
    /// the queue. A list that has grown too long starts again.
    pub fn update_list(&mut self, queue: Vec<Entry>) {
        if self.list.len() > QUEUE_ENTRIES_MAX {
            self.list.clear();
        }

        let queued_ids = queue.iter().map(|entry| entry.id);
        self.own_entries = queued_ids.filter(|id| self.own_entries.contains(id)).collect();

        let listed: BTreeSet<EntryId> = self.list.iter().map(|entry| entry.id).collect();
        self.list.extend(queue.into_iter().filter(|entry| !listed.contains(&entry.id)));
    }
}
