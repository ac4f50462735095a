//! Counts the people against whom a vote to skip is measured.

use std::time::Duration;

use jam_proto::author::{Author, User};
use jam_proto::ids::{EntryId, PersonId, RoomCode, SessionId};
use jam_proto::people::Kind;
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};

use super::Stamper;

/// A guest whose phone has been in a pocket for less than this is still at the party.
pub(crate) const RECENT: Duration = Duration::from_secs(30 * 60);

/// Counts the listeners, the people who voted, and the guests who were recently present. Returns
/// `None` while a new leader does not know the listeners yet.
pub(super) fn count(
    state: &Shard,
    stamper: &dyn Stamper,
    code: &RoomCode,
    session: &[u8],
    entry: EntryId,
) -> Option<usize> {
    let room = state.room(code)?;
    let now = stamper.now();
    let is_recent = |member: &&Author| {
        let Some(id) = member.id() else { return false };
        is_recent_guest(state, id, now, stamper.was_connected(id, RECENT))
    };
    let guests = room.members().into_iter().map(|(member, _)| member).filter(is_recent);
    let sender = SessionId::from_wire(session).ok().and_then(|id| state.session_user(&id));
    let mut people: Vec<Author> =
        guests.chain(sender).cloned().chain(room.votes(entry).voters).collect();
    // For a person with a login, a session holds only the id. So deduplicate by user.
    people.sort();
    people.dedup_by_key(|person| User::of(person));

    // A wall is no voter, although one that plays the room is among its listeners.
    let walls: Vec<Author> = state.walls(code).into_iter().cloned().collect();
    people.retain(|person| walls.iter().all(|wall| wall.id() != person.id()));
    let playing_walls = walls.len() - stamper.absent(code, &walls);
    Some(stamper.people(code)?.saturating_sub(playing_walls) + stamper.absent(code, &people))
}

/// Whether a person is a guest who was present within [`RECENT`]. `was_connected` is what this
/// leader has seen of them in that time.
pub(crate) fn is_recent_guest(
    state: &Shard,
    id: PersonId,
    now: SharedTime,
    was_connected: bool,
) -> bool {
    let guest = state.people().get(id).filter(|person| person.kind == Kind::Guest);
    let since = state.aged(now) - Flicks::from_secs(RECENT.as_secs() as i64);
    // The log records when a device last got a token, so that information survives a leader change.
    guest.is_some_and(|guest| was_connected || guest.devices.values().any(|it| it.seen > since))
}
