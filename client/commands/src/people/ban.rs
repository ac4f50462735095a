//! `jam ban`: also says what became of the person's link, and makes one that replaces it.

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

use super::invites;
use super::member::{self, MemberArgs};
use crate::common::run::{Context, Run};

/// As for `jam invite`. An older cluster does not tell how many uses were left.
const USES_DEFAULT: u32 = 100;
/// Leaves time to pass the new link on.
const LIFETIME_SECS_MIN: i64 = 3600;

/// Ban somebody from a room, and replace its guest links
#[derive(Args, Debug)]
#[command(allow_missing_positional = true, after_help = "Example:\n  jam ban sam")]
pub struct BanArgs {
    #[command(flatten)]
    pub member: MemberArgs,
}

impl Run for BanArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let MemberArgs { room, person } = &self.member;
        let changed = member::change(options, room.word(), person, MemberChange::Ban).await?;
        Box::pin(report(options, &changed.room, &changed.reply, changed.json, &changed.done)).await;
        Ok(())
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// `object` and `done` describe the ban. It stands whether or not a new link can be made.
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
