//! The replicated part of recommendations: radios, autoplay, skips, mixes and audio features. Nodes
//! do the scoring, and the log carries only the results.

mod wire;

use std::sync::Arc;

use imbl::OrdMap;

use super::{ItemId, Viewer};
use crate::author::{Author, User};
use crate::denial::Denial;
use crate::event::Repeat;
use crate::ids::{EntryId, RoomCode};
use crate::phrase::Phrase;
use crate::room::Room;
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::{MixSet, StoredMix, StoredReason};

/// Songs in one mix.
pub const MIX_SONGS_MAX: usize = 100;
/// The last skips that are kept for each room and each person.
const SKIPS_MAX: usize = 200;
/// People who have skips or mixes.
const PROFILES_MAX: usize = 100_000;
/// Songs that autoplay keeps waiting. They are few, so that the picks follow who is present.
const AUTOPLAY_AHEAD: usize = 2;
/// Songs that a radio keeps waiting.
const STATION_AHEAD: usize = 5;
/// If the waiting songs last less than this, more are picked, to cover a failover and a copy.
const READY: Flicks = Flicks::from_secs(30);
/// Bounds the number of waiting songs when they are very short.
const AHEAD_MAX: usize = 10;

/// The state of recommendations. Clones share all data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Radio {
    pub(crate) rooms: OrdMap<RoomCode, RoomRadio>,
    pub(crate) profiles: OrdMap<User, Arc<Profile>>,
    /// The audio features of each analyzed item, or `None` if the analysis had no result.
    pub(crate) features: OrdMap<ItemId, Option<u64>>,
}

/// The automatic songs of one room.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoomRadio {
    /// Whether the queue continues by itself.
    pub autoplay: bool,
    /// The running radio, which overrides autoplay.
    pub station: Option<Station>,
    /// How many songs were picked. The next pick must state this number.
    pub picks: u64,
    /// The songs that were skipped recently, oldest first.
    pub skipped: Vec<ItemId>,
    /// The picks that were in the queue at the time of the last pick.
    pub(crate) entries: Vec<EntryId>,
    /// The phrases of the notes that picks have in the queue.
    pub(crate) reasons: Vec<StoredReason>,
}

/// A radio that somebody started.
#[derive(Clone, Debug, PartialEq)]
pub struct Station {
    /// The id of its first entry.
    pub id: EntryId,
    /// The id of the selection that its songs resemble.
    pub seed: String,
    /// The name of that selection.
    pub title: String,
    /// The encoded phrase of the title, if it has one.
    pub title_phrase: Vec<u8>,
    /// The person who started it. It plays only songs that they may see.
    pub by: Author,
}

/// One person's skips and mixes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Profile {
    /// The songs that they skipped recently, oldest first.
    pub skipped: Vec<ItemId>,
    /// The latest mixes of each kind.
    pub sets: Vec<MixSet>,
}

impl Radio {
    /// The rooms that have or had automatic songs or skips.
    pub fn rooms(&self) -> impl Iterator<Item = (&RoomCode, &RoomRadio)> {
        self.rooms.iter()
    }

    /// The automatic songs and skips of one room.
    pub fn room(&self, code: &RoomCode) -> Option<&RoomRadio> {
        self.rooms.get(code)
    }

    /// A person's skips and mixes.
    pub fn profile(&self, user: &User) -> Option<&Profile> {
        self.profiles.get(user).map(AsRef::as_ref)
    }

    /// A person's latest mixes of a kind.
    pub fn mixes(&self, user: &User, kind: &str) -> Option<&MixSet> {
        self.profile(user)?.sets.iter().find(|set| set.kind == kind)
    }

    /// Looks up one of a viewer's own mixes. A viewer without a login could claim any name, so they
    /// find the mixes of all people without a login.
    pub fn mix(&self, viewer: &Viewer, id: u64) -> Option<&StoredMix> {
        // The empty name sorts first, so the range starts at the first profile with this id.
        let profiles = self.profiles.range(User::new(viewer.person(), "")..);
        let own = profiles.take_while(|(user, _)| user.id() == viewer.person());
        let sets = own.flat_map(|(_, profile)| &profile.sets);
        sets.flat_map(|set| &set.mixes).find(|mix| mix.id == id)
    }

    /// An item's packed tempo and timbre.
    pub fn features(&self, item: ItemId) -> Option<u64> {
        self.features.get(&item).copied().flatten()
    }

    /// Whether an item was analyzed, with or without a result.
    pub fn is_analyzed(&self, item: ItemId) -> bool {
        self.features.contains_key(&item)
    }

    /// How many items were analyzed.
    pub fn analyzed_count(&self) -> usize {
        self.features.len()
    }

    pub(crate) fn room_mut(&mut self, code: &RoomCode) -> &mut RoomRadio {
        self.rooms.entry(code.clone()).or_default()
    }

    pub(crate) fn profile_mut(&mut self, user: User) -> Result<&mut Profile, Denial> {
        if self.profiles.len() >= PROFILES_MAX && !self.profiles.contains_key(&user) {
            return Err(Denial::Full("people with mixes", PROFILES_MAX));
        }
        Ok(Arc::make_mut(self.profiles.entry(user).or_default()))
    }

    /// Records a skip for the room, and for the person if there is one.
    pub(crate) fn add_skip(&mut self, code: &RoomCode, user: Option<User>, item: ItemId) {
        let add = |skipped: &mut Vec<ItemId>| {
            if skipped.len() >= SKIPS_MAX {
                skipped.remove(0);
            }
            skipped.push(item);
        };

        add(&mut self.room_mut(code).skipped);

        // If no more profiles fit, the skip counts only for the room.
        if let Some(user) = user
            && let Ok(profile) = self.profile_mut(user)
        {
            add(&mut profile.skipped);
        }
    }

    /// Gives a person's radios their new name. If the person is forgotten, their radios and their
    /// profile are dropped.
    pub(crate) fn rename(&mut self, was: &Author, now: &Author) {
        for (code, room) in self.rooms.clone() {
            if let Some(station) = room.station.filter(|station| station.by == *was) {
                let renamed = if now.is_forgotten() {
                    None
                } else {
                    Some(Station { by: now.clone(), ..station })
                };
                self.room_mut(&code).station = renamed;
            }
        }

        if now.is_forgotten() {
            self.profiles.remove(&User::of(was));
        }
    }
}

impl RoomRadio {
    /// The phrase of the reason for a pick, given the note of its entry.
    pub fn phrase_of_note(&self, note: &str) -> Option<Phrase> {
        Phrase::from_wire(&self.reasons.iter().find(|reason| reason.note == note)?.phrase)
    }

    /// The picks that are current or waiting at `time`, in order, with their positions. The current
    /// one has 0.
    pub fn queued(&self, room: &Room, time: SharedTime) -> Vec<(usize, EntryId)> {
        let find = |id: &EntryId| Some((room.position_at(*id, time)?, *id));
        let mut queued: Vec<_> = self.entries.iter().filter_map(find).collect();
        queued.sort_unstable();
        queued
    }

    /// Like [`Self::queued`], but without the current song.
    pub(crate) fn waiting(&self, room: &Room, time: SharedTime) -> Vec<(usize, EntryId)> {
        self.queued(room, time).into_iter().filter(|(position, _)| *position > 0).collect()
    }

    /// Whether picks belong in the queue. Autoplay adds none behind many other songs, because its
    /// picks would then be for people who may have left.
    pub(crate) fn is_active(&self, room: &Room, time: SharedTime) -> bool {
        if room.repeat() == Repeat::All {
            return false;
        }

        let other_waiting_songs =
            || room.queue_len_at(time).saturating_sub(1 + self.waiting(room, time).len());
        self.station.is_some() || (self.autoplay && other_waiting_songs() <= AUTOPLAY_AHEAD)
    }

    /// Whether too little is waiting. A room that is empty and paused stays empty, so that a
    /// person's song can be its first.
    pub fn needs_pick(&self, room: &Room, time: SharedTime) -> bool {
        let time = time.max(room.last_effective());
        if !self.is_active(room, time) {
            return false;
        }

        let queue = room.queue_head_at(time, 1 + AHEAD_MAX);
        let Some((_, waiting)) = queue.split_first() else { return room.is_playing() };

        let ahead = if self.station.is_some() { STATION_AHEAD } else { AUTOPLAY_AHEAD };
        let length = Flicks(waiting.iter().map(|entry| entry.length().0).sum());
        waiting.len() < ahead || (waiting.len() < AHEAD_MAX && length < READY)
    }
}
