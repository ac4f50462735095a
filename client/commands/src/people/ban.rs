//! `jam ban`. It also reports whether the person's invite link was closed, and creates a
//! replacement.

use std::time::Duration;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::offline::ledger::now_unix;
use jam_listener::options::Options;
use jam_proto::ids::RoomCode;
use jam_proto::limits::INVITE_SECS_MAX;
use jam_proto::people::Purpose;
use jam_proto::rules::{MemberChange, Role};
use jam_proto::wire::v1::SubmitReply;
use jam_screen::commands::JobKind;
use serde_json::Value;

use super::invites::{self, Link};
use super::member::{self, MemberArgs};
use super::requests::RequestsArg;
use crate::common::run::{Context, Run};

/// The default of `jam invite`. It replaces a link that had no uses left.
const USES_DEFAULT: u32 = 100;
/// The shortest lifetime of the new link, which leaves time to pass it on.
const LIFETIME_SECS_MIN: i64 = 3600;

/// Ban somebody from a room, and replace its guest links
#[derive(Args, Debug)]
#[command(
    allow_missing_positional = true,
    after_help = "Example:\n  jam ban sam --remove-requests"
)]
pub struct BanArgs {
    #[command(flatten)]
    pub member: MemberArgs,
    #[command(flatten)]
    pub requests: RequestsArg,
}

impl Run for BanArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let MemberArgs { room, person } = &self.member;
        let mut changed = member::change(options, room.word(), person, MemberChange::Ban).await?;
        let removal = self.requests.remove_if_asked(options, &mut changed).await;

        // The ban stands even if the requests could not be removed.
        Box::pin(report(options, &changed.room, &changed.reply, changed.json, &changed.done)).await;
        removal
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Shows the ban, which `object` and `done` describe, with the new link if the old one was closed.
/// The ban stands even if no new link can be created.
async fn report(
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
        output.show(|| object, || format!("{done}; {}", ended_links_text(reply)));
        output.warn(&format!("can't make a new link ({failure}); run `jam invite` for one"));
    }
}

/// Creates and shows a link with the role, the remaining uses and the expiry of the closed one.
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
        format!("{done}; {}. The new {} link is:\n", ended_links_text(reply), role.as_str());
    let purpose = Purpose::Room(room.clone(), role);
    let kind = if has_ended_guest_links(reply) { Link::Shared } else { Link::Own };
    invites::make_with(options, &purpose, lifetime, uses, kind, |_| object, &heading).await
}

/// Whether the ban has closed all guest links, and not only the person's own.
fn has_ended_guest_links(reply: &SubmitReply) -> bool {
    reply
        .closed_link
        .as_ref()
        .is_some_and(|link| link.role == Role::Guest.as_str() && link.uses > 0)
}

fn ended_links_text(reply: &SubmitReply) -> &'static str {
    if has_ended_guest_links(reply) {
        "the link that they came by and all earlier guest links no longer work"
    } else {
        "the link that they came by no longer works for anybody"
    }
}
