//! Computes what a room is expected to play, at any of its revisions.

use std::collections::BTreeMap;

use jam_proto::event::Event;
use jam_proto::room::Room;
use jam_proto::time::SharedTime;

use super::super::replay::Replay;

/// What a room is expected to play at an instant.
#[derive(Clone, Debug, PartialEq)]
pub struct Due {
    /// Whether a song is playing.
    pub playing: bool,
    /// The id of the current entry, or 0 if there is none.
    pub entry: u64,
    /// The BLAKE3 hash of the song's bytes.
    pub track: Vec<u8>,
    /// The position in the song, in ns.
    pub position_ns: i64,
    /// The length of the song, in ns.
    pub length_ns: i64,
    /// The shared time that corresponds to position 0, in ns. It is 0 unless the song is playing.
    pub origin_ns: i64,
}

/// A cache of rooms by revision, which are built on demand.
pub struct Rooms<'a> {
    replay: &'a Replay<'a>,
    cache: BTreeMap<(String, u64), Option<Room>>,
}

impl<'a> Rooms<'a> {
    pub fn new(replay: &'a Replay<'a>) -> Self {
        Self { replay, cache: BTreeMap::new() }
    }

    /// What a room at this revision plays at `time`. Returns `None` if the log lacks the revision.
    pub fn due(&mut self, room: &str, revision: u64, time: SharedTime) -> Option<Due> {
        let sounding = self.at(room, revision)?.at(time);
        let position_ns = sounding.position.as_nanos();
        let entry = sounding.entry.as_ref();
        let playing = sounding.playing && entry.is_some();

        Some(Due {
            playing,
            entry: entry.map_or(0, |entry| entry.id.0),
            track: entry.map_or(Vec::new(), |entry| entry.track.to_wire()),
            position_ns,
            length_ns: entry.map_or(0, |entry| entry.length().as_nanos()),
            origin_ns: if playing { time.as_nanos() - position_ns } else { 0 },
        })
    }

    fn at(&mut self, room: &str, revision: u64) -> Option<&Room> {
        let key = (room.to_owned(), revision);
        if !self.cache.contains_key(&key) {
            let built = self.build(room, revision);
            self.cache.insert(key.clone(), built);
        }
        self.cache.get(&key)?.as_ref()
    }

    /// Builds a room, starting from the nearest earlier revision in the cache.
    fn build(&self, name: &str, revision: u64) -> Option<Room> {
        if revision == 0 {
            return None;
        }

        let events = &self.replay.room(name)?.events;
        let earlier = self.cache.range((name.to_owned(), 0)..(name.to_owned(), revision));
        let mut room = earlier.rev().find_map(|(_, room)| room.clone());
        let from = room.as_ref().map_or(0, |room| room.revision().0);

        for (_, (event, _)) in events.range(from + 1..=revision) {
            let event = Event::from_wire(event).ok()?;
            match &mut room {
                Some(room) => room.apply(&event).ok()?,
                None => room = Some(Room::begin(&event)?),
            }
        }
        room.filter(|room| room.revision().0 == revision)
    }
}
