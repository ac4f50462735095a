//! Stops a listener whose user was kicked or banned.
//!
//! Nodes end the streams of users who may not enter. In an open room that is not enough: a kicked
//! person may still enter, and a stream without a login has no name.

use jam_listener::error::Failure;
use jam_listener::error::call_error::Reason;
use jam_listener::net::news::News;
use jam_proto::author::Author;
use jam_proto::denial::Denial;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::{Event, EventKind};
use jam_proto::room::Room;
use jam_proto::rules::{Access, MemberChange};

/// Fails if the news removes the user from the room. `room` already includes that news.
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

/// Replaces a "not invited" failure with its likely cause. A node ends a kicked member's stream
/// before it sends the event, with the same refusal that any non-member gets. `room` is the last
/// known state.
pub fn explain(failure: Failure, room: Option<&Room>) -> Failure {
    let Some(room) = room else { return failure };
    if failure.reason() != Some(Reason::NotInvited) {
        return failure;
    }

    let why = match room.settings().access {
        Access::Private => "you were kicked from this room",
        _ => "you were kicked from this room, or it became private",
    };
    Failure::refused(failure.code(), why)
}
