//! Feature levels: what keeps builds of different age from making different rooms of one log.
//!
//! A level stands for a set of operations, fields and rules. Each log entry and each snapshot states the level that it
//! needs. A node whose build is below that level stops with a sentence; it never drops what it does not know and goes
//! on with another state. A field that is added to a known operation counts like a new operation.
//!
//! The cluster's level is part of the replicated state. It begins at [`FeatureLevel::FIRST`], and a logged entry raises
//! it once every member runs a build that knows the new level. It never falls. Entries before that one are applied by
//! the old rules for ever, on every build: a rule of `apply` that changes asks `level >= FeatureLevel::…` first.

use std::fmt;

use crate::command_info::CommandInfo;
use crate::wire::log::v1 as log;
use log::log_entry::Op;

/// A set of operations, fields and rules. Each level includes those below it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FeatureLevel(pub u32);

impl FeatureLevel {
    /// Of the first release, which stated no level.
    pub const FIRST: Self = Self(0);
    /// Guards against strangers, lost disks and cut lines: checked clock epochs, time marks, origins of sessions, the
    /// latest holder of a place, holders of a track, lost tracks.
    pub const GUARDED: Self = Self(1);
    /// Bounds on what clients make the state hold: the weight of all rooms, the length of tags; snapshots that hold a
    /// track's tags once.
    pub const BOUNDED: Self = Self(2);
    /// Nodes have a door of their own: the membership has two addresses of a node, and they may change.
    pub const DOORS: Self = Self(2);
    /// A command is about what its sender heard, also where it takes effect later: a pause stops whatever plays by then, and
    /// a skip of what was skipped says so.
    pub const HEARD: Self = Self(3);
    /// What songs are called: the artist of an album, which tells albums of one name apart, and a title that is given with
    /// an entry.
    pub const NAMED: Self = Self(4);
    /// The order of a queue: it may repeat, be shuffled, and be left for an entry further on.
    pub const ORDERED: Self = Self(5);
    /// Accounts, guests, devices and invites.
    pub const PEOPLE: Self = Self(6);
    /// Rooms have members, settings, votes and notes, and they end. People have quotas.
    pub const RULES: Self = Self(7);
    /// Nodes can be added to a cluster, and removed from it.
    pub const MEMBERS: Self = Self(8);
    /// An operator can hold the level where it is.
    pub const HOLD: Self = Self(9);
    /// The id of a new node tells its place.
    pub const PLACED: Self = Self(9);
    /// Guests can register and can be evicted when idle. Invites have a wall-clock end, and end with any ban or when an
    /// unverified maker may no longer invite. A room counts as used when somebody joins it or it stops being personal.
    pub const GUESTS: Self = Self(10);
    /// The library and the cursors of rooms; playlists, likes, plays and the devices that sound.
    pub const LIBRARY: Self = Self(11);
    /// Rooms play requests and then a whole list; upvotes; a skip by vote needs two votes among several people.
    pub const LISTS: Self = Self(12);
    /// Machines that come and go, folders that move, limits on what guests see; regrouped albums, ratings and imported counts.
    pub const HOUSEHOLD: Self = Self(12);
    /// Followers and inboxes; wish lists, the last song and recaps; approved devices and OpenID Connect identities.
    pub const DAILY: Self = Self(13);
    /// Rooms resume where an outage stopped them. Requests outlast their authors, and their removal can be undone. Spoken songs
    /// start at their saved position however they become current.
    pub const RESUME: Self = Self(14);
    /// The highest that this build knows.
    pub const CURRENT: Self = Self(14);
}

impl fmt::Display for FeatureLevel {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

/// Something was written by a build that knows more than this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it needs feature level {needed}, and this jamd knows levels up to {known}")]
pub struct Newer {
    /// What it needs.
    pub needed: FeatureLevel,
    /// What the build knows.
    pub known: FeatureLevel,
}

/// The level that an operation needs, by itself and by the fields that are set in it.
pub fn needed(op: &Op) -> FeatureLevel {
    match op {
        Op::RaiseLevel(raise) => FeatureLevel(raise.level),
        Op::TimeMark(_) | Op::MarkLost(_) => FeatureLevel::GUARDED,
        Op::Library(change)
            if matches!(change.kind, Some(log::library_change::Kind::OpenSources(_))) =>
        {
            FeatureLevel::HOUSEHOLD
        }
        Op::EndOutage(_) => FeatureLevel::RESUME,
        Op::ClockEpoch(epoch) if epoch.stopped_at.is_some() => FeatureLevel::RESUME,
        Op::People(change) => needed_for_people(change),
        Op::MarkHeard(_) | Op::ExpireRoom(_) => FeatureLevel::RULES,
        Op::Library(change)
            if matches!(change.kind, Some(log::library_change::Kind::SetDeferred(_))) =>
        {
            FeatureLevel::HOUSEHOLD
        }
        Op::Library(change) if starts_arranged_list(change) => FeatureLevel::DAILY,
        Op::Library(change)
            if matches!(change.kind, Some(log::library_change::Kind::ChangeParty(_))) =>
        {
            FeatureLevel::DAILY
        }
        Op::AddNode(add) if add.is_edge => FeatureLevel::LIBRARY,
        Op::AddNode(_) | Op::RemoveNode(_) => FeatureLevel::MEMBERS,
        Op::Library(change)
            if matches!(change.kind, Some(log::library_change::Kind::ChangeOrder(_))) =>
        {
            FeatureLevel::LISTS
        }
        Op::Playlists(change)
            if matches!(change.kind, Some(log::playlist_change::Kind::Social(_))) =>
        {
            FeatureLevel::DAILY
        }
        Op::Playlists(change) if is_rating(change) => FeatureLevel::HOUSEHOLD,
        Op::Library(change)
            if matches!(change.kind, Some(log::library_change::Kind::RegroupItems(_))) =>
        {
            FeatureLevel::HOUSEHOLD
        }
        Op::Library(change)
            if matches!(change.kind, Some(log::library_change::Kind::Folder(_))) =>
        {
            FeatureLevel::HOUSEHOLD
        }
        Op::Library(_) | Op::Playlists(_) | Op::Speakers(_) | Op::Plays(_) => FeatureLevel::LIBRARY,
        Op::SetSetting(_) => FeatureLevel::LIBRARY,
        Op::SetMachine(_) => FeatureLevel::HOUSEHOLD,
        Op::HoldLevel(_) => FeatureLevel::HOLD,
        Op::OpenSession(open) if !open.person.is_empty() => FeatureLevel::PEOPLE,
        Op::Command(command) => needed_by(command),
        Op::RegisterTrack(register) if has_album_artist(register) => FeatureLevel::NAMED,
        Op::OpenSession(open) if !open.origin.is_empty() => FeatureLevel::GUARDED,
        Op::RegisterTrack(register) if !register.holders.is_empty() => FeatureLevel::GUARDED,
        Op::OpenSession(_)
        | Op::RegisterTrack(_)
        | Op::ForgetTrack(_)
        | Op::ClockEpoch(_)
        | Op::PauseUnheard(_)
        | Op::ReplaceNode(_)
        | Op::SetDerived(_) => FeatureLevel::FIRST,
    }
}

fn needed_by(command: &log::RoomCommand) -> FeatureLevel {
    // Every field is named, so that a new one does not compile until it has a level.
    let log::RoomCommand { session: _, number: _, room: _, command, device, private } = command;
    let levels = [
        CommandInfo::of_message(command.as_ref()).map(|info| info.level),
        (!device.is_empty()).then_some(FeatureLevel::PEOPLE),
        private.then_some(FeatureLevel::RULES),
    ];
    levels.into_iter().flatten().max().unwrap_or(FeatureLevel::FIRST)
}

fn needed_for_people(change: &log::PeopleChange) -> FeatureLevel {
    use log::people_change::Kind;
    let log::PeopleChange {
        device: _,
        admin: _,
        kind,
        expires_unix,
        idle_guests,
        now_unix,
        hosting,
    } = change;
    let is_after_reset = matches!(kind, Some(Kind::LogIn(admit)) if admit.password.is_empty());
    let by_kind = match kind {
        None
        | Some(
            Kind::Register(_)
            | Kind::Enter(_)
            | Kind::LogIn(_)
            | Kind::Recover(_)
            | Kind::Refresh(_)
            | Kind::Accept(_)
            | Kind::EndDevice(_)
            | Kind::EndAllDevices(_)
            | Kind::SetPassword(_)
            | Kind::Rename(_)
            | Kind::Forget(_)
            | Kind::ForgetUnverified(_)
            | Kind::Invite(_)
            | Kind::Withdraw(_)
            | Kind::SetKey(_)
            | Kind::Uploaded(_),
        ) => FeatureLevel::PEOPLE,
        Some(Kind::IdentityLogIn(_) | Kind::Link(_) | Kind::Unlink(_)) => FeatureLevel::DAILY,
    };
    if *now_unix != 0 || hosting.is_some() || is_after_reset {
        return by_kind.max(FeatureLevel::HOUSEHOLD);
    }
    let has_fields = *expires_unix != 0 || !idle_guests.is_empty();
    if has_fields { by_kind.max(FeatureLevel::GUESTS) } else { by_kind }
}

fn is_rating(change: &log::PlaylistChange) -> bool {
    use log::playlist_change::Kind;
    matches!(change.kind, Some(Kind::Rate(_) | Kind::ImportRatings(_)))
}

fn starts_arranged_list(change: &log::LibraryChange) -> bool {
    let Some(log::library_change::Kind::ChangeOrder(order)) = &change.kind else { return false };
    let Some(log::change_order::Kind::StartList(start)) = &order.kind else { return false };
    start.plan.as_ref().is_some_and(|plan| plan.arrangement.is_some())
}

fn has_album_artist(register: &log::RegisterTrack) -> bool {
    register.track.as_ref().is_some_and(|track| !track.album_artist.is_empty())
}

/// Checks that a build that knows levels up to `known` can apply an entry.
///
/// # Errors
/// [`Newer`] if it can't: the node must stop before it.
pub fn check_entry(entry: &log::LogEntry, known: FeatureLevel) -> Result<(), Newer> {
    check(FeatureLevel(entry.level), known)
}

/// Checks that a build that knows levels up to `known` can read a snapshot.
///
/// # Errors
/// [`Newer`] if it can't.
pub fn check_snapshot(snapshot: &log::ShardSnapshot, known: FeatureLevel) -> Result<(), Newer> {
    check(FeatureLevel(snapshot.level), known)
}

fn check(needed: FeatureLevel, known: FeatureLevel) -> Result<(), Newer> {
    if needed > known { Err(Newer { needed, known }) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::{Outcome, Shard};
    use crate::time::SharedTime;

    fn entry(level: u32, op: Op) -> log::LogEntry {
        log::LogEntry { level, op: Some(op), ..Default::default() }
    }

    fn raise(level: u32) -> log::LogEntry {
        entry(level, Op::RaiseLevel(log::RaiseLevel { level }))
    }

    #[test]
    fn an_entry_above_the_build_is_refused() {
        let newer = raise(77);
        let refusal = check_entry(&newer, FeatureLevel::CURRENT).expect_err("it is newer");
        assert_eq!(refusal.needed, FeatureLevel(77));
        assert!(check_entry(&newer, FeatureLevel(77)).is_ok());
        let snapshot = log::ShardSnapshot { level: 77, ..Default::default() };
        assert!(check_snapshot(&snapshot, FeatureLevel::CURRENT).is_err());
    }

    #[test]
    fn the_level_rises_and_never_falls() {
        let mut shard = Shard::default();
        assert_eq!(shard.apply(1, &raise(1)).outcome, Outcome::Level(FeatureLevel(1)));
        assert_eq!(shard.apply(1, &raise(0)).outcome, Outcome::Level(FeatureLevel(1)));
        let again = Shard::from_wire(&shard.to_wire()).expect("its own snapshot");
        assert_eq!((again.level(), &again), (FeatureLevel(1), &shard));
    }

    #[test]
    fn a_level_that_is_held_does_not_rise() {
        let hold = |is_held| entry(9, Op::HoldLevel(log::HoldLevel { is_held }));
        let mut shard = Shard::default();
        assert_eq!(shard.apply(1, &hold(true)).outcome, Outcome::Nothing, "not below its level");
        shard.apply(1, &raise(9));
        shard.apply(1, &hold(true));
        let mut shard = Shard::from_wire(&shard.to_wire()).expect("its own snapshot");
        assert_eq!(shard.apply(1, &raise(10)).outcome, Outcome::Level(FeatureLevel(9)));
        shard.apply(1, &hold(false));
        assert_eq!(shard.apply(1, &raise(10)).outcome, Outcome::Level(FeatureLevel(10)));
    }

    #[test]
    fn an_operation_above_the_level_in_force_or_the_stated_one_does_nothing() {
        let open = log::OpenSession {
            session: vec![1; 16],
            user: "ann".into(),
            origin: vec![1; 8],
            person: Vec::new(),
        };
        let open = |level| entry(level, Op::OpenSession(open.clone()));
        let mut shard = Shard::default();
        assert_eq!(shard.apply(1, &open(1)).outcome, Outcome::Nothing);
        shard.apply(1, &raise(1));
        assert_eq!(shard.apply(1, &open(0)).outcome, Outcome::Nothing);
        assert_eq!(
            shard.apply(1, &open(1)).outcome,
            Outcome::SessionOpened { existed: Some(false) }
        );
        assert_eq!(shard.last_stamp(), SharedTime(4), "each entry has its stamp");
    }
}
