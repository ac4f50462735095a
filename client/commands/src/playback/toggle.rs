//! `jam toggle`

use clap::Args;

use crate::common::edit::Editor;
use crate::common::run::{Context, Run};
use crate::error::Failure;
use crate::join::JobKind;
use crate::options::RoomArg;

/// Pause the music, or start it if it is paused
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam toggle")]
pub(crate) struct ToggleArgs {
    #[command(flatten)]
    pub room: RoomArg,
}

impl Run for ToggleArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        let mut editor = Editor::open(options, self.room.word(), output).await?;
        editor.toggle().await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Control)
    }
}
