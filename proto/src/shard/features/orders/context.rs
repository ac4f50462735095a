//! What orders may ask of the rest of the shard.

use std::ops::Deref;

use super::RoomOrders;
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::library::ItemId;
use crate::library::radio::Station;
use crate::shard::features::View;
use crate::shard::{Core, Times};
use crate::time::SharedTime;

/// An operation that reads orders or appends events takes them back, because they follow each
/// event.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    fn view(&self) -> View<'_>;

    fn append(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event;

    /// Appends the event of a person's command, with what follows from it for spoken entries.
    fn append_command(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Vec<Event>;

    fn edit(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        command: &Command,
        by: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection>;

    fn mark_used(&mut self, code: &RoomCode, times: Times);

    fn mark_item_used(&mut self, item: ItemId, aged: SharedTime);

    fn expect_requests_open(&self, code: &RoomCode) -> Result<(), Rejection>;

    fn extend_set_list(&mut self, orders: &RoomOrders, code: &RoomCode, until: SharedTime);

    fn has_sounded(
        &mut self,
        orders: &RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        times: Times,
    ) -> bool;

    fn record_feedback(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: &EventKind,
        by: &Author,
        times: Times,
    );

    fn end_station(&mut self, orders: &mut RoomOrders, code: &RoomCode, times: Times)
    -> Vec<Event>;

    fn set_station(&mut self, code: &RoomCode, station: Station);

    /// Tells a room's radio, if it has one, which entries its picks have now.
    fn set_picks(&mut self, code: &RoomCode, entries: Vec<EntryId>);

    fn clear_cursors(&mut self, code: &RoomCode);

    fn start_at_position(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event>;

    fn return_to_position(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event>;
}
