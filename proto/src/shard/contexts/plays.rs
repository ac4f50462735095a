//! The context of plays.

use std::ops::Deref;

use crate::author::Author;
use crate::command::Rejection;
use crate::ids::TrackId;
use crate::library::{Item, ItemId};
use crate::playlists::Playlists;
use crate::plays::scrobbling::Scrobbling;
use crate::plays::{Play, Plays};
use crate::shard::Core;
use crate::shard::features::deferred::DeferredTracks;
use crate::shard::features::evenings::Evenings;
use crate::shard::features::guest_access::GuestAccess;
use crate::shard::features::live::LiveRooms;
use crate::shard::features::schedules::Schedules;
use crate::shard::features::{Features, View, plays};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

/// The parts of the state that a change of plays reads or edits, other than the plays themselves.
struct PlaysContext<'a> {
    core: &'a mut Core,
    evenings: &'a mut Evenings,
    scrobbling: &'a mut Scrobbling,
    guest_access: &'a GuestAccess,
    playlists: &'a Playlists,
    deferred: &'a DeferredTracks,
    schedules: &'a Schedules,
    live: &'a LiveRooms,
}

/// Calls `run` with the plays and their context.
pub(in crate::shard) fn with_plays<T>(
    core: &mut Core,
    features: &mut Features,
    run: impl FnOnce(&mut Plays, &mut dyn plays::Context) -> T,
) -> T {
    let Features {
        plays,
        evenings,
        scrobbling,
        guest_access,
        playlists,
        deferred,
        schedules,
        live,
        ..
    } = features;
    let mut context = PlaysContext {
        core,
        evenings,
        scrobbling,
        guest_access,
        playlists,
        deferred,
        schedules,
        live,
    };
    run(plays, &mut context)
}

impl Deref for PlaysContext<'_> {
    type Target = Core;

    fn deref(&self) -> &Core {
        self.core
    }
}

impl plays::Context for PlaysContext<'_> {
    fn view(&self) -> View<'_> {
        View {
            core: self.core,
            guest_access: self.guest_access,
            playlists: self.playlists,
            deferred: self.deferred,
        }
    }

    fn schedules(&self) -> &Schedules {
        self.schedules
    }

    fn live(&self) -> &LiveRooms {
        self.live
    }

    fn item_for_track(&mut self, track: TrackId, now_unix: i64) -> Result<ItemId, Rejection> {
        self.core.item_for_track(track, now_unix)
    }

    fn put_item(&mut self, item: Item) {
        self.core.put_item(item);
    }

    fn date_set_list(&mut self, report: &log::RecordPlays, now: SharedTime) {
        self.evenings.date_set_list(self.core, report, now);
    }

    fn scrobble(&mut self, listener: &Author, play: Play, before_ms: u64) {
        self.scrobbling.scrobble(self.core, listener, play, before_ms);
    }
}
