//! The result of `jam ban`: what became of the person's link, and the link that replaces it.

use std::time::Duration;

use jam_proto::ids::RoomCode;
use jam_proto::limits::INVITE_SECS_MAX;
use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use jam_proto::wire::v1::SubmitReply;
use serde_json::Value;

use super::invites;
use crate::error::Failure;
use crate::offline::ledger::now_unix;
use crate::options::Options;

/// As for `jam invite`. An older cluster does not tell how many uses were left.
const USES_DEFAULT: u32 = 100;
/// Leaves time to pass the new link on.
const LIFETIME_SECS_MIN: i64 = 3600;

/// `object` and `done` describe the ban. It stands whether or not a new link can be made.
pub(in crate::commands) async fn report(
    options: &Options,
    room: &RoomCode,
    reply: &SubmitReply,
    mut object: Value,
    done: &str,
) {
    let output = options.output();
    object["link_closed"] = reply.link_closed.into();
    if !reply.link_closed {
        output.show(|| object, || format!("{done}; no link has changed"));
    } else if let Err(failure) = replace_link(options, room, reply, object.clone(), done).await {
        output.show(|| object, || format!("{done}; {}", what_has_ended(reply)));
        output.warn(&format!("can't make a new link ({failure}); run `jam invite` for one"));
    }
}

async fn replace_link(
    options: &Options,
    room: &RoomCode,
    reply: &SubmitReply,
    object: Value,
    done: &str,
) -> Result<(), Failure> {
    let closed = reply.closed_link.clone().unwrap_or_default();
    let role = [Role::Listener, Role::Dj].into_iter().find(|role| role.as_str() == closed.role);
    let role = role.unwrap_or(Role::Guest);
    let uses = if closed.uses == 0 { USES_DEFAULT } else { closed.uses };
    let secs = closed.expires_unix.saturating_sub(now_unix());
    let secs = secs.clamp(LIFETIME_SECS_MIN, INVITE_SECS_MAX.into());
    let lifetime = Duration::from_secs(secs.unsigned_abs());
    let heading =
        format!("{done}; {}. The new {} link is:\n", what_has_ended(reply), role.as_str());
    let purpose = Purpose::Room(room.clone(), role);
    let is_shared = has_ended_guest_links(reply);
    invites::make_with(options, &purpose, lifetime, uses, is_shared, |_| object, &heading).await
}

/// An older cluster ends only the person's own link.
fn has_ended_guest_links(reply: &SubmitReply) -> bool {
    reply.closed_link.as_ref().is_some_and(|it| it.role == Role::Guest.as_str() && it.uses > 0)
}

fn what_has_ended(reply: &SubmitReply) -> &'static str {
    if has_ended_guest_links(reply) {
        "the link that they came by and all earlier guest links no longer work"
    } else {
        "the link that they came by no longer works for anybody"
    }
}
