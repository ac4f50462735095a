//! The whole order as a list: the cursor, the marks and the search, over rows of which only some
//! have been read.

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
use crate::order::OrderWindow;

/// A search reads all requests, and so many of the songs after them.
const SEARCHED_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct OrderList {
    /// `None`: no node serves the order.
    pub window: Option<Arc<OrderWindow>>,
    /// The order has had more to show than the queued entries. Until then those are shown, since
    /// their edits can be predicted.
    pub is_needed: bool,
    pub cursor: Cursor,
    /// By row id, with the position at which each was last seen.
    pub marked: BTreeMap<String, (usize, OrderRow)>,
    /// The id of the row that the mouse holds.
    pub grabbed: Option<String>,
    /// The row that is being moved, and where to. It gets another id if it becomes a request.
    landing: Option<(String, usize)>,
    query: String,
    /// The positions that the search finds.
    found: Vec<usize>,
}

impl OrderList {
    /// `None`: the views show the queued entries.
    pub fn shown(&self) -> Option<&OrderWindow> {
        self.window.as_deref().filter(|_| self.is_needed)
    }

    /// Takes what was read. The cursor stays with a waiting song, if that is among the rows.
    pub fn follow(&mut self, window: Option<Arc<OrderWindow>>) {
        let selected = self.selected().filter(|(at, _)| *at > 0).map(|(_, row)| row.row.clone());
        let before = std::mem::replace(&mut self.window, window);
        let Some(window) = &self.window else { return };
        self.is_needed |= window.list().is_some()
            || window.head.picks > 0
            || window.rows.values().any(is_more_than_entry);
        // Each list numbers its rows anew.
        if before.is_some_and(|before| !before.has_same_list(window)) {
            self.marked.clear();
            self.grabbed = None;
            self.cursor.go(Motion::First, 0);
            return self.find_rows(None);
        }
        let mut unseen = std::mem::take(&mut self.marked);
        for (at, row) in &window.rows {
            if unseen.remove(&row.row).is_some() && *at >= window.first_waiting() {
                self.marked.insert(row.row.clone(), (*at, row.clone()));
            }
        }
        unseen.retain(|_, (at, _)| *at < window.len() && !window.rows.contains_key(at));
        self.marked.extend(unseen);
        let position = selected.and_then(|id| {
            self.position_of(&id).or_else(|| Some(self.landing.take().filter(|it| it.0 == id)?.1))
        });
        self.find_rows(position);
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

    /// The position in the order of what a line shows.
    pub fn position(&self, line: usize) -> Option<usize> {
        (line < self.len()).then(|| if self.query.is_empty() { line } else { self.found[line] })
    }

    /// With its position.
    pub fn selected(&self) -> Option<(usize, &OrderRow)> {
        let position = self.position(self.cursor.at())?;
        Some((position, self.shown()?.rows.get(&position)?))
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

    /// Marks or unmarks the selected song if it waits, and goes on to the next one.
    pub fn mark(&mut self) {
        if let Some((at, row)) = self.selected_waiting()
            && self.marked.remove(&row.row).is_none()
        {
            self.marked.insert(row.row.clone(), (at, row));
        }
        self.cursor.go(Motion::Down, self.len());
    }

    /// The marked rows in play order, or else the selected one. Never the current song.
    pub fn chosen(&self) -> Vec<(usize, OrderRow)> {
        let mut chosen: Vec<_> = self.marked.values().cloned().collect();
        chosen.sort_by_key(|(at, _)| *at);
        chosen.extend(self.selected_waiting().filter(|_| self.marked.is_empty()));
        chosen
    }

    fn selected_waiting(&self) -> Option<(usize, OrderRow)> {
        let (at, row) = self.selected()?;
        (at >= self.shown()?.first_waiting()).then(|| (at, row.clone()))
    }

    fn position_of(&self, id: &str) -> Option<usize> {
        self.shown()?.rows.iter().find(|(_, row)| row.row == id).map(|(at, _)| *at)
    }

    fn find_rows(&mut self, selected: Option<usize>) {
        let mut line = selected;
        if let Some(window) = self.shown().filter(|_| !self.query.is_empty()) {
            let mut matches = matcher(&self.query);
            let found = window.rows.range(self.visible()).filter(|(_, row)| {
                row.song
                    .as_ref()
                    .is_some_and(|it| matches([&it.title, &it.artist, &it.album, &row.by]))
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

/// The entries alone do not know the turns of a room with an order.
fn is_more_than_entry(row: &OrderRow) -> bool {
    row.entry == 0 || row.group != 0 || row.upvotes > 0 || row.round.is_some()
}
