//! `jam unban`

use clap::Args;
use jam_listener::error::Failure;
use jam_proto::rules::MemberChange;
use jam_screen::commands::JobKind;

use super::member::{self, MemberArgs};
use crate::common::run::{Context, Run};

/// Lift a ban
#[derive(Args, Debug)]
#[command(allow_missing_positional = true, after_help = "Example:\n  jam unban sam")]
pub struct UnbanArgs {
    #[command(flatten)]
    pub member: MemberArgs,
}

impl Run for UnbanArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let MemberArgs { room, person } = &self.member;
        let changed = member::change(options, room.word(), person, MemberChange::Unban).await?;
        changed.show(context.output());
        Ok(())
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
