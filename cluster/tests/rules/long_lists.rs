//! The commands of the queue, on lists that are much longer than what is copied ahead.

use std::collections::BTreeSet;
use std::fs;

use jam_testkit::collection::Collection;
use tempfile::TempDir;

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};

/// Ann's room, paused at the first song of an album of an hour from the test collection.
struct Party {
    ann: Jam,
    /// The titles of the album.
    album: Vec<String>,
    cluster: Cluster,
    _folder: TempDir,
}

impl Party {
    async fn start() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        let collection = Collection::write(folder.path()).expect("the test collection");
        let music = format!("--music={}", collection.music.display());
        let album = collection.albums.into_iter().find(|album| album.title == "Blue Hour");
        let album = album.expect("the album").titles;

        let cluster = Cluster::start(1, &["--renditions=none", &music]).await;
        let ann = Jam::at(&cluster, &[1]).named("ann");
        ann.claim(&cluster).await;
        ann.all(&["library scan --wait", "create Party"]).await;
        ann.expect_shown("play blue hour", "13 more to follow from Blue Hour").await;
        ann.text("pause").await;
        Self { ann, album, cluster, _folder: folder }
    }

    /// A field of each song that is yet to play.
    async fn column(&self, field: &str) -> Vec<String> {
        self.ann.column(field, "queue --all").await
    }

    async fn titles(&self) -> Vec<String> {
        self.column("title").await
    }
}

#[tokio::test(start_paused = true)]
async fn every_command_covers_the_whole_list() {
    let party = Party::start().await;
    let ann = &party.ann;
    let mut album = party.album.clone();
    expect_whole_album_shown(&party).await;
    shuffle_clear_and_undo(&party).await;

    let rows = party.column("row").await;
    ann.expect_shown(&format!("remove {}", rows[13]), &album.remove(13)).await;
    ann.text(&format!("move {} --after {}", rows[1], rows[11])).await;
    album[1..=11].rotate_left(1);
    assert_eq!(party.titles().await, album);
    ann.text("playlist save Later").await;
    assert_eq!(ann.column("title", "playlist show Later").await, album);
    fs::write(ann.path("all.m3u8"), ann.text("export").await).expect("a file");
    ann.text(&format!("play {}", rows[12])).await;
    assert_eq!(party.titles().await, album[12..]);

    ann.expect_shown("add --all --shuffle --now", "replaces Blue Hour").await;
    ann.text("radio stop").await;
    let library = party.titles().await;
    assert_eq!(library.len(), ann.rows("songs").await.len());
    assert_eq!(BTreeSet::from_iter(&library).len(), library.len());
    assert_eq!(ann.column("title", "export").await, library);
    ann.expect_shown("radio mara okonde", "replaces All songs").await;
    ann.expect_shown("radio stop", "stopped Mara Okonde radio").await;
    assert!(ann.row("status").await["radio"].is_null());

    ann.all(&["create Other", "add ~/all.m3u8"]).await;
    assert_eq!(party.titles().await, album);
}

async fn expect_whole_album_shown(party: &Party) {
    let ann = &party.ann;
    assert_eq!(party.titles().await, party.album);
    assert!(ann.rows("queue").await.len() < 12);
    for command in ["queue", "status", "queue --all"] {
        let shown = ann.typed(command).await;
        assert!(shown.contains("Next from Blue Hour (13 songs, shuffle off):"), "{shown}");
        assert!(!shown.contains("added by"), "{shown}");
        assert_eq!(shown.contains("more to follow"), command != "queue --all", "{shown}");
    }

    for pair in ann.rows("queue --all").await[1..].windows(2) {
        let ms = |at: usize, field: &str| pair[at][field].as_u64().expect("a time");
        assert_eq!(ms(0, "wait_ms") + ms(0, "length_ms"), ms(1, "wait_ms"));
    }
}

async fn shuffle_clear_and_undo(party: &Party) {
    let Party { ann, album, .. } = party;
    for _ in 0..2 {
        ann.expect_shown("shuffle", "shuffle is on: 13 songs").await;
    }
    let shuffled = party.titles().await;
    assert_ne!(shuffled, *album);

    ann.text("shuffle on").await;
    ann.expect_shown("clear", "removed 13 songs").await;
    assert_eq!(party.titles().await, album[..1]);
    ann.expect_shown("clear --undo", "Blue Hour").await;
    assert_eq!(party.titles().await, shuffled);
    ann.text("shuffle off").await;
    assert_eq!(party.titles().await, *album);
}

#[tokio::test(start_paused = true)]
async fn a_list_is_named_on_repeat_and_not_after_it_was_deleted() {
    let party = Party::start().await;
    let Party { ann, album, .. } = &party;
    let songs = party.column("id").await[..3].join(" ");
    ann.all(&[&format!("playlist create Short {songs}"), "playlist play Short"]).await;
    ann.all(&["repeat all", &format!("add --find {}", album[9])]).await;
    wait("the next round", async || (ann.rows("queue").await.len() > 4).then_some(())).await;
    let shown = ann.typed("queue").await;
    assert_eq!(shown.matches("added by").count(), 1, "{shown}");
    for command in ["queue", "status", "queue --all"] {
        ann.expect_shown(command, "Next from Short (2 songs, shuffle off):").await;
    }

    ann.all(&["repeat off", "clear", "playlist delete Short"]).await;
    let shown = ann.typed("clear --undo").await;
    assert!(shown.contains("restored") && !shown.contains("Short"), "{shown}");
}

#[tokio::test(start_paused = true)]
async fn guests_take_turns_upvote_and_take_an_album_back() {
    let party = Party::start().await;
    let Party { ann, album, cluster, .. } = &party;
    ann.all(&["room fair-turns on", "room waiting 10", "room guests-search on"]).await;
    let invite = ann.row("invite").await;
    let join = format!("join {} --headless --output none --for 0.1", text(&invite, "link"));
    let [sam, tom] = ["sam", "tom"].map(|name| Jam::at(cluster, &[1]).named(name));
    for guest in [&sam, &tom] {
        guest.text(&join).await;
    }

    sam.expect_shown("add mara okonde", "123 left out").await;
    tom.expect_shown(&format!("add {}", album[9]), "plays after 1 more song").await;
    tom.expect_shown("queue", "Requests (11 songs):").await;
    let rows = tom.rows("queue --all").await;
    assert_eq!(rows[3]["turn"]["why"], "round 2: after 1 of their songs");
    assert!(rows[12..].iter().all(|row| row["section"] == "list" && row["turn"].is_null()));

    let sams = &rows[1]["entry"];
    let toms = &rows[2]["entry"];
    assert_eq!(tom.refusal(&format!("upvote {toms}")).await.0, "invalid");
    assert_eq!(ann.row(&format!("upvote {toms}")).await["upvotes"], 1);
    assert_eq!(party.column("added_by").await[1..3], ["tom", "sam"]);
    sam.expect_shown("queue --all", "1 upvote").await;
    ann.text(&format!("upvote {toms} --undo")).await;
    assert_eq!(party.column("added_by").await[1..3], ["sam", "tom"]);

    sam.text("vote").await;
    sam.expect_shown("vote --undo", "withdrew your vote").await;
    assert!(ann.row("queue").await["votes"].is_null());
    assert_eq!(tom.refusal(&format!("remove --group {sams}")).await.0, "not_allowed");
    assert_eq!(sam.row(&format!("remove --group {sams}")).await["removed"], 10);
    assert_eq!(ann.row("status").await["upcoming"]["request"], 1);
}
