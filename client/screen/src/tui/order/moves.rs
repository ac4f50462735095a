//! The changes that move or remove the chosen rows, each with its undo.

use jam_proto::wire::v1::OrderRow;

use super::changes::{Call, Change};
use super::{OrderList, song_name};
use crate::order::{LIST, OrderWindow, REQUEST};
use crate::tui::action::Shift;

impl OrderList {
    /// The last row goes first, so an undo brings them back in their order. Below feature level 14
    /// it requests them again, and with `may_move` it also returns them to their positions.
    pub fn removals(&mut self, may_move: bool) -> Vec<Change> {
        let removal = |(at, row): (usize, OrderRow)| {
            let mut later = (at + 1..).map_while(|at| self.shown()?.rows.get(&at));
            let next = later.find(|it| !self.marked.contains_key(&it.row));
            let before =
                next.filter(|it| may_move && it.section == REQUEST).map(|it| it.row.clone());
            let id = row.song.as_ref().map(|song| song.id.clone()).filter(|id| !id.is_empty());
            let is_restorable = self.shown().is_some_and(|window| window.can_restore(&row));
            let restore = is_restorable.then(|| Call::Restore(row.row.clone()));
            let undo = restore.or(id.map(|id| Call::Request { id, before }));
            Change::new(Call::Remove(row.row.clone()), song_name(&row)).undone_by(undo)
        };
        let removals = self.chosen().into_iter().rev().map(removal).collect();
        self.marked.clear();
        self.landing = None;
        removals
    }

    /// Moves the chosen rows, which keep their order among each other. `None`: a neighbour has not
    /// been read.
    pub fn moves(&mut self, shift: Shift) -> Option<Vec<Change>> {
        let (window, mut chosen) = (self.window.clone()?, self.chosen());
        let (first, mut rows) = (window.first_waiting(), window.rows.clone());
        let mut changes = Vec::new();
        if shift != Shift::Up {
            chosen.reverse();
        }
        for (from, row) in &chosen {
            let (id, from) = (row.row.clone(), *from);
            let is_chosen = |other: &OrderRow| chosen.iter().any(|(_, it)| it.row == other.row);
            let mut later = (from + 1..).map_while(|at| rows.get(&at));
            let next = later.find(|it| shift != Shift::Next || !is_chosen(it));
            let is_known = next.is_some() || from + chosen.len() >= window.len();
            let stays = |to| window.heading(to) == window.heading(from);
            let to = match shift {
                Shift::Next => first,
                Shift::Up if from > first => from - 1,
                Shift::Down if from + 1 < window.len() && stays(from + 1) => from + 1,
                _ => continue,
            };
            let undo = match stays(to) {
                true => is_known.then(|| back_ahead_of(row, next)),
                false => return_to_list(row, &window),
            };
            let call = match shift {
                Shift::Next => Call::Next(id.clone()),
                _ if is_chosen(rows.get(&to)?) => continue,
                Shift::Up => Call::Move { row: id.clone(), before: rows.get(&to)?.row.clone() },
                Shift::Down if to + 1 == window.len() => ahead_of(row, None),
                Shift::Down => ahead_of(row, Some(rows.get(&(to + 1))?)),
            };
            if shift != Shift::Next {
                let passed = rows.insert(to, row.clone())?;
                rows.insert(from, passed);
            }
            self.landing = Some((id, to));
            changes.push(Change::new(call, song_name(row)).undone_by(undo));
        }
        Some(changes)
    }

    /// Moves the row that the mouse held to the cursor.
    pub fn drop_grabbed(&mut self) -> Option<Change> {
        let (id, window) = (self.grabbed.take()?, self.window.clone()?);
        let from = self.position_of(&id).filter(|at| *at >= window.first_waiting())?;
        let (row, to) = (&window.rows[&from], self.selected()?.0.max(window.first_waiting()));
        let call = match to {
            _ if to == from => return None,
            _ if to > from => ahead_of(row, window.rows.get(&(to + 1))),
            _ => Call::Move { row: id.clone(), before: window.rows.get(&to)?.row.clone() },
        };
        let stays = to > from || window.heading(to) == window.heading(from);
        let undo = match stays {
            true => Some(back_ahead_of(row, window.rows.get(&(from + 1)))),
            false => return_to_list(row, &window),
        };
        self.landing = Some((id, to));
        self.find_rows(Some(from));
        Some(Change::new(call, song_name(row)).undone_by(undo))
    }
}

/// Undoes the move of a row that has become a request. A pick stays one.
fn return_to_list(row: &OrderRow, window: &OrderWindow) -> Option<Call> {
    (row.section == LIST && window.head.can_restore_lists).then(|| Call::Restore(row.row.clone()))
}

/// Undoes the move of a row, which is as it was before that.
pub(in crate::tui) fn back_ahead_of(row: &OrderRow, next: Option<&OrderRow>) -> Call {
    match ahead_of(row, next) {
        Call::Move { row: id, before } if row.sorted => Call::MoveBack { row: id, before },
        call => call,
    }
}

/// Moves a row ahead of another of its section, or else to the end of that.
fn ahead_of(row: &OrderRow, next: Option<&OrderRow>) -> Call {
    let before = next.filter(|next| next.section == row.section).map(|next| next.row.clone());
    Call::Move { row: row.row.clone(), before: before.unwrap_or_default() }
}
