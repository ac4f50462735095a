//! `jam remove`: removes songs from a queue by their numbers, row ids or titles.

use std::fmt::Debug;

use clap::Args;
use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::net::session::Session;
use jam_listener::options::target::Target;
use jam_listener::options::{Entries, Options, complete};
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::order::RowId;
use jam_screen::commands::JobKind;
use serde_json::json;

use super::titles;
use crate::common::edit::{claim, edit_json, finish, song_of};
use crate::common::order_editor::{OrderEditor, song};
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Remove songs from the queue
#[derive(Args, Debug)]
#[command(
    visible_alias = "rm",
    override_usage = "jam remove [OPTIONS] [ROOM] <ENTRY>...",
    after_help = "Examples:\n  jam remove 17\n  jam remove wooden orchard\n  jam remove ABCD-EFGH-JKMN 3 5-8 l45\n  jam remove --group 17"
)]
pub struct RemoveArgs {
    /// Entry numbers (3), ranges of them (5-8), row ids from `jam queue --all`, or a song's title.
    /// A room may come before them
    #[arg(required = true, value_name = "ENTRY", add = complete::entries())]
    pub words: Vec<String>,
    /// Also remove the songs that were requested with it, such as its album
    #[arg(long)]
    pub group: bool,
}

impl Run for RemoveArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        if self.group {
            return remove_groups(options, self.words, output).boxed_local().await;
        }
        remove(options, &self.words, output).boxed_local().await
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(if self.group { JobKind::Other } else { JobKind::Remove })
    }
}

/// Removes what `words` name: first the queue entries, and if that succeeds, the rows of the order.
async fn remove(options: &Options, words: &[String], output: Output) -> Result<(), Failure> {
    let is_entries = |word: &String| Entries::parse(word).is_ok();
    let (mut target, words) = Target::find_in(options, words, is_entries).await?;
    if words.is_empty() {
        return Err(Failure::Usage("give the entry numbers from `jam queue`".into()));
    }

    let words = titles::resolve(options, &mut target, words).await?;
    let (rows, entries): (Vec<_>, Vec<_>) =
        words.iter().cloned().partition(|word| RowId::parse(word).is_some());
    let named = entries.iter().map(|word| Entries::parse(word)).collect::<Result<Vec<_>, _>>();
    let named = named.map_err(Failure::Usage)?;

    let mut session = claim(options, &target, &format!("remove {}", words.join(" ")))?;
    let mut removed = Ok(());
    if !named.is_empty() {
        removed = remove_entries(&mut session, &mut target, &named, output).await;
    }
    if removed.is_ok() && !rows.is_empty() {
        let mut editor = OrderEditor { options, target, output };
        removed = remove_rows(&mut editor, "remove", &rows).await;
    }
    finish(session, removed)
}

/// `jam remove --group`
async fn remove_groups(
    options: &Options,
    mut words: Vec<String>,
    output: Output,
) -> Result<(), Failure> {
    // Titles are replaced by their entry numbers or row ids. A room before them stays.
    if !words.iter().all(|word| titles::is_number(word)) {
        let typed = words.clone();
        let is_number = |word: &String| titles::is_number(word);
        let (mut target, rest) = Target::find_in(options, &typed, is_number).await?;
        words.truncate(typed.len() - rest.len());
        let resolved = titles::resolve(options, &mut target, rest).await?;
        words.extend(resolved);
    }

    let is_entry = |word: &String| word.parse::<u64>().is_ok();
    let (target, rows) = Target::find_in(options, &words, is_entry).await?;
    if rows.is_empty() || rows.iter().any(|word| titles::row(word).is_err()) {
        let usage = "--group takes one entry number or row id of each group; see `jam queue --all`";
        return Err(Failure::Usage(usage.into()));
    }
    remove_rows(&mut OrderEditor { options, target, output }, "remove_group", rows).await
}

/// Applies `action`, which is `remove` or `remove_group`, to each row.
async fn remove_rows(
    editor: &mut OrderEditor<'_>,
    action: &str,
    rows: &[String],
) -> Result<(), Failure> {
    // All request ids derive from one for the whole command, so a second run repeats none of its
    // parts.
    let id = editor.request_id(&(action, rows))?;
    let removing = async {
        for (index, row) in rows.iter().enumerate() {
            let reply = editor.send(action, row, "", format!("{}-{index}", id.text)).await?;
            let (count, what) = match action {
                "remove" => (1, song(&reply, row)),
                _ => (reply.count, text::count(reply.count as usize, "song")),
            };
            editor.show(&reply, json!({"row": row, "removed": count}), format!("removed {what}"));
        }
        Ok(())
    };

    let outcome = removing.await;
    id.close(outcome)
}

/// Removes entries by their numbers. A range may have gaps, but a single number must be in the
/// queue.
async fn remove_entries(
    session: &mut Session,
    target: &mut Target,
    named: &[Entries],
    output: Output,
) -> Result<(), Failure> {
    let view = View::of(target).await?;
    let queue = view.room.queue_at(view.settled());

    let mut ids: Vec<EntryId> = Vec::new();
    for entries in named {
        match entries.only() {
            Some(id) => ids.push(id),
            None => {
                ids.extend(queue.iter().map(|entry| entry.id).filter(|id| entries.contains(*id)))
            }
        }
    }
    if ids.is_empty() {
        return Err(Failure::refused(ErrorCode::EntryUnknown, "none of these is in the queue"));
    }

    let room = target.room.clone();
    for id in ids {
        let step = format!("remove {id}");
        let settled = match session.resume(&mut target.cluster, &step).await? {
            Some(settled) => settled,
            None => {
                let command = Command::Remove { entry: id }.to_wire();
                session.submit(&mut target.cluster, &step, &room, command).await?
            }
        };

        let earlier = if settled.earlier { " (by the previous run)" } else { "" };
        let song = song_of(id, view.room.entry(id));
        let mut object = edit_json(&room, &settled);
        object["entry"] = id.0.into();
        output.show(|| object, || format!("removed {song}{earlier}"));
    }
    Ok(())
}
