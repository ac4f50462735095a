//! The context of evenings.

use std::ops::Deref;

use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::order::{Order, Row};
use crate::playlists::Playlists;
use crate::plays::Plays;
use crate::shard::features::deferred::DeferredTracks;
use crate::shard::features::evenings::{self, Evenings};
use crate::shard::features::guest_access::GuestAccess;
use crate::shard::features::orders::RoomOrders;
use crate::shard::features::{Act, Rooms as _, View};
use crate::shard::rooms::RoomEditor;
use crate::shard::{Core, Times};

/// The parts of a [`RoomEditor`] other than the evenings, which the feature has as `self`.
struct EveningsContext<'a> {
    core: &'a mut Core,
    orders: &'a mut RoomOrders,
    guest_access: &'a mut GuestAccess,
    playlists: &'a Playlists,
    deferred: &'a DeferredTracks,
    plays: &'a Plays,
}

impl RoomEditor<'_> {
    /// Calls `run` with the evenings and their context.
    pub(in crate::shard) fn with_evenings<T>(
        &mut self,
        run: impl FnOnce(&mut Evenings, &mut dyn evenings::Context) -> T,
    ) -> T {
        let Self { core, orders, evenings, guest_access, playlists, deferred, plays } = self;
        let mut context =
            EveningsContext { core, orders, guest_access, playlists, deferred, plays };
        run(evenings, &mut context)
    }
}

impl EveningsContext<'_> {
    /// Reassembles the room editor from this context and the feature's own state.
    fn rooms<'a>(&'a mut self, evenings: &'a mut Evenings) -> RoomEditor<'a> {
        let Self { core, orders, guest_access, playlists, deferred, plays } = self;
        RoomEditor { core, orders, evenings, guest_access, playlists, deferred, plays }
    }
}

impl Deref for EveningsContext<'_> {
    type Target = Core;

    fn deref(&self) -> &Core {
        self.core
    }
}

impl evenings::Context for EveningsContext<'_> {
    fn view(&self) -> View<'_> {
        View {
            core: self.core,
            guest_access: self.guest_access,
            playlists: self.playlists,
            deferred: self.deferred,
        }
    }

    fn orders(&self) -> &RoomOrders {
        self.orders
    }

    fn append(
        &mut self,
        evenings: &mut Evenings,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event {
        self.rooms(evenings).append(code, kind, by, times)
    }

    fn edit(
        &mut self,
        evenings: &mut Evenings,
        code: &RoomCode,
        command: &Command,
        by: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        self.rooms(evenings).edit(code, command, by, times)
    }

    fn mark_used(&mut self, code: &RoomCode, times: Times) {
        self.core.mark_used(code, times);
    }

    fn note_last_song(&mut self, code: &RoomCode, called_unix: i64) {
        self.core.note_last_song(code, called_unix);
    }

    fn cancel_last_song(&mut self, code: &RoomCode, since_unix: i64) {
        self.core.cancel_last_song(code, since_unix);
    }

    fn forget_clear(&mut self, code: &RoomCode) {
        self.orders.forget_clear(code);
    }

    fn clear_after_announced_song(
        &mut self,
        evenings: &mut Evenings,
        act: Act<'_>,
    ) -> Option<Vec<Event>> {
        self.rooms(evenings).with_orders(|orders, cx| orders.clear_after_announced_song(cx, act))
    }

    fn keep_announcements(
        &mut self,
        evenings: &mut Evenings,
        rows: Vec<Row>,
        act: Act<'_>,
    ) -> Vec<Event> {
        self.rooms(evenings).with_orders(|orders, cx| orders.keep_announcements(cx, rows, act))
    }

    fn undo_clear(
        &mut self,
        evenings: &mut Evenings,
        order: Order,
        act: Act<'_>,
    ) -> Result<(Vec<Event>, usize), Rejection> {
        self.rooms(evenings).with_orders(|orders, cx| orders.undo_clear(cx, order, act))
    }
}
