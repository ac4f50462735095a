//! `jam move`.

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{OrderPage, OrderRow};
use serde_json::json;

use super::{OrderEditor, needs_upgrade, read, show, song};
use crate::common::edit::Editor;
use crate::common::view::View;
use crate::error::Failure;
use crate::options::{MoveArgs, MoveRow};

impl OrderEditor<'_> {
    pub(super) async fn shift(mut self, args: MoveRow) -> Result<(), Failure> {
        if args.next {
            let reply = self.edit("next", &args.row).await?;
            let done = format!("{} plays next", song(&reply, &args.row));
            self.show(&reply, json!({"row": args.row, "repeated": reply.song.is_none()}), done);
            return Ok(());
        }
        let is_enough = |order: &OrderPage| {
            let mut named = args.before.iter().chain(&args.after).chain([&args.row]);
            named.all(|word| find(order, word).is_some())
                && !matches!(successor(order, &args), Ok(None) if args.after.is_some())
        };
        let order = read::until(self.options, &mut self.target, is_enough).await?;
        let is_plain = |order: &OrderPage| order.list.is_none() && read::is_all_queued(order);
        if let Some(entries) = as_entries(&args).filter(|_| order.as_ref().is_none_or(is_plain)) {
            return Editor::of(self.options, self.target, self.output).shift(&entries).await;
        }
        let order = order.ok_or_else(needs_upgrade)?;
        let before = successor(&order, &args)?.unwrap_or_default();
        let id = self.request_id(&args)?;
        let outcome = self.send("move", &args.row, before, id.text.clone()).await;
        let reply = id.close(outcome)?;
        let mut object = json!({"row": args.row, "repeated": reply.song.is_none()});
        if self.output.is_json() {
            let view = View::of(&mut self.target).await.ok();
            object["effective_at_ns"] = json!(view.map(|it| it.room.last_effective().as_nanos()));
        }
        let done = format!("moved {} {}", song(&reply, &args.row), destination(&order, &args));
        self.show(&reply, object, done);
        Ok(())
    }
}

/// `None`: a row is named by its id.
fn as_entries(args: &MoveRow) -> Option<MoveArgs> {
    let number = |word: &Option<String>| word.as_deref().map(str::parse::<u64>).transpose().ok();
    let (entry, before, after) =
        (args.row.parse().ok()?, number(&args.before)?, number(&args.after)?);
    Some(MoveArgs {
        room: args.room.clone(),
        entry,
        before,
        after,
        to_end: before.or(after).is_none(),
    })
}

/// The row that the moved one goes ahead of. `None`: it goes to the end.
fn successor<'a>(order: &'a OrderPage, args: &'a MoveRow) -> Result<Option<&'a str>, Failure> {
    let Some(after) = &args.after else { return Ok(args.before.as_deref()) };
    let mut rest = order.current.iter().chain(&order.rows).skip_while(|row| !is_named(row, after));
    rest.next().ok_or_else(|| {
        let message = format!("song {after} is not waiting in this room; see `jam queue --all`");
        Failure::refused(ErrorCode::EntryUnknown, message)
    })?;
    Ok(rest.find(|row| !is_named(row, &args.row)).map(|row| row.row.as_str()))
}

/// A request never goes behind a song of the list.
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
