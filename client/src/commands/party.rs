//! `jam last-song`, `jam recap` and `jam wishes`.

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::party_client::PartyClient;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use serde_json::json;

use crate::common::once;
use crate::error::Failure;
use crate::options::target::Target;
use crate::options::{Options, PartyVerb};
use crate::print::output::{Output, unwritten};
use crate::print::{rows, text};

/// After a party, `jam listen` makes the personal room the default.
const OTHER_ROOM: &str = "name another room of `jam rooms`";

pub(super) async fn run(options: &Options, verb: PartyVerb, output: Output) -> Result<(), Failure> {
    match verb {
        PartyVerb::LastSong { room, cancel } => {
            let mut target = Target::find(options, room.as_deref()).await?;
            last_song(options, &mut target, cancel, output).await
        }
        PartyVerb::Recap { room, save } => {
            let mut target = Target::find(options, room.as_deref()).await?;
            let Some(recap) = read_recap(options, &mut target).await?.recap else {
                let none = format!(
                    "{} has no recap for you; {OTHER_ROOM}, or end its evening with `jam last-song`",
                    room_name(&mut target).await
                );
                return Err(Failure::refused(ErrorCode::NoSongs, none));
            };
            if let Some(name) = save {
                return save_recap(options, &mut target, &recap, name, output).await;
            }
            output.show(|| json!(recap), || recap_text(&recap));
            Ok(())
        }
        PartyVerb::Wishes { remove, clear } => wishes(options, remove, clear, output).await,
    }
}

/// For `jam host`: opens requests that an earlier evening has closed. False: they were closed this evening, and stay so.
pub(super) async fn begin_evening(options: &Options, target: &mut Target) -> Result<bool, Failure> {
    match read_recap(options, target).await {
        Ok(reply) if reply.new_evening => {
            last_song(options, target, true, Output::silent()).await.map(|()| true)
        }
        Ok(reply) => Ok(!reply.requests_closed),
        // Other machines run an earlier release.
        Err(it) if matches!(it.code(), ErrorCode::LevelNeeded | ErrorCode::Unimplemented) => {
            Ok(true)
        }
        Err(failure) => Err(failure),
    }
}

async fn last_song(
    options: &Options,
    target: &mut Target,
    cancel: bool,
    output: Output,
) -> Result<(), Failure> {
    let (room, user) = (target.room.to_string(), options.user()?);
    let asked = wire::LastSongRequest { room, cancel, request: String::new(), user };
    let calling = once::change(
        options,
        &mut target.cluster,
        "the last song",
        &asked,
        async |node, request| {
            let asked = wire::LastSongRequest { request, ..asked.clone() };
            node.service(PartyClient::new).last_song(asked).await
        },
    );
    let reply = calling.await?;
    let line = match (cancel, reply.title.is_empty()) {
        (true, _) if !reply.changed => {
            let room = room_name(target).await;
            format!("requests were already open in {room}; to reopen a party, {OTHER_ROOM}")
        }
        (true, _) => "requests are open".to_owned(),
        (false, true) => "requests are closed, and the evening is over".to_owned(),
        (false, false) => {
            format!(
                "requests are closed; the last song is {}",
                text::song(&reply.title, &reply.artist)
            )
        }
    };
    output.show(|| json!(reply), || text::clean(&line));
    if !cancel {
        output.remark("`jam recap` shows the evening, and `jam last-song --cancel` continues it");
    }
    Ok(())
}

/// Its code if the name can't be read.
async fn room_name(target: &mut Target) -> String {
    let room = target.room.to_string();
    let status = target.cluster.ask("the room's name", async |node, _| {
        node.rooms().status(wire::StatusRequest { room: room.clone() }).await
    });
    let name = status.await.ok().and_then(|it| Some(it.room?.name));
    name.map_or(room, |name| text::clean(&name))
}

async fn read_recap(options: &Options, target: &mut Target) -> Result<wire::RecapReply, Failure> {
    let asked = wire::RecapRequest { room: target.room.to_string(), user: options.user()? };
    let asking = target.cluster.ask("the recap", async |node, _| {
        node.service(PartyClient::new).recap(asked.clone()).await
    });
    asking.await
}

fn recap_text(recap: &wire::Recap) -> String {
    let mut all =
        format!("{}: {}", text::clean(&recap.name), text::count(recap.songs.len(), "song"));
    let set_list = if recap.since_arrival { "Set list since you came" } else { "Set list" };
    for (heading, songs) in [("Most upvoted", &recap.most_upvoted), (set_list, &recap.songs)] {
        let lines = songs.iter().enumerate().map(|(at, it)| {
            let name = it.song.as_ref().map(rows::name).unwrap_or_default();
            let upvotes = match it.upvotes {
                0 => String::new(),
                count => text::count(count as usize, "upvote"),
            };
            vec![(at + 1).to_string(), name, text::clean(&it.by), upvotes]
        });
        if !songs.is_empty() {
            all += &format!("\n\n{heading}\n{}", text::table(&lines.collect::<Vec<_>>()));
        }
    }
    all
}

async fn save_recap(
    options: &Options,
    target: &mut Target,
    recap: &wire::Recap,
    name: String,
    output: Output,
) -> Result<(), Failure> {
    let songs = recap.songs.iter().filter_map(|it| it.song.as_ref());
    let ids: Vec<String> = songs.map(|it| it.id.clone()).filter(|id| !id.is_empty()).collect();
    let (saved, left_out) = (ids.len(), recap.songs.len() - ids.len());
    if saved == 0 {
        let none = "you can play none of these songs any more; `jam recap` lists them";
        return Err(Failure::refused(ErrorCode::NoSongs, none));
    }
    let asked =
        wire::CreatePlaylistRequest { name, ids, user: options.user()?, ..Default::default() };
    let saving = once::change(
        options,
        &mut target.cluster,
        "the playlist",
        &asked,
        async |node, request| {
            let asked = wire::CreatePlaylistRequest { request, ..asked.clone() };
            node.service(PlaylistsClient::new).create(asked).await
        },
    );
    saving.await?;
    output.show(
        || json!({"name": asked.name, "songs": saved, "left_out": left_out}),
        || format!("saved {} as {}", text::count(saved, "song"), text::clean(&asked.name)),
    );
    if left_out > 0 {
        output.warn(&format!(
            "left out {} that you can't play any more",
            text::count(left_out, "song")
        ));
    }
    Ok(())
}

/// Only wishes that were printed are removed, so none is lost unread.
async fn wishes(
    options: &Options,
    remove: Vec<u64>,
    clear: bool,
    output: Output,
) -> Result<(), Failure> {
    let (mut cluster, user) = (options.find().await?, options.user()?);
    let asking = cluster.ask("the wish list", async |node, _| {
        node.service(PartyClient::new).wishes(wire::WishesRequest { user: user.clone() }).await
    });
    let mut wishes = asking.await?.wishes;
    if let Some(id) = remove.iter().find(|id| wishes.iter().all(|wish| wish.id != **id)) {
        let message = format!("there is no wish {id}; `jam wishes` lists them");
        return Err(Failure::refused(ErrorCode::ItemUnknown, message));
    }
    wishes.retain(|wish| remove.is_empty() || remove.contains(&wish.id));
    for wish in &wishes {
        let by = if wish.by.is_empty() { "someone".to_owned() } else { wish.by.join(", ") };
        let line = || format!("{:>3}  {} ({})", wish.id, text::clean(&wish.text), text::clean(&by));
        output.show(|| json!(wish), line);
    }
    if wishes.is_empty() {
        output.remark("your wish list is empty; guests add to it when a search finds nothing");
    } else if (clear || !remove.is_empty()) && unwritten().is_none() {
        let ids = wishes.iter().map(|wish| wish.id).collect();
        let asked = wire::RemoveWishesRequest { ids, user, ..Default::default() };
        let removing = once::send(options, &mut cluster, "the wish list", async |node| {
            node.service(PartyClient::new).remove_wishes(asked.clone()).await
        });
        removing.await?;
        output.remark("removed from the wish list");
    }
    Ok(())
}
