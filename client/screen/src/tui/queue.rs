//! The queue as a list with marks and a search, and the edits that keys make on it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jam_proto::command::Command;
use jam_proto::crossfade::{Outline, Starts};
use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::library::Library;
use jam_proto::room::{Room, Turn};
use jam_proto::time::{Flicks, SharedTime};
use nucleo_matcher::pattern::{AtomKind, CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Matcher, Utf32Str};

use super::action::{Motion, Shift};
use super::cursor::Cursor;
use super::edits::Edit;

/// The queue of one room at one moment. All entries are scanned only when the room or the search
/// changes.
#[derive(Default)]
pub(super) struct QueueList {
    source: Option<Source>,
    /// The current song comes first.
    entries: Vec<Entry>,
    /// When each entry stops being current, measured from when the first one does.
    ends: Vec<Flicks>,
    /// The positions of the entries that match the search.
    rows: Vec<usize>,
    query: String,
    pub turns: BTreeMap<EntryId, Turn>,
    pub marked: BTreeSet<EntryId>,
    pub cursor: Cursor,
}

/// The state from which the rows were built.
struct Source {
    room: Arc<Room>,
    current: Option<EntryId>,
}

/// When each entry of a queue stops being current, measured from when the first one does.
fn ends_of(entries: &[Entry], room: &Room, at: SharedTime) -> Vec<Flicks> {
    // A client has no library, so an episode counts as a song.
    let library = Library::default();
    let mut starts = Starts::new(room, &library, at);

    let mut ends: Vec<Flicks> =
        entries.iter().skip(1).map(|entry| starts.add(Outline::of(entry, &library))).collect();
    ends.push(starts.end());
    ends
}

impl QueueList {
    /// Takes the room at an instant. The cursor stays with its song, wherever that goes.
    pub fn follow(&mut self, room: &Arc<Room>, at: SharedTime) {
        let current = room.at(at).entry.map(|entry| entry.id);
        let is_known =
            |source: &Source| Arc::ptr_eq(&source.room, room) && source.current == current;
        if self.source.as_ref().is_some_and(is_known) {
            return;
        }

        let selected = self.selected().map(|entry| entry.id);
        self.source = Some(Source { room: room.clone(), current });
        self.entries = room.queue_at(at);
        self.turns = room.turns_at(at);
        self.ends = ends_of(&self.entries, room, at);

        if !self.marked.is_empty() {
            let queued = self.entries.iter().map(|entry| entry.id);
            self.marked = queued.filter(|id| self.marked.contains(id)).collect();
        }
        self.find_rows(selected);
    }

    /// Shows only the songs that have each word in their title, artist or album, or in the name of
    /// the person who added them.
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

    /// The entry of a row, and its position in the queue.
    pub fn row(&self, row: usize) -> Option<(usize, &Entry)> {
        let position = *self.rows.get(row)?;
        Some((position, self.entries.get(position)?))
    }

    /// The playing time between the current song and a position.
    pub fn length_before(&self, position: usize) -> Flicks {
        self.ends.get(position.saturating_sub(1)).copied().unwrap_or_default()
    }

    pub fn selected(&self) -> Option<&Entry> {
        self.row(self.cursor.at()).map(|(_, entry)| entry)
    }

    /// Marks or unmarks the selected song, and moves the cursor down.
    pub fn mark(&mut self) {
        if let Some(id) = self.selected().map(|entry| entry.id) {
            let was_marked = self.marked.remove(&id);
            if !was_marked {
                self.marked.insert(id);
            }
        }
        self.cursor.go(Motion::Down, self.rows.len());
    }

    /// Removes the chosen songs. The last one goes first, so an undo puts each in front of a song
    /// that stayed.
    pub fn removals(&self) -> Vec<Edit> {
        let mut order = self.order();
        let mut edits = Vec::new();
        for position in self.chosen().into_iter().rev() {
            let entry = &self.entries[position];
            order.remove(position);
            // Nothing goes in front of the current song.
            let undo = Edit::add_before(&entry.song, order.get(position.max(1)).copied());
            edits.push(Edit::new(Command::Remove { entry: entry.id }).undone_by(undo));
        }
        edits
    }

    /// Moves the chosen songs. They keep their order among each other.
    pub fn moves(&self, shift: Shift) -> Vec<Edit> {
        let mut order = self.order();
        let mut chosen = self.chosen();
        if shift == Shift::Down {
            chosen.reverse();
        }

        // A song never passes the chosen songs that were handled before it.
        let mut edits = Vec::new();
        for (moved, from) in chosen.into_iter().enumerate() {
            let to = match shift {
                // The current song cannot move. Submitting this edit shows the room's reason.
                _ if from == 0 => return vec![apply_move(&mut order, 0, 0)],
                Shift::Up => (from - 1).max(moved + 1),
                Shift::Down => (from + 1).min(order.len() - 1 - moved),
                Shift::Next => moved + 1,
            };
            if to != from {
                edits.push(apply_move(&mut order, from, to));
            }
        }
        edits
    }

    /// Moves a song to the position of a row. Returns `None` if it is there already, or has left
    /// the queue.
    pub fn move_to(&self, id: EntryId, row: usize) -> Option<Edit> {
        let mut order = self.order();
        let from = order.iter().position(|other| *other == id)?;
        let (position, _) = self.row(row)?;
        let to = position.max(1);
        (to != from && to < order.len()).then(|| apply_move(&mut order, from, to))
    }

    fn order(&self) -> Vec<EntryId> {
        self.entries.iter().map(|entry| entry.id).collect()
    }

    /// The positions of the marked songs, or else that of the selected one.
    fn chosen(&self) -> Vec<usize> {
        if self.marked.is_empty() {
            return self.row(self.cursor.at()).map(|(position, _)| position).into_iter().collect();
        }
        let positions = 0..self.entries.len();
        positions.filter(|position| self.marked.contains(&self.entries[*position].id)).collect()
    }

    /// Applies the search, and moves the cursor to the `selected` entry if that is still listed.
    fn find_rows(&mut self, selected: Option<EntryId>) {
        self.rows = (0..self.entries.len()).collect();
        if !self.query.is_empty() {
            let mut matches = matcher(&self.query);
            self.rows.retain(|position| {
                let entry = &self.entries[*position];
                matches([&entry.title, &entry.artist, &entry.album, entry.added_by.name()])
            });
        }

        let found =
            self.rows.iter().position(|position| Some(self.entries[*position].id) == selected);
        self.cursor.go_to(found.unwrap_or(self.cursor.at()), self.rows.len());
    }
}

/// Returns a function that checks whether each word of the query is in one of a song's fields.
pub(super) fn matcher(query: &str) -> impl FnMut([&str; 4]) -> bool + use<> {
    let pattern =
        Pattern::new(query, CaseMatching::Smart, Normalization::Smart, AtomKind::Substring);
    let mut matcher = Matcher::default();
    let mut chars = Vec::new();
    move |fields| {
        pattern.score(Utf32Str::new(&fields.join(" "), &mut chars), &mut matcher).is_some()
    }
}

/// Moves an entry within `order`, and returns the edit that does the same in the room.
fn apply_move(order: &mut Vec<EntryId>, from: usize, to: usize) -> Edit {
    let entry = order.remove(from);
    let undo = Edit::new(Command::Move { entry, before: order.get(from).copied() });
    let edit = Edit::new(Command::Move { entry, before: order.get(to).copied() });
    order.insert(to, entry);
    edit.undone_by(undo)
}
