//! Who is listening: soft state on the leader, told by the listeners' own reports and by the summaries of edges.
//!
//! Nothing here is logged. A leader that just took over knows nobody until the reports come in,
//! and so it counts a room as unheard only from when it began to lead.

mod edges;
mod guests;
mod heard;
mod mishaps;
mod outbox;
mod returns;

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_proto::author::Author;
use jam_proto::ids::{Origin, PersonId, RoomCode};
use jam_proto::sync::lead::{Audience, Party, Reported};
use jam_proto::time::Flicks;
use jam_proto::wire::peer::v1::RoomListeners;
use jam_proto::wire::v1::{Listener, ListenerReport};
use tokio::time::Instant;

pub use self::edges::EdgeListeners;
use self::heard::{Heard, Present, SAMPLE_SITES, person_key};
pub use self::outbox::Outbox;

/// A listener that said nothing for this long is gone.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(5);
/// A room's status lists this many listeners, and counts the others.
pub const LISTED_MAX: usize = 10_000;
/// The page of names that is pushed to listeners, and that a summary has.
pub const NAMES_MAX: usize = 50;
/// The lead of an entry that concerns all rooms is computed from this many. Codes are random, so the first are a fair sample.
const SAMPLE_ROOMS: usize = 64;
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
    /// Where each stream is, so that its end finds it, and when it last reported.
    streams: BTreeMap<StreamId, (RoomCode, Instant)>,
    /// By node id.
    edges: BTreeMap<u64, edges::Edge>,
    /// The devices in all summaries.
    edge_devices: u64,
    /// The last version that a room was given.
    version: u64,
    /// Since when nobody listens, in rooms where somebody did or may have.
    unheard: BTreeMap<RoomCode, Instant>,
    /// Those who wait for entries that concern all rooms.
    looked: Option<(Audience, Instant)>,
    /// When the listeners' needs are known, after this node began to lead.
    known_from: Option<Instant>,
    mishaps: mishaps::Mishaps,
    guests: guests::Guests,
    /// Set while rooms wait for their listeners after an outage.
    returns: Option<returns::Returns>,
}

/// The fields of a listener that are not statistics.
pub(crate) fn identity(listener: &Listener) -> [&str; 3] {
    [listener.user.as_str(), listener.device.as_str(), listener.state.as_str()]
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
        if inner.streams.get(&stream).is_some_and(|(before, _)| before != room) {
            inner.remove(stream, now);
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
            wanted_kbps: report.wanted_kbps,
            played_on_ns: report.played_on_ns,
        };
        if let Some(returns) = &mut inner.returns {
            returns.note_stream(stream, room, &listener);
        }
        let before = inner.rooms.get(room).and_then(|heard| heard.listeners.get(&stream));
        inner.mishaps.note(before.map(|present| &present.listener), &listener);
        let mut reported = before.map_or_else(Reported::default, |present| present.reported);
        let seen = inner.streams.insert(stream, (room.clone(), now)).map_or(now, |(_, at)| at);
        let since = now.saturating_duration_since(seen);
        reported.take(report, i64::try_from(since.as_nanos()).unwrap_or(i64::MAX));
        let key = person_key(measured.person, &report.user);
        let present = Present { listener, measured, reported, key };
        inner.change(room, now, |heard| heard.set_listener(stream, Some(present)));
    }

    /// A stream ended: its listener is gone.
    pub fn end(&self, stream: StreamId, now: Instant) {
        self.lock().remove(stream, now);
    }

    /// Drops listeners that have been silent for too long.
    pub fn drop_silent(&self, now: Instant) {
        let mut inner = self.lock();
        inner.guests.sweep(now);
        inner.drop_silent_edges(now);
        let silent: Vec<StreamId> = inner
            .streams
            .iter()
            .filter(|(_, (_, seen))| now.saturating_duration_since(*seen) >= SILENCE_TIMEOUT)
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

    /// A room has begun to play. If nobody listens to it, its idle time starts now.
    pub fn expect_listeners(&self, room: &RoomCode, now: Instant) {
        let mut inner = self.lock();
        if !inner.rooms.contains_key(room) {
            inner.unheard.insert(room.clone(), now);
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

    /// Who listens to `room` and reports to this node, in the order in which they came.
    pub fn listeners(&self, room: &RoomCode) -> Vec<Listener> {
        let inner = self.lock();
        let listeners = inner.rooms.get(room).into_iter().flat_map(|it| it.listeners.values());
        listeners.take(LISTED_MAX).map(|present| present.listener.clone()).collect()
    }

    /// The counts of a room, with up to `names` listeners unless its version is the `known` one. Versions differ between terms.
    pub fn page(&self, room: &RoomCode, names: usize, term: u64, known: u64) -> RoomListeners {
        let inner = self.lock();
        let Some(heard) = inner.rooms.get(room) else { return RoomListeners::default() };
        let version = heard.version ^ term.reverse_bits();
        let named = heard.named().take(if version == known { 0 } else { names });
        RoomListeners {
            total: u32::try_from(heard.devices()).unwrap_or(u32::MAX),
            people: heard.people.len() as u32,
            listeners: named.map(|(_, listener)| listener.clone()).collect(),
            version,
        }
    }

    /// The people who listen to `room`, once for each device. Of an edge, only those that its summary names.
    pub fn authors(&self, room: &RoomCode) -> Vec<Author> {
        let inner = self.lock();
        let named = inner.rooms.get(room).into_iter().flat_map(|heard| heard.named());
        named.map(|(id, listener)| Author::new(id, &listener.user)).collect()
    }

    /// The rooms in which somebody fetches renditions, with the highest bitrate that is wanted.
    pub fn wanted_kbps(&self) -> BTreeMap<RoomCode, u32> {
        let inner = self.lock();
        let rooms = inner.rooms.iter();
        rooms
            .filter_map(|(code, heard)| heard.wanted_kbps().map(|kbps| (code.clone(), kbps)))
            .collect()
    }

    /// How many listen to `room`.
    pub fn count(&self, room: &RoomCode) -> usize {
        self.lock().rooms.get(room).map_or(0, Heard::devices)
    }

    /// How many of those report to this node.
    pub fn direct_count(&self, room: &RoomCode) -> usize {
        self.lock().rooms.get(room).map_or(0, |heard| heard.listeners.len())
    }

    /// How many people listen to `room`, on however many devices. `None`: this node has just begun to lead, and does not know.
    pub fn people(&self, room: &RoomCode, now: Instant) -> Option<usize> {
        let inner = self.lock();
        let is_known = inner.known_from.is_none_or(|known_from| known_from <= now);
        let people = inner.rooms.get(room).map_or(0, |heard| heard.people.len());
        is_known.then_some(people)
    }

    /// How many of `people` do not listen to `room`.
    pub fn absent(&self, room: &RoomCode, people: &[Author]) -> usize {
        let inner = self.lock();
        let Some(heard) = inner.rooms.get(room) else { return people.len() };
        let listens = |it: &Author| heard.people.contains_key(&person_key(it.id(), it.name()));
        people.iter().filter(|person| !listens(person)).count()
    }

    /// How many report to this node, in any room.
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

impl Inner {
    fn audience(&mut self, room: Option<&RoomCode>, now: Instant) -> Option<&Audience> {
        if let Some(room) = room {
            return Some(self.rooms.get_mut(room)?.audience(now));
        }
        let cached = self.looked.take().filter(|(_, at)| now < *at + LOOK_FOR);
        let looked = cached.unwrap_or_else(|| {
            let rooms = self.rooms.values().take(SAMPLE_ROOMS);
            let each = SAMPLE_SITES / rooms.len().max(1);
            let mut sites = Party::of_streams(rooms.clone().flat_map(|it| it.streams().take(each)));
            sites.extend(rooms.flat_map(|it| it.sample_edges(each)));
            (Audience::of_parties(sites), now)
        });
        Some(&self.looked.insert(looked).0)
    }

    fn remove(&mut self, stream: StreamId, now: Instant) {
        let Some((room, _)) = self.streams.remove(&stream) else { return };
        self.change(&room, now, |heard| heard.set_listener(stream, None));
    }

    /// Changes the listeners of a room, and notes whether it still has any.
    fn change(&mut self, room: &RoomCode, now: Instant, change: impl FnOnce(&mut Heard)) {
        let heard = self.rooms.entry(room.clone()).or_default();
        change(heard);
        self.version += 1;
        heard.version = self.version;
        if heard.listeners.is_empty() && heard.summaries.is_empty() {
            self.rooms.remove(room);
            self.unheard.insert(room.clone(), now);
        } else {
            self.unheard.remove(room);
        }
    }
}

#[cfg(test)]
mod tests;
