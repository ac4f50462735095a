//! The context of playlists.

use std::ops::Deref;

use crate::author::Author;
use crate::command::Rejection;
use crate::event::Event;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::library::ItemId;
use crate::playlists::Playlists;
use crate::plays::Plays;
use crate::rules::Role;
use crate::shard::features::deferred::DeferredTracks;
use crate::shard::features::evenings::Evenings;
use crate::shard::features::guest_access::GuestAccess;
use crate::shard::features::orders::RoomOrders;
use crate::shard::features::{Features, View, playlists};
use crate::shard::rooms::RoomEditor;
use crate::shard::{Core, Times};

/// The parts of a [`RoomEditor`] other than the playlists, which the feature has as `self`.
struct PlaylistsContext<'a> {
    core: &'a mut Core,
    orders: &'a mut RoomOrders,
    evenings: &'a mut Evenings,
    guest_access: &'a mut GuestAccess,
    deferred: &'a DeferredTracks,
    plays: &'a Plays,
}

/// Calls `run` with the playlists and their context.
pub(in crate::shard) fn with_playlists<T>(
    core: &mut Core,
    features: &mut Features,
    run: impl FnOnce(&mut Playlists, &mut dyn playlists::Context) -> T,
) -> T {
    let Features { orders, evenings, guest_access, playlists, deferred, plays, .. } = features;
    run(playlists, &mut PlaylistsContext { core, orders, evenings, guest_access, deferred, plays })
}

impl PlaylistsContext<'_> {
    /// Reassembles the room editor from this context and the feature's own state.
    fn rooms<'a>(&'a mut self, playlists: &'a Playlists) -> RoomEditor<'a> {
        let Self { core, orders, evenings, guest_access, deferred, plays } = self;
        RoomEditor { core, orders, evenings, guest_access, playlists, deferred, plays }
    }
}

impl Deref for PlaylistsContext<'_> {
    type Target = Core;

    fn deref(&self) -> &Core {
        self.core
    }
}

impl playlists::Holds for PlaylistsContext<'_> {
    fn hold_item(&mut self, item: ItemId, holder: Option<PersonId>) {
        self.core.hold_item(item, holder);
    }

    fn release_item(&mut self, item: ItemId, holder: Option<PersonId>) {
        self.core.release_item(item, holder);
    }
}

impl playlists::Context for PlaylistsContext<'_> {
    fn view<'a>(&'a self, playlists: &'a Playlists) -> View<'a> {
        View {
            core: self.core,
            guest_access: self.guest_access,
            playlists,
            deferred: self.deferred,
        }
    }

    fn item_for_track(&mut self, track: TrackId, now_unix: i64) -> Result<ItemId, Rejection> {
        self.core.item_for_track(track, now_unix)
    }

    fn mark_used(&mut self, code: &RoomCode, times: Times) {
        self.core.mark_used(code, times);
    }

    fn give_role(
        &mut self,
        playlists: &Playlists,
        code: &RoomCode,
        person: &Author,
        role: Role,
        times: Times,
    ) -> Event {
        self.rooms(playlists).give_role(code, person, role, person, times)
    }
}
