//! The feature level that each log operation needs.
//!
//! No match here ends in a wildcard, so that a new operation or kind does not compile until it has
//! a level. If it got an old level by default, old nodes would skip what new nodes apply.

use super::dispatch;
use super::features::{playlists, plays, speakers};
use crate::command_info::CommandInfo;
use crate::level::FeatureLevel;
use crate::wire::log::v1 as log;
use log::log_entry::Op;

/// The level that an operation needs, by itself and by the fields that are set in it.
pub fn needed(op: &Op) -> FeatureLevel {
    match op {
        Op::RaiseLevel(raise) => FeatureLevel(raise.level),
        Op::Command(command) => needed_for_command(command),
        Op::People(change) => needed_for_people(change),
        Op::Library(change) => dispatch::level(change),
        Op::Playlists(change) => playlists::level(change),
        Op::Speakers(change) => speakers::level(change),
        Op::Plays(change) => plays::level(change),

        // For each operation, the arms are in descending order of their levels.
        Op::SetMachineKey(_) | Op::SetHosting(_) => FeatureLevel::MACHINES,
        Op::EndOutage(_) => FeatureLevel::RESUME,
        Op::ClockEpoch(epoch) if epoch.stopped_at.is_some() => FeatureLevel::RESUME,
        Op::SetMachine(_) => FeatureLevel::HOUSEHOLD,
        Op::SetSetting(_) => FeatureLevel::LIBRARY,
        Op::AddNode(add) if add.is_edge => FeatureLevel::LIBRARY,
        Op::HoldLevel(_) => FeatureLevel::HOLD,
        Op::AddNode(_) | Op::RemoveNode(_) => FeatureLevel::MEMBERS,
        Op::MarkHeard(_) | Op::ExpireRoom(_) => FeatureLevel::RULES,
        Op::OpenSession(open) if !open.person.is_empty() => FeatureLevel::PEOPLE,
        Op::RegisterTrack(register) if is_provisional(register) => FeatureLevel::PROVISIONAL,
        Op::RegisterTrack(register) if has_album_place(register) => FeatureLevel::ALBUM_PLACES,
        Op::RegisterTrack(register) if is_estimated(register) => FeatureLevel::MASTERED,
        Op::RegisterTrack(register) if has_album_artist(register) => FeatureLevel::NAMED,
        Op::OpenSession(open) if !open.origin.is_empty() => FeatureLevel::GUARDED,
        Op::RegisterTrack(register) if !register.holders.is_empty() => FeatureLevel::GUARDED,
        Op::TimeMark(_) | Op::MarkLost(_) => FeatureLevel::GUARDED,

        Op::OpenSession(_)
        | Op::RegisterTrack(_)
        | Op::ForgetTrack(_)
        | Op::ClockEpoch(_)
        | Op::PauseUnheard(_)
        | Op::ReplaceNode(_)
        | Op::SetDerived(_) => FeatureLevel::FIRST,
    }
}

fn needed_for_command(command: &log::RoomCommand) -> FeatureLevel {
    // Every field is named, so that a new one does not compile until it has a level.
    let log::RoomCommand { session: _, number: _, room: _, command, device, private } = command;
    let levels = [
        CommandInfo::of_message(command.as_ref()).map(|info| info.level),
        (!device.is_empty()).then_some(FeatureLevel::PEOPLE),
        private.then_some(FeatureLevel::RULES),
    ];
    levels.into_iter().flatten().max().unwrap_or(FeatureLevel::FIRST)
}

/// The lowest level that understands both the kind of a change and all fields that it sets. The
/// pattern names every field, so that a new one does not compile without a level.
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

    let by_kind = match kind {
        Some(Kind::Invite(invite)) if invite.replaces.is_some() => FeatureLevel::FIRST_LINK,
        Some(Kind::Invite(invite)) if invite.label.is_some() => FeatureLevel::PARTY,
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
        Some(Kind::SetOperator(_)) => FeatureLevel::OPERATORS,
    };

    let is_login_after_reset =
        matches!(kind, Some(Kind::LogIn(admit)) if admit.password.is_empty());
    let by_fields = if *now_unix != 0 || hosting.is_some() || is_login_after_reset {
        FeatureLevel::HOUSEHOLD
    } else if *expires_unix != 0 || !idle_guests.is_empty() {
        FeatureLevel::GUESTS
    } else {
        FeatureLevel::FIRST
    };
    by_kind.max(by_fields)
}

fn is_provisional(register: &log::RegisterTrack) -> bool {
    register.track.as_ref().is_some_and(|track| track.provisional.is_some())
}

fn has_album_place(register: &log::RegisterTrack) -> bool {
    register.track.as_ref().is_some_and(|track| track.album_place.is_some())
}

fn is_estimated(register: &log::RegisterTrack) -> bool {
    register.track.as_ref().is_some_and(|track| track.estimated)
}

fn has_album_artist(register: &log::RegisterTrack) -> bool {
    register.track.as_ref().is_some_and(|track| !track.album_artist.is_empty())
}
