//! Playlists, likes and follows, through `jam` and the API.

mod data_export;
mod folder_cases;
mod import;
mod smart;
pub mod stage;

use std::fs::{self, File};

use jam_proto::wire::v1::AddToPlaylistRequest;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use stage::{Stage, write_song};

use crate::cluster::wait;
use crate::jam::{Jam, Running};

#[tokio::test]
async fn a_playlist_is_edited_found_and_deleted() {
    let stage = Stage::start(&[]).await;
    let [ann, bob] = ["ann", "bob"].map(|name| stage.person(name));
    assert_eq!(ann.last("playlist create Road+trip zebra")["type"], "playlist");
    assert_eq!(ann.last("playlist add road cote")["added"], 3);
    ann.all("playlist move road Harbour --before 1");
    assert_eq!(ann.refusal("playlist remove road 2"), "usage");
    ann.all("playlist remove road+trip 2");
    ann.all("playlist rename road Summer+drive");
    assert_eq!(ann.last("playlist describe summer Windows+down")["description"], "Windows down");
    assert_eq!(ann.each("title", "playlist show summer"), ["Harbour", "Zebra", "Déjà vu"]);
    assert_eq!(ann.each("title", "playlist show summer --offset 1 --limit 1"), ["Zebra"]);

    let found =
        || [&ann, &bob].map(|person| person.all("search sumer drive --type playlist").len());
    assert_eq!(found(), [1, 0]);
    ann.all("playlist share summer public");
    assert_eq!(found(), [1, 1]);
    assert_eq!(bob.refusal("playlist delete Summer+drive"), "forbidden");
    ann.all("playlist delete Summer+drive");
    assert_eq!(found(), [0, 0]);
}

#[tokio::test]
async fn a_follower_sees_edits_live_and_a_retry_after_a_crash_adds_nothing() {
    let mut stage = Stage::start(&[]).await;
    let [ann, bob, cat] = ["ann", "bob", "cat"].map(|name| stage.person(name));
    let playlist = ann.each("id", "playlist create Ours").remove(0);
    let link = ann.text("playlist share ours link --editor bob");
    cat.all(&format!("playlist follow {}", link.trim()));
    let mut watch = cat.with_words("playlist show ours --watch", Jam::command);
    let _watching = Running(
        watch.stdout(File::create(cat.jam.path("seen")).expect("a file")).spawn().expect("it runs"),
    );
    let sees = async |text: &str| {
        wait(text, async || fs::read_to_string(cat.jam.path("seen")).ok()?.find(text)).await
    };
    sees("0 songs").await;

    let ids = bob.each("id", "search zebra --type song");
    let add = AddToPlaylistRequest {
        playlist,
        ids,
        before: 0,
        request: "one".into(),
        user: "bob".into(),
    };
    let first =
        PlaylistsClient::new(stage.cluster.channel(1)).add(add.clone()).await.expect("it is added");
    sees("Zebra").await;
    stage.cluster.kill(1);
    stage.cluster.run(1);
    let second = wait("the retry", async || {
        PlaylistsClient::new(stage.cluster.channel(1)).add(add.clone()).await.ok()
    })
    .await;
    assert_eq!(second.into_inner(), first.into_inner());
    ann.all("playlist add ours harbour");
    sees("Harbour").await;
    assert_eq!(cat.each("added_by", "playlist show ours"), ["bob", "ann"]);
    assert_eq!(cat.refusal("playlist add ours zebra"), "forbidden");
}

#[tokio::test]
async fn a_playlist_plays_without_its_missing_song_and_a_room_is_saved() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    ann.all("playlist create Mix zoe+harbour deja+vu kit+zebra zoe+harbour");
    ann.all("library remove Déjà+vu");
    let gap = &ann.all("playlist show mix")[1];
    assert_eq!([&gap["title"], &gap["state"]], ["Déjà vu", "missing"]);
    let queued = async || {
        wait("the refills", async || Some(ann.each("title", "queue")).filter(|it| it.len() == 3))
            .await
    };

    ann.all("create Garden");
    ann.all("playlist play mix --shuffle");
    let mut shuffled = queued().await;
    shuffled.sort();
    assert_eq!(shuffled, ["Harbour", "Harbour", "Zebra"]);
    ann.all("create Kitchen");
    ann.all("playlist play mix Kitchen");
    assert_eq!(queued().await, ["Harbour", "Zebra", "Harbour"]);

    write_song(&ann.jam.path("own.mp3"), &[("TIT2", "Upload")], 60);
    for command in ["skip", "add own.mp3", "playlist save Later", "playlist save Tonight --evening"]
    {
        ann.all(command);
    }
    assert_eq!(ann.each("title", "playlist show later"), ["Zebra", "Upload", "Harbour"]);
    assert_eq!(ann.each("title", "playlist show tonight"), ["Harbour", "Zebra"]);
}

#[tokio::test]
async fn a_shared_playlist_reveals_nothing_of_a_restricted_source() {
    let stage = Stage::start(&["--open-registration"]).await;
    let [ann, bob] = ["ann", "bob"].map(|name| stage.account(name));
    stage.person("operator").all("library source Music --restrict ann");
    ann.all("playlist create Secrets harbour");
    ann.all("playlist share secrets public --editor bob");
    assert_eq!(bob.each("state", "playlist show secrets"), ["restricted"]);
    for command in ["playlist show secrets --json", "playlist export secrets", "me export"] {
        assert!(
            ann.text(command).contains("Harbour") && !bob.text(command).contains("Harbour"),
            "{command}"
        );
    }
    bob.all("create Den");
    assert_eq!(bob.refusal("playlist play secrets"), "item_unknown");
    fs::write(bob.jam.path("guess.m3u"), ann.text("playlist export secrets")).expect("a file");
    assert_eq!(bob.refusal("playlist import guess.m3u"), "no_songs");
}

#[tokio::test]
async fn likes_and_follows_are_listed_played_exported_and_deleted() {
    let stage = Stage::start(&["--open-registration"]).await;
    let [ann, bob] = ["ann", "bob"].map(|name| stage.account(name));
    write_song(&ann.jam.path("own.mp3"), &[("TIT2", "Upload")], 600);
    for command in [
        "create Kitchen",
        "add own.mp3",
        "like zebra",
        "like harbour",
        "like",
        "like zebra",
        "unlike Harbour",
    ] {
        ann.all(command);
    }
    assert_eq!(ann.each("title", "likes"), ["Upload", "Zebra"]);
    assert_eq!(ann.last("playlist play likes --queue")["following"], 1);
    for command in
        ["like --type album night", "follow BOB", "follow owls", "follow kit", "unfollow kit"]
    {
        ann.all(command);
    }
    assert_eq!(ann.each("title", "likes --type album"), ["Night"]);
    assert_eq!(ann.each("title", "follow"), ["bob", "The Owls"]);

    ann.all("playlist create Favourites likes");
    ann.all("playlist share favourites public");
    bob.all("follow ann");
    assert_eq!(bob.each("title", "playlist list --of ann"), ["Favourites"]);
    bob.all("create Den");
    assert_eq!(bob.last("playlist play favourites")["title"], "Upload");
    let all = ann.last("me export");
    let counts = [&all["playlists"][0]["entries"], &all["likes"], &all["follows"]]
        .map(|it| it.as_array().map(Vec::len));
    assert_eq!(counts, [Some(2), Some(3), Some(2)]);
    ann.all("me delete --yes");
    assert_eq!(["follow", "playlist list --public"].map(|command| bob.all(command).len()), [0, 0]);
}
