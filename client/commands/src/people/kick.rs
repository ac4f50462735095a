//! `jam kick`

use clap::Args;
use jam_listener::error::Failure;
use jam_proto::rules::MemberChange;
use jam_screen::commands::JobKind;

use super::member::{self, MemberArgs};
use super::requests::RequestsArg;
use crate::common::run::{Context, Run};

/// Remove somebody from a room; they can return with an invite
#[derive(Args, Debug)]
#[command(
    allow_missing_positional = true,
    after_help = "Example:\n  jam kick sam\n\nName yourself to leave a room."
)]
pub struct KickArgs {
    #[command(flatten)]
    pub member: MemberArgs,
    #[command(flatten)]
    pub requests: RequestsArg,
}

impl Run for KickArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let MemberArgs { room, person } = &self.member;
        let mut changed = member::change(options, room.word(), person, MemberChange::Kick).await?;
        let removal = self.requests.remove_if_asked(options, &mut changed).await;

        // The person is out even if the requests could not be removed.
        changed.show(context.output());
        removal
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
