//! Compares `level::needed` with a copy of it that has wildcard arms, for every kind that the log's messages can hold.

use jam_proto::command_info::CommandInfo;
use jam_proto::level::{self, FeatureLevel};
use jam_proto::wire::log::v1 as log;
use log::log_entry::Op;
use prost::Message;
use prost::encoding::{WireType, encode_key, encode_varint};

/// Above all field numbers of the log.
const TAG_MAX: u32 = 400;
/// An arrangement is in a plan, in a `StartList`, in a `ChangeOrder`, in a `LibraryChange`.
const DEPTH: usize = 5;

#[test]
fn every_field_of_every_operation_needs_the_same_level_as_before() {
    let mut compared = 0;
    compare_fields_in(&[], &mut compared);
    assert!(compared > 500, "only {compared} operations were compared");
}

/// Sets each field of the message at `path` in turn, and descends into those that the entry knows.
fn compare_fields_in(path: &[u32], compared: &mut usize) {
    let without = decode(path, Vec::new());
    for tag in 1..TAG_MAX {
        let values: [(WireType, &[u8]); 4] = [
            (WireType::Varint, &[1]),
            (WireType::SixtyFourBit, &[1; 8]),
            (WireType::LengthDelimited, &[1, b'x']),
            (WireType::LengthDelimited, &[0]),
        ];
        for (wire_type, value) in values {
            let mut field = Vec::new();
            encode_key(tag, wire_type, &mut field);
            field.extend(value);
            let Some(op) = decode(path, field).filter(|op| Some(op) != without.as_ref()) else {
                continue;
            };
            assert_eq!(level::needed(&op), needed(&op), "{op:?}");
            *compared += 1;
            let inner = [path, &[tag]].concat();
            if value == [0] && path.len() < DEPTH && is_message(&inner) {
                compare_fields_in(&inner, compared);
            }
        }
    }
}

/// A message ignores an unknown field, whereas a string or a list would take it as content.
fn is_message(path: &[u32]) -> bool {
    let mut unknown = Vec::new();
    encode_key(TAG_MAX, WireType::Varint, &mut unknown);
    unknown.push(1);
    decode(path, unknown) == decode(path, Vec::new())
}

fn decode(path: &[u32], mut bytes: Vec<u8>) -> Option<Op> {
    for tag in path.iter().rev() {
        let mut outer = Vec::new();
        encode_key(*tag, WireType::LengthDelimited, &mut outer);
        encode_varint(bytes.len() as u64, &mut outer);
        bytes = [outer, bytes].concat();
    }
    log::LogEntry::decode(bytes.as_slice()).ok()?.op
}

fn needed(op: &Op) -> FeatureLevel {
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
