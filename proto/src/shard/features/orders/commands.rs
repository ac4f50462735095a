//! What the controls of a room do to its order. The callers have checked the rights.

use super::entries::Cause;
use super::{Context, RoomOrders, requests, songs};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::EntryId;
use crate::order::{Order, Row, RowId};
use crate::reject;
use crate::room::Room;
use crate::rules::Role;
use crate::shard::Core;
use crate::shard::features::{Act, View};
use crate::wire::log::v1::Placement;

/// The events of a command.
type Changed = Result<Vec<Event>, Rejection>;

impl RoomOrders {
    /// Applies a command to a room that has an order. `validated` is the event that the command
    /// would cause in a room without an order.
    ///
    /// Returns `None` if the command does not concern the order.
    pub(in crate::shard) fn command_order(
        &mut self,
        cx: &mut dyn Context,
        command: &Command,
        validated: &Result<Option<EventKind>, Rejection>,
        act: Act<'_>,
    ) -> Result<Option<Vec<Event>>, Rejection> {
        let kind = match validated {
            // The room's history is empty, but the list may have an earlier song.
            Err(Rejection::NoHistory) => None,
            validated => validated.clone()?,
        };

        let mut order = self.order_for(cx.view(), act)?;
        let row = |entry| {
            let row = order.row_of(entry).filter(|row| order.row(*row).is_some());
            row.ok_or(Rejection::EntryUnknown(entry))
        };
        let is_heard = |entry| cx.rooms[act.code].position_at(entry, act.times.audible) == Some(0);
        let has_list_or_radio =
            order.list().is_some() || cx.library.radio.station(act.code).is_some();

        let events = match (command, kind) {
            (Command::Enqueue { next, .. }, Some(EventKind::Enqueued { entry, .. })) => {
                self.request_track(cx, &entry.song, *next, act)?
            }

            // These end the current song.
            (_, Some(kind @ (EventKind::Skipped { entry } | EventKind::Removed { entry })))
                if is_heard(entry) =>
            {
                self.end_current(cx, order, entry, kind, act)?
            }
            (_, Some(kind @ EventKind::Voted { entry, votes, needed })) if votes >= needed => {
                self.end_current(cx, order, entry, kind, act)?
            }

            // These change what is waiting, or choose another song.
            (&Command::Remove { entry }, _) => self.remove_row(cx, row(entry)?, order, act)?,
            (&Command::Move { entry, before }, _) => {
                let moved = row(entry)?;
                let before = before.map(row).transpose()?;
                self.move_row(cx, moved, before, Placement::Pinned, order, act)?
            }
            (_, Some(EventKind::Jumped { entry })) => self.play_row(cx, row(entry)?, order, act)?,
            (Command::Back { .. }, _) => self.go_back(cx, order, act)?,
            // A seed of 0 would turn the list's shuffle off.
            (&Command::Shuffle { seed }, _) => self.shuffle(cx, seed.max(1), order, act),
            (Command::Clear, _) if has_list_or_radio || order.upcoming().next().is_some() => {
                self.remember_cleared(cx.view(), act);
                order.clear();
                self.store_edit(cx, order, Some(EventKind::Cleared), act)
            }
            _ => return Ok(None),
        };
        Ok(Some(events))
    }

    /// Gives a room's radio the present entries of its picks. They may have got new entries, which
    /// the radio must know in order to withdraw them.
    pub(super) fn follow_picks(&self, cx: &mut dyn Context, act: Act<'_>) {
        let Some(order) = self.stored_order(act.code) else { return };
        let picks =
            order.current.iter().chain(&order.picks).filter(|row| row.placement == Placement::Pick);
        let entries =
            order.entries.iter().filter(|(_, id)| picks.clone().any(|row| row.id == **id));
        let entries: Vec<EntryId> = entries.map(|(entry, _)| *entry).collect();
        cx.set_picks(act.code, entries);
    }

    /// Ends the current song by a skip, a removal or a vote. `heard` is its entry.
    fn end_current(
        &mut self,
        cx: &mut dyn Context,
        mut order: Order,
        heard: EntryId,
        kind: EventKind,
        act: Act<'_>,
    ) -> Changed {
        // During a switch, the song has already been ended, and only plays until the next one is
        // copied. The DJ who skipped it may go on to skip that next one.
        if let Some(switch) = &order.switch {
            let is_own = switch.by == *act.by || switch.by == Author::default();
            let is_dj = cx.expect_role(act.code, act.by, Role::Dj).is_ok();
            if !(is_own && is_dj && matches!(kind, EventKind::Skipped { .. })) {
                return Err(Rejection::AlreadySkipped(heard));
            }
        }

        if let EventKind::Removed { .. } = kind
            && let Some(row) = order.current.take()
        {
            order.remove(row.id)?;
        }

        order.leave();
        cx.record_feedback(self, act.code, &kind, act.by, act.times);
        Ok(self.store_order(cx, order, Cause::Skip(kind), act))
    }

    pub(super) fn play_row(
        &mut self,
        cx: &mut dyn Context,
        row: RowId,
        mut order: Order,
        act: Act<'_>,
    ) -> Changed {
        order.jump(row)?;
        Ok(self.store_order(cx, order, Cause::Jump, act))
    }

    pub(super) fn remove_row(
        &mut self,
        cx: &mut dyn Context,
        row: RowId,
        mut order: Order,
        act: Act<'_>,
    ) -> Changed {
        let kind = waiting_entry(cx, &order, row, act).map(|entry| EventKind::Removed { entry });
        order.remove(row)?;
        Ok(self.store_edit(cx, order, kind, act))
    }

    /// Moves a row ahead of `before`, or to the end. With `Placement::InTurn`, a request then
    /// takes its turn again.
    pub(super) fn move_row(
        &mut self,
        cx: &mut dyn Context,
        row: RowId,
        before: Option<RowId>,
        placement: Placement,
        mut order: Order,
        act: Act<'_>,
    ) -> Changed {
        let joins_requests = matches!(row, RowId::List(_))
            && order.requests.iter().any(|request| Some(request.id) == before);
        if joins_requests {
            // The song of the list becomes the sender's request, so their rights and limits apply.
            let viewer = cx.view().personal_viewer(act.by.id(), Some(act.code));
            if let Some(item) = order.expect_row(row)?.item {
                cx.view().item_for(&viewer, item)?;
            }
            requests::space_for_requests(cx, &order, act)?;
        }

        let entry_of = |row| waiting_entry(cx, &order, row, act);
        let moved = if before == Some(row) { None } else { entry_of(row) };
        let kind = moved.map(|entry| EventKind::Moved { entry, before: before.and_then(entry_of) });

        order.move_row(row, before, act.by)?;
        if placement == Placement::InTurn {
            order.unpin(row);
        }
        Ok(self.store_edit(cx, order, kind, act))
    }

    /// Shuffles the list, or else the requests.
    fn shuffle(
        &mut self,
        cx: &mut dyn Context,
        seed: u64,
        mut order: Order,
        act: Act<'_>,
    ) -> Vec<Event> {
        if order.list().is_some() {
            cx.rules.orders.pin_song_after_announcement(&mut order);
            order.set_shuffle(seed);
            self.renew_excerpt(cx.view(), act.code, &mut order);
        } else if order.requests.len() > 1 {
            let interrupted = cx.rules.orders.song_after_announcement(&order).map(|row| row.id);
            let stays = |row: &Row| Some(row.id) == interrupted || songs::is_spoken(cx, row);
            order.shuffle_requests(seed, stays);
        } else {
            return Vec::new();
        }
        self.store_shuffled(cx, seed, order, act)
    }

    /// Stores an order whose shuffle was changed. A shuffle leaves out episodes and chapters, so
    /// the list of a show or a book would be empty, and is left as it was.
    pub(super) fn store_shuffled(
        &mut self,
        cx: &mut dyn Context,
        seed: u64,
        order: Order,
        act: Act<'_>,
    ) -> Vec<Event> {
        if seed != 0 && order.list().is_some_and(|list| list.total + list.unavailable == 0) {
            return Vec::new();
        }
        let kind = (seed != 0).then_some(EventKind::Shuffled { seed });
        self.store_edit(cx, order, kind, act)
    }

    /// Keeps what a clear is about to remove. If too much is kept already, this clear can't be
    /// undone.
    pub(in crate::shard) fn remember_cleared(&mut self, view: View<'_>, act: Act<'_>) {
        let Some(mut order) = self.order_with_notes(view, act) else { return };
        order.entries.clear();
        order.history.clear();
        order.earlier.clear();
        order.station = view.library.radio.station(act.code).cloned();
        order.kept_at = view.rules.orders.kept_at(&view.rooms[act.code]);

        // Autoplay refills a cleared queue. If only its picks are cleared, the earlier clear
        // remains the one to undo.
        if order.requests.is_empty() && order.list().is_none() && order.station.is_none() {
            return;
        }

        self.cleared.remove(act.code);
        if self.cleared.expect_space(act.code, &order).is_ok() {
            self.cleared.insert(act.code, order);
        }
    }

    /// A copy of a room's order, in which each request has the note of its queue entry.
    pub(super) fn order_with_notes(&self, view: View<'_>, act: Act<'_>) -> Option<Order> {
        let mut order = self.order_for(view, act).ok()?;
        for (entry, id) in &order.entries {
            if let Some(note) = view.rooms[act.code].note(*entry)
                && let Some(row) = order.requests.iter_mut().find(|row| row.id == *id)
            {
                row.note = note.to_owned();
            }
        }
        Some(order)
    }

    /// Restores what a room's last clear has removed. Returns the events, and how many requests
    /// came back.
    pub(in crate::shard) fn undo_clear(
        &mut self,
        cx: &mut dyn Context,
        mut order: Order,
        act: Act<'_>,
    ) -> Result<(Vec<Event>, usize), Rejection> {
        let Some(mut cleared) = self.cleared_order(act.code).cloned() else {
            return Err(reject!(
                NoHistory::no_clear,
                "there is no clear to undo; another list, a radio or a last song makes it final"
            ));
        };

        cx.rules.orders.drop_banned(&mut cleared, &cx.rooms[act.code]);

        order.restore(&cleared)?;
        let events = self.store_restored(cx, order, act)?;
        if let Some(station) = cleared.station {
            cx.set_station(act.code, station);
        }
        self.cleared.remove(act.code);
        Ok((events, cleared.requests.len()))
    }

    /// Stores an order to which removed requests have returned.
    pub(super) fn store_restored(
        &mut self,
        cx: &mut dyn Context,
        order: Order,
        act: Act<'_>,
    ) -> Changed {
        self.current.expect_space(act.code, &order)?;
        self.forget_removals(&order, act.code);

        let is_plain = self.stored_order(act.code).is_none()
            && order.list.is_none()
            && order.groups.is_empty();
        let events = self.store_edit(cx, order, None, act);

        // A plain queue stays plain, unless a restored song has found no space in it.
        let is_queued = |order: &Order| order.entries.len() > order.requests.len();
        if is_plain && self.stored_order(act.code).is_some_and(is_queued) {
            self.drop_order(act.code);
        }
        Ok(events)
    }

    /// Stores an order in which a person has changed the waiting rows. `kind` is the event that
    /// describes the change, if there is one.
    pub(super) fn store_edit(
        &mut self,
        cx: &mut dyn Context,
        order: Order,
        kind: Option<EventKind>,
        act: Act<'_>,
    ) -> Vec<Event> {
        if let Some(kind) = &kind {
            cx.record_feedback(self, act.code, kind, act.by, act.times);
        }
        self.store_order(cx, order, Cause::Edit(kind), act)
    }
}

/// The first entry of a row that waits behind the current song.
pub(super) fn waiting_entry(
    core: &Core,
    order: &Order,
    row: RowId,
    act: Act<'_>,
) -> Option<EntryId> {
    let room = &core.rooms[act.code];
    let waiting = room.queue_at(act.times.effective_in(room)).into_iter().skip(1);
    waiting.map(|entry| entry.id).find(|entry| order.row_of(*entry) == Some(row))
}

/// Drops the cleared requests of banned people. They are in no queue, so a ban can't remove them.
pub(in crate::shard) fn drop_banned(cleared: &mut Order, room: &Room) {
    cleared.requests.retain(|row| room.banned().all(|person| *person != row.by));
}
