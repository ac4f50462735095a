//! `jam similar`, `jam radio` and `jam mix`.

use jam_proto::error_code::ErrorCode;
use jam_proto::library::Selection;
use jam_proto::playlists::LIKES;
use jam_proto::wire::v1::radio_client::RadioClient;
use jam_proto::wire::v1::{
    Mix, MixList, MixesRequest, Row, SimilarReply, SimilarRequest, StartRadioRequest,
};
use serde_json::{Value, json};

use super::View;
use crate::common::catalog::{Catalog, is_id};
use crate::common::{once, room_library};
use crate::error::Failure;
use crate::options::target::Target;
use crate::options::{AddItems, MixArgs, Options, RadioArgs, RadioVerb, SimilarArgs};
use crate::print::output::Output;
use crate::print::{rows, text};

/// In a list of both, one row in so many is an artist.
const ROWS_PER_ARTIST: usize = 5;
/// The overview of all mixes shows so many songs of each.
const PREVIEW_SONGS: usize = 5;

pub(super) async fn run(options: &Options, verb: RadioVerb, output: Output) -> Result<(), Failure> {
    match verb {
        RadioVerb::Similar(args) => similar(options, &args, output).await,
        RadioVerb::Radio(args) => radio(options, &args, output).await,
        RadioVerb::Mix(args) => mix(options, &args, output).await,
    }
}

/// Adds the user's stored mixes and skips to `jam me export`.
pub(super) async fn add_to_export(options: &Options, all: &mut Value) -> Result<(), Failure> {
    match mixes(options, "", true).await {
        Ok(list) => {
            all["mixes"] = json!(list.mixes);
            all["skips"] = json!(list.skipped);
            Ok(())
        }
        // A node of an earlier release stores none.
        Err(failure) if failure.code() == ErrorCode::Unimplemented => Ok(()),
        Err(failure) => Err(failure),
    }
}

/// The id that words stand for. It says what a search has found.
async fn seed(catalog: &mut Catalog, words: &[String], output: Output) -> Result<String, Failure> {
    let typed = words.join(" ");
    let is_upload = |id: &str| id.starts_with("track-");
    if words.is_empty() || typed == LIKES || is_id(&typed) && !is_upload(&typed) {
        return Ok(typed);
    }
    let mut row = catalog.resolve(&typed, "").await?;
    if is_upload(&row.id) {
        row = catalog.resolve(&row.id, "").await?;
    }
    // Recommendations know only the library, which may have the artist of an upload.
    if is_upload(&row.id) && !row.artist.is_empty() {
        row = catalog.resolve_exactly(&row.artist, "artist").await.unwrap_or(row);
    }
    output.remark(&format!("like the {} {}", text::clean(&row.r#type), rows::name(&row)));
    Ok(row.id)
}

/// Its id.
async fn current_song(options: &Options) -> Result<String, Failure> {
    let entry = View::of(&mut Target::find(options, None).await?).await?.heard_song()?.entry;
    let silent = "nothing is playing; name a song, as in `jam similar blue monday`";
    let entry = entry.ok_or_else(|| Failure::refused(ErrorCode::EntryUnknown, silent))?;
    Ok(Selection::Track(entry.track).to_string())
}

async fn similar(options: &Options, args: &SimilarArgs, output: Output) -> Result<(), Failure> {
    let mut catalog = Catalog::open(options).await?;
    let words = match args.words.is_empty() {
        true => vec![current_song(options).await?],
        false => args.words.clone(),
    };
    let id = seed(&mut catalog, &words, output).await?;
    let request =
        SimilarRequest { id, room: String::new(), limit: args.limit, user: options.user()? };
    let asking = catalog.cluster.ask("similar songs", async |node, _| {
        node.service(RadioClient::new).similar(request.clone()).await
    });
    let SimilarReply { mut songs, mut artists } = asking.await?;
    let limit = args.limit as usize;
    match args.kind.as_deref() {
        Some("song") => artists.clear(),
        Some(_) => songs.clear(),
        None => artists.truncate((limit / ROWS_PER_ARTIST).max(limit.saturating_sub(songs.len()))),
    }
    songs.truncate(limit.saturating_sub(artists.len()));
    let songs = songs.into_iter().map(|it| (it.song.unwrap_or_default(), it.reason));
    let all = songs.chain(artists.into_iter().map(|row| (row, "A similar artist".to_owned())));
    if output.is_json() {
        for (row, reason) in all {
            let mut object = rows::json(&row);
            object["reason"] = reason.into();
            output.show(|| object, String::new);
        }
    } else {
        let listed: Vec<Row> = all.map(|(row, reason)| Row { album: reason, ..row }).collect();
        rows::show(output, &listed, "nothing is similar yet; genre tags, plays and playlists help");
    }
    Ok(())
}

async fn radio(options: &Options, args: &RadioArgs, output: Output) -> Result<(), Failure> {
    let named = match args.words.first().filter(|word| !is_id(word)) {
        Some(word) => Target::find_if_room(options, word, false).await?,
        None => None,
    };
    let (mut target, words) = match named {
        Some(target) => (target, &args.words[1..]),
        None => (Target::find_to_play(options).await?, &args.words[..]),
    };
    if matches!(words, [word] if word == "stop" || word == "off") {
        return room_library::stop_radio(options, &mut target, output).await;
    }
    let asked = StartRadioRequest {
        room: target.room.to_string(),
        id: seed(&mut Catalog::of(options, &target)?, words, output).await?,
        now: args.now,
        request: String::new(),
        user: options.user()?,
    };
    let starting =
        once::change(options, &mut target.cluster, "the radio", &asked, async |node, request| {
            let asked = StartRadioRequest { request, ..asked.clone() };
            node.service(RadioClient::new).start(asked).await
        });
    room_library::show_queued(&starting.await?, output);
    target.used(None);
    tell_wait(&mut target, output).await;
    Ok(())
}

/// Says so if live sound keeps the radio from being heard. The radio stands either way.
async fn tell_wait(target: &mut Target, output: Output) {
    if output.is_text()
        && let Ok(view) = View::of(target).await
        && let Some(live) = view.room.live()
    {
        let name = text::clean(&live.name);
        output.remark(&format!(
            "the radio plays after the live sound, {name}; `jam live --stop` ends that now"
        ));
    }
}

async fn mix(options: &Options, args: &MixArgs, output: Output) -> Result<(), Failure> {
    let kind = args.kind.as_deref().filter(|kind| *kind != "list").unwrap_or_default();
    let mut found = mixes(options, kind, false).await?.mixes;
    let none = match kind {
        "new" => {
            "no artist that you follow has new songs; `jam follow --type artist NAME` adds one"
        }
        "weekly" => "the library has no songs that you have not played; add some music",
        _ => "the library has no songs for you yet; see `jam library status`",
    };
    if let Some(number) = args.number.filter(|_| !found.is_empty()) {
        if number as usize > found.len() {
            let message = format!("there is no {kind} mix {number}; `jam mix` lists yours");
            return Err(Failure::refused(ErrorCode::ItemUnknown, message));
        }
        found = vec![found.swap_remove(number as usize - 1)];
    }
    if args.play {
        let first =
            found.first().ok_or_else(|| Failure::refused(ErrorCode::NoSongs, none.to_owned()))?;
        let mut items = AddItems::default();
        items.flags.item.push(first.id.clone());
        items.flags.now = true;
        return room_library::add(options, Target::find_to_play(options).await?, &items, output)
            .await;
    }
    if found.is_empty() {
        output.remark(none);
    }
    let is_overview = kind.is_empty() && args.limit.is_none() && !output.is_json();
    let mut left = args.limit.unwrap_or(usize::MAX);
    for mix in &found {
        let count = mix.songs.len().min(if is_overview { PREVIEW_SONGS } else { left });
        show_mix(mix, &mix.songs[..count], output);
        left -= count;
    }
    if is_overview && !found.is_empty() {
        output.remark("`jam mix daily 1` lists a whole mix, and `--play` plays it");
    }
    Ok(())
}

fn show_mix(mix: &Mix, songs: &[Row], output: Output) {
    if output.is_json() {
        for song in songs {
            let mut object = rows::json(song);
            object["mix"] = json!(mix.title);
            object["mix_id"] = json!(mix.id);
            object["kind"] = json!(mix.kind);
            object["until_unix"] = json!(mix.until_unix);
            output.show(|| object, String::new);
        }
    } else if !songs.is_empty() {
        let count = text::count(mix.songs.len(), "song");
        output.line(text::clean(&format!("{} ({count}, {})", mix.title, mix.id)));
        rows::show(output, songs, "");
        output.line(String::new());
    }
}

async fn mixes(options: &Options, kind: &str, export: bool) -> Result<MixList, Failure> {
    let request = MixesRequest { kind: kind.to_owned(), user: options.user()?, export };
    let mut cluster = options.find().await?;
    cluster.allow_slow_answers();
    let asking = cluster.ask("your mixes", async |node, _| {
        node.service(RadioClient::new).mixes(request.clone()).await
    });
    asking.await
}
