//! What an order keeps from before its list: the songs that *Previous* reaches, and what undoes the
//! list's start.

use std::collections::BTreeSet;

use super::{Order, Row, RowId, Switch};
use crate::limits::HISTORY_ENTRIES_MAX;
use crate::wire::log::v1::Placement;

impl Order {
    /// Whether a jump cuts off a song that somebody asked for. *Previous* then returns to it before
    /// it follows the list.
    pub(crate) fn plays_request(&self) -> bool {
        self.has_controls && self.current.iter().any(|row| row.is_request() && !row.is_from_list)
    }

    /// Has *Previous* follow the list's order, and go on with the history where the list begins.
    pub(crate) fn set_history_aside(&mut self, keeps_last: bool) {
        let count = self.history.len().saturating_sub(usize::from(keeps_last));
        for mut row in self.history.drain(..count) {
            // The list's order leads to its own songs.
            if !self.has_controls || row.id.key().is_some() {
                continue;
            }
            // Its radio has ended, so it could not wait among the picks.
            if row.placement == Placement::Pick {
                row.placement = Placement::InTurn;
                row.is_from_list = true;
            }
            self.earlier.push_back(row);
        }
        let excess = self.earlier.len().saturating_sub(HISTORY_ENTRIES_MAX);
        self.earlier.drain(..excess);
    }

    /// The keys of a list mean nothing in the next one.
    pub(super) fn detach_history(&mut self) {
        if self.has_controls {
            let history = std::mem::take(&mut self.history);
            self.history = history.into_iter().map(|row| self.detached(row)).collect();
        }
    }

    pub(super) fn take_earlier(&mut self) -> Option<Row> {
        let row = self.earlier.pop_back()?;
        // Repeat may have queued it again.
        self.take_request(row.id);
        Some(row)
    }

    pub(super) fn add_to_history(&mut self, row: Row) {
        self.history.push_back(row);
        if self.history.len() > HISTORY_ENTRIES_MAX {
            self.history.pop_front();
        }
    }

    /// What [`Self::start`] is about to replace. Its `switch` is set if the current song is cut
    /// off.
    pub(crate) fn before_start(&self, interrupts: bool) -> Self {
        Self {
            current: self.current.clone(),
            requests: self.requests.iter().filter(|row| row.yields_to_list()).cloned().collect(),
            list: self.list.clone(),
            history: self.history.clone(),
            earlier: self.earlier.clone(),
            switch: interrupts.then(Switch::default),
            next_row: self.next_row,
            is_replaced: true,
            ..Self::default()
        }
    }

    /// Brings back what [`Self::before_start`] has kept. A song of the new list ends, and gives way
    /// to the song that was cut off, if there is one. Any other song plays on.
    pub(crate) fn undo_start(&mut self, replaced: &Self) {
        // `end_list` gave the list's current song the next id.
        let id = replaced.current.as_ref().map(|row| match row.id {
            RowId::List(_) => RowId::Request(replaced.next_row),
            id => id,
        });
        let is_played = self.history.iter().chain(&self.earlier).any(|row| Some(row.id) == id);
        let ends_song = self.current.take_if(|row| row.id.key().is_some()).is_some();
        if ends_song {
            self.switch = None;
        }
        self.end_list();
        self.list.clone_from(&replaced.list);
        self.history.clone_from(&replaced.history);
        self.earlier.clone_from(&replaced.earlier);
        let present: BTreeSet<RowId> =
            self.requests.iter().chain(&self.current).map(|row| row.id).collect();
        let dropped = replaced.requests.iter().filter(|row| !present.contains(&row.id));
        self.requests.splice(0..0, dropped.cloned());
        let Some((row, id)) = replaced.current.clone().zip(id) else { return };
        if self.is_current(id) {
            self.current = Some(row);
        } else if is_played && ends_song && replaced.is_switching() {
            self.current = Some(row);
            self.switch = Some(Switch::default());
        } else if is_played {
            self.add_to_history(row);
        }
    }
}
