//! Returns to what a room played before its list: by *Previous*, or by undoing the start of a list
//! or a radio.

use super::entries::Cause;
use super::{Context, RoomOrders, songs};
use crate::command::Rejection;
use crate::event::{Entry, Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::order::{Order, Row};
use crate::reject;
use crate::shard::Core;
use crate::shard::features::{Act, View};

/// How a radio begins.
#[derive(Clone, Copy)]
pub(in crate::shard) struct RadioStart {
    /// Its first song.
    pub entry: EntryId,
    /// Whether that cuts off the current song.
    pub interrupts: bool,
    /// The room's revision before the start.
    pub revision: u64,
}

impl RoomOrders {
    /// Applies *Previous*. A guest can't go back to a song from before their arrival.
    pub(super) fn go_back(
        &mut self,
        cx: &mut dyn Context,
        mut order: Order,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let earlier_len = order.earlier.len();
        let history_len = order.history.len();
        order.back()?;

        // The caller has checked the last song of the room's history. The order may have gone back
        // to another one: a song from before its list, or one from its own history, which ends
        // differently after a list was undone.
        let is_earlier = order.earlier.len() < earlier_len;
        let is_from_history = order.history.len() < history_len;
        let was_played = |row: &Row| cx.rules.orders.was_played(cx, row, act.code);
        let is_hidden = |row: &Row| {
            is_hidden_from_guest(cx.view(), row, act)
                && (is_earlier || (is_from_history && was_played(row)))
        };
        if order.current.iter().any(is_hidden) {
            return Err(Rejection::NoHistory);
        }

        let events = self.store_order(cx, order, Cause::Back, act);
        self.follow_picks(cx, act);
        Ok(events)
    }

    /// Keeps the order that a new list has replaced, so that the list's start can be undone. It is
    /// stored instead of the last clear, which that list has made final.
    pub(in crate::shard) fn remember_replaced(&mut self, replaced: Order, act: Act<'_>) {
        let cleared = &mut self.cleared;
        if cleared.expect_space(act.code, &replaced).is_ok() {
            cleared.insert(act.code, replaced);
        }
    }

    /// Ends the room's list for a radio whose first song is queued, and keeps the list or the radio
    /// that it replaces.
    pub(in crate::shard) fn yield_to_radio(
        &mut self,
        cx: &mut dyn Context,
        start: RadioStart,
        act: Act<'_>,
    ) -> Vec<Event> {
        let replaced = cx.rules.orders.replaced_by_radio(self, cx.view(), start, act);
        let events = self.end_list(cx, act);
        if let Some(replaced) = replaced {
            self.remember_replaced(replaced, act);
        }
        events
    }

    pub(in crate::shard) fn replaced_by_radio(
        &self,
        view: View<'_>,
        start: RadioStart,
        act: Act<'_>,
    ) -> Option<Order> {
        self.stored_order(act.code)?;

        let order = self.order_for(view, act).ok()?;
        let station = view.library.radio.station(act.code).cloned();
        // In a silent room, the radio's first song is the current one already.
        let first = order.row_of(start.entry);
        let was_silent = order.current.iter().all(|row| Some(row.id) == first);
        if was_silent || (order.list.is_none() && station.is_none()) {
            return None;
        }
        Some(Order { station, kept_at: start.revision, ..order.before_start(start.interrupts) })
    }

    /// Whether the room still has what its list or its radio has replaced.
    pub fn can_undo_start(&self, code: &RoomCode) -> bool {
        self.cleared.get(code).is_some_and(|kept| kept.is_replaced)
    }

    /// Refuses to undo an edit if a later clear or list has superseded it. `undoes` is the revision
    /// that the edit led to, or 0 if the change names no edit.
    pub(super) fn expect_no_later_edit(&self, undoes: u64, act: Act<'_>) -> Result<(), Rejection> {
        let kept = self.cleared.get(act.code);
        if undoes != 0 && kept.is_some_and(|kept| kept.kept_at >= undoes) {
            return Err(reject!(
                Invalid::edit_final,
                "that edit is final, since a list was started or the queue was cleared after it"
            ));
        }
        Ok(())
    }

    /// Undoes the start of the room's list or radio, if the sender has started it. The caller has
    /// checked the rights.
    pub(super) fn undo_list(
        &mut self,
        cx: &mut dyn Context,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let mut order = self.order_for(cx.view(), act)?;
        let is_radio = order.list.is_none();
        let starter = match &order.list {
            Some(list) => Some(&list.by),
            None => cx.library.radio.station(act.code).map(|station| &station.by),
        };
        let is_own = starter == Some(act.by);
        let kept = self.cleared.get(act.code);
        let Some(replaced) = kept.filter(|kept| kept.is_replaced && is_own).cloned() else {
            return Err(reject!(
                Invalid::no_list,
                "there is no list of yours to take back; another list, a radio or a clear makes it final"
            ));
        };

        let ends_song = order.plays_successor_of(&replaced);
        order.undo_start(&replaced);
        self.current.expect_space(act.code, &order)?;

        // If a song of the list is playing, the room returns to the song before it, or else just
        // ends it.
        let room = &cx.rooms[act.code];
        let cause = match room.at(act.times.effective_in(room)).entry {
            _ if ends_song && order.current.is_some() => Cause::Back,
            Some(heard) if ends_song => Cause::Skip(EventKind::Removed { entry: heard.id }),
            _ => Cause::Edit(None),
        };

        let mut events = self.store_order(cx, order, cause, act);
        if is_radio {
            events.extend(cx.end_station(self, act.code, act.times));
        }
        if let Some(station) = replaced.station {
            cx.set_station(act.code, station);
        }
        self.follow_picks(cx, act);
        self.cleared.remove(act.code);
        Ok(events)
    }
}

/// Whether the sender is a guest whose part of the room's history lacks this song.
fn is_hidden_from_guest(view: View<'_>, row: &Row, act: Act<'_>) -> bool {
    let room = &view.rooms[act.code];
    let was_heard = |entry: &Entry| {
        songs::is_track_of(view.core, row, entry.track)
            && !view.guest_access.is_before_arrival(view.core, act.by.id(), act.code, entry.id)
    };
    view.guest_access.arrival_revision(view.core, act.by.id(), act.code).is_some()
        && !room.history_at(act.times.effective_in(room)).iter().any(was_heard)
}

/// Whether a row's song is in a room's history.
pub(in crate::shard) fn was_played(core: &Core, row: &Row, code: &RoomCode) -> bool {
    core.rooms[code].history().any(|entry| songs::is_track_of(core, row, entry.track))
}
