//! `jam remove`: songs out of a queue, by their numbers, row ids or titles.

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::order::RowId;

use super::titles;
use crate::commands::View;
use crate::common::edit::{claim, edit_json, finish, song_of};
use crate::common::order_editor::OrderEditor;
use crate::error::Failure;
use crate::net::session::Session;
use crate::options::target::Target;
use crate::options::{Entries, Options};
use crate::print::output::Output;

pub(crate) async fn remove(
    options: &Options,
    words: &[String],
    output: Output,
) -> Result<(), Failure> {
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
        removed = each(&mut session, &mut target, &named, output).await;
    }
    if removed.is_ok() && !rows.is_empty() {
        removed = OrderEditor { options, target, output }.remove("remove", &rows).await;
    }
    finish(session, removed)
}

/// Of a range go the songs that are queued; a number by itself has to be.
async fn each(
    session: &mut Session,
    target: &mut Target,
    named: &[Entries],
    output: Output,
) -> Result<(), Failure> {
    let view = View::of(target).await?;
    let queue = view.room.queue_at(view.settled());
    let mut any = false;
    for entries in named {
        let ids: Vec<EntryId> = match entries.only() {
            Some(id) => vec![id],
            None => queue.iter().map(|entry| entry.id).filter(|id| entries.contains(*id)).collect(),
        };
        any |= !ids.is_empty();
        for id in ids {
            let (step, room) = (format!("remove {id}"), target.room.clone());
            let settled = match session.resume(&mut target.cluster, &step).await? {
                Some(settled) => settled,
                None => {
                    let command = Command::Remove { entry: id }.to_wire();
                    session.submit(&mut target.cluster, &step, &room, command).await?
                }
            };
            let earlier = if settled.earlier { " (by the previous run)" } else { "" };
            let song = song_of(id, view.room.entry(id));
            let json = || {
                let mut json = edit_json(&room, &settled);
                json["entry"] = id.0.into();
                json
            };
            output.show(json, || format!("removed {song}{earlier}"));
        }
    }
    if any {
        Ok(())
    } else {
        Err(Failure::refused(ErrorCode::EntryUnknown, "none of these is in the queue"))
    }
}
