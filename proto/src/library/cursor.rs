//! Cursors, with which a room plays more songs than it has queued. Only stored rooms have them,
//! until they become an [order](crate::order).
//!
//! A cursor remembers which members it has taken, not a position. So songs may be added, reordered
//! or offline for a while, and each is still queued once.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use super::{Item, Regions};
use crate::author::Author;
use crate::convert::Malformed;
use crate::ids::{EntryId, RoomCode};
use crate::room::Room;
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::{self as log, CursorPlan};

/// The library settings and cursors of all rooms. A room with the defaults has no entry.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct RoomLibraries(OrdMap<RoomCode, RoomLibrary>);

/// A room's library settings and cursors.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoomLibrary {
    /// Whether its guests can search everything that its owner sees.
    pub guests_search: bool,
    /// Whether it refuses songs that are tagged explicit.
    pub excludes_explicit: bool,
    /// The room's region. The set has at most one.
    pub region: Regions,
    /// Its cursors, oldest first. At most one of them is the background.
    pub cursors: Vec<Cursor>,
}

/// The songs that a room still has to queue.
#[derive(Clone, Debug, PartialEq)]
pub struct Cursor {
    /// The id of its first entry.
    pub id: EntryId,
    /// What it plays, and in which order.
    pub plan: CursorPlan,
    /// Its songs are queued in this person's name, and with their rights.
    pub by: Author,
    /// The keys of the members that were queued or passed over.
    pub(crate) taken: OrdSet<u64>,
    /// Its entries that were in the queue at the last refill, oldest first.
    pub(crate) entries: Vec<EntryId>,
    /// Whether nothing is left to queue. A background cursor is kept after its end, since other
    /// songs still go ahead of its entries.
    pub has_ended: bool,
}

/// A song of a selection.
#[derive(Clone, Copy, Debug)]
pub struct Member<'a> {
    /// Unique and stable within the selection, and never 0. A playlist may have one item twice.
    pub key: u64,
    /// The song.
    pub item: &'a Arc<Item>,
}

impl RoomLibraries {
    pub fn get(&self, code: &RoomCode) -> Option<&RoomLibrary> {
        self.0.get(code)
    }

    pub fn cursors(&self) -> impl Iterator<Item = (&RoomCode, &Cursor)> {
        self.0.iter().flat_map(|(code, room)| room.cursors.iter().map(move |cursor| (code, cursor)))
    }

    pub fn edit(&mut self, code: &RoomCode, edit: impl FnOnce(&mut RoomLibrary)) {
        let mut room = self.0.remove(code).unwrap_or_default();
        edit(&mut room);
        if room != RoomLibrary::default() {
            self.0.insert(code.clone(), room);
        }
    }

    pub fn remove(&mut self, code: &RoomCode) {
        self.0.remove(code);
    }

    /// Replaces the cursor with the same id. One that has ended is dropped, unless it is the
    /// background.
    pub fn put_cursor(&mut self, code: &RoomCode, cursor: Cursor) {
        self.edit(code, |room| {
            if let Some(old) = room.cursors.iter_mut().find(|old| old.id == cursor.id) {
                *old = cursor;
            }
            room.cursors.retain(|cursor| !cursor.has_ended || cursor.plan.background);
        });
    }

    /// Gives a person's cursors their new name, or drops them if the person is forgotten.
    pub fn rename(&mut self, was: &Author, now: &Author) {
        let own = self.cursors().filter(|(_, cursor)| cursor.by == *was);
        let codes: Vec<RoomCode> = own.map(|(code, _)| code.clone()).collect();

        for code in codes {
            self.edit(&code, |room| {
                if now.is_forgotten() {
                    room.cursors.retain(|cursor| cursor.by != *was);
                }
                for cursor in &mut room.cursors {
                    if cursor.by == *was {
                        cursor.by = now.clone();
                    }
                }
            });
        }
    }

    pub fn to_wire(&self) -> Vec<log::StoredRoomLibrary> {
        let stored = |(code, room): (&RoomCode, &RoomLibrary)| log::StoredRoomLibrary {
            room: code.to_string(),
            guests_search: room.guests_search,
            exclude_explicit: room.excludes_explicit,
            region: room.region.to_wire(),
            cursors: room.cursors.iter().map(Cursor::to_wire).collect(),
        };
        self.0.iter().map(stored).collect()
    }

    pub fn from_wire(stored: &[log::StoredRoomLibrary]) -> Result<Self, Malformed> {
        let mut rooms = Self::default();
        for room in stored {
            let cursors = room.cursors.iter().map(Cursor::from_wire).collect::<Result<_, _>>()?;
            let library = RoomLibrary {
                guests_search: room.guests_search,
                excludes_explicit: room.exclude_explicit,
                region: Regions::from_wire(&room.region),
                cursors,
            };
            rooms.0.insert(RoomCode::parse(&room.room)?, library);
        }
        Ok(rooms)
    }
}

impl Cursor {
    /// The most cursors in one room.
    pub(crate) const COUNT_MAX: usize = 32;
    /// A cursor ends after this many songs, which is about a month of music.
    pub(crate) const TAKEN_MAX: usize = 10_000;
    /// How much music is kept in the queue, so that playback does not depend on a source or a
    /// leader.
    pub(crate) const READY: Flicks = Flicks::from_secs(30 * 60);
    /// Bounds the work for very short songs.
    pub(crate) const READY_ENTRIES_MAX: usize = 100;

    /// How many members it has taken. A refill must state this number.
    pub fn taken(&self) -> u32 {
        self.taken.len() as u32
    }

    /// Whether a member was queued or passed over.
    pub fn has_taken(&self, member: &Member<'_>) -> bool {
        self.taken.contains(&member.key)
    }

    /// Its entries that are current or waiting at `time`, oldest first, with their positions. The
    /// current one has 0.
    pub fn queued(&self, room: &Room, time: SharedTime) -> impl Iterator<Item = (EntryId, usize)> {
        self.entries.iter().filter_map(move |id| Some((*id, room.position_at(*id, time)?)))
    }
}

/// Puts the members of a selection into the order of a plan. Without a shuffle, the members before
/// the plan's first one are left out.
pub fn in_play_order<'a>(plan: &CursorPlan, mut members: Vec<Member<'a>>) -> Vec<Member<'a>> {
    if plan.seed == 0 {
        let first = members.iter().position(|member| member.key == plan.first);
        return members.split_off(first.unwrap_or(0));
    }

    members.sort_by_cached_key(|member| {
        (member.key != plan.first, shuffle_rank(plan.seed, member.key))
    });
    members
}

/// The sort key of a member in a shuffle. It is the output of SplitMix64 (Steele, Lea and
/// Flood, 2014) at position `key` of its sequence, so it does not depend on the other members.
pub(crate) fn shuffle_rank(seed: u64, key: u64) -> u64 {
    let state = seed.wrapping_add(key.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let state = (state ^ (state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let state = (state ^ (state >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    state ^ (state >> 31)
}

impl Cursor {
    fn to_wire(&self) -> log::StoredCursor {
        log::StoredCursor {
            id: self.id.0,
            plan: Some(self.plan.clone()),
            by_id: self.by.id_to_wire(),
            by: self.by.to_string(),
            taken: self.taken.iter().copied().collect(),
            entries: self.entries.iter().map(|entry| entry.0).collect(),
            ended: self.has_ended,
        }
    }

    fn from_wire(wire: &log::StoredCursor) -> Result<Self, Malformed> {
        Ok(Self {
            id: EntryId(wire.id),
            plan: wire.plan.clone().ok_or(Malformed::Missing("the plan of a cursor"))?,
            by: Author::from_wire(&wire.by_id, &wire.by)?,
            taken: wire.taken.iter().copied().collect(),
            entries: wire.entries.iter().copied().map(EntryId).collect(),
            has_ended: wire.ended,
        })
    }
}
