//! `jam pause`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_screen::commands::JobKind;

use crate::common::edit::Editor;
use crate::common::run::{Context, Run};

/// Pause the music
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam pause")]
pub struct PauseArgs {
    #[command(flatten)]
    pub room: RoomArg,
}

impl Run for PauseArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        let mut editor = Editor::open(options, self.room.word(), output).await?;
        editor.pause().await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Control)
    }
}
