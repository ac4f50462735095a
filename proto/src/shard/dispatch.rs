//! Hands each kind of `LibraryChange` to the library or to its feature.
//!
//! One match gives a change both its level and its effect, so a new kind does not compile until it has both.

use super::features::{
    Feature, Proposal, app_passwords, cursors, deferred, episodes, evenings, guest_access,
    loudness, lyrics, orders, positions, radio, wishes,
};
use super::{Applied, Shard, Times, library};
use crate::level::FeatureLevel;
use crate::library::radio::Radio;
use crate::library::{AccountRegions, Positions, RoomLibraries};
use crate::people::AppPasswords;
use crate::plays::scrobbling::Scrobbling;
use crate::wire::log::v1 as log;

/// A change, bound to the code that applies it.
struct Routed<'a> {
    level: FeatureLevel,
    apply: Box<Apply<'a>>,
}

type Apply<'a> = dyn FnOnce(&mut Shard, Proposal<'_>) -> Applied + 'a;

impl Shard {
    pub(super) fn change_library(&mut self, change: &log::LibraryChange, times: Times) -> Applied {
        (route(change).apply)(self, Proposal { caller: change.caller.as_ref(), times })
    }
}

/// The level that a change needs.
pub(super) fn level(change: &log::LibraryChange) -> FeatureLevel {
    route(change).level
}

fn route(change: &log::LibraryChange) -> Routed<'_> {
    use library::Change as Catalog;
    use log::library_change::Kind;
    let Some(kind) = &change.kind else { return to_library(Catalog::Missing) };
    match kind {
        Kind::SetSource(it) => to_library(Catalog::SetSource(it)),
        Kind::Folder(it) => to_library(Catalog::Folder(it)),
        Kind::IndexFiles(it) => to_library(Catalog::IndexFiles(it)),
        Kind::Configure(it) => to_library(Catalog::Configure(it)),
        Kind::RegroupItems(it) => to_library(Catalog::RegroupItems(it)),
        Kind::SetCopy(it) => to_library(Catalog::SetCopy(it)),
        Kind::EvictCopies(it) => to_library(Catalog::EvictCopies(it)),
        Kind::KeepUpload(it) => to_library(Catalog::KeepUpload(it)),
        Kind::RemoveItems(it) => to_library(Catalog::RemoveItems(it)),
        Kind::CreateAppPassword(it) => to::<AppPasswords>(app_passwords::Change::Create(it)),
        Kind::RevokeAppPassword(id) => to::<AppPasswords>(app_passwords::Change::Revoke(*id)),
        Kind::ChangeScrobbling(it) => to::<Scrobbling>(it),
        Kind::QueueItem(it) => to::<RoomLibraries>(cursors::Change::Queue(it)),
        Kind::Refill(it) => to::<RoomLibraries>(cursors::Change::Refill(it)),
        Kind::ChangeRoom(it) => to::<RoomLibraries>(cursors::Change::Configure(it)),
        Kind::SetDeferred(it) => to::<deferred::DeferredTracks>(it),
        Kind::KeepEpisode(it) => to::<episodes::Episodes>(episodes::Change::Keep(it)),
        Kind::RemoveEpisodes(it) => to::<episodes::Episodes>(episodes::Change::Remove(it)),
        Kind::SetLoudness(it) => to::<loudness::MeasuredLoudness>(it),
        Kind::ChangeLive(it) => to::<super::features::live::LiveRooms>(it),
        Kind::SetLyrics(it) => to::<lyrics::Lyrics>(it),
        Kind::ChangeOrder(it) => to::<orders::RoomOrders>(it),
        Kind::OpenSources(it) => to::<guest_access::GuestAccess>(it),
        Kind::SetPosition(it) => to::<Positions>(positions::Change::Set(it)),
        Kind::ResumeEntry(it) => to::<Positions>(positions::Change::Resume(it)),
        Kind::PickSong(it) => to::<Radio>(radio::Change::Pick(it)),
        Kind::ChangeStations(it) => to::<super::features::stations::StationLists>(it),
        Kind::StoreMixes(it) => to::<Radio>(radio::Change::StoreMixes(it)),
        Kind::SetFeatures(it) => to::<Radio>(radio::Change::SetAudioFeatures(it)),
        Kind::ChangeSchedule(it) => to::<super::features::schedules::Schedules>(it),
        Kind::SetRegions(it) => to::<AccountRegions>(it),
        Kind::ChangeParty(it) => route_party(it),
    }
}

/// Two features share this message.
fn route_party(party: &log::ChangeParty) -> Routed<'_> {
    use log::change_party::Kind;
    match &party.kind {
        Some(Kind::Wish(text)) => to::<wishes::WishLists>(wishes::Change::Add(party, text)),
        Some(Kind::RemoveWishes(it)) => {
            to::<wishes::WishLists>(wishes::Change::Remove(party, &it.ids))
        }
        Some(Kind::LastSong(closes)) => {
            to::<evenings::Evenings>(evenings::Change::LastSong(party, *closes))
        }
        None => to::<evenings::Evenings>(evenings::Change::Missing),
    }
}

fn to<'a, F: Feature + 'a>(change: F::Change<'a>) -> Routed<'a> {
    Routed {
        level: F::level(change),
        apply: Box::new(move |shard, proposal| F::apply(shard, change, proposal)),
    }
}

fn to_library(change: library::Change<'_>) -> Routed<'_> {
    Routed {
        level: change.level(),
        apply: Box::new(move |shard, proposal| change.apply(shard, proposal)),
    }
}
