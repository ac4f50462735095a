//! Takes the songs of dropped folders out of a room.

use super::entries::Cause;
use super::{Context, RoomOrders};
use crate::author::Author;
use crate::command::Rejection;
use crate::event::EventKind;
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

    /// A list plays on without them. It ends if it has no others, or more than can be removed from
    /// it.
    pub(in crate::shard) fn clear_dropped(
        &mut self,
        cx: &mut dyn Context,
        code: &RoomCode,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        // A player that joins next must not hear the rest of a lead.
        let times = times.without_lead();
        let act = Act { code, by: &Author::upkeep(), times };
        let mut order = self.order_for(cx.view(), act)?;
        let room = &cx.rooms[code];
        let mut entries = room.queue_at(times.effective_in(room));
        entries.retain(|entry| {
            let id = order.row_of(entry.id);
            let current = order.current.clone().filter(|row| Some(row.id) == id);
            match current.or_else(|| order.row(id?)) {
                Some(row) => is_dropped_row(cx, &row),
                None => is_dropped_track(cx, entry.track),
            }
        });
        if order.current.take_if(|row| is_dropped_row(cx, row)).is_some() {
            order.switch = None;
        }

        let before = order.clone();
        order.requests.retain(|row| !is_dropped_row(cx, row));
        self.note_removals(cx, &before, &order, act);
        order.picks.retain(|row| !is_dropped_row(cx, row));
        order.history.retain(|row| !is_dropped_row(cx, row));
        order.earlier.retain(|row| !is_dropped_row(cx, row));
        order.version += 1;
        if !self.remove_dropped_from_list(cx.view(), code, &mut order) {
            order.end_list();
        }

        self.renew_excerpt(cx.view(), code, &mut order);
        self.current.remove(code);
        self.cleared.remove(code);
        // The room would start its next entry by itself, so the order queues all of them anew.
        let queue = cx.rooms[code].queue_at(times.effective_in(&cx.rooms[code]));
        if entries.first().map(|it| it.id) == queue.first().map(|it| it.id) {
            entries = queue;
        }

        let mut events = Vec::new();
        for entry in entries.iter().rev() {
            order.entries.remove(&entry.id);
            events.push(cx.append(
                self,
                code,
                EventKind::Removed { entry: entry.id },
                act.by,
                times,
            ));
        }

        // Otherwise the queue would count as the order, and all its entries as removed requests.
        if cx.owns_requests() {
            self.current.insert(code, order.clone());
        }
        events.extend(self.store_order(cx, order, Cause::Edit(None), act));
        applied.events.push((code.clone(), events));
        Ok(())
    }

    /// Removes the songs of dropped folders from an order's list. Returns `false` if the list can't
    /// go on.
    fn remove_dropped_from_list(&self, view: View<'_>, code: &RoomCode, order: &mut Order) -> bool {
        let Some(list) = order.list() else { return true };
        let members =
            self.list_members(view, &self.list_viewer(view, code, list), list, false).into_iter();
        let (dropped, kept): (Vec<_>, _) =
            members.partition(|it| is_dropped_item(view.core, it.item));
        dropped.iter().all(|it| !kept.is_empty() && order.remove(RowId::List(it.key)).is_ok())
    }
}

fn lists_dropped_songs(core: &Core, order: &Order) -> bool {
    order.list().is_some_and(|list| list.playable().any(|it| is_dropped_item(core, it.item)))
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

fn is_dropped_track(core: &Core, track: TrackId) -> bool {
    let mut items = core.library.items_of(track).peekable();
    items.peek().is_some() && items.all(|item| core.library.is_dropped(item))
}
