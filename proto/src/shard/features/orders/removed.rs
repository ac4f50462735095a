//! The requests that were recently removed from a room. Their authors are notified, and an undo
//! restores them as they were.

use std::collections::BTreeSet;

use super::changes::ANY_ENTRY;
use super::songs::{self, Readiness};
use super::{Context, RoomOrders, requests};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::limits::QUEUE_ENTRIES_MAX;
use crate::order::{Order, Removal, Row, RowId};
use crate::reject;
use crate::rules::Role;
use crate::shard::Core;
use crate::shard::features::{Act, View};
use crate::wire::log::v1::{Placement, RequestGroup};

/// The most removed requests that are kept for each room. The terminal app removes at most this
/// many with one key press.
const KEPT_MAX: usize = 200;

impl RoomOrders {
    /// A room's removed requests, oldest first.
    pub fn removed_requests(&self, code: &RoomCode) -> &[Row] {
        self.removed.get(code).map_or(&[], |removed| &removed.requests)
    }

    /// Records as removed the requests of `before` that are neither waiting nor played in `after`.
    pub(super) fn note_removals(
        &mut self,
        core: &Core,
        before: &Order,
        after: &Order,
        act: Act<'_>,
    ) {
        let stayed = after.current.iter().chain(&after.requests).chain(&after.history);
        let stayed: BTreeSet<RowId> = stayed.map(|row| row.id).collect();
        let rows: Vec<&Row> = before.current.iter().chain(&before.requests).collect();

        let mut removed = Vec::new();
        for (at, row) in rows.iter().enumerate() {
            let is_chosen = row.is_request() && !row.is_automatic;
            if is_chosen && row.placement != Placement::Repeated && !stayed.contains(&row.id) {
                let follower = rows.get(at + 1).map(|next| next.id);
                // The song that was playing comes back as the next one.
                let is_current = before.is_current(row.id);
                let placement = if is_current { Placement::Pinned } else { row.placement };
                removed.push(removed_row(Row { placement, ..Row::clone(row) }, follower, act.by));
            }
        }

        core.rules.orders.keep_removed(self, removed, &before.groups, act.code);
    }

    /// Records the requests that an event is about to remove from a room without an order.
    pub(in crate::shard) fn note_removed_entries(
        &mut self,
        view: View<'_>,
        kind: &EventKind,
        act: Act<'_>,
    ) {
        if self.stored_order(act.code).is_some() {
            return;
        }

        match *kind {
            EventKind::Removed { entry } => {
                let removed = Vec::from_iter(removed_entry(view.core, entry, act));
                view.rules.orders.keep_removed(self, removed, &[], act.code);
            }
            EventKind::Cleared => {
                let Some(before) = self.order_with_notes(view, act) else { return };
                let after = Order { current: before.current.clone(), ..Order::default() };
                self.note_removals(view.core, &before, &after, act);
            }
            _ => {}
        }
    }

    /// Adds rows to a room's removed requests. The oldest ones beyond [`KEPT_MAX`] are dropped.
    pub(in crate::shard) fn keep_removed(
        &mut self,
        rows: Vec<Row>,
        groups: &[RequestGroup],
        code: &RoomCode,
    ) {
        if rows.is_empty() {
            return;
        }

        let mut kept = self.removed.get(code).cloned().unwrap_or_default();
        let ids: BTreeSet<RowId> = rows.iter().map(|row| row.id).collect();
        kept.requests.retain(|row| !ids.contains(&row.id));
        kept.requests.extend(rows);
        kept.requests.drain(..kept.requests.len().saturating_sub(KEPT_MAX));

        // Each group that a kept request belongs to is kept once.
        let mut used: BTreeSet<u64> = kept.requests.iter().map(|row| row.group).collect();
        kept.groups.extend_from_slice(groups);
        kept.groups.retain(|group| used.remove(&group.id));

        // If the table is full, the songs are still removed, but that can't be undone.
        if self.removed.expect_space(code, &kept).is_ok() {
            self.removed.insert(code, kept);
        }
    }

    /// Drops the removed requests that are back in `order`.
    pub(super) fn forget_removals(&mut self, order: &Order, code: &RoomCode) {
        let Some(mut kept) = self.removed.get(code).cloned() else { return };
        let present: BTreeSet<RowId> = order.requests.iter().map(|row| row.id).collect();
        kept.requests.retain(|row| !present.contains(&row.id));

        if kept.requests.is_empty() {
            self.removed.remove(code);
        } else {
            self.removed.insert(code, kept);
        }
    }

    /// Makes a room's queue a plain one again. In a plain queue, a row has the number of its entry,
    /// so the followers of the removed requests are renumbered.
    pub(super) fn drop_order(&mut self, code: &RoomCode) {
        if let Some(order) = self.stored_order(code)
            && let Some(mut kept) = self.removed.get(code).cloned()
        {
            for removal in kept.requests.iter_mut().filter_map(|row| row.removal.as_mut()) {
                let entry = order.entries.iter().find(|(_, row)| Some(**row) == removal.before);
                removal.before = entry.map(|(id, _)| RowId::Request(id.0)).or(removal.before);
            }
            self.removed.insert(code, kept);
        }
        self.current.remove(code);
    }

    /// Undoes the removal of a request. A DJ may undo any removal. Anybody else may restore only a
    /// request of their own that they removed themselves.
    pub(super) fn restore_request(
        &mut self,
        cx: &mut dyn Context,
        id: RowId,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let unknown = || reject!(Invalid::not_removed, "that request was not removed lately");
        let kept = self.removed.get(act.code).ok_or_else(unknown)?;
        let mut row = kept.row(id).ok_or_else(unknown)?;
        let mut order = self.order_for(cx.view(), act)?;

        cx.expect_requests_open(act.code)?;
        if row.by == *act.by && row.removed_by() == Some(act.by) {
            cx.expect_role(act.code, act.by, Role::FOR_OWN_SONGS)?;
            requests::space_for_requests(cx, &order, act)?;
        } else {
            self.expect_right(cx.view(), &Command::Remove { entry: ANY_ENTRY }, act)?;
        }

        if order.requests.len() >= QUEUE_ENTRIES_MAX {
            return Err(Rejection::QueueFull { limit: QUEUE_ENTRIES_MAX });
        }
        if order.is_current(id) || order.row(id).is_some() {
            return Err(unknown());
        }
        if matches!(songs::readiness(cx.view(), &row, &cx.rooms[act.code]), Readiness::Gone) {
            return Err(reject!(
                Invalid::not_playable_here,
                "that song can no longer be played in this room"
            ));
        }

        let at = former_position(&row, kept, &order);
        // In a plain queue, a rank is only a position.
        if self.stored_order(act.code).is_none() {
            row.rank = order.requests.get(at).map_or(order.next_row, |follower| follower.rank);
        }
        if order.groups.iter().all(|group| group.id != row.group) {
            order.groups.extend(kept.groups.iter().find(|group| group.id == row.group).cloned());
        }
        order.requests.insert(at, Row { removal: None, ..row });
        self.store_restored(cx, order, act)
    }
}

/// The removed request for an entry of a plain queue. This builds no order, so that removing a song
/// from a long queue stays cheap.
fn removed_entry(core: &Core, id: EntryId, act: Act<'_>) -> Option<Row> {
    let room = core.room(act.code)?;
    let at = act.times.effective_in(room);
    let position = room.position_at(id, at)?;
    let entry = room.entry(id).filter(|entry| !entry.added_by.is_automatic())?;

    let is_pinned = position == 0 || room.is_pinned(id);
    let row = Row {
        placement: if is_pinned { Placement::Pinned } else { Placement::InTurn },
        note: room.note(id).unwrap_or_default().to_owned(),
        rank: position as u64,
        ..Row::of_entry(&entry)
    };
    let follower = room.entry_after(position, at).map(|next| RowId::Request(next.0));
    Some(removed_row(row, follower, act.by))
}

/// Marks a row as removed by `by`. `before` is the request that followed it.
fn removed_row(row: Row, before: Option<RowId>, by: &Author) -> Row {
    let by = if by.is_upkeep() { Author::default() } else { by.clone() };
    Row { removal: Some(Box::new(Removal { by, before })), ..row }
}

/// Where a restored request goes: ahead of the first of its followers that is still waiting. If
/// they have begun to play, it goes ahead of all.
fn former_position(row: &Row, removed: &Order, order: &Order) -> usize {
    let follower_of = |row: &Row| row.removal.as_ref().and_then(|removal| removal.before);
    let mut follower = follower_of(row);

    // The follower may have been removed too, so this walks along the chain of followers.
    for _ in 0..=removed.requests.len() {
        let Some(id) = follower else { return order.requests.len() };
        if let Some(at) = order.requests.iter().position(|row| row.id == id) {
            return at;
        }
        let Some(gone) = removed.row(id) else { break };
        follower = follower_of(&gone);
    }
    0
}
