//! The list that a room plays from: its position, its shuffle, and what people changed in it.
//!
//! The replicated state holds only an excerpt of the songs, so neither a log entry nor a control
//! grows with the list. A node puts all songs into a clone ([`List::with_songs`]) to page through
//! them, and to cut the next excerpt. The same code runs on both.

use std::collections::BTreeSet;

use imbl::OrdSet;

use super::{Row, RowId};
use crate::author::Author;
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::library::{ItemId, Selection, shuffle_rank};
use crate::wire::log::v1::{Excerpt, ListMove, ListPlan};

/// Songs after the position in an excerpt: more than are ever queued, with a margin for skips until
/// the next excerpt.
const AHEAD: usize = 160;
/// Songs before it, for *Previous*.
const BEHIND: usize = 32;
/// Each is replayed on the whole list.
const MOVES_MAX: usize = 1_000;
const REMOVED_MAX: usize = 10_000;
/// The item of a song that has left the list, and only marks the position.
const GONE: ItemId = ItemId(0);

/// A song of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Slot {
    /// Unique and stable within the list, and never 0. A playlist may have one item twice.
    pub key: u32,
    /// The song.
    pub item: ItemId,
}

/// A list that is being played. One way through it is a *pass*.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct List {
    /// Its number as a cursor of the room.
    pub id: u64,
    /// Which songs it has.
    pub plan: ListPlan,
    /// It has the songs that this person may play.
    pub by: Author,
    /// Of its shuffle; 0: it plays in order.
    pub seed: u64,
    /// Songs of this pass that wait for their source.
    pub unavailable: u32,
    /// It takes no more songs than it has.
    pub is_stopped: bool,
    pub(crate) is_finished: bool,
    /// The key that a shuffle begins with.
    pub(crate) first: u32,
    /// The key of the song that began last; 0: none has.
    pub(crate) position: u32,
    /// What this pass leaves out: the songs that became requests and, in a shuffle, those played.
    /// Unlike a position, this gives a song that joins a running shuffle its turn.
    pub(crate) taken: OrdSet<u32>,
    pub(crate) removed: OrdSet<u32>,
    pub(crate) moves: Vec<ListMove>,
    /// In play order.
    pub(crate) songs: Vec<Slot>,
    pub(crate) total: u32,
}

impl Slot {
    /// From its parts.
    pub fn new(key: u32, item: ItemId) -> Self {
        Self { key, item }
    }
}

impl List {
    /// Songs in a list that names each of them.
    pub const CHOSEN_MAX: usize = 1_000;

    /// A list without songs yet. `first` is the key to begin a shuffle with, or 0.
    pub fn new(plan: ListPlan, by: Author, seed: u64, first: u32) -> Self {
        Self { plan, by, seed, first, ..Self::default() }
    }

    /// The songs that this pass still has.
    pub fn remaining(&self) -> impl Iterator<Item = Slot> {
        let ahead = self.songs[self.next_index()..].iter().copied();
        ahead.filter(|slot| slot.item != GONE && !self.taken.contains(&slot.key))
    }

    /// Whether no person has chosen its songs.
    pub(crate) fn is_automatic(&self) -> bool {
        matches!(
            Selection::parse(&self.plan.selection),
            Some(Selection::Library | Selection::Mix(_))
        )
    }

    /// The song with this key.
    pub fn slot(&self, key: u32) -> Option<Slot> {
        self.playable().find(|slot| slot.key == key)
    }

    /// One of its songs as a row.
    pub fn row(&self, slot: Slot) -> Row {
        Row { id: RowId::List(slot.key), ..Row::of_item(Some(slot.item), &self.by) }
    }

    /// Shuffles songs if this list is shuffled. A song's rank depends only on the seed and its key.
    pub fn play_order(&self, mut songs: Vec<Slot>) -> Vec<Slot> {
        if self.seed != 0 {
            let rank = |slot: &Slot| shuffle_rank(self.seed, slot.key.into());
            songs.sort_by_cached_key(|slot| if slot.key == self.first { 0 } else { rank(slot) });
        }
        songs
    }

    /// This list with all of `members`, which are in list order unless it is shuffled.
    pub(crate) fn with_songs(
        &self,
        members: Vec<Slot>,
        is_available: impl Fn(ItemId) -> bool,
    ) -> Self {
        let mut whole = Self { songs: self.play_order(members), ..self.clone() };
        self.moves.iter().for_each(|moved| whole.replay(*moved));
        if self.seed == 0 && self.position != 0 {
            whole.hold_position(self.remaining());
        }
        whole.keep(|slot| !self.removed.contains(&slot.key));
        whole.unavailable = whole.remaining().filter(|it| !is_available(it.item)).count() as u32;
        whole.keep(|slot| is_available(slot.item));
        whole.total = whole.playable().count() as u32;
        whole
    }

    /// The song at the position may have been deleted, or moved further down its playlist. The list
    /// then goes on with the songs that `followed` it.
    fn hold_position(&mut self, followed: impl Iterator<Item = Slot>) {
        let next: Vec<usize> =
            followed.filter_map(|slot| self.index_of(slot.key)).take(2).collect();
        match (self.index_of(self.position), &next[..]) {
            (None, _) => {
                let at = next.first().copied().unwrap_or(self.songs.len());
                self.songs.insert(at, Slot::new(self.position, GONE));
            }
            // If only the next song is earlier now, that is the one that was moved.
            (Some(at), &[first, second]) if first.max(second) < at => {
                self.songs[first..=at].rotate_right(1)
            }
            _ => {}
        }
    }

    /// `recent` has the keys that were played last, newest first.
    pub(super) fn excerpt(&self, focus: &[u32], recent: impl Iterator<Item = u32>) -> Excerpt {
        let (count, mut keys) = (self.songs.len(), BTreeSet::from([self.position]));
        keys.extend(self.remaining().take(AHEAD).map(|slot| slot.key));
        if self.seed == 0 {
            let focus = focus.iter().copied().chain(recent.take(1));
            for at in focus.filter_map(|key| self.index_of(key)).chain([self.next_index()]) {
                let around = (0..count.min(BEHIND + AHEAD)).map(|step| at + step);
                keys.extend(around.map(|at| self.songs[(at + BEHIND * (count - 1)) % count].key));
            }
        } else {
            // The next pass may begin soon.
            if keys.len() <= AHEAD || !focus.is_empty() {
                keys.extend(self.playable().take(AHEAD).map(|slot| slot.key));
            }
            keys.extend(recent.take(BEHIND).chain(focus.iter().copied()));
        }
        self.write_songs(self.songs.iter().filter(|slot| keys.contains(&slot.key)))
    }

    /// The songs that it holds, without a version.
    pub fn to_excerpt(&self) -> Excerpt {
        self.write_songs(self.songs.iter())
    }

    fn write_songs<'a>(&self, songs: impl Iterator<Item = &'a Slot>) -> Excerpt {
        let (keys, items) = songs.map(|slot| (slot.key, slot.item.0)).unzip();
        Excerpt { version: 0, keys, items, total: self.total, unavailable: self.unavailable }
    }

    /// False if the position has left the excerpt since that was made.
    pub(crate) fn fits(&self, excerpt: &Excerpt) -> bool {
        self.seed != 0 || self.position == 0 || excerpt.keys.contains(&self.position)
    }

    pub(crate) fn set_excerpt(&mut self, excerpt: &Excerpt) {
        let songs = excerpt.keys.iter().zip(&excerpt.items);
        self.songs = songs.map(|(key, item)| Slot::new(*key, ItemId(*item))).collect();
        (self.total, self.unavailable) = (excerpt.total, excerpt.unavailable);
    }

    /// The songs of a whole pass.
    pub(crate) fn playable(&self) -> impl Iterator<Item = Slot> {
        self.songs.iter().copied().filter(|slot| slot.item != GONE)
    }

    /// The songs that this pass has behind it.
    pub(super) fn played(&self) -> impl Iterator<Item = Slot> {
        let end = if self.seed == 0 { self.next_index() } else { self.songs.len() };
        let is_past = |slot: &Slot| self.seed == 0 || self.taken.contains(&slot.key);
        self.songs[..end].iter().copied().filter(move |slot| slot.item != GONE && is_past(slot))
    }

    /// The whole library has no end: a scan may still find songs.
    pub(super) fn is_at_end(&self) -> bool {
        let is_library = Selection::parse(&self.plan.selection) == Some(Selection::Library);
        self.remaining().next().is_none()
            && (self.is_stopped || self.unavailable == 0 && !is_library)
    }

    /// Makes a song of a new list its next one.
    pub(crate) fn cue(&mut self, key: u32) {
        if self.seed == 0 {
            self.position = self.before(key).map_or(0, |slot| slot.key);
        }
        self.songs = self.play_order(self.songs.clone());
    }

    /// A song that this pass no longer has begins the next pass.
    pub(super) fn begin(&mut self, key: u32) -> Option<Row> {
        let slot = self.slot(key)?;
        if !self.remaining().any(|next| next == slot) {
            self.taken.clear();
        }
        Some(self.enter(self.row(slot)))
    }

    /// The song at the position is next again. `earlier` is the key that was played before it.
    pub(super) fn step_back(&mut self, earlier: Option<u32>) {
        self.taken.remove(&self.position);
        let before = self.before(self.position).map(|slot| slot.key);
        self.position = if self.seed == 0 { before } else { earlier }.unwrap_or(0);
    }

    /// Plays `last`, from the history, again. Without it, a list in order plays the song at its
    /// position.
    pub(super) fn resume(&mut self, last: Option<Row>, repeats: bool) -> Option<Row> {
        let row = if self.seed == 0 {
            let last = last.and_then(|row| self.slot(row.id.key()?));
            let slot =
                last.or_else(|| self.slot(self.position)).or_else(|| self.before(self.position));
            self.row(slot.or_else(|| self.playable().last().filter(|_| repeats))?)
        } else {
            last?
        };
        self.is_finished = false;
        Some(self.enter(row))
    }

    fn enter(&mut self, row: Row) -> Row {
        self.position = row.id.key().unwrap_or(0);
        self.taken.extend((self.seed != 0).then_some(self.position));
        row
    }

    /// A new seed mixes what a shuffle has left. Turning it on or off begins a pass at the
    /// position.
    pub(super) fn set_seed(&mut self, seed: u64) {
        if seed == 0 && !self.is_stopped {
            // The shuffled excerpt must not pass for an earlier order of the playlist.
            self.songs = self.remaining().take(1).collect();
        }
        if self.seed == 0 || seed == 0 {
            self.first = self.position;
            self.taken = (seed != 0).then_some(self.position).into_iter().collect();
        }
        self.seed = seed;
        self.moves.clear();
    }

    pub(super) fn remove(&mut self, key: u32) -> Result<(), Rejection> {
        expect_fewer(self.removed.len(), REMOVED_MAX, "removed from")?;
        self.removed.insert(key);
        self.total = self.total.saturating_sub(1);
        self.keep(|slot| slot.key != key);
        Ok(())
    }

    /// `before` 0: to the end.
    pub(crate) fn move_before(&mut self, key: u32, before: u32) -> Result<(), Rejection> {
        expect_fewer(self.moves.len(), MOVES_MAX, "moved in")?;
        if key == self.position {
            let message = "the list goes on from this song, so it stays; move the others";
            return Err(Rejection::other(ErrorCode::Invalid, message));
        }
        // A song that goes ahead of one in the next pass belongs to that pass.
        self.taken.remove(&key);
        let is_next_pass = self.seed != 0 && before != 0 && self.taken.contains(&before);
        self.taken.extend(is_next_pass.then_some(key));
        self.moves.push(ListMove { key, before });
        self.replay(ListMove { key, before });
        Ok(())
    }

    /// Keeps only the songs that `stays` selects, from now on.
    pub(crate) fn stop(&mut self, stays: impl Fn(Slot) -> bool) {
        self.keep(stays);
        self.moves.clear();
        self.is_stopped = true;
    }

    fn replay(&mut self, ListMove { key, before }: ListMove) {
        let to = if before == 0 { Some(self.songs.len()) } else { self.index_of(before) };
        match self.index_of(key).zip(to) {
            Some((from, to)) if from < to => self.songs[from..to].rotate_left(1),
            Some((from, to)) => self.songs[to..=from].rotate_right(1),
            None => {}
        }
    }

    pub(crate) fn keep(&mut self, stays: impl Fn(Slot) -> bool) {
        self.songs.retain_mut(|slot| {
            if !stays(*slot) {
                slot.item = GONE;
            }
            slot.item != GONE || slot.key == self.position
        });
    }

    fn before(&self, key: u32) -> Option<Slot> {
        self.songs[..self.index_of(key)?].iter().copied().rfind(|slot| slot.item != GONE)
    }

    fn next_index(&self) -> usize {
        if self.seed == 0 { self.index_of(self.position).map_or(0, |at| at + 1) } else { 0 }
    }

    fn index_of(&self, key: u32) -> Option<usize> {
        self.songs.iter().position(|slot| slot.key == key)
    }
}

fn expect_fewer(count: usize, limit: usize, done: &str) -> Result<(), Rejection> {
    if count < limit {
        return Ok(());
    }
    let message =
        format!("{limit} songs can be {done} a playing list; save it as a playlist, and edit that");
    Err(Rejection::other(ErrorCode::Limit, message))
}
