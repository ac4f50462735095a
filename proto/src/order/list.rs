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
use crate::library::{ItemId, Selection, shuffle_rank};
use crate::reject;
use crate::wire::log::v1::{Excerpt, ListMove, ListPlan};

/// Songs after the position in an excerpt. It is more than are ever queued, with a margin for skips
/// until the next excerpt.
const AHEAD: usize = 160;
/// Songs before the position in an excerpt, for *Previous*.
const BEHIND: usize = 32;
/// Moves in one list. Each is replayed on the whole list.
const MOVES_MAX: usize = 1_000;
/// Songs that may be removed from one list.
const REMOVED_MAX: usize = 10_000;
/// The item of a song that has left the list, and only marks the position.
const GONE: ItemId = ItemId(0);

/// A song of a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Slot {
    /// Unique and stable within the list, and never 0. A playlist may have one item twice.
    pub key: u32,
    /// The song.
    pub item: ItemId,
}

/// A list that is being played. One way through it is a *pass*.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct List {
    /// Its number as a cursor of the room.
    pub id: u64,
    /// Which songs it has.
    pub plan: ListPlan,
    /// The person who started it. It has only songs that they may play.
    pub by: Author,
    /// The seed of its shuffle, or 0 if it plays in order.
    pub seed: u64,
    /// Songs of this pass that wait for their source.
    pub unavailable: u32,
    /// Whether it was stopped, so that it gains no songs beyond those that it has.
    pub is_stopped: bool,
    pub(crate) is_finished: bool,
    /// The key that a shuffle begins with.
    pub(crate) first: u32,
    /// The key of the song that began last, or 0 if none has.
    pub(crate) position: u32,
    /// The keys that this pass leaves out: the songs that became requests and, in a shuffle, those
    /// that were played. Unlike a position, this set lets a song that joins a running shuffle be
    /// played.
    pub(crate) taken: OrdSet<u32>,
    /// The keys of the songs that people have removed.
    pub(crate) removed: OrdSet<u32>,
    pub(crate) moves: Vec<ListMove>,
    /// The excerpt, or all songs after [`Self::with_songs`], in play order.
    pub(crate) songs: Vec<Slot>,
    /// The number of playable songs in the whole list.
    pub(crate) total: u32,
}

impl Slot {
    /// Creates a slot.
    pub fn new(key: u32, item: ItemId) -> Self {
        Self { key, item }
    }
}

impl List {
    /// The most songs in a list whose plan names each song.
    pub const CHOSEN_MAX: usize = 1_000;

    /// A list without songs yet. `first` is the key to begin a shuffle with, or 0.
    pub fn new(plan: ListPlan, by: Author, seed: u64, first: u32) -> Self {
        Self { plan, by, seed, first, ..Self::default() }
    }

    /// Whether it plays in a shuffled order.
    pub(super) fn is_shuffled(&self) -> bool {
        self.seed != 0
    }

    /// The songs that are left in this pass.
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
        if self.is_shuffled() {
            let rank = |slot: &Slot| shuffle_rank(self.seed, slot.key.into());
            songs.sort_by_cached_key(|slot| if slot.key == self.first { 0 } else { rank(slot) });
        }
        songs
    }

    /// A clone of this list with all its songs. `members` must be in list order, unless the list is
    /// shuffled.
    pub(crate) fn with_songs(
        &self,
        members: Vec<Slot>,
        is_available: impl Fn(ItemId) -> bool,
    ) -> Self {
        let mut whole = Self { songs: self.play_order(members), ..self.clone() };
        for moved in &self.moves {
            whole.replay(*moved);
        }
        if !self.is_shuffled() && self.position != 0 {
            whole.hold_position(self.remaining());
        }
        whole.keep(|slot| !self.removed.contains(&slot.key));

        whole.unavailable =
            whole.remaining().filter(|slot| !is_available(slot.item)).count() as u32;
        whole.keep(|slot| is_available(slot.item));
        whole.total = whole.playable().count() as u32;
        whole
    }

    /// Repairs the position if its song was deleted, or was moved further down its playlist. The
    /// list then continues with the songs that `followed` that song before.
    fn hold_position(&mut self, followed: impl Iterator<Item = Slot>) {
        let next: Vec<usize> =
            followed.filter_map(|slot| self.index_of(slot.key)).take(2).collect();

        match (self.index_of(self.position), &next[..]) {
            (None, _) => {
                let at = next.first().copied().unwrap_or(self.songs.len());
                self.songs.insert(at, Slot::new(self.position, GONE));
            }
            // Both followers are now before the song, so the song itself was moved. If only the
            // first one is, that follower was moved instead.
            (Some(at), &[first, second]) if first.max(second) < at => {
                self.songs[first..=at].rotate_right(1)
            }
            _ => {}
        }
    }

    /// Cuts an excerpt from the whole list. It has the songs that are needed to continue from the
    /// position or from a key in `focus`. `recent` has the keys that were played last, newest
    /// first.
    pub(super) fn excerpt(&self, focus: &[u32], recent: impl Iterator<Item = u32>) -> Excerpt {
        let mut keys = BTreeSet::from([self.position]);
        keys.extend(self.remaining().take(AHEAD).map(|slot| slot.key));

        if self.is_shuffled() {
            // The next pass may begin soon.
            if keys.len() <= AHEAD || !focus.is_empty() {
                keys.extend(self.playable().take(AHEAD).map(|slot| slot.key));
            }
            keys.extend(recent.take(BEHIND).chain(focus.iter().copied()));
        } else {
            let focus = focus.iter().copied().chain(recent.take(1));
            for index in focus.filter_map(|key| self.index_of(key)).chain([self.next_index()]) {
                keys.extend(self.keys_around(index));
            }
        }

        self.write_songs(self.songs.iter().filter(|slot| keys.contains(&slot.key)))
    }

    /// The keys of the [`BEHIND`] songs before an index, and of the [`AHEAD`] songs from it on. The
    /// range wraps around at both ends of the list.
    fn keys_around(&self, index: usize) -> impl Iterator<Item = u32> {
        let count = self.songs.len();
        (0..count.min(BEHIND + AHEAD)).map(move |step| {
            // Modulo `count`, this subtracts `BEHIND` without going below 0.
            let wrapped = (index + step + BEHIND * (count - 1)) % count;
            self.songs[wrapped].key
        })
    }

    /// All songs that it holds, as an excerpt without a version.
    pub fn to_excerpt(&self) -> Excerpt {
        self.write_songs(self.songs.iter())
    }

    fn write_songs<'a>(&self, songs: impl Iterator<Item = &'a Slot>) -> Excerpt {
        let (keys, items) = songs.map(|slot| (slot.key, slot.item.0)).unzip();
        Excerpt { version: 0, keys, items, total: self.total, unavailable: self.unavailable }
    }

    /// Whether an excerpt is still usable. It is not if the position has moved beyond it since it
    /// was made.
    pub(crate) fn fits(&self, excerpt: &Excerpt) -> bool {
        self.is_shuffled() || self.position == 0 || excerpt.keys.contains(&self.position)
    }

    pub(crate) fn set_excerpt(&mut self, excerpt: &Excerpt) {
        let songs = excerpt.keys.iter().zip(&excerpt.items);
        self.songs = songs.map(|(key, item)| Slot::new(*key, ItemId(*item))).collect();
        self.total = excerpt.total;
        self.unavailable = excerpt.unavailable;
    }

    /// The songs of a whole pass.
    pub(crate) fn playable(&self) -> impl Iterator<Item = Slot> {
        self.songs.iter().copied().filter(|slot| slot.item != GONE)
    }

    /// The songs that this pass has already played or passed over.
    pub(super) fn played(&self) -> impl Iterator<Item = Slot> {
        let end = if self.is_shuffled() { self.songs.len() } else { self.next_index() };
        let is_past = |slot: &Slot| !self.is_shuffled() || self.taken.contains(&slot.key);
        self.songs[..end].iter().copied().filter(move |slot| slot.item != GONE && is_past(slot))
    }

    /// Whether this pass has no more songs to come. A list of the whole library has no end unless
    /// it is stopped, because a scan may still find songs.
    pub(super) fn is_at_end(&self) -> bool {
        let is_library = Selection::parse(&self.plan.selection) == Some(Selection::Library);
        let may_gain_songs = !self.is_stopped && (self.unavailable > 0 || is_library);
        self.remaining().next().is_none() && !may_gain_songs
    }

    /// Makes a song of a new list its next one.
    pub(crate) fn cue(&mut self, key: u32) {
        if !self.is_shuffled() {
            self.position = self.before(key).map_or(0, |slot| slot.key);
        }
        self.songs = self.play_order(self.songs.clone());
    }

    /// Plays the song with this key. If this pass no longer has it, it begins the next pass.
    pub(super) fn begin(&mut self, key: u32) -> Option<Row> {
        let slot = self.slot(key)?;
        if !self.remaining().any(|next| next == slot) {
            self.taken.clear();
        }
        Some(self.enter(self.row(slot)))
    }

    /// Makes the song at the position the next one again. `earlier` is the key that was played
    /// before it.
    pub(super) fn step_back(&mut self, earlier: Option<u32>) {
        self.taken.remove(&self.position);

        let previous = if self.is_shuffled() {
            earlier
        } else {
            self.before(self.position).map(|slot| slot.key)
        };
        self.position = previous.unwrap_or(0);
    }

    /// Plays `last`, the newest song of the history, again. Without it, an unshuffled list plays
    /// the song at its position.
    pub(super) fn resume(&mut self, last: Option<Row>, repeats: bool) -> Option<Row> {
        let row = if self.is_shuffled() {
            last?
        } else {
            let mut slot = last
                .and_then(|row| self.slot(row.id.key()?))
                .or_else(|| self.slot(self.position))
                .or_else(|| self.before(self.position));
            // On repeat, the list's last song comes before its first.
            if slot.is_none() && repeats {
                slot = self.playable().last();
            }
            self.row(slot?)
        };

        self.is_finished = false;
        Some(self.enter(row))
    }

    /// Moves the position to a row, and returns that row.
    fn enter(&mut self, row: Row) -> Row {
        self.position = row.id.key().unwrap_or(0);
        if self.is_shuffled() {
            self.taken.insert(self.position);
        }
        row
    }

    /// Sets the seed of the shuffle, where 0 turns it off. A new seed reorders the songs that a
    /// shuffle has left. Turning the shuffle on or off begins a new pass at the position.
    pub(super) fn set_seed(&mut self, seed: u64) {
        let will_shuffle = seed != 0;
        if !will_shuffle && !self.is_stopped {
            // `hold_position` must not mistake the shuffled excerpt for an earlier order of the
            // playlist.
            self.songs = self.remaining().take(1).collect();
        }

        let is_reshuffle = self.is_shuffled() && will_shuffle;
        if !is_reshuffle {
            self.first = self.position;
            self.taken = OrdSet::new();
            if will_shuffle {
                self.taken.insert(self.position);
            }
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

    /// Moves a song ahead of the one with the key `before`, or to the end if that is 0.
    pub(crate) fn move_before(&mut self, key: u32, before: u32) -> Result<(), Rejection> {
        expect_fewer(self.moves.len(), MOVES_MAX, "moved in")?;
        if key == self.position {
            return Err(reject!(
                Invalid::list_anchor,
                "the list goes on from this song, so it stays; move the others"
            ));
        }

        // A song that goes ahead of one in the next pass belongs to that pass.
        self.taken.remove(&key);
        let is_next_pass = self.is_shuffled() && before != 0 && self.taken.contains(&before);
        if is_next_pass {
            self.taken.insert(key);
        }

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

    /// Applies a move to `songs`. It does nothing if one of the two songs is not there.
    fn replay(&mut self, ListMove { key, before }: ListMove) {
        let to = if before == 0 { Some(self.songs.len()) } else { self.index_of(before) };
        match self.index_of(key).zip(to) {
            Some((from, to)) if from < to => self.songs[from..to].rotate_left(1),
            Some((from, to)) => self.songs[to..=from].rotate_right(1),
            None => {}
        }
    }

    /// Drops the songs that `stays` does not select. If the song at the position is one of them,
    /// its slot remains to mark the position.
    pub(crate) fn keep(&mut self, stays: impl Fn(Slot) -> bool) {
        self.songs.retain_mut(|slot| {
            if !stays(*slot) {
                slot.item = GONE;
            }
            slot.item != GONE || slot.key == self.position
        });
    }

    /// The last playable song before the one with this key.
    fn before(&self, key: u32) -> Option<Slot> {
        self.songs[..self.index_of(key)?].iter().copied().rfind(|slot| slot.item != GONE)
    }

    /// The index at which the remaining songs begin. A shuffle has no such index, and relies on
    /// `taken` instead.
    fn next_index(&self) -> usize {
        if self.is_shuffled() { 0 } else { self.index_of(self.position).map_or(0, |at| at + 1) }
    }

    fn index_of(&self, key: u32) -> Option<usize> {
        self.songs.iter().position(|slot| slot.key == key)
    }
}

/// Checks that one more edit fits within a limit. `done` names the edit in the message.
fn expect_fewer(count: usize, limit: usize, done: &str) -> Result<(), Rejection> {
    if count < limit {
        return Ok(());
    }
    Err(reject!(
        Limit::list_edits,
        "{limit} songs can be {done} a playing list; save it as a playlist, and edit that"
    ))
}
