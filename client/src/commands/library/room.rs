//! What a room takes from the library: `jam add --item`, and its cursors.

use jam_proto::error_code::ErrorCode;
use jam_proto::library::Selection;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{
    ChangeRoomRequest, QueueReply, QueueRequest, RoomCursor, RoomLibrary, ShowRoomRequest,
};
use serde_json::json;

use crate::cli::target::Target;
use crate::cli::{AddItems, Options};
use crate::commands::catalog::Catalog;
use crate::commands::once::{self, RequestId};
use crate::error::Failure;
use crate::print::output::Output;
use crate::print::{rows, text};

/// `jam add --find`, `--item` and `--all`
pub async fn add(options: &Options, args: &AddItems, output: Output) -> Result<(), Failure> {
    let mut target = Target::find(options, args.room.as_deref()).await?;
    let mut ids = resolve(&mut Catalog::of(options, &target)?, args, output).await?;
    if args.dry_run {
        return Ok(());
    }
    // Each goes right behind the current song, so the last one goes first.
    if args.next || args.flags.now {
        ids[usize::from(args.flags.now)..].reverse();
    }
    // One id for the whole command: a second run repeats none of its parts.
    let request = RequestId::open(options, &target.cluster, &(&target.room, args))?;
    let adding = async {
        for (at, id) in ids.into_iter().enumerate() {
            let when = match (args.flags.now, args.next) {
                (true, _) if at == 0 => "now",
                (false, false) => "end",
                _ => "next",
            };
            let asked = QueueRequest {
                room: target.room.to_string(),
                id,
                when: when.to_owned(),
                shuffle: args.flags.shuffle,
                request: format!("{}-{at}", request.text),
                user: options.user()?,
                ..Default::default()
            };
            let reply =
                once::send(options, &mut target.cluster, "adding from the library", async |node| {
                    node.service(LibraryClient::new).queue(asked.clone()).await
                });
            show_queued(reply.await?, output);
            target.used(None);
        }
        Ok(())
    };
    let outcome = adding.await;
    request.close(outcome)
}

/// The ids to queue. A dry run prints what they stand for.
async fn resolve(
    catalog: &mut Catalog,
    args: &AddItems,
    output: Output,
) -> Result<Vec<String>, Failure> {
    let (mut ids, mut found) = (Vec::new(), Vec::new());
    if args.flags.all {
        ids.push(Selection::Library.to_string());
    } else if !args.flags.find.is_empty() {
        found.push(catalog.best_match(&args.flags.find.join(" "), "").await?);
        ids.push(found[0].id.clone());
    }
    for text in &args.flags.item {
        if !args.dry_run && Selection::parse(text).is_some() {
            ids.push(text.clone());
        } else {
            let row = catalog.resolve(text, "").await?;
            ids.push(row.id.clone());
            found.push(row);
        }
    }
    if args.dry_run {
        rows::show(output, &found, "this would play the whole library");
    }
    Ok(ids)
}

/// Prints the first entry of what was queued.
pub fn show_queued(reply: QueueReply, output: Output) {
    let QueueReply { entry, song, following, unavailable, frames, sample_rate, .. } = reply;
    let song = song.unwrap_or_default();
    let mut object = rows::json(&song);
    let numbers = [
        ("entry", entry),
        ("frames", frames),
        ("sample_rate", sample_rate.into()),
        ("bytes_sent", 0),
        ("following", following.into()),
        ("unavailable", unavailable.into()),
    ];
    for (name, number) in numbers {
        object[name] = json!(number);
    }
    let rest = match (following, unavailable) {
        (0, _) => String::new(),
        (_, 0) => format!("  ({following} more to follow)"),
        _ => format!("  ({following} more to follow, {unavailable} of them offline)"),
    };
    output.show(|| object, || format!("{entry:>4}  {}{rest}", rows::name(&song)));
}

/// `jam library stop`
pub(super) async fn stop(
    options: &Options,
    number: Option<u64>,
    output: Output,
) -> Result<(), Failure> {
    let mut target = Target::find(options, None).await?;
    let mut cursors = read(&mut target).await?.cursors;
    cursors.retain(|cursor| number.is_none_or(|number| cursor.cursor == number));
    match number {
        _ if !cursors.is_empty() => {}
        None => output.remark("nothing is being added to this room"),
        Some(number) => {
            let message =
                format!("nothing with the number {number} is being added; see `jam queue`");
            return Err(Failure::refused(ErrorCode::ItemUnknown, message));
        }
    }
    for cursor in cursors {
        let request = ChangeRoomRequest { stop_cursor: cursor.cursor, ..Default::default() };
        change(options, &mut target, request).await?;
        output.show(|| json!(cursor), || format!("stopped adding {}", text::clean(&cursor.title)));
    }
    Ok(())
}

/// Fails at a node of a release without a library.
pub async fn read(target: &mut Target) -> Result<RoomLibrary, Failure> {
    let request = ShowRoomRequest { room: target.room.to_string() };
    let asking = target.cluster.ask("the room's status", async |node, _| {
        node.service(LibraryClient::new).show_room(request.clone()).await
    });
    asking.await
}

/// A line below the queue.
pub fn cursor_text(cursor: &RoomCursor) -> String {
    let (title, by) = (text::clean(&cursor.title), text::clean(&cursor.by));
    let order = if cursor.shuffle { " on shuffle" } else { "" };
    format!(
        "more follows from {title}{order}, added by {by}; `jam library stop {}` ends that",
        cursor.cursor
    )
}

pub(super) async fn change(
    options: &Options,
    target: &mut Target,
    request: ChangeRoomRequest,
) -> Result<(), Failure> {
    let request =
        ChangeRoomRequest { room: target.room.to_string(), user: options.user()?, ..request };
    let sending =
        once::send(options, &mut target.cluster, "the change of the room", async |node| {
            node.service(LibraryClient::new).change_room(request.clone()).await
        });
    sending.await.map(drop)
}
