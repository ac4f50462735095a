//! `jam back`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_screen::commands::JobKind;

use crate::common::edit::Editor;
use crate::common::room_hint::RoomHint;
use crate::common::run::{Context, Run};

/// Go back to the start of the previous song
#[derive(Args, Debug)]
#[command(visible_alias = "prev", alias = "previous", after_help = "Example:\n  jam back")]
pub struct BackArgs {
    #[command(flatten)]
    pub room: RoomArg,
}

impl Run for BackArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut editor = Editor::open(options, self.room.word(), output).await?;
        editor.back().await?;
        editor.wait_for_copy().await;
        Ok(())
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Back)
    }

    fn room_hint(&self) -> Option<RoomHint> {
        RoomHint::of("back", &self.room)
    }
}
