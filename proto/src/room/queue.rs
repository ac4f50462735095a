//! The entries that follow the current one.
//!
//! Anybody in a room may add and move songs as fast as the log accepts commands, and every node
//! does the work. So only operations that scan or clear the whole queue take time proportional to
//! its length.

#[cfg(test)]
mod tests;
mod tree;

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;

use imbl::{OrdMap, OrdSet};

use self::tree::{Slot, Tree};
use crate::author::Author;
use crate::event::{Album, Entry};
use crate::ids::EntryId;
use crate::time::Flicks;

/// The initial distance between the labels of neighbouring entries. An entry inserted between two
/// others gets the midpoint, so there is space for 100 insertions at the same spot. After that, all
/// entries are relabelled.
const LABEL_SPACING: i128 = 1 << 100;

/// The upcoming entries, in order. Their ids are unique.
#[derive(Clone, Default)]
pub(crate) struct Queue {
    tree: Tree,
    /// The label of each entry, by which the tree finds its index.
    labels: OrdMap<EntryId, i128>,
    /// Entries that were current and then returned to the queue. Only these can also be on the
    /// timeline. Some may have been removed since.
    returned: OrdSet<EntryId>,
}

impl Queue {
    pub fn len(&self) -> usize {
        self.tree.len()
    }

    pub fn get(&self, index: usize) -> Option<Entry> {
        self.tree.get(index).map(|slot| slot.entry)
    }

    /// The total duration of all songs.
    pub fn length(&self) -> Flicks {
        self.tree.length()
    }

    /// The bytes that the entries do not share with their tracks: see
    /// [`Song::own_bytes`](crate::event::Song::own_bytes).
    pub fn own_bytes(&self) -> u64 {
        self.tree.own_bytes()
    }

    pub fn iter(&self) -> impl Iterator<Item = Entry> {
        self.tree.iter().map(|slot| slot.entry)
    }

    pub fn index_of(&self, id: EntryId) -> Option<usize> {
        Some(self.tree.index_of(*self.labels.get(&id)?))
    }

    /// Counts the consecutive entries from this album at the front.
    pub fn album_prefix_len(&self, album: Album<'_>) -> usize {
        self.tree.album_prefix_len(album)
    }

    pub fn contains(&self, id: EntryId) -> bool {
        self.labels.contains_key(&id)
    }

    /// Returns the index and start offset of the song that plays `offset` after the first one
    /// started. Past the end, it returns the number of entries and their total duration.
    pub fn locate(&self, offset: Flicks) -> (usize, Flicks) {
        self.tree.locate(offset)
    }

    pub fn pop_front(&mut self) -> Option<Entry> {
        let (slot, rest) = std::mem::take(&mut self.tree).split_first()?;
        self.tree = rest;
        self.forget(slot.entry.id);
        Some(slot.entry)
    }

    /// Returns an entry that was current to the front of the queue.
    pub fn push_front(&mut self, entry: Entry) {
        let id = entry.id;
        if self.insert_at(0, entry) {
            self.returned.insert(id);
        }
    }

    /// Appends an entry, unless it is already in the queue.
    pub(crate) fn push(&mut self, entry: Entry) {
        self.insert_at(self.len(), entry);
    }

    /// Inserts an entry just before `before`, or at the end if that is `None` or not in the queue.
    /// Returns the index, or `None` if the entry is already in the queue, in which case it stays
    /// where it is.
    pub fn insert(&mut self, entry: Entry, before: Option<EntryId>) -> Option<usize> {
        let index = before.and_then(|id| self.index_of(id)).unwrap_or(self.len());
        self.insert_at(index, entry).then_some(index)
    }

    /// Removes an entry, and returns it with its former index. It stays in `returned`, because it
    /// may be inserted again while it is still on the timeline.
    pub fn remove(&mut self, id: EntryId) -> Option<(usize, Entry)> {
        let index = self.index_of(id)?;
        let (before, rest) = std::mem::take(&mut self.tree).split(index);
        let (slot, after) = rest.split_first()?;
        self.tree = before.followed_by(after);
        self.labels.remove(&id);
        Some((index, slot.entry))
    }

    pub fn clear(&mut self) {
        *self = Self::default();
    }

    /// Changes an entry in place, if it is in the queue.
    pub fn change(&mut self, id: EntryId, change: impl FnOnce(&mut Entry)) {
        if let Some(&label) = self.labels.get(&id)
            && let Some((index, mut slot)) = self.tree.find(label)
        {
            change(&mut slot.entry);
            self.tree.replace(index, slot);
        }
    }

    pub fn change_authors(&mut self, change: impl Fn(&mut Author)) {
        let mut slots = self.tree.iter().map(|mut slot| {
            change(&mut slot.entry.added_by);
            slot
        });
        self.tree = Tree::from_slots(&mut slots, self.tree.len());
    }

    /// Marks those of the `begun` entries that are in the queue as returned.
    pub fn set_returned(&mut self, begun: impl Iterator<Item = EntryId>) {
        self.returned = begun.filter(|id| self.labels.contains_key(id)).collect();
    }

    /// Whether the queue may hold entries that have already started playing.
    pub fn has_returned(&self) -> bool {
        !self.returned.is_empty()
    }

    /// Gives the entry at `at` and its neighbours from the same album the gain of the loudest of
    /// them. `current` counts too if it directly precedes them and is from their album. Entries
    /// that have `begun` keep their gain. Returns the range of the run.
    pub fn level(
        &mut self,
        at: usize,
        current: Option<&Entry>,
        begun: &BTreeSet<EntryId>,
    ) -> Range<usize> {
        let Some(Slot { entry, .. }) = self.tree.get(at) else { return at..at };
        let album = entry.from_album();

        // Cut the run out of the tree. A song without an album is a run of its own.
        let (before, rest) = std::mem::take(&mut self.tree).split(at);
        let Range { start, end } = match album {
            None => at..at + 1,
            Some(album) => at - before.album_suffix_len(album)..at + rest.album_prefix_len(album),
        };
        let (before, run_head) = before.split(start);
        let (run_tail, after) = rest.split(end - at);
        let mut run = run_head.followed_by(run_tail);

        // The loudest song has the lowest gain.
        let precedes_run =
            |current: &&Entry| start == 0 && album.is_some() && current.from_album() == album;
        let current_gain = current.filter(precedes_run).map(|current| current.gain);
        let gain = current_gain.into_iter().chain(run.min_gain()).min().unwrap_or_default();

        // The gain is set for the whole run at once, so the entries that have begun are saved first
        // and put back afterwards.
        self.returned = self.returned.iter().filter(|id| begun.contains(id)).copied().collect();
        let labels = self.returned.iter().filter_map(|id| self.labels.get(id));
        let kept: Vec<_> = labels.filter_map(|label| run.find(*label)).collect();
        run.set_gain(gain);
        for (index, slot) in kept {
            run.replace(index, slot);
        }

        self.tree = before.followed_by(run).followed_by(after);
        start..end
    }

    /// Inserts an entry and returns true, unless it is already in the queue.
    fn insert_at(&mut self, index: usize, entry: Entry) -> bool {
        if self.contains(entry.id) {
            return false;
        }

        let label = match self.label_at(index) {
            Some(label) => label,
            None => {
                self.relabel();
                self.label_at(index).expect("labels were given out anew")
            }
        };
        self.labels.insert(entry.id, label);

        let (before, after) = std::mem::take(&mut self.tree).split(index);
        self.tree = before.linked(Slot { label, entry }, after);
        true
    }

    /// Spaces the labels of all entries evenly again.
    fn relabel(&mut self) {
        *self = Self { returned: self.returned.clone(), ..self.iter().collect() };
    }

    /// Returns a label for a new entry at `index`, or `None` if none is free there.
    fn label_at(&self, index: usize) -> Option<i128> {
        let label = |index: usize| self.tree.get(index).map(|slot| slot.label);
        match (index.checked_sub(1).and_then(label), label(index)) {
            (None, None) => Some(0),
            (Some(before), None) => before.checked_add(LABEL_SPACING),
            (None, Some(after)) => after.checked_sub(LABEL_SPACING),
            (Some(before), Some(after)) => {
                let between = before.midpoint(after);
                (between > before && between < after).then_some(between)
            }
        }
    }

    fn forget(&mut self, id: EntryId) {
        self.labels.remove(&id);
        self.returned.remove(&id);
    }
}

/// Queues are equal if they have the same entries in the same order.
impl PartialEq for Queue {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && self.iter().eq(other.iter())
    }
}

impl Eq for Queue {}

impl fmt::Debug for Queue {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_list().entries(self.iter()).finish()
    }
}

/// The entries must have unique ids.
impl FromIterator<Entry> for Queue {
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Self {
        let spaced_labels = (0..).map(|number: i128| number * LABEL_SPACING);
        let slots: Vec<Slot> =
            spaced_labels.zip(entries).map(|(label, entry)| Slot { label, entry }).collect();

        let labels = slots.iter().map(|slot| (slot.entry.id, slot.label)).collect();
        let count = slots.len();
        let tree = Tree::from_slots(&mut slots.into_iter(), count);
        Self { tree, labels, returned: OrdSet::new() }
    }
}

/// Counts visits to tree nodes, in tests only.
mod steps {
    #[cfg(test)]
    thread_local! {
        pub static TAKEN: std::cell::Cell<usize> = const { std::cell::Cell::new(0) };
    }

    pub fn count() {
        #[cfg(test)]
        TAKEN.with(|taken| taken.set(taken.get() + 1));
    }
}

/// Runs `work`, and returns the number of tree nodes that it visited along with its result.
#[cfg(test)]
pub(crate) fn steps_of<T>(work: impl FnOnce() -> T) -> (usize, T) {
    let before = steps::TAKEN.get();
    let result = work();
    (steps::TAKEN.get() - before, result)
}
