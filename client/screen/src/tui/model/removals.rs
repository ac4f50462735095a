//! The keys that remove songs from the queue. Adding a song again would make it the user's own
//! request, so an undo has the nodes restore it if they can.

use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::order::RowId;
use jam_proto::wire::v1::OrderRow;

use super::Model;
use crate::order::{NO_GROUP, OrderWindow, REQUEST};
use crate::tui::edits::{Edit, PENDING_MAX, Place};
use crate::tui::messages::Tone;
use crate::tui::order::changes::{Call, Change};
use crate::tui::rights::OTHER_USERS_ENTRY;

/// The command whose permission is needed to remove another person's song.
const REMOVE: Command = Command::Remove { entry: OTHER_USERS_ENTRY };

impl Model {
    /// Removes the chosen songs while the screen shows only the queued entries.
    pub(super) fn remove_queued(&mut self) {
        let edits = self.queue.removals();
        let entries = edits.iter().filter_map(|edit| match edit.command {
            Command::Remove { entry } => self.room()?.entry(entry),
            _ => None,
        });
        let entries: Vec<Entry> = entries.collect();

        // Plain commands suffice for the user's own songs, which an undo can add again.
        let is_own = |entry: &Entry| entry.added_by == self.user || entry.added_by.is_automatic();
        let are_all_own = entries.iter().all(is_own);
        let window = match self.order.window.clone() {
            Some(window) if !are_all_own => window,
            _ => return self.submit(edits),
        };
        if let [entry] = &entries[..]
            && self.sounding().entry.is_some_and(|current| current.id == entry.id)
        {
            return self.remove_current(entry);
        }

        let removal = |entry: &Entry| Change {
            call: Call::Remove(entry.id.to_string()),
            subject: text::entry_song(entry),
            undo: Vec::from_iter(row_id(&window, entry.id).map(Call::Restore)),
            undoes: 0,
        };
        self.change(Some(REMOVE), entries.iter().map(removal).collect());
    }

    /// Removes the chosen songs while the screen shows the order.
    pub(super) fn remove_rows(&mut self) {
        let chosen = self.order.chosen();
        if chosen.is_empty() {
            let current = self.order.selected_row().map(|row| EntryId(row.entry));
            if let Some(entry) = current.and_then(|entry| self.room()?.entry(entry)) {
                self.remove_current(&entry);
            }
            return;
        }

        let permission = chosen.iter().any(|placed| !placed.row.own).then_some(REMOVE);
        let removals = self.order.removals();
        self.change(permission, removals);
    }

    pub(super) fn remove_group(&mut self, row: &OrderRow) {
        if row.group == NO_GROUP {
            let why = "this song was not requested with an album or a playlist";
            return self.show_toast(Tone::Refused, why);
        }

        let undo = self.order.shown().and_then(|window| restorations(window, row.group));
        let change = Change {
            call: Call::RemoveGroup(row.row.clone()),
            subject: text::clean(&row.group_title),
            undo: undo.unwrap_or_default(),
            undoes: 0,
        };
        self.change((!row.own).then_some(REMOVE), vec![change]);
    }

    fn remove_current(&mut self, entry: &Entry) {
        let removal = Edit::new(Command::Remove { entry: entry.id });
        let window = self.order.window.as_ref();
        let row = window.and_then(|window| window.row_of(entry.id));
        match row.filter(|row| row.section == REQUEST) {
            Some(row) => {
                let undo = Change::new(Call::Restore(row.row.clone()), text::entry_song(entry));
                self.submit_undone_by(vec![removal], Some(undo));
            }
            None => self.submit(vec![removal.undone_by(Edit::add(&entry.song, Place::Next))]),
        }
    }
}

/// The id of an entry's row. If that row has not been read, its id is known only while all rows are
/// named after their entries.
fn row_id(window: &OrderWindow, entry: EntryId) -> Option<String> {
    if let Some(row) = window.row_of(entry) {
        return Some(row.row.clone());
    }

    let named_after = |entry| RowId::Request(entry).to_string();
    let are_named_after_entries = window.rows.values().all(|row| row.row == named_after(row.entry));
    are_named_after_entries.then(|| named_after(entry.0))
}

/// The calls that restore the waiting songs of a group. Returns `None` if some have not been read,
/// or if the nodes would not keep them all.
fn restorations(window: &OrderWindow, group: u64) -> Option<Vec<Call>> {
    let first = window.first_waiting();
    let mut calls = Vec::new();
    for at in first..first + window.head.requests as usize {
        let row = window.rows.get(&at)?;
        if row.group == group {
            calls.push(Call::Restore(row.row.clone()));
        }
    }
    (calls.len() <= PENDING_MAX).then_some(calls)
}
