//! What guest access may ask of the rest of the shard.

use std::ops::Deref;

use super::GuestAccess;
use crate::author::Author;
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::shard::features::View;
use crate::shard::features::orders::RoomOrders;
use crate::shard::{Applied, Core, Times};

/// An operation that reads guest access or appends events takes the [`GuestAccess`] as an argument,
/// because the context does not contain it.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    fn view<'a>(&'a self, guest_access: &'a GuestAccess) -> View<'a>;

    fn orders(&self) -> &RoomOrders;

    /// Appends an event to a room that exists, without any check.
    fn append(
        &mut self,
        guest_access: &mut GuestAccess,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event;

    /// Brings the queues of the rooms in `applied` in step with their orders.
    fn settle_orders(
        &mut self,
        guest_access: &mut GuestAccess,
        applied: &mut Applied,
        times: Times,
    );

    /// Corrects the end times of the recap's songs that were cut short.
    fn end_recap_songs(&mut self, code: &RoomCode, times: Times);

    /// Turns a room's radio into a radio of the whole library.
    fn widen_radio(&mut self, code: &RoomCode);
}
