//! `jam shuffle`

use std::fmt::Debug;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_listener::options::target::{RoomName, Target};
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::edit::{Edit, Editor};
use crate::common::order::read;
use crate::common::order_editor::OrderEditor;
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Shuffle the whole list that is playing, or else the requests
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam shuffle\n  jam shuffle --off")]
pub struct ShuffleArgs {
    #[command(flatten)]
    pub room: RoomArg,
    /// Go on in the list's own order
    #[arg(long)]
    pub off: bool,
    /// `on` keeps a running shuffle as it is
    #[arg(value_name = "MODE", value_parser = ["on", "off"], conflicts_with = "off")]
    pub mode: Option<String>,
}

impl Run for ShuffleArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut room = self.room.word();
        let mut is_on = self.mode.map(|mode| mode == "on").or(self.off.then_some(false));
        // A single word is parsed as the room, even if it is the mode.
        if is_on.is_none()
            && let Some(mode @ ("on" | "off")) = room
            && Target::find_if_room(options, mode, RoomName::Whole).await?.is_none()
        {
            room = None;
            is_on = Some(mode == "on");
        }

        let editor = OrderEditor::open(options, room, output).await?;
        shuffle(editor, is_on).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Turns shuffling on or off. Without a mode, it shuffles the songs again.
async fn shuffle(mut editor: OrderEditor<'_>, is_on: Option<bool>) -> Result<(), Failure> {
    let list = match is_on {
        Some(_) => read::head(editor.options, &mut editor.target).await?.list,
        None => None,
    };

    let (action, done) = match (is_on, list) {
        (Some(true), Some(list)) if list.shuffle => {
            ("shuffle_on", "shuffle is on already; `jam shuffle` mixes the songs again".into())
        }
        (Some(false), Some(list)) => {
            let title = text::clean(&list.title);
            ("shuffle_off", format!("shuffle is off: {title} goes on in its own order"))
        }
        (Some(false), None) => {
            ("shuffle_off", "no list is playing, and the requests keep their order".into())
        }
        _ => return reshuffle(&mut Editor::of(editor.options, editor.target, editor.output)).await,
    };

    let reply = editor.edit(action, "").await?;
    editor.show(&reply, json!({}), done);
    Ok(())
}

/// Shuffles the waiting songs with a new seed, and says what was shuffled.
async fn reshuffle(editor: &mut Editor<'_>) -> Result<(), Failure> {
    let shuffle = |view: &View| {
        let current = view.room.at(view.settled()).entry.map(|entry| entry.id);
        let queue = view.room.queue_at(view.settled());
        let waiting = queue.iter().filter(|entry| Some(entry.id) != current).count();
        Edit::new(Command::Shuffle { seed: rand::random() }, shuffled(waiting))
    };
    let (settled, mut done) = editor.settle("shuffle", "shuffled the queue", shuffle).await?;

    // The queue may hold only the beginning of what was shuffled, so the order gives a better
    // message.
    let order = editor.order().await;
    if !settled.earlier
        && let Some(order) = order
    {
        let songs = text::count(order.from_list as usize, "song");
        done = match order.list {
            Some(list) if list.shuffle => {
                format!("shuffle is on: {songs} to come from {}", text::clean(&list.title))
            }
            Some(list) => {
                let title = text::clean(&list.title);
                format!("{title} keeps its order: episodes and chapters are never shuffled")
            }
            None => shuffled(order.requests as usize),
        };
    }

    editor.show(&settled, done);
    Ok(())
}

fn shuffled(count: usize) -> String {
    match count {
        0 | 1 => "there is nothing to shuffle: fewer than two songs are waiting".to_owned(),
        count => format!("shuffled {}", text::count(count, "song")),
    }
}
