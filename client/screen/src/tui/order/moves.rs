//! The changes that move or remove the chosen rows, each with its undo.

use jam_proto::wire::v1::OrderRow;

use super::changes::{Call, Change};
use super::{Landing, OrderList, PlacedRow, song_name};
use crate::order::{LIST, can_restore};
use crate::tui::action::Shift;

impl OrderList {
    /// Removes the chosen rows. The last row goes first, so an undo brings them back in their
    /// order.
    pub fn removals(&mut self) -> Vec<Change> {
        let chosen = self.chosen();
        let removals = chosen.iter().rev().map(|placed| removal(&placed.row)).collect();
        self.marked.clear();
        self.landing = None;
        removals
    }

    /// Moves the chosen rows, which keep their order among each other. Returns `None` if a
    /// neighbour has not been read.
    pub fn moves(&mut self, shift: Shift) -> Option<Vec<Change>> {
        let window = self.window.clone()?;
        let first = window.first_waiting();
        let mut chosen = self.chosen();
        if shift != Shift::Up {
            chosen.reverse();
        }
        let is_chosen = |other: &OrderRow| chosen.iter().any(|placed| placed.row.row == other.row);

        // Each move is applied to this copy, so that the next one sees its new neighbours.
        let mut rows = window.rows.clone();
        let mut changes = Vec::new();
        for PlacedRow { position, row } in &chosen {
            let from = *position;
            let stays_in_section = |to| window.heading(to) == window.heading(from);
            let to = match shift {
                Shift::Next => first,
                Shift::Up if from > first => from - 1,
                Shift::Down if from + 1 < window.len() && stays_in_section(from + 1) => from + 1,
                _ => continue,
            };

            // The undo puts the row back ahead of the one that follows it now.
            let mut later = (from + 1..).map_while(|at| rows.get(&at));
            let next = later.find(|next| shift != Shift::Next || !is_chosen(next));
            let is_next_known = next.is_some() || from + chosen.len() >= window.len();
            let undo = if stays_in_section(to) {
                is_next_known.then(|| back_ahead_of(row, next))
            } else {
                return_to_list(row)
            };

            let id = row.row.clone();
            let call = match shift {
                Shift::Next => Call::Next(id.clone()),
                // The chosen row next to this one could not move, so this one cannot either.
                _ if is_chosen(rows.get(&to)?) => continue,
                Shift::Up => Call::Move { row: id.clone(), before: rows.get(&to)?.row.clone() },
                Shift::Down if to + 1 == window.len() => ahead_of(row, None),
                Shift::Down => ahead_of(row, Some(rows.get(&(to + 1))?)),
            };

            if shift != Shift::Next {
                let passed = rows.insert(to, row.clone())?;
                rows.insert(from, passed);
            }
            self.landing = Some(Landing { id, position: to });
            changes.push(Change::new(call, song_name(row)).undone_by(undo));
        }
        Some(changes)
    }

    /// Moves the row that was being dragged to the cursor.
    pub fn drop_grabbed(&mut self) -> Option<Change> {
        let id = self.grabbed.take()?;
        let window = self.window.clone()?;
        let from = self.position_of(&id).filter(|at| *at >= window.first_waiting())?;
        let row = &window.rows[&from];
        let (cursor_position, _) = self.selected()?;
        let to = cursor_position.max(window.first_waiting());

        let call = match to {
            _ if to == from => return None,
            _ if to > from => ahead_of(row, window.rows.get(&(to + 1))),
            _ => Call::Move { row: id.clone(), before: window.rows.get(&to)?.row.clone() },
        };
        let stays_in_section = to > from || window.heading(to) == window.heading(from);
        let undo = if stays_in_section {
            Some(back_ahead_of(row, window.rows.get(&(from + 1))))
        } else {
            return_to_list(row)
        };

        self.landing = Some(Landing { id, position: to });
        self.find_rows(Some(from));
        Some(Change::new(call, song_name(row)).undone_by(undo))
    }
}

/// An automatic pick can't be restored, so its undo requests the song.
fn removal(row: &OrderRow) -> Change {
    let removal = Change::new(Call::Remove(row.row.clone()), song_name(row));
    if can_restore(row) {
        return removal.undone_by(Some(Call::Restore(row.row.clone())));
    }

    let id = row.song.as_ref().map(|song| song.id.clone()).filter(|id| !id.is_empty());
    removal.undone_by(id.map(Call::Request))
}

/// Undoes a move that has turned a song of the list into a request. An automatic pick cannot be
/// turned back.
fn return_to_list(row: &OrderRow) -> Option<Call> {
    (row.section == LIST).then(|| Call::Restore(row.row.clone()))
}

/// Undoes the move of a row. `row` and `next` are as they were before the move.
pub(in crate::tui) fn back_ahead_of(row: &OrderRow, next: Option<&OrderRow>) -> Call {
    match ahead_of(row, next) {
        Call::Move { row: id, before } if row.sorted => Call::MoveBack { row: id, before },
        call => call,
    }
}

/// Moves a row ahead of `next` if that is in the same section, and otherwise to the section's end.
fn ahead_of(row: &OrderRow, next: Option<&OrderRow>) -> Call {
    let before = next.filter(|next| next.section == row.section).map(|next| next.row.clone());
    Call::Move { row: row.row.clone(), before: before.unwrap_or_default() }
}
