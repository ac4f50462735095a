//! What a room is playing: a song, an episode, an announcement or live sound.
//!
//! Displays read a [`Playing`] instead of combining a room's queue and its live sound themselves.
//! They match on [`Sound`] to choose a layout, and ask for an [`Ability`] to offer an action. The
//! enums are exhaustive, so the compiler reports each display that a new variant needs.
//!
//! No rule of `apply` reads this module, so a change here needs no feature level.

mod kind;
#[cfg(test)]
mod tests;

pub use self::kind::{Ability, Kind, listed};
use crate::author::Author;
use crate::event::Entry;
use crate::ids::EntryId;
use crate::library::Library;
use crate::live::Live;
use crate::room::{Room, Sounding};
use crate::time::{Flicks, SharedTime};

/// What a room is playing at one instant. The default is a paused room with an empty queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Playing<'a> {
    /// What displays show and controls act on.
    pub sound: Sound<'a>,
    /// Whether the room plays rather than pauses. It can play without having a sound.
    pub is_playing: bool,
    /// The state of the queue. Its current entry is the sound, or waits for live sound.
    pub queue: Sounding,
    /// A station that goes on after the requests. It is not the sound meanwhile.
    pub interrupted_station: Option<&'a Live>,
    kind: Option<Kind>,
}

/// Where a room's sound comes from. Each variant needs its own layout in a display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Sound<'a> {
    /// There is no sound.
    Nothing,
    /// An entry of the queue: a song, an episode or an announcement.
    Entry(Entry),
    /// Live sound.
    Live(&'a Live),
}

impl<'a> Playing<'a> {
    /// What is playing at `time`, with the queue as listeners hear it then. Live sound counts from
    /// its event on, even if that has not taken effect yet.
    pub fn at(room: &'a Room, time: SharedTime) -> Self {
        Self::new(room, room.at(time))
    }

    /// What is playing, with the queue as in [`Room::current_at`]. This suits a command that names
    /// the entry that its user sees.
    pub fn current(room: &'a Room, now: SharedTime) -> Self {
        Self::new(room, room.current_at(now))
    }

    /// What is playing at `now`, or when the room's last event takes effect if that is later.
    pub fn settled(room: &'a Room, now: SharedTime) -> Self {
        Self::at(room, now.max(room.last_effective()))
    }

    fn new(room: &'a Room, queue: Sounding) -> Self {
        if let Some(live) = room.current_live() {
            return Self {
                sound: Sound::Live(live),
                is_playing: live.hold.is_none(),
                queue,
                interrupted_station: None,
                kind: Some(Kind::Live),
            };
        }

        Self {
            sound: queue.entry.clone().map_or(Sound::Nothing, Sound::Entry),
            is_playing: queue.playing,
            interrupted_station: room.live(),
            kind: queue.entry.as_ref().map(Kind::of),
            queue,
        }
    }

    /// Distinguishes an episode from a song, which only the library can do.
    pub fn with_library(mut self, library: &Library) -> Self {
        if self.kind == Some(Kind::Song)
            && let Some(entry) = self.sound.entry()
            && library.items_of(entry.track).any(|item| library.is_spoken(item.id))
        {
            self.kind = Some(Kind::Episode);
        }
        self
    }

    /// The kind of the sound. An episode counts as a song unless [`Self::with_library`] was called.
    pub fn kind(&self) -> Option<Kind> {
        self.kind
    }

    /// Whether the sound rules out `ability`. Without a sound, nothing is ruled out.
    pub fn forbids(&self, ability: Ability) -> bool {
        self.kind.is_some_and(|kind| !kind.allows(ability))
    }

    /// The entry that is the sound, if it allows `ability`.
    pub fn entry_for(&self, ability: Ability) -> Option<&Entry> {
        if self.forbids(ability) { None } else { self.sound.entry() }
    }

    /// The position in the sound. It is `None` for a sound without positions, and 0 for no sound.
    pub fn position(&self) -> Option<Flicks> {
        (!self.forbids(Ability::Seek)).then_some(self.queue.position)
    }

    /// Whether the room has something to play, now or after the requests.
    pub fn has_sound(&self) -> bool {
        self.kind.is_some() || self.interrupted_station.is_some()
    }

    /// Whether the queue waits for a sound without a known end, so that it has no start times.
    pub fn holds_queue(&self) -> bool {
        match self.sound {
            Sound::Nothing | Sound::Entry(_) => false,
            Sound::Live(_) => true,
        }
    }
}

impl Default for Playing<'_> {
    fn default() -> Self {
        Self {
            sound: Sound::Nothing,
            is_playing: false,
            queue: Sounding { entry: None, position: Flicks::ZERO, playing: false, until: None },
            interrupted_station: None,
            kind: None,
        }
    }
}

impl<'a> Sound<'a> {
    /// The sound that a command or a player means by `id`, whether or not it is current.
    pub fn with_id(room: &'a Room, id: EntryId) -> Self {
        match room.live() {
            Some(live) if live.stream == id => Self::Live(live),
            _ => room.entry(id).map_or(Self::Nothing, Self::Entry),
        }
    }

    /// The id by which skips, votes and seeks name it.
    pub fn id(&self) -> Option<EntryId> {
        match self {
            Self::Nothing => None,
            Self::Entry(entry) => Some(entry.id),
            Self::Live(live) => Some(live.stream),
        }
    }

    /// Its title as the log has it. The titles within a stream travel with its chunks.
    pub fn title(&self) -> Option<&str> {
        match self {
            Self::Nothing => None,
            Self::Entry(entry) => Some(entry.title.as_str()),
            Self::Live(live) => Some(live.name.as_str()),
        }
    }

    /// Who queued or started it.
    pub fn chosen_by(&self) -> Option<&Author> {
        match self {
            Self::Nothing => None,
            Self::Entry(entry) => Some(&entry.added_by),
            Self::Live(live) => Some(&live.by),
        }
    }

    /// The entry, if it is one.
    pub fn entry(&self) -> Option<&Entry> {
        if let Self::Entry(entry) = self { Some(entry) } else { None }
    }

    /// The live sound, if it is live sound.
    pub fn live(&self) -> Option<&'a Live> {
        if let Self::Live(live) = *self { Some(live) } else { None }
    }
}
