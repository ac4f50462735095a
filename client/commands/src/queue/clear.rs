//! `jam clear`

use std::fmt::Debug;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::wire::v1::OrderPage;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::edit::{Edit, Editor};
use crate::common::order::{read, show};
use crate::common::order_editor::OrderEditor;
use crate::common::room_hint::RoomHint;
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Remove the requests, the list and the radio; the current song plays on
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam clear\n  jam clear --undo")]
pub struct ClearArgs {
    #[command(flatten)]
    pub room: RoomArg,
    /// Restore what the last `jam clear` removed
    #[arg(long)]
    pub undo: bool,
}

impl Run for ClearArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        if self.undo {
            let mut editor = OrderEditor::open(options, self.room.word(), output).await?;
            return undo(&mut editor).await;
        }

        let mut editor = Editor::open(options, self.room.word(), output).await?;
        clear(&mut editor).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(if self.undo { JobKind::Other } else { JobKind::Clear })
    }

    fn room_hint(&self) -> Option<RoomHint> {
        if self.undo {
            return None;
        }
        RoomHint::of("clear", &self.room)
    }
}

/// Removes all waiting songs, and mentions `--undo` if the cluster can restore them.
async fn clear(editor: &mut Editor<'_>) -> Result<(), Failure> {
    let order = editor.order().await;
    let clear = |view: &View| {
        let current = view.room.at(view.settled()).entry.map(|entry| entry.id);
        let queue = view.room.queue_at(view.settled());
        let count = queue.iter().filter(|entry| Some(entry.id) != current).count();
        // The queue may hold only the beginning of all that will play.
        let done = match order.as_ref().map_or(count, read::total) {
            0 => "no songs are waiting in the queue".to_owned(),
            count => format!("removed {} from the queue", text::count(count, "song")),
        };
        Edit::new(Command::Clear, done)
    };
    editor.edit("clear", "cleared the queue", clear).await?;

    if editor.order().await.is_some_and(|order| order.can_undo_clear) {
        editor.output.remark("`jam clear --undo` restores the queue");
    }
    Ok(())
}

async fn undo(editor: &mut OrderEditor<'_>) -> Result<(), Failure> {
    let reply = editor.edit("undo_clear", "").await?;
    let mut done = format!("restored {}", text::count(reply.count as usize, "request"));

    let order = read::for_message(editor.options, &mut editor.target, editor.output).await;
    // A playlist may have been deleted since the clear.
    let has_songs = |order: &&OrderPage| order.list.is_none() || order.from_list > 0;
    if let Some(source) = order.as_ref().filter(has_songs).and_then(show::source) {
        done += &format!(" and {source}");
    }
    editor.show(&reply, json!({"restored": reply.count}), done);
    Ok(())
}
