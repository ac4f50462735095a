//! `jam note`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::complete;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_screen::commands::JobKind;

use crate::common::edit::{Edit, Editor, song_of};
use crate::common::run::{Context, Run};
use crate::common::values::room_and_two;
use crate::common::view::View;

/// Write a note on a song that you added
#[derive(Args, Debug)]
#[command(
    override_usage = "jam note [OPTIONS] [ROOM] <ENTRY> <TEXT>",
    after_help = "Examples:\n  jam note 17 \"for Sam's birthday\"\n  jam note 17 \"\"          remove the note"
)]
pub struct NoteArgs {
    /// The entry number from `jam queue`, and a note of up to 140 characters. A room may come
    /// before them
    #[arg(required = true, value_name = "WORD", num_args = 2..=3, add = complete::rooms_and_entries())]
    pub words: Vec<String>,
}

impl Run for NoteArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let (room, [entry, text]) = room_and_two(&self.words);
        let not_an_entry = |_| {
            Failure::Usage(format!(
                "'{entry}' is not an entry; give its number, and the note in quotes"
            ))
        };
        let entry = EntryId(entry.parse().map_err(not_an_entry)?);

        let mut editor = Editor::open(options, room, output).await?;
        note(&mut editor, entry, text.trim()).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn note(editor: &mut Editor<'_>, entry: EntryId, text: &str) -> Result<(), Failure> {
    let note = |view: &View| {
        let done = text::noted(&song_of(entry, view.room.entry(entry)), text);
        Edit::new(Command::Note { entry, text: text.to_owned() }, done)
    };
    editor.edit(&format!("note {entry} {text}"), "wrote the note", note).await
}
