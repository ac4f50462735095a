//! The keys that remove songs from the queue. Adding a song again would make it the user's, so the
//! nodes restore it if they can.

use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::order::RowId;
use jam_proto::wire::v1::OrderRow;

use super::Model;
use crate::order::{OrderWindow, REQUEST};
use crate::tui::edits::{Edit, PENDING_MAX};
use crate::tui::messages::Tone;
use crate::tui::order::changes::{Call, Change};
use crate::tui::rights::ANOTHERS;

const REMOVE: Command = Command::Remove { entry: ANOTHERS };

impl Model {
    /// While the screen shows only the entries.
    pub(super) fn remove_queued(&mut self) {
        let edits = self.queue.removals();
        let entries = edits.iter().filter_map(|edit| match edit.command {
            Command::Remove { entry } => self.room()?.entry(entry),
            _ => None,
        });
        let entries: Vec<Entry> = entries.collect();
        let is_own = |entry: &Entry| entry.added_by == self.user || entry.added_by.is_automatic();
        let window = self.order.window.clone().filter(|it| it.head.can_restore_requests);
        let Some(window) = window.filter(|_| !entries.iter().all(is_own)) else {
            return self.submit(edits);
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

    pub(super) fn remove_rows(&mut self) {
        let chosen = self.order.chosen();
        if chosen.is_empty() {
            let current = self.order.selected().map(|(_, row)| EntryId(row.entry));
            if let Some(entry) = current.and_then(|entry| self.room()?.entry(entry)) {
                self.remove_current(&entry);
            }
            return;
        }
        let right = chosen.iter().any(|(_, row)| !row.own).then_some(REMOVE);
        let moving = Command::Move { entry: ANOTHERS, before: None };
        let removals = self.order.removals(self.edits.expect_right(&moving, self.at()).is_ok());
        self.change(right, removals);
    }

    pub(super) fn remove_group(&mut self, row: &OrderRow) {
        if row.group == 0 {
            let why = "this song was not requested with an album or a playlist";
            return self.tell(Tone::Refused, why);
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
        let window = self.order.window.as_ref().filter(|it| it.head.can_restore_requests);
        match window.and_then(|it| it.row_of(entry.id)).filter(|row| row.section == REQUEST) {
            Some(row) => {
                let undo = Change::new(Call::Restore(row.row.clone()), text::entry_song(entry));
                self.submit_undone_by(vec![removal], Some(undo));
            }
            None => self.submit(vec![removal.undone_by(Edit::add(&entry.song, true))]),
        }
    }
}

/// The row of an entry. Beyond the rows that were read, it is known only while rows are named after
/// their entries.
fn row_id(window: &OrderWindow, entry: EntryId) -> Option<String> {
    let named_after = |entry| RowId::Request(entry).to_string();
    let is_plain = || window.rows.values().all(|row| row.row == named_after(row.entry));
    let known = window.row_of(entry).map(|row| row.row.clone());
    known.or_else(|| is_plain().then(|| named_after(entry.0)))
}

/// What brings back the waiting songs of a group. `None`: some have not been read, or the nodes
/// would not keep them all.
fn restorations(window: &OrderWindow, group: u64) -> Option<Vec<Call>> {
    let first = window.first_waiting();
    let mut calls = Vec::new();
    for at in first..first + window.head.requests as usize {
        let row = window.rows.get(&at)?;
        if row.group == group {
            calls.push(Call::Restore(row.row.clone()));
        }
    }
    (window.head.can_restore_requests && calls.len() <= PENDING_MAX).then_some(calls)
}
