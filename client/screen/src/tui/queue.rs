//! The queue as a list: its rows, the marks, the search, and the edits that keys make of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jam_proto::command::Command;
use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::room::{Room, Turn};
use jam_proto::time::{Flicks, SharedTime};
use nucleo_matcher::pattern::{AtomKind, CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Matcher, Utf32Str};

use super::action::{Motion, Shift};
use super::cursor::Cursor;
use super::edits::Edit;

/// The queue of one room at one moment. Only a change of the room or of the search looks at all
/// entries.
#[derive(Default)]
pub(super) struct QueueList {
    /// What the rows were made of: the room, and its current song.
    source: Option<(Arc<Room>, Option<EntryId>)>,
    /// The current song first.
    entries: Vec<Entry>,
    /// When each of them ends, from the start of the first one.
    ends: Vec<Flicks>,
    /// The places of the entries that the search finds.
    rows: Vec<usize>,
    query: String,
    pub turns: BTreeMap<EntryId, Turn>,
    pub marked: BTreeSet<EntryId>,
    pub cursor: Cursor,
}

impl QueueList {
    /// Takes the room at an instant. The cursor stays with its song, wherever that goes.
    pub fn follow(&mut self, room: &Arc<Room>, at: SharedTime) {
        let current = room.at(at).entry.map(|entry| entry.id);
        let is_known = |(known, id): &(Arc<Room>, _)| Arc::ptr_eq(known, room) && *id == current;
        if self.source.as_ref().is_some_and(is_known) {
            return;
        }
        let selected = self.selected().map(|entry| entry.id);
        self.source = Some((room.clone(), current));
        (self.entries, self.turns) = (room.queue_at(at), room.turns_at(at));
        let ends = self.entries.iter().scan(0, |end: &mut i64, entry| {
            *end = end.saturating_add(entry.length().0);
            Some(Flicks(*end))
        });
        self.ends = ends.collect();
        if !self.marked.is_empty() {
            let queued = self.entries.iter().map(|entry| entry.id);
            self.marked = queued.filter(|id| self.marked.contains(id)).collect();
        }
        self.find_rows(selected);
    }

    /// Shows only the songs that have each word in their title, artist or album, or in the name of
    /// who added them.
    pub fn search(&mut self, query: &str) {
        let selected = self.selected().map(|entry| entry.id);
        query.clone_into(&mut self.query);
        self.cursor.go(Motion::First, 0);
        self.find_rows(selected);
    }

    pub fn query(&self) -> &str {
        &self.query
    }

    /// All entries, whatever is searched for.
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// How many rows there are.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// The entry of a row, and its place in the queue.
    pub fn row(&self, row: usize) -> Option<(usize, &Entry)> {
        let place = *self.rows.get(row)?;
        Some((place, self.entries.get(place)?))
    }

    /// How long the entries before a place are together.
    pub fn length_before(&self, place: usize) -> Flicks {
        place.checked_sub(1).and_then(|last| self.ends.get(last)).copied().unwrap_or(Flicks::ZERO)
    }

    pub fn selected(&self) -> Option<&Entry> {
        self.row(self.cursor.at()).map(|(_, entry)| entry)
    }

    /// Marks the selected song or takes its mark away, and goes on to the next one.
    pub fn mark(&mut self) {
        if let Some(id) = self.selected().map(|entry| entry.id)
            && !self.marked.remove(&id)
        {
            self.marked.insert(id);
        }
        self.cursor.go(Motion::Down, self.rows.len());
    }

    /// Removes the chosen songs. The last one goes first, so an undo puts each in front of a song
    /// that stayed.
    pub fn removals(&self) -> Vec<Edit> {
        let mut order = self.order();
        let removal = |place: usize| {
            let entry = &self.entries[place];
            order.remove(place);
            // Nothing goes in front of the current song.
            let undo = Edit::add_before(&entry.song, order.get(place.max(1)).copied());
            Edit::new(Command::Remove { entry: entry.id }).undone_by(undo)
        };
        self.chosen().into_iter().rev().map(removal).collect()
    }

    /// Moves the chosen songs. They keep their order among each other.
    pub fn moves(&self, shift: Shift) -> Vec<Edit> {
        let (mut order, mut chosen) = (self.order(), self.chosen());
        if shift == Shift::Down {
            chosen.reverse();
        }
        let mut edits = Vec::new();
        for (moved, from) in chosen.into_iter().enumerate() {
            let to = match shift {
                // The room says why the current song stays.
                _ if from == 0 => return vec![moved_in(&mut order, 0, 0)],
                Shift::Up => (from - 1).max(moved + 1),
                Shift::Down => (from + 1).min(order.len() - 1 - moved),
                Shift::Next => moved + 1,
            };
            edits.extend((to != from).then(|| moved_in(&mut order, from, to)));
        }
        edits
    }

    /// Moves a song to the place of a row. `None`: it is there already, or has left the queue.
    pub fn move_to(&self, id: EntryId, row: usize) -> Option<Edit> {
        let mut order = self.order();
        let from = order.iter().position(|other| *other == id)?;
        let to = self.row(row)?.0.max(1);
        (to != from && to < order.len()).then(|| moved_in(&mut order, from, to))
    }

    fn order(&self) -> Vec<EntryId> {
        self.entries.iter().map(|entry| entry.id).collect()
    }

    /// The places of the marked songs, or else that of the selected one.
    fn chosen(&self) -> Vec<usize> {
        if self.marked.is_empty() {
            return self.row(self.cursor.at()).map(|(place, _)| place).into_iter().collect();
        }
        let places = 0..self.entries.len();
        places.filter(|place| self.marked.contains(&self.entries[*place].id)).collect()
    }

    fn find_rows(&mut self, selected: Option<EntryId>) {
        self.rows = (0..self.entries.len()).collect();
        if !self.query.is_empty() {
            let mut matches = matcher(&self.query);
            self.rows.retain(|place| {
                let it = &self.entries[*place];
                matches([&it.title, &it.artist, &it.album, it.added_by.name()])
            });
        }
        let found = self.rows.iter().position(|place| Some(self.entries[*place].id) == selected);
        self.cursor.go_to(found.unwrap_or(self.cursor.at()), self.rows.len());
    }
}

/// Tells whether each word of the query is in one of a song's fields.
pub(super) fn matcher(query: &str) -> impl FnMut([&str; 4]) -> bool + use<> {
    let pattern =
        Pattern::new(query, CaseMatching::Smart, Normalization::Smart, AtomKind::Substring);
    let (mut matcher, mut chars) = (Matcher::default(), Vec::new());
    move |fields| {
        pattern.score(Utf32Str::new(&fields.join(" "), &mut chars), &mut matcher).is_some()
    }
}

/// Moves an entry within `order`, and returns the edit that does the same in the room.
fn moved_in(order: &mut Vec<EntryId>, from: usize, to: usize) -> Edit {
    let entry = order.remove(from);
    let undo = Edit::new(Command::Move { entry, before: order.get(from).copied() });
    let edit = Edit::new(Command::Move { entry, before: order.get(to).copied() });
    order.insert(to, entry);
    edit.undone_by(undo)
}
