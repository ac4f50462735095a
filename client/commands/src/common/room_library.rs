//! What a room takes from the library: `jam add --item`, and its cursors.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_proto::level::FeatureLevel;
use jam_proto::library::Selection;
use jam_proto::playlists::LIKES;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{
    ChangeRoomRequest, QueueReply, QueueRequest, RoomCursor, RoomLibrary, Row, ShowRoomRequest,
};
use serde_json::json;

use super::add_items::AddItems;
use super::catalog::Catalog;
use super::once::{self, RequestId};
use super::order;
use super::preparation::PreparationBar;

/// `jam add --find`, `--item` and `--all`
pub async fn add(
    options: &Options,
    mut target: Target,
    args: &AddItems,
    output: Output,
) -> Result<(), Failure> {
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
    let mut backwards: Vec<QueueReply> = Vec::new();
    let adding = async {
        let mut first = None;
        for (at, id) in ids.into_iter().enumerate() {
            let when = match (args.flags.now, args.next) {
                (true, _) if at == 0 => "now",
                (false, false) => "end",
                _ => "next",
            };
            let asked = QueueRequest {
                id,
                when: when.to_owned(),
                shuffle: args.flags.shuffle,
                request: format!("{}-{at}", request.text),
                ..Default::default()
            };
            let reply = queue(options, &mut target, asked).await?;
            first = first.filter(|_| !args.next).or(Some(reply.entry));
            if when == "next" {
                backwards.push(reply);
            } else {
                show_queued(&reply, output);
            }
        }
        Ok(first.filter(|_| !args.flags.now))
    };
    let outcome: Result<Option<u64>, Failure> = adding.await;
    backwards.iter().rev().for_each(|reply| show_queued(reply, output));
    if let Ok(Some(entry)) = outcome {
        order::show::tell_wait(options, &mut target, entry, output).await;
    }
    request.close(outcome.map(drop))
}

/// Sends a request, for this room and user, and shows the progress of a song that takes long to
/// prepare.
pub async fn queue(
    options: &Options,
    target: &mut Target,
    asked: QueueRequest,
) -> Result<QueueReply, Failure> {
    let room = target.room.to_string();
    let asked = QueueRequest { room, user: options.user()?, report_progress: true, ..asked };
    let mut bar = PreparationBar::new(options);
    loop {
        let sending =
            once::send(options, &mut target.cluster, "adding from the library", async |node| {
                node.service(LibraryClient::new).queue(asked.clone()).await
            });
        let reply = sending.await?;
        let Some(preparation) = &reply.preparing else {
            target.used(None);
            return Ok(reply);
        };
        bar.show(preparation);
    }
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
        if text == LIKES {
            ids.push(text.clone());
            let [r#type, id, title] = ["playlist", LIKES, "Liked songs"].map(str::to_owned);
            found.push(Row { r#type, id, title, ..Row::default() });
        } else if !args.dry_run && Selection::parse(text).is_some() {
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

/// Prints the first entry of what was queued, what it replaced, and what was left out.
pub fn show_queued(reply: &QueueReply, output: Output) {
    let QueueReply { entry, following, unavailable, left_out, frames, sample_rate, .. } = *reply;
    let song = reply.song.clone().unwrap_or_default();
    let mut object = rows::json(&song);
    let numbers = [
        ("entry", entry),
        ("frames", frames),
        ("sample_rate", sample_rate.into()),
        ("bytes_sent", 0),
        ("following", following.into()),
        ("unavailable", unavailable.into()),
        ("left_out", left_out.into()),
    ];
    for (name, number) in numbers {
        object[name] = json!(number);
    }
    for (name, text) in [("row", &reply.row), ("from", &reply.title), ("replaced", &reply.replaced)]
    {
        object[name] = json!((!text.is_empty()).then_some(text));
    }
    let from =
        if reply.title.is_empty() { String::new() } else { format!(" from {}", reply.title) };
    let notes = [
        (following > 0).then(|| format!("{following} more to follow{from}")),
        (following > 0 && unavailable > 0).then(|| format!("{unavailable} offline")),
        (left_out > 0).then(|| format!("{left_out} left out by the room's limit on waiting songs")),
        (!reply.replaced.is_empty()).then(|| format!("replaces {}", reply.replaced)),
    ];
    let notes = text::clean(&notes.into_iter().flatten().collect::<Vec<_>>().join("; "));
    let rest = if notes.is_empty() { notes } else { format!("  ({notes})") };
    output.show(|| object, || format!("{entry:>4}  {}{rest}", rows::name(&song)));
}

/// Below feature level 12, commands reach only the queued songs of a list.
pub async fn warn_of_unqueued(target: &mut Target, output: Output) {
    if target.cluster.status().level != FeatureLevel::LIBRARY.0 {
        return;
    }
    for cursor in read(target).await.unwrap_or_default().cursors {
        output.warn(&format!(
            "this covers only the queued songs of {}; a whole list needs a higher `jam cluster feature-level`",
            text::clean(&cursor.title)
        ));
    }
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

pub(crate) async fn change(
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
