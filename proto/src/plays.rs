//! Plays: what each person has heard in each room.
//!
//! Devices report stretches of shared time, and each instant counts once for a person and a room.
//! That one rule makes retries harmless, counts two speakers as one, and adds up a song that moved
//! from one device to another.

mod history;
mod month;
mod outside;
mod pool;
mod retention;
pub mod scrobbling;
mod secrecy;
mod wire;

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

pub(crate) use self::history::BatchId;
pub use self::history::{History, Play};
pub use self::month::Month;
pub use self::pool::split;
pub use self::retention::Caps;
pub use self::secrecy::{Place, Secrecy};
use crate::author::Author;
pub(crate) use crate::author::key_of;
use crate::ids::RoomCode;
use crate::time::SharedTime;
use crate::wire::v1::PrivacySettings;

/// How much of an entry a person must hear for a play.
pub const COUNTS_AFTER_MS: u64 = 30_000;
/// Spans in one report.
pub const BATCH_SPANS_MAX: usize = 100;

const DEFAULT_PRIVACY: PrivacySettings =
    PrivacySettings { history: true, listening_now: false, private_plays_reported: false };

/// All plays. A person's key is an id without the name, or the name of somebody without a login.
/// The default key stands for all who were forgotten.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plays {
    rooms: OrdMap<RoomCode, RoomPlays>,
    /// The rooms in which each person has plays. The room is never `None`: that only serves as the
    /// start of a range, since it sorts before all rooms.
    by_person: OrdSet<(Author, Option<RoomCode>)>,
    /// Only the settings that differ from the default.
    privacy: OrdMap<Author, PrivacySettings>,
    /// The last entry number of a play outside any room.
    last_outside: u64,
    /// How long downloads play without contact, or `None` for the default.
    lease_secs: Option<u32>,
    /// Since when operators' reports include private listening, or `None` while they do not.
    private_reported_from: Option<SharedTime>,
}

/// One person's play.
#[derive(Clone, Copy, Debug)]
pub struct Listened<'a> {
    /// The key of that person.
    pub listener: &'a Author,
    /// What they heard.
    pub play: Play,
}

/// The plays of one room. They outlive it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoomPlays {
    /// The room's name as of the last play. The owner is from that time too.
    pub name: String,
    pub(crate) owner: Author,
    /// Whether it is a person's own room, "My music".
    pub is_personal: bool,
    histories: OrdMap<Author, Arc<History>>,
}

impl RoomPlays {
    /// The history of each listener.
    pub fn histories(&self) -> impl Iterator<Item = &History> {
        self.histories.values().map(AsRef::as_ref)
    }

    pub(crate) fn listened(&self) -> impl Iterator<Item = Listened<'_>> {
        let histories = self.histories.iter();
        histories
            .flat_map(|(listener, all)| all.iter().map(move |play| Listened { listener, play }))
    }
}

impl Plays {
    /// All rooms that have plays.
    pub fn rooms(&self) -> impl Iterator<Item = (&RoomCode, &RoomPlays)> {
        self.rooms.iter()
    }

    /// The plays of one room.
    pub fn room(&self, code: &RoomCode) -> Option<&RoomPlays> {
        self.rooms.get(code)
    }

    /// What a person has heard, room by room.
    pub fn of(&self, person: &Author) -> Vec<(&RoomCode, &History)> {
        let key = key_of(person);
        // `None` sorts first, so the range starts at the person's first room.
        let own = self
            .by_person
            .range((key.clone(), None)..)
            .take_while(|(listener, _)| *listener == key);
        let codes = own.filter_map(|(_, code)| code.as_ref());
        codes.filter_map(|code| Some((code, self.history(code, &key)?))).collect()
    }

    /// The keys of all who have plays, once for each of their rooms.
    pub fn listeners(&self) -> impl Iterator<Item = &Author> {
        self.by_person.iter().map(|(key, _)| key)
    }

    /// A person's privacy settings.
    pub fn privacy(&self, person: &Author) -> PrivacySettings {
        let own = self.privacy.get(&key_of(person)).copied().unwrap_or(DEFAULT_PRIVACY);
        PrivacySettings { private_plays_reported: self.private_reported_from.is_some(), ..own }
    }

    /// Stores the settings that are the person's own.
    pub(crate) fn set_privacy(&mut self, key: Author, settings: PrivacySettings) {
        let settings = PrivacySettings { private_plays_reported: false, ..settings };
        if settings == DEFAULT_PRIVACY {
            self.privacy.remove(&key);
        } else {
            self.privacy.insert(key, settings);
        }
    }

    pub(crate) fn privacy_count(&self) -> usize {
        self.privacy.len()
    }

    pub(crate) fn history(&self, code: &RoomCode, key: &Author) -> Option<&History> {
        self.rooms.get(code)?.histories.get(key).map(AsRef::as_ref)
    }

    /// Changes a history, which exists only while it holds a play or a count.
    pub(crate) fn edit(&mut self, code: &RoomCode, key: &Author, edit: impl FnOnce(&mut History)) {
        let room = self.rooms.entry(code.clone()).or_default();
        let history = Arc::make_mut(room.histories.entry(key.clone()).or_default());
        edit(history);

        let indexed = (key.clone(), Some(code.clone()));
        if !history.is_empty() {
            self.by_person.insert(indexed);
            return;
        }

        self.by_person.remove(&indexed);
        room.histories.remove(key);
        if room.histories.is_empty() {
            self.rooms.remove(code);
        }
    }

    /// Stores a room's name and owner, which reports still need after the room is closed.
    pub(crate) fn describe(&mut self, code: &RoomCode, name: &str, owner: Author, personal: bool) {
        if let Some(room) = self.rooms.get_mut(code) {
            room.name = name.to_owned();
            room.owner = owner;
            room.is_personal = personal;
        }
    }

    /// Like [`Self::describe`]. A room without an owner is nobody's personal room.
    fn describe_ownerless(&mut self, code: &RoomCode, name: &str) {
        self.describe(code, name, Author::default(), false);
    }

    /// Deletes every mention of a person. Shared rooms keep their plays as anonymous counts.
    pub(crate) fn forget(&mut self, person: &Author) {
        let key = key_of(person);
        let before = self.clone();
        for (code, _) in before.of(&key) {
            self.anonymize(code, &key);
        }
        self.privacy.remove(&key);

        // An owner's id reveals nothing once its person is gone, but a name must be removed.
        if key.id().is_none() {
            for (code, room) in before.rooms().filter(|(_, room)| room.owner == key) {
                self.describe_ownerless(code, &room.name);
            }
        }
    }

    /// Deletes a person's history in a room. If the room is shared, the plays move to the history
    /// of all who were forgotten, except what its owner heard while it was personal.
    fn anonymize(&mut self, code: &RoomCode, key: &Author) {
        let Some(own) = self.history(code, key).cloned() else { return };

        let room = &self.rooms[code];
        let is_owner = room.owner == *key;
        if *code != RoomCode::OUTSIDE && !(is_owner && room.is_personal) {
            let shared = if is_owner { own.without_personal() } else { own };
            self.edit(code, &Author::default(), |all| all.absorb(&shared));
        }

        self.edit(code, key, |history| *history = History::default());
    }
}
