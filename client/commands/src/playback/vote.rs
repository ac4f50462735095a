//! `jam vote`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_listener::print::text;
use jam_proto::ids::EntryId;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::edit::Editor;
use crate::common::order_editor::OrderEditor;
use crate::common::room_hint::RoomHint;
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Vote to skip the current song
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam vote\n  jam vote --undo\n\nVotes needed: 2 of 2, half of the people in a room of up to ten, 7 of 20, and 9 of 40."
)]
pub struct VoteArgs {
    #[command(flatten)]
    pub room: RoomArg,
    /// Vote only if this entry is still the current one [default: the entry that is current now]
    #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..))]
    pub entry: Option<u64>,
    /// Withdraw your vote
    #[arg(long, conflicts_with = "entry")]
    pub undo: bool,
}

impl Run for VoteArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        if self.undo {
            let mut editor = OrderEditor::open(options, self.room.word(), output).await?;
            return withdraw(&mut editor).await;
        }

        let mut editor = Editor::open(options, self.room.word(), output).await?;
        editor.vote(self.entry.map(EntryId)).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }

    fn room_hint(&self) -> Option<RoomHint> {
        // The hint suggests `jam upvote`, which does not withdraw anything.
        if self.undo {
            return None;
        }
        RoomHint::of("vote", &self.room)
    }
}

async fn withdraw(editor: &mut OrderEditor<'_>) -> Result<(), Failure> {
    let view = View::of(&mut editor.target).await?;
    let user = editor.options.author()?;
    let done = match view.current().entry {
        Some(entry) if view.room.votes(entry.id).voters.contains(&user) => {
            format!("withdrew your vote to skip {}", text::entry_song(&entry))
        }
        _ => "you have no vote to skip the current song".to_owned(),
    };

    // The view only chooses the message. The edit is sent in either case, and names no row.
    let row = "";
    let reply = editor.edit("withdraw_vote", row).await?;
    editor.show(&reply, json!({}), done);
    Ok(())
}
