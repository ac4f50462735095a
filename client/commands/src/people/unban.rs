//! `jam unban`

use clap::Args;
use jam_proto::rules::MemberChange;

use super::member::{self, MemberArgs};
use crate::common::run::{Context, Run};
use crate::error::Failure;
use crate::join::JobKind;

/// Lift a ban
#[derive(Args, Debug)]
#[command(allow_missing_positional = true, after_help = "Example:\n  jam unban sam")]
pub(crate) struct UnbanArgs {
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
