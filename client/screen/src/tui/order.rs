//! The play order as a list with a cursor, marks and a search. Only some of its rows have been
//! read.

pub(super) mod changes;
pub(super) mod moves;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use jam_listener::print::rows;
use jam_proto::wire::v1::OrderRow;

use super::action::Motion;
use super::cursor::Cursor;
use super::queue::matcher;
use crate::order::{NO_ENTRY, NO_GROUP, OrderWindow};

/// A search reads all requests, and this many of the songs after them.
const SEARCHED_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct OrderList {
    /// `None` while no node serves the order.
    pub window: Option<Arc<OrderWindow>>,
    /// Whether the order has ever had more to show than the queued entries. Until then those are
    /// shown, since their edits can be predicted.
    pub is_needed: bool,
    pub cursor: Cursor,
    /// The marked rows by id, each with the position at which it was last seen.
    pub marked: BTreeMap<String, PlacedRow>,
    /// The id of the row that is being dragged with the mouse.
    pub grabbed: Option<String>,
    landing: Option<Landing>,
    query: String,
    /// The positions of the rows that match the search.
    found: Vec<usize>,
}

/// A row and its position in the order.
#[derive(Clone)]
pub(super) struct PlacedRow {
    pub position: usize,
    pub row: OrderRow,
}

/// Where a row is being moved to. The cursor needs this to follow the row, which gets another id if
/// it becomes a request.
struct Landing {
    id: String,
    position: usize,
}

impl OrderList {
    /// The order, or `None` if the views show the queued entries instead.
    pub fn shown(&self) -> Option<&OrderWindow> {
        if self.is_needed { self.window.as_deref() } else { None }
    }

    /// Takes the rows that have been read. The cursor stays with a waiting song, if that is among
    /// them.
    pub fn follow(&mut self, window: Option<Arc<OrderWindow>>) {
        let selected_id = match self.selected() {
            Some((position, row)) if position > 0 => Some(row.row.clone()),
            _ => None,
        };
        let before = std::mem::replace(&mut self.window, window);
        let Some(window) = &self.window else { return };
        self.is_needed |= window.list().is_some()
            || window.head.picks > 0
            || window.rows.values().any(is_more_than_entry);

        // Row ids are valid only within one list.
        if before.is_some_and(|before| !before.has_same_list(window)) {
            self.marked.clear();
            self.grabbed = None;
            self.cursor.go(Motion::First, 0);
            return self.find_rows(None);
        }

        // A mark stays if its row still waits, or if its last position has not been read.
        let mut unseen = std::mem::take(&mut self.marked);
        for (&position, row) in &window.rows {
            let was_marked = unseen.remove(&row.row).is_some();
            if was_marked && position >= window.first_waiting() {
                self.marked.insert(row.row.clone(), PlacedRow { position, row: row.clone() });
            }
        }
        unseen.retain(|_, mark| {
            mark.position < window.len() && !window.rows.contains_key(&mark.position)
        });
        self.marked.extend(unseen);

        let position = selected_id.and_then(|id| self.relocate(&id));
        self.find_rows(position);
    }

    /// Finds a row's new position by its id, or else by the move that has changed its id.
    fn relocate(&mut self, id: &str) -> Option<usize> {
        if let Some(position) = self.position_of(id) {
            return Some(position);
        }

        let landing = self.landing.take()?;
        (landing.id == id).then_some(landing.position)
    }

    /// The positions that have to be read.
    pub fn visible(&self) -> Range<usize> {
        match self.shown() {
            None => 0..0,
            Some(_) if self.query.is_empty() => self.cursor.reach(),
            Some(window) => {
                0..window.first_waiting() + window.head.requests as usize + SEARCHED_MAX
            }
        }
    }

    /// Whether the rows that a key acts on have been read.
    pub fn is_loaded(&self) -> bool {
        let Some(window) = self.shown() else { return true };
        self.visible().take_while(|at| *at < window.len()).all(|at| window.rows.contains_key(&at))
    }

    /// How many lines there are.
    pub fn len(&self) -> usize {
        if self.query.is_empty() {
            self.shown().map_or(0, OrderWindow::len)
        } else {
            self.found.len()
        }
    }

    /// The position in the order of the row that a line shows. The two differ during a search.
    pub fn position(&self, line: usize) -> Option<usize> {
        if line >= self.len() {
            return None;
        }
        Some(if self.query.is_empty() { line } else { self.found[line] })
    }

    /// The selected row with its position, if that row has been read.
    pub fn selected(&self) -> Option<(usize, &OrderRow)> {
        let position = self.position(self.cursor.at())?;
        Some((position, self.shown()?.rows.get(&position)?))
    }

    pub fn selected_row(&self) -> Option<&OrderRow> {
        self.selected().map(|(_, row)| row)
    }

    pub fn query(&self) -> &str {
        &self.query
    }

    pub fn search(&mut self, query: &str) {
        let selected = self.position(self.cursor.at());
        query.clone_into(&mut self.query);
        self.cursor.go(Motion::First, 0);
        self.find_rows(selected);
    }

    /// Marks or unmarks the selected song unless it is the current one, and moves the cursor down.
    pub fn mark(&mut self) {
        if let Some(selected) = self.selected_waiting() {
            let id = selected.row.row.clone();
            let was_marked = self.marked.remove(&id).is_some();
            if !was_marked {
                self.marked.insert(id, selected);
            }
        }
        self.cursor.go(Motion::Down, self.len());
    }

    /// The marked rows in play order, or else the selected one. It never includes the current song.
    pub fn chosen(&self) -> Vec<PlacedRow> {
        if self.marked.is_empty() {
            return Vec::from_iter(self.selected_waiting());
        }

        let mut chosen: Vec<_> = self.marked.values().cloned().collect();
        chosen.sort_by_key(|mark| mark.position);
        chosen
    }

    fn selected_waiting(&self) -> Option<PlacedRow> {
        let (position, row) = self.selected()?;
        let is_waiting = position >= self.shown()?.first_waiting();
        is_waiting.then(|| PlacedRow { position, row: row.clone() })
    }

    fn position_of(&self, id: &str) -> Option<usize> {
        self.shown()?.rows.iter().find(|(_, row)| row.row == id).map(|(at, _)| *at)
    }

    /// Applies the search, and moves the cursor to the `selected` position if that is still listed.
    fn find_rows(&mut self, selected: Option<usize>) {
        let mut line = selected;
        if !self.query.is_empty()
            && let Some(window) = self.shown()
        {
            let mut matches = matcher(&self.query);
            let found = window.rows.range(self.visible()).filter(|(_, row)| {
                let Some(song) = &row.song else { return false };
                matches([&song.title, &song.artist, &song.album, &row.by])
            });
            self.found = found.map(|(at, _)| *at).collect();
            line = self.found.iter().position(|at| Some(*at) == selected);
        }
        self.cursor.go_to(line.unwrap_or(self.cursor.at()), self.len());
    }
}

/// `Artist — Title`, if the user may see the song.
pub(super) fn song_name(row: &OrderRow) -> String {
    let name = row.song.as_ref().map(rows::name).filter(|name| !name.is_empty());
    name.unwrap_or_else(|| "a song that you can't see yet".to_owned())
}

/// Whether the row shows something that the queued entries lack. That includes its turn, which the
/// entries of a room with an order do not record.
fn is_more_than_entry(row: &OrderRow) -> bool {
    row.entry == NO_ENTRY || row.group != NO_GROUP || row.upvotes > 0 || row.round.is_some()
}
