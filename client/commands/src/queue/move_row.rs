//! `jam move`

use std::iter::once;

use clap::Args;
use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::value_sources::ValueSources;
use jam_listener::options::{RoomArg, complete};
use jam_proto::command::{Command, Rejection};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::wire::v1::{OrderPage, OrderRow};
use jam_screen::commands::JobKind;
use serde_json::json;

use super::titles::{self, row_or_title};
use crate::common::edit::{Edit, Editor, song_of};
use crate::common::order::{read, show};
use crate::common::order_editor::{OrderEditor, song};
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Move a song within the queue
#[derive(Args, Debug)]
#[command(
    visible_alias = "mv",
    allow_missing_positional = true,
    after_help = "Examples:\n  jam move 17 --next\n  jam move \"wooden orchard\" --before 12\n  jam move 17 --after 12\n  jam move ABCD-EFGH-JKMN 17 --to-end"
)]
pub struct MoveArgs {
    #[command(flatten)]
    pub sources: ValueSources,
    #[command(flatten)]
    pub room: RoomArg,
    /// An entry number, a row id from `jam queue --all`, or a song's title
    #[arg(required = true, value_parser = row_or_title, add = complete::entries())]
    pub entry: String,
    /// Move it before this entry
    #[arg(long, value_name = "ENTRY", value_parser = row_or_title, add = complete::entries())]
    pub before: Option<String>,
    /// Move it after this entry
    #[arg(long, value_name = "ENTRY", value_parser = row_or_title, conflicts_with = "before", add = complete::entries())]
    pub after: Option<String>,
    /// Move it to the end of the requests, or of the list
    #[arg(long, conflicts_with_all = ["before", "after"])]
    pub to_end: bool,
    /// Move it ahead of all other waiting songs
    #[arg(long)]
    pub next: bool,
}

/// A move in which each row is an entry number or a row id.
///
/// Its `Debug` output is the key of the saved request id of a move whose outcome is unknown, so
/// that output must not change.
#[derive(Debug)]
struct MoveRow {
    #[expect(dead_code, reason = "it is part of the `Debug` form")]
    room: RoomArg,
    row: String,
    before: Option<String>,
    after: Option<String>,
    next: bool,
}

/// A move among songs that all have queue entries.
struct MoveEntry {
    entry: u64,
    before: Option<u64>,
    after: Option<u64>,
}

impl MoveArgs {
    pub fn goes_next(&self) -> bool {
        // `JAM_NEXT` may be set for `jam add`, so any other destination overrides it.
        self.sources.is_typed("next") || (self.next && !self.has_other_destination())
    }

    fn has_other_destination(&self) -> bool {
        self.before.is_some() || self.after.is_some() || self.to_end
    }
}

impl Run for MoveArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let next = self.goes_next();
        let Self { mut room, entry: mut row, mut before, mut after, .. } = self;
        let rows = once(&mut row).chain(&mut before).chain(&mut after).collect();
        titles::resolve_rows(options, &mut room, rows).boxed_local().await?;

        let editor = OrderEditor::open(options, room.word(), output).await?;
        move_row(editor, MoveRow { room, row, before, after, next }).await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Control)
    }

    fn check_usage(&self) -> Result<(), &'static str> {
        if self.goes_next() == self.has_other_destination() {
            return Err(
                "say where to with one of --next, --before ENTRY, --after ENTRY and --to-end",
            );
        }
        Ok(())
    }
}

/// Moves a row of the room's order, or an entry of its queue if the queue is all that will play.
async fn move_row(mut editor: OrderEditor<'_>, args: MoveRow) -> Result<(), Failure> {
    if args.next {
        let reply = editor.edit("next", &args.row).await?;
        let done = format!("{} plays next", song(&reply, &args.row));
        editor.show(&reply, json!({"row": args.row, "repeated": reply.song.is_none()}), done);
        return Ok(());
    }

    // The order is read until it has all named rows, and for `--after` also the row that follows.
    let is_enough = |order: &OrderPage| {
        let mut named = args.before.iter().chain(&args.after).chain([&args.row]);
        let lacks_successor = args.after.is_some() && matches!(successor(order, &args), Ok(None));
        named.all(|word| find(order, word).is_some()) && !lacks_successor
    };
    let order = read::until(editor.options, &mut editor.target, is_enough).await?;

    // If the queue is all that will play, the move is an edit of the queue alone.
    let is_only_queue = order.list.is_none() && read::is_all_queued(&order);
    if is_only_queue && let Some(entries) = as_entries(&args) {
        let mut editor = Editor::of(editor.options, editor.target, editor.output);
        return move_entry(&mut editor, &entries).await;
    }

    let before = successor(&order, &args)?.unwrap_or_default();
    let request_id = editor.request_id(&args)?;
    let outcome = editor.send("move", &args.row, before, request_id.text.clone()).await;
    let reply = request_id.close(outcome)?;

    let mut object = json!({"row": args.row, "repeated": reply.song.is_none()});
    if editor.output.is_json() {
        // The move has succeeded, so a failed read only leaves this field null.
        let view = View::of(&mut editor.target).await.ok();
        object["effective_at_ns"] = json!(view.map(|view| view.room.last_effective().as_nanos()));
    }
    let done = format!("moved {} {}", song(&reply, &args.row), destination(&order, &args));
    editor.show(&reply, object, done);
    Ok(())
}

/// Moves a queue entry before or after another one, or else to the end.
async fn move_entry(editor: &mut Editor<'_>, args: &MoveEntry) -> Result<(), Failure> {
    let before = args.before.map(EntryId);
    let after = args.after.map(EntryId);
    let intent = format!("move {} {before:?} {after:?}", args.entry);

    let to_edit = |view: &View| {
        let id = EntryId(args.entry);
        let named = |id: EntryId| song_of(id, view.room.entry(id));
        let (before, destination) = match (before, after) {
            (Some(before), _) => (Some(before), format!("before {}", named(before))),
            (_, Some(after)) => (entry_after(view, after, id)?, format!("after {}", named(after))),
            (None, None) => (None, "to the end".to_owned()),
        };

        let is_there = entry_after(view, id, id).is_ok_and(|next| next == before);
        let done = if is_there || before == Some(id) {
            format!("{} is there already", named(id))
        } else {
            format!("moved {} {destination}", named(id))
        };
        Edit::new(Command::Move { entry: id, before }, done)
    };
    editor.edit(&intent, "moved", to_edit).await
}

/// The entry that follows `entry` in the queue, not counting `moved`. It is `None` at the end of
/// the queue.
fn entry_after(view: &View, entry: EntryId, moved: EntryId) -> Result<Option<EntryId>, Failure> {
    let queue = view.room.queue_at(view.settled());
    let mut rest = queue.iter().map(|entry| entry.id).skip_while(|id| *id != entry);
    rest.next().ok_or(Rejection::EntryUnknown(entry))?;
    Ok(rest.find(|id| *id != moved))
}

/// Returns `None` unless all rows are named by entry numbers.
fn as_entries(args: &MoveRow) -> Option<MoveEntry> {
    let number = |word: &Option<String>| word.as_deref().map(str::parse::<u64>).transpose().ok();
    Some(MoveEntry {
        entry: args.row.parse().ok()?,
        before: number(&args.before)?,
        after: number(&args.after)?,
    })
}

/// The row before which the moved one is put, or `None` if it goes to the end.
fn successor<'a>(order: &'a OrderPage, args: &'a MoveRow) -> Result<Option<&'a str>, Failure> {
    let Some(after) = &args.after else { return Ok(args.before.as_deref()) };
    let mut rest = order.current.iter().chain(&order.rows).skip_while(|row| !is_named(row, after));
    if rest.next().is_none() {
        let message = format!("song {after} is not waiting in this room; see `jam queue --all`");
        return Err(Failure::refused(ErrorCode::EntryUnknown, message));
    }
    Ok(rest.find(|row| !is_named(row, &args.row)).map(|row| row.row.as_str()))
}

/// Describes where the row went. A request never goes behind a song of the list, so it stops at the
/// end of the requests.
fn destination(order: &OrderPage, args: &MoveRow) -> String {
    let is_listed = find(order, &args.row).is_some_and(|row| row.section == "list");
    let other = args.before.as_ref().or(args.after.as_ref()).and_then(|word| find(order, word));
    let side = if args.before.is_some() { "before" } else { "after" };

    match other {
        Some(row) if is_listed || row.section == "request" || other == order.current.as_ref() => {
            format!("{side} {}", show::row_name(row))
        }
        _ if is_listed => "to the end of the list".to_owned(),
        _ => "to the end of the requests".to_owned(),
    }
}

fn find<'a>(order: &'a OrderPage, word: &str) -> Option<&'a OrderRow> {
    order.current.iter().chain(&order.rows).find(|row| is_named(row, word))
}

fn is_named(row: &OrderRow, word: &str) -> bool {
    row.row == word || word.parse() == Ok(row.entry)
}
