//! What an order keeps from before its list: the songs that *Previous* reaches, and the state that
//! is needed to undo the list's start.

use std::collections::BTreeSet;

use super::{Order, Row, RowId, Switch};
use crate::limits::HISTORY_ENTRIES_MAX;
use crate::wire::log::v1::Placement;

impl Order {
    /// Whether the current song is one that somebody asked for. If a jump cuts it off, *Previous*
    /// returns to it before it follows the list.
    pub(crate) fn plays_request(&self) -> bool {
        self.has_controls && self.current.iter().any(|row| row.is_request() && !row.is_from_list)
    }

    /// Moves the history to `earlier`. *Previous* then follows the list's order, and continues with
    /// those songs once it reaches the start of the list.
    pub(crate) fn set_history_aside(&mut self) {
        self.set_oldest_aside(self.history.len());
    }

    /// Like [`Self::set_history_aside`] after a jump. A request that it has cut short stays in the
    /// history.
    pub(crate) fn set_history_aside_after_jump(&mut self, cuts_request: bool) {
        let kept = if cuts_request { 1 } else { 0 };
        self.set_oldest_aside(self.history.len().saturating_sub(kept));
    }

    fn set_oldest_aside(&mut self, count: usize) {
        for mut row in self.history.drain(..count) {
            // *Previous* reaches the list's own songs through the list.
            if !self.has_controls || row.id.is_list_song() {
                continue;
            }

            // The radio of a pick has ended, so the song can no longer wait among the picks.
            if row.placement == Placement::Pick {
                row.placement = Placement::InTurn;
                row.is_from_list = true;
            }
            self.earlier.push_back(row);
        }

        let excess = self.earlier.len().saturating_sub(HISTORY_ENTRIES_MAX);
        self.earlier.drain(..excess);
    }

    /// Gives the list's songs in the history request ids, because the keys of one list mean nothing
    /// in the next one.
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

    /// A clone of the parts that [`Self::start`] is about to replace. Its `switch` is set if the
    /// start cuts off the current song.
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

    /// Whether the current song is from the list or the radio that has taken the place of
    /// `replaced`.
    pub(crate) fn plays_successor_of(&self, replaced: &Self) -> bool {
        let previous = replaced.current.as_ref().map(|row| row.id);
        self.current.iter().any(|row| match self.list {
            Some(_) => row.id.is_list_song(),
            None => row.placement == Placement::Pick && Some(row.id) != previous,
        })
    }

    /// Whether the current song is where somebody has started the list or jumped to, so that no
    /// song has ended since.
    pub fn is_at_chosen_song(&self) -> bool {
        self.history.is_empty() && self.current.iter().any(|row| row.id.is_list_song())
    }

    /// Restores what [`Self::before_start`] has kept. If a song of the new list or radio is
    /// playing, it ends, and gives way to the song that was cut off, if there is one. Any other
    /// song keeps playing.
    pub(crate) fn undo_start(&mut self, replaced: &Self) {
        // Find the song that was current before the start. If it was from the old list, `end_list`
        // gave it the next request id.
        let previous_id = replaced.current.as_ref().map(|row| match row.id {
            RowId::List(_) => RowId::Request(replaced.next_row),
            id => id,
        });
        let previous_has_ended =
            self.history.iter().chain(&self.earlier).any(|row| Some(row.id) == previous_id);

        // End the new list or radio, together with its current song.
        let ends_song = self.plays_successor_of(replaced);
        if ends_song {
            self.current = None;
            self.switch = None;
        }
        if self.list.is_none() {
            self.picks.clear();
        }
        self.end_list();

        self.list.clone_from(&replaced.list);
        self.history.clone_from(&replaced.history);
        self.earlier.clone_from(&replaced.earlier);

        let present: BTreeSet<RowId> =
            self.requests.iter().chain(&self.current).map(|row| row.id).collect();
        let dropped = replaced.requests.iter().filter(|row| !present.contains(&row.id));
        self.requests.splice(0..0, dropped.cloned());

        let Some((previous, previous_id)) = replaced.current.clone().zip(previous_id) else {
            return;
        };
        let was_cut_off = replaced.is_switching();
        if self.is_current(previous_id) {
            self.current = Some(previous);
        } else if previous_has_ended && ends_song && was_cut_off {
            self.switch_to(previous);
        } else if previous_has_ended {
            self.add_to_history(previous);
        }
    }
}
