//! `jam repeat`

use clap::{Args, ValueEnum};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::room_arg::RoomArg;
use jam_listener::options::target::Target;
use jam_listener::print::fields::repeat_name;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::event::Repeat;
use jam_proto::playing::Kind;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::edit::{Edit, Editor};
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Repeat all songs, the current song, or nothing
#[derive(Args, Debug)]
#[command(
    allow_missing_positional = true,
    after_help = "Examples:\n  jam repeat          show the mode\n  jam repeat all\n  jam repeat one      until somebody skips the song\n  jam repeat ABCD-EFGH-JKMN off"
)]
pub struct RepeatArgs {
    #[command(flatten)]
    pub room: RoomArg,
    /// What to repeat
    #[arg(value_enum)]
    pub what: Option<Repeated>,
}

/// The repeat mode, as the command line names it.
#[derive(ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum Repeated {
    /// Nothing
    #[value(alias = "none")]
    Off,
    /// The whole list, or else the requests
    #[value(alias = "on")]
    All,
    /// The current song, until somebody skips it
    #[value(alias = "song", alias = "track")]
    One,
}

impl From<Repeated> for Repeat {
    fn from(what: Repeated) -> Self {
        match what {
            Repeated::Off => Self::Off,
            Repeated::All => Self::All,
            Repeated::One => Self::One,
        }
    }
}

impl Run for RepeatArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let Some(what) = self.what else {
            return Box::pin(show(options, output)).await;
        };

        let mut editor = Editor::open(options, self.room.word(), output).await?;
        set(&mut editor, what.into()).await
    }

    fn changes_something(&self) -> bool {
        self.what.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(if self.what.is_some() { JobKind::Control } else { JobKind::Other })
    }
}

async fn show(options: &Options, output: Output) -> Result<(), Failure> {
    let mut target = Target::find(options, None).await?;
    let repeat = View::of(&mut target).await?.room.repeat();
    let mode = repeat_name(repeat);
    let meaning = text::repeated(repeat).unwrap_or("nothing is repeated");

    output.show(
        || json!({"room": target.room.as_str(), "repeat": mode}),
        || format!("repeat is {mode}: {meaning}"),
    );
    Ok(())
}

/// Sets the repeat mode, and says which song or list it repeats.
async fn set(editor: &mut Editor<'_>, repeat: Repeat) -> Result<(), Failure> {
    let list = editor.order().await.and_then(|order| order.list);
    let set = |view: &View| {
        let current = view.room.at(view.settled()).entry;
        let current = current.filter(|entry| Kind::added_by(&entry.added_by) != Kind::Announcement);
        let done = match (repeat, current) {
            (Repeat::Off, _) => "nothing is repeated".to_owned(),
            (Repeat::All, _) => match &list {
                Some(list) => format!("all songs of {} are repeated", text::clean(&list.title)),
                None => "all songs are repeated".to_owned(),
            },
            (Repeat::One, Some(entry)) => {
                format!("{} is repeated until somebody skips it", text::entry_song(&entry))
            }
            (Repeat::One, None) => "the next song is repeated until somebody skips it".to_owned(),
        };
        Edit::new(Command::Repeat { repeat }, done)
    };

    editor.edit(&format!("repeat {repeat:?}"), "set the repeat mode", set).await
}
