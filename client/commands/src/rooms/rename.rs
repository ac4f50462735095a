//! `jam rename`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_proto::command::Command;
use jam_proto::ids::check_room_name;
use jam_screen::commands::JobKind;

use crate::common::edit::{Edit, Editor};
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Rename a room; its code stays the same
#[derive(Args, Debug)]
#[command(
    allow_missing_positional = true,
    after_help = "Examples:\n  jam rename \"Saturday night\"\n  jam rename ABCD-EFGH-JKMN \"Saturday night\""
)]
pub struct RenameArgs {
    #[command(flatten)]
    pub room: RoomArg,
    /// The room's name
    #[arg(required = true)]
    pub name: String,
}

impl Run for RenameArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();
        let mut editor = Editor::open(options, self.room.word(), output).await?;
        rename(&mut editor, self.name).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn rename(editor: &mut Editor<'_>, name: String) -> Result<(), Failure> {
    check_room_name(&name)?;

    let intent = format!("rename {name}");
    let done = format!("the room is now {name}");
    let rename = |_: &View| Edit::new(Command::Rename { name: name.clone() }, done.clone());
    let (settled, done) = editor.settle(&intent, &done, rename).await?;

    editor.target.used(Some(&name));
    editor.show(&settled, done);
    Ok(())
}
