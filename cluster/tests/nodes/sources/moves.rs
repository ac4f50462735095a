//! Folders that are renamed, split, merged, dropped and forgotten.

use std::collections::BTreeMap;
use std::fs;

use serde_json::Value;

use super::node::{scan, until};
use crate::cluster::{Cluster, wait};
use crate::hosting::host::{Home, Host, text};
use crate::jam::{Jam, Ran};
use crate::music::{Music, edited, song};

/// Its title is the name of its file.
fn put(home: &Home, path: &str, sound: u32) {
    let path = home.path(&format!("{path}.wav"));
    let tags = format!("TIT2={}", path.file_stem().expect("a name").display());
    fs::create_dir_all(path.parent().expect("a parent")).expect("folders");
    fs::write(path, song(sound, 40, &tags)).expect("written");
}

fn rename(home: &Home, from: &str, to: &str) {
    fs::rename(home.path(from), home.path(to)).expect("renamed");
}

fn done(home: &Home, words: &[&str]) -> Value {
    let last = home.jam(words);
    assert!(last["error"].is_null(), "{words:?}: {last}");
    last
}

async fn host(home: &Home, folders: &[&str]) -> Host {
    let (host, _) = home.start(home.host(folders).arg("--output=none")).await;
    done(home, &["library", "scan", "--wait"]);
    host
}

/// Null if the song is not found.
fn id(home: &Home, title: &str) -> Value {
    home.jam(&["search", title, "--type=song"])["id"].clone()
}

#[tokio::test]
async fn ids_and_restrictions_survive_a_rename_a_split_and_a_merge() {
    let (ann, kid) = (Home::new("ann"), Home::new("kid"));
    put(&ann, "Open/tide", 1);
    put(&ann, "Private/a/diary", 2);
    put(&ann, "Private/b/letter", 3);
    let running = host(&ann, &["Open", "Private"]).await;
    fs::write(kid.path("password"), "correct horse").expect("a file");
    let invite = done(&ann, &["people", "invite"]);
    done(&kid, &["register", "kid", "--password-file=password", "--invite", text(&invite["link"])]);
    done(&ann, &["library", "source", "Private", "--restrict", "ann"]);
    let ids = |home| ["tide", "diary", "letter"].map(|title| id(home, title));
    let before = ids(&ann);
    let check = |songs: u32, sources: usize| {
        assert_eq!(ids(&ann), before);
        assert_eq!(ids(&kid), [before[0].clone(), Value::Null, Value::Null]);
        assert_eq!(done(&kid, &["library", "status"])["items"], 1);
        let status = done(&ann, &["library", "status"]);
        assert_eq!(status["items"], songs, "{status}");
        assert_eq!(status["sources"].as_array().map(Vec::len), Some(sources), "{status}");
    };
    drop(running);

    rename(&ann, "Private", "Personal");
    put(&ann, "Personal/b/memo", 4);
    let running = host(&ann, &["Open", "Personal"]).await;
    check(4, 2);
    drop(running);

    let running = host(&ann, &["Open", "Personal/a", "Personal/b"]).await;
    check(4, 3);
    rename(&ann, "Personal", "Open/Personal");
    put(&ann, "Open/Personal/a/secret", 5);
    done(&ann, &["library", "scan", "--wait"]);
    check(5, 3);
    drop(running);

    let _running = host(&ann, &["Open"]).await;
    check(5, 1);
    let lift = ["library", "source", "Open", "--unrestrict-moved"];
    assert_eq!(kid.jam(&lift)["error"]["code"], "forbidden");
    done(&ann, &lift);
    assert_eq!(ids(&kid), before);
}

#[tokio::test]
async fn a_folder_that_returns_after_its_songs_followed_a_copy_is_still_restricted() {
    let ann = Home::new("ann");
    put(&ann, "Open/tide", 1);
    put(&ann, "Vault/memo", 2);
    put(&ann, "Private/diary", 3);
    let running = host(&ann, &["Open", "Vault", "Private"]).await;
    done(&ann, &["library", "source", "Private", "--restrict", "ann"]);
    drop(running);
    rename(&ann, "Private/diary.wav", "Vault/diary.wav");
    drop(host(&ann, &["Open", "Vault"]).await);
    put(&ann, "Open/diary", 3);
    drop(host(&ann, &["Open"]).await);

    let _running = host(&ann, &["Open", "Vault"]).await;
    for name in ["Open", "Vault"] {
        let source = done(&ann, &["library", "source", name]);
        let kept = serde_json::json!([{"source": "Private", "songs": 1}]);
        assert_eq!(source["moved"], kept, "{source}");
    }
}

#[tokio::test]
async fn a_dropped_folder_leaves_the_party_and_a_forgotten_one_returns_to_its_playlists() {
    let ann = Home::new("ann");
    put(&ann, "own/Songs/diary", 1);
    put(&ann, "own/Songs/letter", 2);
    put(&ann, "party/Songs/tide", 3);
    let running = host(&ann, &["own/Songs"]).await;
    done(&ann, &["add", "--find", "diary"]);
    done(&ann, &["playlist", "create", "Road", "diary"]);
    done(&ann, &["like", "letter"]);
    let before = id(&ann, "diary");
    drop(running);

    let (running, _) = ann.start(&mut ann.host(&["party/Songs", "--output=none"])).await;
    wait("the party's song", async || {
        let status = done(&ann, &["status"]).to_string();
        assert!(!status.contains("diary") && !status.contains("letter"), "{status}");
        status.contains("tide").then_some(())
    })
    .await;
    let forgot = &done(&ann, &["library", "source", "Songs", "--forget"])["forgot"];
    assert_eq!(forgot["dropped"], true);
    assert_eq!(forgot["used_by"], serde_json::json!({"playlists": 1, "entries": 1, "likes": 1}));
    let lists = || [done(&ann, &["playlist", "show", "Road"]), done(&ann, &["likes"])];
    for (row, title) in lists().map(|row| row.to_string()).iter().zip(["diary", "letter"]) {
        assert!(row.contains(title) && row.contains("missing"), "{row}");
    }
    assert_eq!(id(&ann, "diary"), Value::Null);
    drop(running);

    rename(&ann, "own/Songs", "Back");
    let _running = host(&ann, &["Back"]).await;
    assert_eq!(id(&ann, "diary"), before);
    assert!(lists().iter().all(|row| !row.to_string().contains("missing")));
}

/// A node whose four songs are liked, and so copied.
async fn with_copies(music: &Music) -> (Cluster, Jam) {
    (1..=4).for_each(|it| music.write(format!("{it}.wav"), &song(it, 6, "")));
    let mut cluster = Cluster::of_nodes(1, &["--renditions=none"]);
    cluster.set_flags(1, &[&music.flag()]);
    cluster.run(1);
    until(&cluster.address(1), |status| status.items == 4).await;
    let jam = Jam::at(&cluster, &[1]);
    for id in ["song-1", "song-2", "song-3", "song-4"] {
        jam.done(&["like", id, "--user=ann"]).await;
    }
    until(&cluster.address(1), |status| status.copied == 4).await;
    cluster.kill(1);
    music.write("3.wav", &song(3, 6, "TIT2=Retagged"));
    music.write("4.wav", &edited(song(4, 6, "")));
    (cluster, jam)
}

/// The copy of each song, by id.
fn copies(jam: &Jam) -> BTreeMap<String, String> {
    let songs = jam.lines(&["songs"]);
    songs.iter().map(|it| (text(&it["id"]).into(), text(&it["track"]).into())).collect()
}

#[tokio::test]
async fn a_copy_that_differs_from_a_moved_file_is_set_aside() {
    let music = Music::new();
    let (mut cluster, jam) = with_copies(&music).await;
    cluster.set_flags(1, &[&format!("--music=Musik={}", music.root().display())]);
    cluster.run(1);
    let address = cluster.address(1);
    until(&address, |it| it.copied == 4 && it.sources.iter().all(|it| it.set_aside == 1)).await;
    jam.done(&["library", "source", "Musik", "--restore"]).await;
    scan(&address).await;
    let files = [1, 2, 3].map(|it| song(it, 6, "")).into_iter();
    let files = files.chain([edited(song(4, 6, "")), song(4, 6, "")]);
    let hashes: Vec<_> = files.map(|file| blake3::hash(&file).to_string()).collect();
    assert_eq!(Vec::from_iter(copies(&jam).into_values()), hashes);
}

#[tokio::test]
async fn a_playlist_plays_on_without_the_songs_of_a_dropped_folder() {
    let ann = Home::new("ann");
    put(&ann, "Own/diary", 1);
    put(&ann, "Party/tide", 2);
    let running = host(&ann, &["Own", "Party"]).await;
    let road = done(&ann, &["playlist", "create", "Road", "diary"]);
    done(&ann, &["playlist", "add", "Road", "tide"]);
    done(&ann, &["play", text(&road["id"])]);
    done(&ann, &["repeat", "all"]);
    drop(running);

    let _running = host(&ann, &["Party"]).await;
    let queue = Ran::of(ann.command().args(["queue", "--all"])).stdout;
    assert!(
        queue.contains("Road") && queue.contains("tide") && !queue.contains("diary"),
        "{queue}"
    );
}
