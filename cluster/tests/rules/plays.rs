//! How plays are credited to users, and how they appear in reports and exports.

use std::fs;
use std::time::Duration;

use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::{AddToPlaylistRequest, PlayBatch, ReportedPlay};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::music::song;
use crate::stage::Stage;

const TAGS: &str = "TIT2==1+1|TPE1=Ada|TCON=Noise|TSRC=DEA120600001|TPUB=Blue";
const SHARES: &str = "\u{feff}isrc;holder;share\r\nDEA120600001;Ada;75\r\nDEA120600001;Bo;25\r\n";

#[tokio::test(flavor = "local", start_paused = true)]
async fn plays_count_once_for_each_person_who_heard_them() {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let [desk, laptop, phone, bob, shy, muted] = ["ann", "laptop", "phone", "bob", "shy", "muted"]
        .map(|user| Jam::at(&cluster, &[1]).named(user));
    desk.claim(&cluster).await;
    laptop.done("login ann --device laptop --password-file ~/password").await;
    phone.done("login ann --device phone --password-file ~/password").await;
    shy.done("privacy history off").await;

    let room = text(&desk.done("create Party").await, "room").to_owned();
    fs::write(desk.path("noise.wav"), song(1, 60, TAGS)).expect("a song");
    for command in ["room access open", "add ~/noise.wav", "play"] {
        desk.done(command).await;
    }
    let players = [(&laptop, 100), (&bob, 100), (&shy, 100), (&muted, 0)]
        .map(|(jam, volume)| jam.listen(&format!("{room} --volume {volume} --for 38")));
    sleep(Duration::from_secs(12)).await;
    assert_eq!(desk.rows("friends").await, Vec::<Value>::new());
    desk.done("privacy listening-now on").await;
    assert_eq!(desk.row("friends").await["title"], "=1+1");

    // A play takes 30 s, which Ann hears only on both devices together.
    phone.done("here --headless --output virtual --for 24").await;
    for player in players {
        assert_eq!(player.wait().await, 0);
    }
    wait("two plays", async || {
        (bob.rows(&format!("recent {room}")).await.first()?["listeners"] == 2).then_some(())
    })
    .await;
    for (jam, plays) in [(&desk, 1), (&bob, 1), (&shy, 0), (&muted, 0)] {
        assert_eq!(jam.rows("recent").await.len(), plays);
    }

    expect_reports(&desk).await;
    assert!(bob.refusal(&format!("report plays {room}")).await.1.contains("owner"));

    assert_eq!(bob.row("me export").await["plays"][0]["title"], "=1+1");
    bob.done("me delete --yes").await;
    assert_eq!(bob.row("me export").await["plays"], json!([]));
    assert_eq!(desk.row("report plays Party").await["listeners"], 2);
}

/// Checks the reports of one play with two listeners.
async fn expect_reports(owner: &Jam) {
    assert_eq!(owner.rows("stats --from 1h").await[2]["title"], "Noise");
    assert_eq!(owner.rows("stats --to 2020").await, Vec::<Value>::new());
    let table = owner.text("report plays --csv").await;
    assert!(table.contains(",Party,'=1+1,Ada,,DEA120600001,Blue,"), "{table}");
    assert_eq!(owner.row("report plays --pool 10.01").await["cents"], 1001);

    fs::write(owner.path("shares.csv"), SHARES).expect("a file");
    let rules = "--daily-cap=1 --per-listener --shares=~/shares.csv";
    let paid = owner.text(&format!("report plays --csv --pool=10.01 {rules}")).await;
    assert!(paid.contains("holder,plays,left_out,amount\nAda,2,0,7.51\nBo,2,0,2.50"), "{paid}");
}

#[tokio::test(start_paused = true)]
async fn a_report_has_the_offline_plays_of_others_only_from_the_setting_on() {
    let stage = Stage::start(&[]).await;
    stage.cluster.wait_for_level().await;
    let [ann, bob] = ["ann", "bob"].map(|name| stage.person(name));
    let song = ann.column("id", "search zebra --type song").await.remove(0);
    let bob_hears = async |number: u64, at_unix: i64| {
        let plays = vec![ReportedPlay { id: song.clone(), at_unix, heard_ms: 0 }];
        let batch = PlayBatch { sender: "phone".into(), number, plays, user: "bob".into() };
        OfflineClient::new(stage.cluster.channel(1)).record(batch).await.expect("it is recorded");
    };

    let earlier_unix = stage.cluster.date() - 600;
    bob_hears(1, earlier_unix).await;
    assert_eq!(ann.rows("report plays").await, Vec::<Value>::new());
    assert_eq!(bob.row("privacy").await["private_plays_reported"], false);

    ann.done("cluster settings report-private-plays on").await;
    assert_eq!(bob.row("privacy").await["private_plays_reported"], true);
    sleep(Duration::from_secs(10)).await;
    bob_hears(2, earlier_unix + 300).await;
    bob_hears(3, stage.cluster.date()).await;
    assert_eq!(bob.rows("recent").await.len(), 3);
    assert_eq!(ann.row("report plays").await["listeners"], 1);
}

fn numbers(list: &Value, field: &str) -> Vec<i64> {
    list.as_array().expect("a list").iter().map(|row| row[field].as_i64().expect(field)).collect()
}

#[tokio::test(start_paused = true)]
async fn a_data_export_has_long_lists_whole_and_only_the_callers_own() {
    let stage = Stage::start(&[]).await;
    let [ann, bob] = ["ann", "bob"].map(|name| stage.person(name));
    let song = ann.column("id", "search zebra --type song").await.remove(0);
    let add = AddToPlaylistRequest {
        playlist: ann.column("id", "playlist create Long").await.remove(0),
        ids: vec![song.clone(); 3_000],
        user: "ann".into(),
        ..Default::default()
    };
    PlaylistsClient::new(stage.cluster.channel(1)).add(add).await.expect("they are added");
    ann.done("playlist create \"Empty\"]}").await;
    bob.done("playlist create His zebra").await;
    let link = bob.text("playlist share his link").await;
    ann.done(&format!("playlist follow {link}")).await;

    let now = stage.cluster.date();
    let times = Vec::from_iter((1..=10_100).rev().map(|back| now - back * 100));
    let mut offline = OfflineClient::new(stage.cluster.channel(1));
    for (number, times) in (1..).zip(times.chunks(100)) {
        let play = |at: &i64| ReportedPlay { id: song.clone(), at_unix: *at, heard_ms: 60_000 };
        let plays = times.iter().map(play).collect();
        let batch = PlayBatch { sender: "phone".into(), number, plays, user: "ann".into() };
        offline.record(batch).await.expect("they are recorded");
    }

    let hers = ann.row("me export").await;
    assert_eq!(numbers(&hers["plays"], "played_unix"), times);
    assert_eq!(numbers(&hers["playlists"], "songs"), [0, 3_000]);
    assert_eq!(numbers(&hers["playlists"][1]["entries"], "entry"), Vec::from_iter(1..=3_000));
    assert_eq!(hers["follows"][0]["title"], "His");

    let his = bob.row("me export").await;
    assert_eq!(numbers(&his["playlists"], "songs"), [1]);
    assert!(numbers(&his["plays"], "played_unix").is_empty());
}
