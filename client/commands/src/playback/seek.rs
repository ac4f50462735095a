//! `jam seek`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::{RoomArg, SeekTo};
use jam_screen::commands::JobKind;

use crate::common::edit::Editor;
use crate::common::run::{Context, Run};

/// Move to a position in the current song
#[derive(Args, Debug)]
#[command(
    allow_missing_positional = true,
    after_help = "Examples:\n  jam seek 1:30\n  jam seek +10\n  jam seek -5\n  jam seek 50%\n  jam seek ABCD-EFGH-JKMN 90.250"
)]
pub struct SeekArgs {
    #[command(flatten)]
    pub room: RoomArg,
    /// A position (90, 1:30 or 1:30.250), an offset from the current one (+10 or -5), or a
    /// percentage of the song (50%)
    #[arg(required = true, allow_negative_numbers = true)]
    pub position: SeekTo,
}

impl Run for SeekArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        let mut editor = Editor::open(options, self.room.word(), output).await?;
        editor.seek(self.position).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Seek)
    }
}
