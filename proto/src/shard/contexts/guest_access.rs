//! The context of guest access.

use std::ops::Deref;

use crate::author::Author;
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::playlists::Playlists;
use crate::plays::Plays;
use crate::shard::features::deferred::DeferredTracks;
use crate::shard::features::evenings::Evenings;
use crate::shard::features::guest_access::{self, GuestAccess};
use crate::shard::features::orders::RoomOrders;
use crate::shard::features::{Rooms as _, View};
use crate::shard::rooms::RoomEditor;
use crate::shard::{Applied, Core, Times};

/// The parts of a [`RoomEditor`] other than the guest access, which the feature has as `self`.
struct GuestAccessContext<'a> {
    core: &'a mut Core,
    orders: &'a mut RoomOrders,
    evenings: &'a mut Evenings,
    playlists: &'a Playlists,
    deferred: &'a DeferredTracks,
    plays: &'a Plays,
}

impl RoomEditor<'_> {
    /// Calls `run` with the guest access and its context.
    pub(in crate::shard) fn with_guest_access<T>(
        &mut self,
        run: impl FnOnce(&mut GuestAccess, &mut dyn guest_access::Context) -> T,
    ) -> T {
        let Self { core, orders, evenings, guest_access, playlists, deferred, plays } = self;
        let mut context = GuestAccessContext { core, orders, evenings, playlists, deferred, plays };
        run(guest_access, &mut context)
    }
}

impl GuestAccessContext<'_> {
    /// Reassembles the room editor from this context and the feature's own state.
    fn rooms<'a>(&'a mut self, guest_access: &'a mut GuestAccess) -> RoomEditor<'a> {
        let Self { core, orders, evenings, playlists, deferred, plays } = self;
        RoomEditor { core, orders, evenings, guest_access, playlists, deferred, plays }
    }
}

impl Deref for GuestAccessContext<'_> {
    type Target = Core;

    fn deref(&self) -> &Core {
        self.core
    }
}

impl guest_access::Context for GuestAccessContext<'_> {
    fn view<'a>(&'a self, guest_access: &'a GuestAccess) -> View<'a> {
        View { core: self.core, guest_access, playlists: self.playlists, deferred: self.deferred }
    }

    fn orders(&self) -> &RoomOrders {
        self.orders
    }

    fn append(
        &mut self,
        guest_access: &mut GuestAccess,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event {
        self.rooms(guest_access).append(code, kind, by, times)
    }

    fn settle_orders(
        &mut self,
        guest_access: &mut GuestAccess,
        applied: &mut Applied,
        times: Times,
    ) {
        self.rooms(guest_access).with_orders(|orders, cx| orders.settle_orders(cx, applied, times));
    }

    fn end_recap_songs(&mut self, code: &RoomCode, times: Times) {
        self.core.rules.evenings.end_recap_songs(self.evenings, self.core, code, times);
    }

    fn widen_radio(&mut self, code: &RoomCode) {
        self.core.library.radio.widen_station(code);
    }
}
