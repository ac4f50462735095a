//! `jam skip`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_proto::ids::EntryId;
use jam_screen::commands::JobKind;

use crate::common::edit::Editor;
use crate::common::room_hint::RoomHint;
use crate::common::run::{Context, Run};

/// Skip the current song; two people who skip at the same time skip one song
#[derive(Args, Debug)]
#[command(
    visible_alias = "next",
    after_help = "Examples:\n  jam skip\n  jam skip ABCD-EFGH-JKMN --entry 17"
)]
pub struct SkipArgs {
    #[command(flatten)]
    pub room: RoomArg,
    /// Skip only if this entry is still the current one [default: the entry that is current now]
    #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..))]
    pub entry: Option<u64>,
}

impl Run for SkipArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut editor = Editor::open(options, self.room.word(), output).await?;
        editor.skip(self.entry.map(EntryId)).await?;
        editor.wait_for_copy().await;
        Ok(())
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Control)
    }

    fn room_hint(&self) -> Option<RoomHint> {
        RoomHint::of("skip", &self.room)
    }
}
