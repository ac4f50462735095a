//! Takes the songs of dropped folders out of a room.

use super::Act;
use super::entries::Cause;
use crate::author::Author;
use crate::command::Rejection;
use crate::event::EventKind;
use crate::ids::{RoomCode, TrackId};
use crate::library::ItemId;
use crate::order::{Order, Row, RowId};
use crate::shard::{Applied, Shard, Times};
use crate::time::SharedTime;

impl Shard {
    /// Whether a room plays, or is going to play, a song of a dropped folder.
    pub fn has_dropped_songs(&self, code: &RoomCode, time: SharedTime) -> bool {
        let Some((order, room)) = self.order_at(code, time).zip(self.room(code)) else {
            return false;
        };
        let mut rows = order.current.iter().chain(&order.requests).chain(&order.picks);
        rows.any(|row| self.is_dropped_row(row))
            || self.lists_dropped_songs(&order)
            || room.queue_at(time).iter().any(|entry| self.is_dropped_track(entry.track))
    }

    /// A list plays on without them. It ends if it has no others, or more than can be removed from it.
    pub(in crate::shard) fn clear_dropped(
        &mut self,
        code: &RoomCode,
        times: Times,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        // A player that joins next must not hear the rest of a lead.
        let times = times.without_lead();
        let act = Act { code, by: &Author::upkeep(), times };
        let mut order = self.order_for(act)?;
        let room = &self.rooms[code];
        let mut entries = room.queue_at(times.effective_in(room));
        entries.retain(|entry| {
            let id = order.row_of(entry.id);
            let current = order.current.clone().filter(|row| Some(row.id) == id);
            match current.or_else(|| order.row(id?)) {
                Some(row) => self.is_dropped_row(&row),
                None => self.is_dropped_track(entry.track),
            }
        });
        if order.current.take_if(|row| self.is_dropped_row(row)).is_some() {
            order.switch = None;
        }
        let before = order.clone();
        order.requests.retain(|row| !self.is_dropped_row(row));
        self.note_removals(&before, &order, act);
        order.picks.retain(|row| !self.is_dropped_row(row));
        order.history.retain(|row| !self.is_dropped_row(row));
        order.earlier.retain(|row| !self.is_dropped_row(row));
        order.version += 1;
        if !self.remove_dropped_from_list(code, &mut order) {
            order.end_list();
        }
        self.renew_excerpt(code, &mut order);
        self.features.orders.current.remove(code);
        self.features.orders.cleared.remove(code);
        // The room would start its next entry by itself, so the order queues all of them anew.
        let queue = self.rooms[code].queue_at(times.effective_in(&self.rooms[code]));
        if entries.first().map(|it| it.id) == queue.first().map(|it| it.id) {
            entries = queue;
        }
        let mut events = Vec::new();
        for entry in entries.iter().rev() {
            order.entries.remove(&entry.id);
            events.push(self.append(code, EventKind::Removed { entry: entry.id }, act.by, times));
        }
        // Otherwise the queue would count as the order, and all its entries as removed requests.
        if self.owns_requests() {
            self.features.orders.current.insert(code, order.clone());
        }
        events.extend(self.store_order(order, Cause::Edit(None), act));
        applied.events.push((code.clone(), events));
        Ok(())
    }

    /// Removes the songs of dropped folders from an order's list. Returns `false` if the list can't go on.
    fn remove_dropped_from_list(&self, code: &RoomCode, order: &mut Order) -> bool {
        let Some(list) = order.list() else { return true };
        let members = self.list_members(&self.list_viewer(code, list), list, false).into_iter();
        let (dropped, kept): (Vec<_>, _) = members.partition(|it| self.is_dropped_item(it.item));
        dropped.iter().all(|it| !kept.is_empty() && order.remove(RowId::List(it.key)).is_ok())
    }

    fn lists_dropped_songs(&self, order: &Order) -> bool {
        order.list().is_some_and(|list| list.playable().any(|it| self.is_dropped_item(it.item)))
    }

    fn is_dropped_row(&self, row: &Row) -> bool {
        match row.item {
            Some(item) => self.is_dropped_item(item),
            None => row.track.is_some_and(|track| self.is_dropped_track(track)),
        }
    }

    fn is_dropped_item(&self, id: ItemId) -> bool {
        self.library.item(id).is_some_and(|item| self.library.is_dropped(item))
    }

    fn is_dropped_track(&self, track: TrackId) -> bool {
        let mut items = self.library.items_of(track).peekable();
        items.peek().is_some() && items.all(|item| self.library.is_dropped(item))
    }
}
