//! Takes the songs of dropped folders out of a room.

use super::entries::Cause;
use super::{Context, RoomOrders};
use crate::author::Author;
use crate::command::Rejection;
use crate::event::{Entry, EventKind};
use crate::ids::{RoomCode, TrackId};
use crate::library::ItemId;
use crate::order::{Order, Row, RowId};
use crate::shard::features::{Act, View};
use crate::shard::{Applied, Core, Times};
use crate::time::SharedTime;

impl RoomOrders {
    /// Whether a room plays, or is going to play, a song of a dropped folder.
    pub fn has_dropped_songs(&self, view: View<'_>, code: &RoomCode, time: SharedTime) -> bool {
        let Some((order, room)) = self.order_at(view, code, time).zip(view.room(code)) else {
            return false;
        };
        let mut rows = order.current.iter().chain(&order.requests).chain(&order.picks);
        rows.any(|row| is_dropped_row(view.core, row))
            || lists_dropped_songs(view.core, &order)
            || room.queue_at(time).iter().any(|entry| is_dropped_track(view.core, entry.track))
    }

    /// Removes the songs of dropped folders from a room's order and queue. A list plays on without
    /// them. It ends if it has no other songs, or if they exceed its limit on removals.
    pub(in crate::shard) fn clear_dropped(
        &mut self,
        cx: &mut dyn Context,
        code: &RoomCode,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        // The removal takes effect at once, so that a player that joins next hears none of these
        // songs.
        let times = times.without_lead();
        let act = Act { code, by: &Author::upkeep(), times };
        let mut order = self.order_for(cx.view(), act)?;
        let mut entries = dropped_entries(cx, &order, act);

        let dropped_current = order.current.take_if(|row| is_dropped_row(cx, row));
        if dropped_current.is_some() {
            order.switch = None;
        }
        let before = order.clone();
        order.requests.retain(|row| !is_dropped_row(cx, row));
        self.note_removals(cx, &before, &order, act);

        order.picks.retain(|row| !is_dropped_row(cx, row));
        order.history.retain(|row| !is_dropped_row(cx, row));
        order.earlier.retain(|row| !is_dropped_row(cx, row));
        order.version += 1;

        let list_continues = self.remove_dropped_from_list(cx.view(), code, &mut order);
        if !list_continues {
            order.end_list();
        }
        self.renew_excerpt(cx.view(), code, &mut order);

        // The order is taken out of its table, so that it does not follow the removals below.
        self.current.remove(code);
        self.cleared.remove(code);

        // If the current entry is removed, the room would start its next one by itself. So all
        // entries are removed then, and the order queues them again.
        let queue = cx.rooms[code].queue_at(times.effective_in(&cx.rooms[code]));
        if entries.first().map(|entry| entry.id) == queue.first().map(|entry| entry.id) {
            entries = queue;
        }

        let mut events = Vec::new();
        for entry in entries.iter().rev() {
            order.entries.remove(&entry.id);
            let removed = EventKind::Removed { entry: entry.id };
            events.push(cx.append(self, code, removed, act.by, times));
        }

        cx.rules.orders.put_back(self, code, &order);
        events.extend(self.store_order(cx, order, Cause::Edit(None), act));
        applied.events.push((code.clone(), events));
        Ok(())
    }

    /// Returns an order to its table before it is stored. Otherwise the queue would count as the
    /// order, and all its entries as removed requests.
    pub(in crate::shard) fn put_back(&mut self, code: &RoomCode, order: &Order) {
        self.current.insert(code, order.clone());
    }

    /// Removes the songs of dropped folders from an order's list. Returns `false` if the list can't
    /// go on.
    fn remove_dropped_from_list(&self, view: View<'_>, code: &RoomCode, order: &mut Order) -> bool {
        let Some(list) = order.list() else { return true };
        let viewer = self.list_viewer(view, code, list);
        let is_ordered = false;
        let members = self.list_members(view, &viewer, list, is_ordered);
        let (dropped, kept): (Vec<_>, Vec<_>) =
            members.into_iter().partition(|slot| is_dropped_item(view.core, slot.item));

        for slot in dropped {
            if kept.is_empty() || order.remove(RowId::List(slot.key)).is_err() {
                return false;
            }
        }
        true
    }
}

/// The entries of a room's queue that are from dropped folders. An entry's row decides, or its
/// track if it has no row.
fn dropped_entries(core: &Core, order: &Order, act: Act<'_>) -> Vec<Entry> {
    let room = &core.rooms[act.code];
    let mut entries = room.queue_at(act.times.effective_in(room));
    entries.retain(|entry| {
        let id = order.row_of(entry.id);
        let current = order.current.clone().filter(|row| Some(row.id) == id);
        match current.or_else(|| order.row(id?)) {
            Some(row) => is_dropped_row(core, &row),
            None => is_dropped_track(core, entry.track),
        }
    });
    entries
}

fn lists_dropped_songs(core: &Core, order: &Order) -> bool {
    order.list().is_some_and(|list| list.playable().any(|slot| is_dropped_item(core, slot.item)))
}

fn is_dropped_row(core: &Core, row: &Row) -> bool {
    match row.item {
        Some(item) => is_dropped_item(core, item),
        None => row.track.is_some_and(|track| is_dropped_track(core, track)),
    }
}

fn is_dropped_item(core: &Core, id: ItemId) -> bool {
    core.library.item(id).is_some_and(|item| core.library.is_dropped(item))
}

/// Whether a track is in the library, and only in dropped folders.
fn is_dropped_track(core: &Core, track: TrackId) -> bool {
    let mut items = core.library.items_of(track).peekable();
    items.peek().is_some() && items.all(|item| core.library.is_dropped(item))
}
