//! The context of orders.

use std::ops::Deref;

use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::library::ItemId;
use crate::library::radio::Station;
use crate::playlists::Playlists;
use crate::plays::Plays;
use crate::shard::features::deferred::DeferredTracks;
use crate::shard::features::evenings::Evenings;
use crate::shard::features::guest_access::GuestAccess;
use crate::shard::features::orders::{self, RoomOrders};
use crate::shard::features::{Rooms as _, View, positions, radio};
use crate::shard::rooms::RoomEditor;
use crate::shard::{Core, Times};
use crate::time::SharedTime;

/// The parts of a [`RoomEditor`] other than the orders, which the feature has as `self`.
struct OrdersContext<'a> {
    core: &'a mut Core,
    evenings: &'a mut Evenings,
    guest_access: &'a mut GuestAccess,
    playlists: &'a Playlists,
    deferred: &'a DeferredTracks,
    plays: &'a Plays,
}

impl RoomEditor<'_> {
    /// Calls `run` with the orders and their context.
    pub(in crate::shard) fn with_orders<T>(
        &mut self,
        run: impl FnOnce(&mut RoomOrders, &mut dyn orders::Context) -> T,
    ) -> T {
        let Self { core, orders, evenings, guest_access, playlists, deferred, plays } = self;
        run(orders, &mut OrdersContext { core, evenings, guest_access, playlists, deferred, plays })
    }
}

impl OrdersContext<'_> {
    /// Reassembles the room editor from this context and the feature's own state.
    fn rooms<'a>(&'a mut self, orders: &'a mut RoomOrders) -> RoomEditor<'a> {
        let Self { core, evenings, guest_access, playlists, deferred, plays } = self;
        RoomEditor { core, orders, evenings, guest_access, playlists, deferred, plays }
    }
}

impl Deref for OrdersContext<'_> {
    type Target = Core;

    fn deref(&self) -> &Core {
        self.core
    }
}

impl orders::Context for OrdersContext<'_> {
    fn view(&self) -> View<'_> {
        View {
            core: self.core,
            guest_access: self.guest_access,
            playlists: self.playlists,
            deferred: self.deferred,
        }
    }

    fn append(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event {
        self.rooms(orders).append(code, kind, by, times)
    }

    fn append_command(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Vec<Event> {
        positions::append_command(&mut self.rooms(orders), code, kind, by, times)
    }

    fn edit(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        command: &Command,
        by: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        self.rooms(orders).edit(code, command, by, times)
    }

    fn mark_used(&mut self, code: &RoomCode, times: Times) {
        self.core.mark_used(code, times);
    }

    fn mark_item_used(&mut self, item: ItemId, aged: SharedTime) {
        self.core.mark_item_used(item, aged);
    }

    fn expect_requests_open(&self, code: &RoomCode) -> Result<(), Rejection> {
        self.evenings.expect_requests_open(code)
    }

    fn extend_set_list(&mut self, orders: &RoomOrders, code: &RoomCode, until: SharedTime) {
        self.core.rules.evenings.extend_set_list(self.evenings, self.core, orders, code, until);
    }

    fn has_sounded(
        &mut self,
        orders: &RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        times: Times,
    ) -> bool {
        self.evenings.has_sounded(self.core, orders, code, entry, times)
    }

    fn record_feedback(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: &EventKind,
        by: &Author,
        times: Times,
    ) {
        radio::record_feedback(&mut self.rooms(orders), code, kind, by, times);
    }

    fn end_station(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        times: Times,
    ) -> Vec<Event> {
        radio::end_station(&mut self.rooms(orders), code, times)
    }

    fn set_station(&mut self, code: &RoomCode, station: Station) {
        self.core.library.radio.set_station(code, station);
    }

    fn set_picks(&mut self, code: &RoomCode, entries: Vec<EntryId>) {
        self.core.library.radio.set_picks(code, entries);
    }

    fn clear_cursors(&mut self, code: &RoomCode) {
        self.core.library.rooms.clear_cursors(code);
    }

    fn start_at_position(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event> {
        positions::start_at_position(&mut self.rooms(orders), code, entry, by, times)
    }

    fn return_to_position(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event> {
        self.core.rules.playback.return_to_position(&mut self.rooms(orders), code, entry, by, times)
    }
}
