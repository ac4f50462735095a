//! What guest access may ask of the rest of the shard.

use std::ops::Deref;

use super::GuestAccess;
use crate::author::Author;
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::shard::features::View;
use crate::shard::features::orders::RoomOrders;
use crate::shard::{Applied, Core, Times};

/// An operation that reads guest access or appends events takes it back as an argument.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    fn view<'a>(&'a self, guest_access: &'a GuestAccess) -> View<'a>;

    fn orders(&self) -> &RoomOrders;

    fn append(
        &mut self,
        guest_access: &mut GuestAccess,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event;

    fn settle_orders(
        &mut self,
        guest_access: &mut GuestAccess,
        applied: &mut Applied,
        times: Times,
    );

    fn end_recap_songs(&mut self, code: &RoomCode, times: Times);

    /// Has a room's radio go on as a radio of the whole library.
    fn widen_radio(&mut self, code: &RoomCode);
}
