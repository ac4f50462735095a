//! A cache of the encodings of large rooms. Each is made once, and shared by all clients that ask
//! for the same state of the room.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use jam_engine::task::lock;
use jam_proto::room::{Parts, Room};
use prost::Message as _;

/// The number of cached encodings; the newest ones are kept. Each takes 7 MB at most.
const KEPT_MAX: usize = 2;

/// The cache of encodings.
#[derive(Debug, Default)]
pub struct Encodings {
    /// Oldest first.
    kept: Mutex<VecDeque<Arc<Encoding>>>,
}

impl Encodings {
    /// Returns the encoding of this state of a room, and adds it to the cache if it is new.
    pub fn of(&self, room: &Arc<Room>) -> Arc<Encoding> {
        let mut kept = lock(&self.kept);
        if let Some(known) = kept.iter().find(|encoding| Arc::ptr_eq(&encoding.room, room)) {
            return known.clone();
        }

        // An older state of the same room is evicted first, because no new request needs it.
        let outdated = kept.iter().position(|encoding| encoding.room.code() == room.code());
        let oldest = if kept.len() >= KEPT_MAX { Some(0) } else { None };
        if let Some(index) = outdated.or(oldest)
            && let Some(evicted) = kept.remove(index)
        {
            evicted.forget();
        }

        let encoding = Arc::new(Encoding::new(room.clone()));
        kept.push_back(encoding.clone());
        encoding
    }
}

/// The encoding of one room, in pieces of about 16 KiB. Each piece is made when it is first
/// requested.
#[derive(Debug)]
pub struct Encoding {
    room: Arc<Room>,
    parts: Parts,
    length: OnceLock<usize>,
    /// The pieces made so far, from the first one on. This is `None` once the encoding has been
    /// evicted. Its remaining readers then encode each piece themselves.
    cached: Mutex<Option<Vec<Bytes>>>,
}

impl Encoding {
    fn new(room: Arc<Room>) -> Self {
        let parts = Parts::new(room.clone());
        Self { room, parts, length: OnceLock::new(), cached: Mutex::new(Some(Vec::new())) }
    }

    /// Its length in bytes, if it was measured.
    pub fn known_len(&self) -> Option<usize> {
        self.length.get().copied()
    }

    /// Its length in bytes. The first call visits every entry.
    pub fn measure(&self) -> usize {
        *self.length.get_or_init(|| self.parts.encoded_len())
    }

    /// All pieces, in order.
    pub fn pieces(self: Arc<Self>) -> impl Iterator<Item = Bytes> + Send {
        (0..).map_while(move |number| self.piece(number))
    }

    fn piece(&self, number: usize) -> Option<Bytes> {
        let mut cached = lock(&self.cached);
        let known = cached.as_ref().and_then(|pieces| pieces.get(number));
        if let Some(known) = known {
            return Some(known.clone());
        }

        let piece = Bytes::from(self.parts.part(number)?.encode_to_vec());
        if let Some(pieces) = cached.as_mut()
            && pieces.len() == number
        {
            pieces.push(piece.clone());
        }
        Some(piece)
    }

    /// Frees the cached pieces, and stops caching further ones.
    fn forget(&self) {
        *lock(&self.cached) = None;
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::ids::RoomCode;
    use jam_proto::wire::v1 as wire;

    use super::*;

    fn room(number: u64, entries: u64) -> Arc<Room> {
        let entry = |id| wire::Entry {
            id,
            track: vec![1; 32],
            frames: 10,
            sample_rate: 1,
            ..wire::Entry::default()
        };
        let wire = wire::RoomSnapshot {
            code: RoomCode::from_random(number).as_str().to_owned(),
            name: "Kitchen".to_owned(),
            revision: entries,
            next_entry: entries + 1,
            current: Some(entry(1)),
            upcoming: (2..=entries).map(entry).collect(),
            pieces: vec![wire::Piece { from: 5, entry: 1, ..wire::Piece::default() }],
            ..wire::RoomSnapshot::default()
        };
        Arc::new(Room::from_wire(&wire).expect("a room"))
    }

    fn read(encoding: &Arc<Encoding>) -> Vec<Bytes> {
        encoding.clone().pieces().collect()
    }

    #[test]
    fn requests_for_the_same_room_state_share_one_encoding() {
        let encodings = Encodings::default();
        let requested = room(1, 500);
        let one = encodings.of(&requested);
        let other = encodings.of(&requested);

        assert_eq!(one.known_len(), None);
        assert_eq!(one.measure(), requested.to_wire().encoded_len());
        assert_eq!(other.known_len(), Some(one.measure()));

        let first = read(&one);
        let second = read(&other);
        assert_eq!(first.iter().map(Bytes::len).sum::<usize>(), one.measure());
        for (one, other) in first.iter().zip(&second) {
            assert_eq!((one.as_ptr(), one.len()), (other.as_ptr(), other.len()), "made once");
        }
    }

    #[test]
    fn an_evicted_encoding_can_still_be_read_to_its_end() {
        let encodings = Encodings::default();
        let whole = read(&encodings.of(&room(1, 500))).concat();
        let old = encodings.of(&room(1, 500));
        let mut pieces = old.clone().pieces();
        let mut read = pieces.next().expect("a piece").to_vec();

        for number in 2..=1 + KEPT_MAX as u64 {
            encodings.of(&room(number, 500));
        }
        assert!(lock(&old.cached).is_none(), "its memory is free");

        read.extend(pieces.flatten());
        assert_eq!(read, whole);
        assert!(lock(&old.cached).is_none() && lock(&encodings.kept).len() == KEPT_MAX);
    }

    #[test]
    fn a_new_state_of_a_room_evicts_its_old_state() {
        let encodings = Encodings::default();
        let other = encodings.of(&room(2, 300));
        let before = encodings.of(&room(1, 300));
        let after = encodings.of(&room(1, 301));

        assert!(lock(&before.cached).is_none());
        assert!(lock(&other.cached).is_some() && lock(&after.cached).is_some());
    }
}
