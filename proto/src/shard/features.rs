//! The features whose changes travel in a `LibraryChange`, besides the library itself.
//!
//! Each has a module here, in which its type implements [`Feature`]. To add one:
//!
//! 1. Write that module.
//! 2. Give its state a field in [`Features`], and add its type to [`ALL`].
//! 3. Route its kinds of change in `dispatch.rs`, which does not compile until then.
//!
//! What other modules ask of a feature is a method of [`Shard`], defined in the feature's module.

pub(super) mod app_passwords;
pub(super) mod cursors;
pub(super) mod deferred;
pub(super) mod episodes;
pub(super) mod evenings;
mod export;
pub(super) mod guest_access;
pub(super) mod live;
pub(super) mod loudness;
pub(super) mod lyrics;
pub(super) mod orders;
pub(super) mod playlists;
mod plays;
pub(super) mod positions;
pub(super) mod radio;
mod regions;
pub(super) mod schedules;
mod scrobbling;
mod speakers;
pub(super) mod stations;
pub(super) mod wishes;

use self::export::Field;
use super::answers::{Answer, Sender};
use super::{Applied, Shard, Times};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::library::radio::Radio;
use crate::library::{AccountRegions, Positions, RoomLibraries};
use crate::people::AppPasswords;
use crate::plays::scrobbling::Scrobbling;
use crate::wire::log::v1 as log;

/// All that the shard needs from a feature. The functions take the shard rather than `self`, because most features also read
/// or edit rooms, people and items.
pub(super) trait Feature {
    /// One of its changes, borrowed from a log entry.
    type Change<'a>: Copy;

    /// Its part of a snapshot is ignored if the snapshot's level is below this.
    const STORED_SINCE: FeatureLevel;

    /// The level that a change needs. Match without a wildcard, so that a new kind does not compile until it has a level.
    fn level(change: Self::Change<'_>) -> FeatureLevel;

    /// Applies a change, usually within [`Proposal::answer_once`]. The change's level is in force.
    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied;

    /// Adds its state to a snapshot, which already has the sections that exist at the shard's level.
    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot);

    /// Restores its state. The shard already has its people, rooms, tracks and items.
    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed>;

    /// Follows a person's new name, or erases their data if `now.is_forgotten()`.
    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author);

    /// Drops what it holds for a room that was closed.
    fn remove_room(_: &mut Shard, _: &RoomCode) {}

    /// Its fields in a person's data export.
    fn export(shard: &Shard, user: &User) -> Vec<Field>;
}

/// The state of the features that are not stored in the library, with people or with tracks.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Features {
    pub live: live::LiveRooms,
    pub orders: orders::RoomOrders,
    pub evenings: evenings::Evenings,
    pub wishes: wishes::WishLists,
    pub stations: stations::StationLists,
    pub schedules: schedules::Schedules,
    pub scrobbling: Scrobbling,
    pub deferred: deferred::DeferredTracks,
    pub guest_access: guest_access::GuestAccess,
}

/// Every feature, in the order of their fields in an export.
const ALL: &[Hooks] = &[
    Hooks::of::<AppPasswords>(),
    Hooks::of::<Scrobbling>(),
    Hooks::of::<Positions>(),
    Hooks::of::<Radio>(),
    Hooks::of::<RoomLibraries>(),
    Hooks::of::<orders::RoomOrders>(),
    Hooks::of::<live::LiveRooms>(),
    Hooks::of::<episodes::Episodes>(),
    Hooks::of::<loudness::MeasuredLoudness>(),
    Hooks::of::<lyrics::Lyrics>(),
    Hooks::of::<evenings::Evenings>(),
    Hooks::of::<wishes::WishLists>(),
    Hooks::of::<stations::StationLists>(),
    Hooks::of::<schedules::Schedules>(),
    Hooks::of::<AccountRegions>(),
    Hooks::of::<deferred::DeferredTracks>(),
    Hooks::of::<guest_access::GuestAccess>(),
];

/// The parts of a [`Feature`] that the shard calls for every feature in turn.
struct Hooks {
    stored_since: FeatureLevel,
    write: fn(&Shard, &mut log::ShardSnapshot),
    read: fn(&mut Shard, &log::ShardSnapshot) -> Result<(), Malformed>,
    rename_or_forget: fn(&mut Shard, &Author, &Author),
    remove_room: fn(&mut Shard, &RoomCode),
    export: fn(&Shard, &User) -> Vec<Field>,
}

impl Hooks {
    const fn of<F: Feature>() -> Self {
        Self {
            stored_since: F::STORED_SINCE,
            write: F::write,
            read: F::read,
            rename_or_forget: F::rename_or_forget,
            remove_room: F::remove_room,
            export: F::export,
        }
    }
}

/// Who has proposed a change, and when it takes effect.
#[derive(Clone, Copy)]
pub(super) struct Proposal<'a> {
    pub caller: Option<&'a log::Caller>,
    pub times: Times,
}

impl Proposal<'_> {
    /// As [`Shard::answer_once`]. It then restores the rules for automatic songs in the rooms that the change has edited.
    pub fn answer_once(
        self,
        shard: &mut Shard,
        change: impl FnOnce(&mut Shard, &Sender, &mut Applied) -> Result<Answer, Rejection>,
    ) -> Applied {
        let mut applied = shard.answer_once(self.caller, self.times, change);
        shard.settle_all_picks(&mut applied, self.times);
        applied
    }
}

impl Shard {
    /// The features' fields in a person's data export, by name and in order.
    #[doc(hidden)]
    pub fn export_features(
        &self,
        user: &User,
    ) -> Vec<(&'static str, impl serde::Serialize + use<>)> {
        ALL.iter().flat_map(|feature| (feature.export)(self, user)).collect::<Vec<Field>>()
    }

    pub(super) fn write_features(&self, snapshot: &mut log::ShardSnapshot) {
        ALL.iter().for_each(|feature| (feature.write)(self, snapshot));
    }

    pub(super) fn read_features(&mut self, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let level = self.level;
        let mut stored = ALL.iter().filter(|feature| level >= feature.stored_since);
        stored.try_for_each(|feature| (feature.read)(self, snapshot))
    }

    pub(super) fn rename_or_forget_in_features(&mut self, was: &Author, now: &Author) {
        ALL.iter().for_each(|feature| (feature.rename_or_forget)(self, was, now));
    }

    pub(super) fn remove_room_from_features(&mut self, code: &RoomCode) {
        ALL.iter().for_each(|feature| (feature.remove_room)(self, code));
    }
}
