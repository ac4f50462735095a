//! Splits a room's snapshot into small parts, each of which is built on demand.

use std::sync::Arc;

use prost::Message;

use super::Room;
use crate::event::Entry;
use crate::wire::v1 as wire;

/// The most entries in one part. With tags of the maximum length, they take about 20 KiB.
const ENTRIES_MAX: usize = 16;

/// An iterator over the parts of a room's snapshot. The concatenation of the encoded parts is an
/// encoding of [`Room::to_wire`], because protobuf merges the fields of a message regardless of
/// their order.
#[derive(Clone, Debug)]
pub struct Parts {
    room: Arc<Room>,
    /// The entries that only timeline pieces still refer to.
    leaving: Vec<Entry>,
    /// How many entries the earlier parts held, or `None` before the first part.
    next: Option<usize>,
}

impl Parts {
    /// Splits the given state of a room.
    pub fn new(room: Arc<Room>) -> Self {
        let leaving = room.leaving().cloned().collect();
        Self { room, leaving, next: None }
    }

    /// The number of entries, people and notes in all parts. The total size is roughly proportional
    /// to it.
    pub fn entries(&self) -> usize {
        self.songs() + self.room.rules.items()
    }

    fn songs(&self) -> usize {
        self.room.upcoming.len() + self.room.history.len() + self.leaving.len()
    }

    /// Returns the part with this zero-based number, or `None` if there are fewer parts.
    pub fn part(&self, number: usize) -> Option<wire::RoomSnapshot> {
        let next = number.checked_sub(1).map(|before| before * ENTRIES_MAX);
        Self { next, ..self.clone() }.next()
    }

    /// The encoded size of the remaining parts, in bytes. This visits every entry.
    pub fn encoded_len(&self) -> usize {
        self.clone().map(|part| part.encoded_len()).sum()
    }
}

impl Iterator for Parts {
    type Item = wire::RoomSnapshot;

    /// Returns the next part: first the room without its lists, and then the items in batches.
    fn next(&mut self) -> Option<wire::RoomSnapshot> {
        // The first part holds everything other than the lists.
        let Some(from) = self.next else {
            self.next = Some(0);
            return Some(self.room.write_without_entries(Entry::to_wire));
        };
        let end = self.entries().min(from + ENTRIES_MAX);
        if from >= end {
            return None;
        }

        // Items are numbered in this order: upcoming, history, leaving, and then the rules.
        let upcoming = &self.room.upcoming;
        let history = &self.room.history;
        let history_start = upcoming.len();
        let leaving_start = history_start + history.len();
        let rules_start = self.songs();

        let mut part = wire::RoomSnapshot::default();
        for index in from..end.min(rules_start) {
            if index < history_start {
                part.upcoming.extend(upcoming.get(index).map(|entry| entry.to_wire()));
            } else if index < leaving_start {
                part.history.push(history[index - history_start].write(Entry::to_wire));
            } else {
                part.leaving.push(self.leaving[index - leaving_start].to_wire());
            }
        }
        if end > rules_start {
            let items = from.saturating_sub(rules_start)..end - rules_start;
            part.rules = Some(Box::new(self.room.rules.write_items(items)));
        }

        self.next = Some(end);
        Some(part)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::RoomCode;

    fn entry(id: u64) -> wire::Entry {
        let title = format!("song {id}");
        wire::Entry {
            id,
            track: vec![1; 32],
            title,
            frames: 10,
            sample_rate: 1,
            ..Default::default()
        }
    }

    #[test]
    fn the_concatenated_parts_decode_to_the_snapshot() {
        for (upcoming, history) in [(0, 0), (1, 0), (ENTRIES_MAX as u64, 3), (50, 100)] {
            let ids = 1 + upcoming + history;
            let mut whole = wire::RoomSnapshot {
                code: RoomCode::from_random(7).as_str().to_owned(),
                name: "Kitchen".to_owned(),
                revision: 9,
                next_entry: ids + 1,
                current: Some(entry(1)),
                upcoming: (2..2 + upcoming).map(entry).collect(),
                history: (2 + upcoming..=ids).map(entry).collect(),
                pieces: vec![wire::Piece { from: 5, entry: 1, ..Default::default() }],
                ..Default::default()
            };

            // Add a song that only a timeline piece refers to.
            whole.leaving.push(entry(ids + 1));
            whole.next_entry += 1;
            whole.pieces.insert(0, wire::Piece { from: 4, entry: ids + 1, ..Default::default() });

            let room = Arc::new(Room::from_wire(&whole).expect("a room"));
            let whole = room.to_wire();
            assert_eq!(whole.leaving.len(), 1);

            let parts = Parts::new(room);
            let entries = parts.entries();
            let bytes = parts.encoded_len();
            let mut joined = Vec::new();
            for (number, part) in parts.clone().enumerate() {
                assert_eq!(parts.part(number).as_ref(), Some(&part));
                assert!(part.upcoming.len() + part.history.len() <= ENTRIES_MAX);
                part.encode(&mut joined).expect("there is room");
            }

            assert_eq!(parts.part(parts.clone().count()), None);
            assert_eq!((entries as u64, bytes), (upcoming + history + 1, joined.len()));
            assert_eq!(wire::RoomSnapshot::decode(joined.as_slice()), Ok(whole));
        }
    }
}
