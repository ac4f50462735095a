//! Which rows of an order are to have queue entries, and the fewest moves that sort those.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::event::{Entry, Song};
use crate::ids::EntryId;
use crate::library::{Cursor, ItemId};
use crate::order::{Order, Row, RowId};
use crate::room::Room;
use crate::shard::Core;
use crate::shard::features::View;
use crate::shard::features::orders::albums;
use crate::shard::features::orders::songs::{self, Readiness};
use crate::time::Flicks;

/// The queue that a room should have behind its current song.
#[derive(Default)]
pub(super) struct Plan {
    pub rows: Vec<Planned>,
    pub unused: Vec<EntryId>,
    /// Rows that can never be played.
    pub gone: BTreeSet<RowId>,
    /// The first song that holds up others.
    pub uncopied: Option<ItemId>,
}

pub(super) struct Planned {
    pub row: Row,
    pub song: Arc<Song>,
    /// `None`: it needs a new one.
    pub entry: Option<EntryId>,
}

/// The waiting entries of each row, the last one first.
type Queued<'a> = BTreeMap<RowId, Vec<&'a Entry>>;

impl Plan {
    pub fn of(view: View<'_>, order: &Order, room: &Room, waiting: &[Entry]) -> Self {
        let mut plan = Self::default();
        let mut queued = Queued::new();
        for entry in waiting.iter().rev() {
            order.row_of(entry.id).inspect(|row| queued.entry(*row).or_default().push(entry));
        }
        plan.add_section(view, room, &mut queued, &mut order.requests.iter().cloned());
        plan.add_section(view, room, &mut queued, &mut order.list_rows(Cursor::READY_ENTRIES_MAX));
        plan.add_section(view, room, &mut queued, &mut order.picks.iter().cloned());
        plan.drop_repetitions(order);
        for Planned { row, song, .. } in plan.rows.iter_mut().filter(|it| it.entry.is_none()) {
            *song = albums::levelled(view.core, song.clone(), row, order, room);
        }
        plan.reuse(waiting);
        plan
    }

    /// Each section has half an hour ready, so the list is there when requests are taken back.
    fn add_section(
        &mut self,
        view: View<'_>,
        room: &Room,
        queued: &mut Queued<'_>,
        rows: &mut dyn Iterator<Item = Row>,
    ) {
        let mut length = Flicks::ZERO;
        let mut count = 0;
        let mut has_gap = false;
        for row in rows {
            let is_near = length < Cursor::READY && count < Cursor::READY_ENTRIES_MAX;
            if !is_near && row.id.key().is_some() {
                return;
            }
            let entry = queued.get_mut(&row.id).and_then(Vec::pop);
            let entry = entry.filter(|entry| !is_outdated(view.core, &row, entry));
            let readiness = match entry {
                Some(entry) => Readiness::Ready(entry.song.clone()),
                None if is_near || row.track.is_some() => songs::readiness(view, &row, room),
                None => continue,
            };
            match readiness {
                Readiness::Ready(song) => {
                    length += song.length();
                    count += 1;
                    if entry.is_some() || row.track.is_some() || !has_gap {
                        self.rows.push(Planned { row, song, entry: entry.map(|entry| entry.id) });
                    }
                }
                Readiness::Uncopied(id) => {
                    let millis = view.library.item(id).map_or(0, |it| it.details().length_ms);
                    length += Flicks::from_millis(millis.into());
                    count += 1;
                    has_gap = true;
                    self.uncopied = self.uncopied.or(Some(id));
                }
                Readiness::Offline => {}
                Readiness::Gone => drop(self.gone.insert(row.id)),
            }
        }
    }

    /// A room repeats its queue by itself, so a short list needs to be in it only once.
    fn drop_repetitions(&mut self, order: &Order) {
        if order.is_switching() {
            return;
        }
        let Some(current) = &order.current else { return };
        let Some(again) = self.rows.iter().position(|it| it.row.id == current.id) else { return };
        if self.rows.iter().zip(&self.rows[again + 1..]).all(|(a, b)| a.row.id == b.row.id) {
            self.rows.truncate(again);
        }
    }

    /// An entry that has lost its row may serve another one with the same song, as when repeat has
    /// queued it again.
    fn reuse(&mut self, waiting: &[Entry]) {
        let used: BTreeSet<EntryId> = self.rows.iter().filter_map(|row| row.entry).collect();
        let mut spare: Vec<&Entry> = waiting.iter().filter(|it| !used.contains(&it.id)).collect();
        for planned in self.rows.iter_mut().filter(|planned| planned.entry.is_none()) {
            let is_same = |it: &&Entry| it.song == planned.song && it.added_by == planned.row.by;
            planned.entry = spare.iter().position(is_same).map(|at| spare.remove(at).id);
        }
        self.unused = spare.iter().map(|entry| entry.id).collect();
    }
}

/// Whether the file of a song that was queued ahead has changed since.
fn is_outdated(core: &Core, row: &Row, entry: &Entry) -> bool {
    if row.track.is_some() {
        return false;
    }
    let Some(item) = row.item.and_then(|id| core.library.item(id)) else { return false };
    item.current_track() != Some(entry.track) && !item.is_missing && item.edition() != 0
}

/// Each entry to move, and the one that it goes before. A longest increasing subsequence stays
/// where it is.
pub(super) fn moves(actual: &[EntryId], wanted: &[EntryId]) -> Vec<(EntryId, Option<EntryId>)> {
    let index: BTreeMap<EntryId, usize> = wanted.iter().copied().zip(0..).collect();
    let mut ends = Vec::<usize>::new();
    let mut earlier = vec![None; wanted.len()];
    for at in actual.iter().filter_map(|entry| index.get(entry).copied()) {
        let length = ends.partition_point(|end| *end < at);
        earlier[at] = ends[..length].last().copied();
        match ends.get_mut(length) {
            Some(end) => *end = at,
            None => ends.push(at),
        }
    }
    let stays: BTreeSet<_> = std::iter::successors(ends.pop(), |at| earlier[*at]).collect();
    let moved = (0..wanted.len()).rev().filter(|at| !stays.contains(at));
    moved.map(|at| (wanted[at], wanted.get(at + 1).copied())).collect()
}
