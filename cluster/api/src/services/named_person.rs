//! Finds the person that a change of a room's members refers to by name.

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::names;
use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::denial::Denial;
use jam_proto::ids::{PersonId, RoomCode};
use jam_proto::people::{Kind, Person};
use jam_proto::room::Room;
use jam_proto::rules::MemberChange;
use jam_proto::shard::Shard;

/// Fewer characters of an id could be somebody's name.
const ID_CHARS_MIN: usize = 8;

/// Finds the account of that name. A ban also finds a guest who was kicked or has left.
pub(super) fn find(
    state: &Shard,
    code: &RoomCode,
    named: &Author,
    change: MemberChange,
) -> Option<PersonId> {
    if let Some(account) = state.people().named(&names::fold(named)) {
        return Some(account.id);
    }

    let room = state.room(code)?;
    // If the room mentions the name itself, it belongs to somebody without a login.
    if change != MemberChange::Ban || room.mentions(named) {
        return None;
    }
    former_guest(state, room, named).map(|guest| guest.id)
}

/// Adds advice to the error of a ban that has found nobody. Other errors stay as they are.
pub(super) fn explain(error: ApiError, command: &Command) -> ApiError {
    let is_ban = matches!(command, Command::Member { change: MemberChange::Ban, .. });
    if !is_ban || !matches!(error, ApiError::Denied(Denial::PersonUnknown)) {
        return error;
    }

    refuse!(
        PersonUnknown::gone,
        "no account has this name, and no guest of this room; `jam room` lists the \
                   members, and `jam invites withdraw` ends a link that somebody could return by"
    )
}

/// Finds a former guest by their name or the start of their id. Of several, it returns the one who
/// was seen last.
fn former_guest<'a>(state: &'a Shard, room: &Room, word: &str) -> Option<&'a Person> {
    let folded = names::fold(word);
    let has_left = |person: &&Person| {
        person.kind == Kind::Guest
            && person.rooms.contains_key(room.code())
            && room.member_role(&person.author).is_none()
    };
    let has_id =
        |guest: &Person| word.len() >= ID_CHARS_MIN && hex::encode(guest.id.0).starts_with(word);
    let last_seen = |guest: &Person| guest.devices.values().map(|device| device.seen).max();

    let guests = state.people().iter().filter(has_left);
    let matching = guests.filter(|guest| has_id(guest) || guest.name.folded == folded);
    // An id ranks above a name, so that nobody can hide by taking another person's id as their
    // name.
    matching.max_by_key(|guest| (has_id(guest), last_seen(guest)))
}
