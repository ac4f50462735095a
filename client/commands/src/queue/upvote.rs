//! `jam upvote`

use std::fmt::Debug;

use clap::Args;
use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::{RoomArg, complete};
use jam_listener::print::text;
use jam_screen::commands::JobKind;
use serde_json::json;

use super::titles::{self, row_or_title};
use crate::common::order_editor::{OrderEditor, song};
use crate::common::run::{Context, Run};

/// Upvote somebody's request, so that it plays sooner
#[derive(Args, Debug)]
#[command(
    allow_missing_positional = true,
    after_help = "Examples:\n  jam upvote 17\n  jam upvote 17 --undo"
)]
pub struct UpvoteArgs {
    #[command(flatten)]
    pub(crate) room: RoomArg,
    /// An entry number, a row id from `jam queue --all`, or a song's title
    #[arg(required = true, value_name = "ENTRY", value_parser = row_or_title, add = complete::entries())]
    pub(crate) row: String,
    /// Withdraw your upvote
    #[arg(long)]
    pub(crate) undo: bool,
}

impl Run for UpvoteArgs {
    async fn run(mut self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        titles::resolve_rows(options, &mut self.room, vec![&mut self.row]).boxed_local().await?;

        let mut editor = OrderEditor::open(options, self.room.word(), output).await?;
        upvote(&mut editor, &self.row, self.undo).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn upvote(editor: &mut OrderEditor<'_>, row: &str, undo: bool) -> Result<(), Failure> {
    let (action, verb) =
        if undo { ("withdraw_upvote", "no longer upvoting") } else { ("upvote", "upvoted") };
    let reply = editor.edit(action, row).await?;

    let count = text::count(reply.count as usize, "upvote");
    let done = format!("{verb} {}: {count}", song(&reply, row));
    editor.show(&reply, json!({"row": row, "upvotes": reply.count}), done);
    Ok(())
}
