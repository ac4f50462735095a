//! A listener who was kicked or banned leaves.
//!
//! Nodes end the streams of whoever may not enter. In an open room that is not enough: a kicked
//! person may still enter, and a stream without a login has no name.

use jam_listener::error::Failure;
use jam_listener::net::news::News;
use jam_proto::author::Author;
use jam_proto::denial::Denial;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::{Event, EventKind};
use jam_proto::room::Room;
use jam_proto::rules::{Access, MemberChange};

/// Fails if the news puts the user out of the room. `room` has that news folded in.
pub fn check(user: &Author, news: &News, room: Option<&Room>) -> Result<(), Failure> {
    let why = match news {
        News::Happened(Event {
            kind: EventKind::MemberChanged { person, change: MemberChange::Kick },
            ..
        }) if person == user => "you were kicked from this room".to_owned(),
        _ if user.id().is_none()
            && room.is_some_and(|room| room.role_of(user) == Err(Denial::Banned)) =>
        {
            Denial::Banned.to_string()
        }
        _ => return Ok(()),
    };
    Err(Failure::refused(ErrorCode::NotMember, why))
}

/// A node ends a kicked member's stream before the event, with the refusal that a stranger gets.
/// `room` is the last known state.
pub fn explain(failure: Failure, room: Option<&Room>) -> Failure {
    let is_outside = failure.to_string().contains(&Denial::NotInvited.to_string());
    let why = match room.filter(|_| is_outside).map(|room| room.settings().access) {
        None => return failure,
        Some(Access::Private) => "you were kicked from this room",
        Some(_) => "you were kicked from this room, or it became private",
    };
    Failure::refused(failure.code(), why)
}
