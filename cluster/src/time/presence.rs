//! Who is listening: soft state on the leader, told by the listeners' own reports.
//!
//! Nothing here is logged. A leader that just took over knows nobody until the reports come in,
//! and so it counts a room as unheard only from when it began to lead.

mod guests;
mod mishaps;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_proto::author::Author;
use jam_proto::ids::{Origin, PersonId, RoomCode};
use jam_proto::sync::lead::{Audience, Reported, Stream};
use jam_proto::time::Flicks;
use jam_proto::wire::v1::{Listener, ListenerReport};
use tokio::time::Instant;

/// A listener that said nothing for this long is gone.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(5);
/// Listeners that a node keeps track of in one room. More may listen; they are not shown.
const ROOM_LISTENERS_MAX: usize = 10_000;
/// How long a look at all the listeners of a room serves its commands, of which thousands may
/// come in that time.
const LOOK_FOR: Duration = Duration::from_millis(100);
/// Listeners report about once a second: after so long a new leader knows what they need.
const KNOWN_AFTER: Duration = Duration::from_secs(2);

/// One listener's stream of reports. Numbers are never used again while the node runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct StreamId(pub u64);

/// What the node itself knows of a stream, whatever its reports say.
#[derive(Clone, Copy, Debug, Default)]
pub struct Measured {
    /// Where it comes from.
    pub origin: Option<Origin>,
    /// Who has logged in on it.
    pub person: Option<PersonId>,
    /// Whether it has shown that it fetched sound.
    pub has_sound: bool,
    /// Its round trip, nanoseconds; 0: not measured yet.
    pub rtt_ns: i64,
}

/// All listeners that report to this node.
#[derive(Debug, Default)]
pub struct Presence {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    rooms: BTreeMap<RoomCode, Heard>,
    /// Where each stream is, so that its end finds it.
    streams: BTreeMap<StreamId, RoomCode>,
    /// Since when nobody listens, in rooms where somebody did or may have.
    unheard: BTreeMap<RoomCode, Instant>,
    /// Those who wait for entries that concern all rooms.
    looked: Option<Looked>,
    /// When the listeners' needs are known, after this node began to lead.
    known_from: Option<Instant>,
    mishaps: mishaps::Mishaps,
    guests: guests::Guests,
}

/// A room that somebody listens to.
#[derive(Debug, Default)]
struct Heard {
    listeners: BTreeMap<StreamId, Present>,
    looked: Option<Looked>,
    /// How many people these were, and when.
    counted: Option<(usize, Instant)>,
}

/// Those who wait for commands, as they were at some instant.
#[derive(Debug)]
struct Looked {
    audience: Audience,
    at: Instant,
}

#[derive(Debug)]
struct Present {
    listener: Listener,
    measured: Measured,
    reported: Reported,
    seen: Instant,
}

impl Presence {
    /// A report came in on a stream of which the node knows what it `measured`.
    pub fn report(
        &self,
        stream: StreamId,
        room: &RoomCode,
        report: &ListenerReport,
        measured: Measured,
        now: Instant,
    ) {
        let inner = &mut *self.lock();
        if inner.streams.get(&stream).is_some_and(|before| before != room) {
            inner.remove(stream, now);
        }
        let listeners = &mut inner.rooms.entry(room.clone()).or_default().listeners;
        if listeners.len() >= ROOM_LISTENERS_MAX && !listeners.contains_key(&stream) {
            return;
        }
        let listener = Listener {
            user: report.user.clone(),
            device: report.device.clone(),
            state: report.state.clone(),
            offset_error_ns: report.offset_error_ns,
            rtt_ns: measured.rtt_ns,
            buffer_ms: report.buffer_ms,
            underruns: report.underruns,
            kbps: report.kbps,
            silences: report.silences,
            silent_ns: report.silent_ns,
        };
        let before = listeners.get(&stream);
        inner.mishaps.note(before.map(|present| &present.listener), &listener);
        let mut reported = before.map_or_else(Reported::default, |present| present.reported);
        let since =
            before.map_or(Duration::ZERO, |present| now.saturating_duration_since(present.seen));
        reported.take(report, i64::try_from(since.as_nanos()).unwrap_or(i64::MAX));
        listeners.insert(stream, Present { listener, measured, reported, seen: now });
        inner.streams.insert(stream, room.clone());
        inner.unheard.remove(room);
    }

    /// A stream ended: its listener is gone.
    pub fn end(&self, stream: StreamId, now: Instant) {
        self.lock().remove(stream, now);
    }

    /// Drops listeners that have been silent for too long.
    pub fn drop_silent(&self, now: Instant) {
        let mut inner = self.lock();
        inner.guests.sweep(now);
        let silent: Vec<StreamId> = inner
            .rooms
            .values()
            .flat_map(|heard| &heard.listeners)
            .filter(|(_, present)| now.saturating_duration_since(present.seen) >= SILENCE_TIMEOUT)
            .map(|(stream, _)| *stream)
            .collect();
        for stream in silent {
            inner.remove(stream, now);
        }
    }

    /// This node begins to lead: who listened to the `playing` rooms is not known here, so their
    /// listeners get the whole time to say that they are there.
    pub fn begin_leading(&self, playing: Vec<RoomCode>, now: Instant) {
        let mut inner = self.lock();
        inner.known_from = Some(now + KNOWN_AFTER);
        inner.unheard.clear();
        for room in playing {
            if !inner.rooms.contains_key(&room) {
                inner.unheard.insert(room, now);
            }
        }
    }

    /// Rooms that nobody has listened to for `long`. They stay listed until [`Self::forget`].
    pub fn unheard_for(&self, long: Duration, now: Instant) -> Vec<RoomCode> {
        let inner = self.lock();
        let unheard = inner.unheard.iter();
        unheard
            .filter(|(_, since)| now.saturating_duration_since(**since) >= long)
            .map(|(room, _)| room.clone())
            .collect()
    }

    /// The room was paused, or needs no pause.
    pub fn forget(&self, room: &RoomCode) {
        self.lock().unheard.remove(room);
    }

    /// Who listens to `room`, in the order in which they came.
    pub fn listeners(&self, room: &RoomCode) -> Vec<Listener> {
        let inner = self.lock();
        let listeners = inner.rooms.get(room).into_iter().flat_map(Heard::present);
        listeners.map(|present| present.listener.clone()).collect()
    }

    /// The people who listen to `room`, once for each device.
    pub(crate) fn authors(&self, room: &RoomCode) -> Vec<Author> {
        let inner = self.lock();
        let listeners = inner.rooms.get(room).into_iter().flat_map(Heard::present);
        listeners.map(|it| Author::new(it.measured.person, &it.listener.user)).collect()
    }

    /// How many listen to `room`.
    pub fn count(&self, room: &RoomCode) -> usize {
        self.lock().rooms.get(room).map_or(0, |heard| heard.listeners.len())
    }

    /// How many people listen to `room`, on however many devices. `None`: this node has just begun to lead, and does not know.
    pub fn people(&self, room: &RoomCode, now: Instant) -> Option<usize> {
        let mut inner = self.lock();
        let is_known = inner.known_from.is_none_or(|known_from| known_from <= now);
        let people = inner.rooms.get_mut(room).map_or(0, |heard| heard.people(now));
        is_known.then_some(people)
    }

    /// How many of `people` do not listen to `room`.
    pub(crate) fn absent(&self, room: &RoomCode, people: &[Author]) -> usize {
        let inner = self.lock();
        let listens = |person: &Author| {
            inner.rooms.get(room).into_iter().flat_map(Heard::present).any(|it| {
                it.measured.person == person.id()
                    && (person.id().is_some() || it.listener.user == person.name())
            })
        };
        people.iter().filter(|person| !listens(person)).count()
    }

    /// How many listen to any room.
    pub fn total(&self) -> usize {
        self.lock().streams.len()
    }

    /// How far ahead a command for `room` is announced (any room, for `None`: an entry that
    /// concerns all of them). `foreseen`: the listeners have what it brings.
    pub fn lead(
        &self,
        room: Option<&RoomCode>,
        foreseen: bool,
        commit_ns: i64,
        now: Instant,
    ) -> Flicks {
        let mut inner = self.lock();
        let known = inner.known_from.is_none_or(|known_from| known_from <= now);
        match inner.audience(room, now) {
            Some(audience) if known && foreseen && room.is_some() => audience.lead(commit_ns),
            Some(audience) => audience.lead_for_unknown(commit_ns),
            None => Audience::default().lead(commit_ns),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        // Nothing that holds it can panic half-way through a change that matters.
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Heard {
    fn people(&mut self, now: Instant) -> usize {
        self.counted.take_if(|(_, at)| now.saturating_duration_since(*at) >= LOOK_FOR);
        let people = self.listeners.values().map(|it| (it.measured.person, &it.listener.user));
        self.counted.get_or_insert_with(|| (people.collect::<BTreeSet<_>>().len(), now)).0
    }

    fn present(&self) -> impl Iterator<Item = &Present> {
        self.listeners.values()
    }
}

impl Looked {
    fn at<'a>(present: impl Iterator<Item = &'a Present>, at: Instant) -> Self {
        let streams = present.map(|Present { listener, measured, reported, .. }| Stream {
            origin: measured.origin,
            user: &listener.user,
            has_sound: measured.has_sound,
            rtt_ns: measured.rtt_ns,
            need: reported.need(),
        });
        Self { audience: Audience::of(streams), at }
    }
}

impl Inner {
    fn audience(&mut self, room: Option<&RoomCode>, now: Instant) -> Option<&Audience> {
        let serves = |looked: &Looked| now.saturating_duration_since(looked.at) < LOOK_FOR;
        let looked = match room {
            Some(room) => {
                let heard = self.rooms.get_mut(room)?;
                let looked = heard.looked.take().filter(serves);
                heard
                    .looked
                    .insert(looked.unwrap_or_else(|| Looked::at(heard.listeners.values(), now)))
            }
            None => {
                let all = || self.rooms.values().flat_map(Heard::present);
                let looked = self.looked.take().filter(serves);
                self.looked.insert(looked.unwrap_or_else(|| Looked::at(all(), now)))
            }
        };
        Some(&looked.audience)
    }

    fn remove(&mut self, stream: StreamId, now: Instant) {
        let Some(room) = self.streams.remove(&stream) else { return };
        if let Some(heard) = self.rooms.get_mut(&room) {
            heard.listeners.remove(&stream);
            if heard.listeners.is_empty() {
                self.rooms.remove(&room);
                self.unheard.insert(room, now);
            }
        }
    }
}

#[cfg(test)]
mod tests;
