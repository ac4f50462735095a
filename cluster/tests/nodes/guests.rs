//! The access of guests and joined machines to a real `jam host`, and how dates affect access,
//! history and reports.

use std::fs;

use jam_proto::time::Flicks;
use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_proto::wire::v1::{PlayBatch, ReportedPlay};
use serde_json::{Value, json};

use crate::cluster::wait;
use crate::hosting::host::{Home, TUNES, text};
use crate::jam::{Jam, Ran};
use crate::playlists::stage::Stage;

/// 2020-01-01 02:00 UTC, which is the evening before in California.
const NEW_YEAR_UNIX: i64 = 1_577_844_000;

fn enter(guest: &Home, party: &Value) -> Value {
    guest.jam(&["join", text(&party["link"]), "--output=none", "--for=0.1"])
}

#[tokio::test]
async fn a_guest_gets_a_restricted_source_once_it_is_opened_and_never_the_earlier_history() {
    let (ann, sam) = (Home::new("ann"), Home::new("sam"));
    let (_host, party) = ann.start(&mut ann.host(&["Music", "--output=none"])).await;
    let queued = |home: &Home| home.jam(&["status"])["queue"].as_array().map(Vec::len);
    wait("the shuffle", async || queued(&ann).filter(|songs| *songs >= 2)).await;
    ann.jam(&["skip"]);
    ann.jam(&["library", "source", "Music", "--restrict", "ann"]);
    enter(&sam, &party);
    wait("an empty queue", async || queued(&sam).filter(|songs| *songs == 0)).await;
    let history = |home: &Home| home.jam(&["history"]).to_string().contains("title");
    assert_eq!([history(&ann), history(&sam)], [true, false]);
    assert_eq!(sam.jam(&["songs"])["title"], Value::Null);
    assert_eq!(ann.jam(&["add", "--item=library"])["error"]["code"], "restricted");

    ann.jam(&["room", "open-sources", "Music"]);
    assert_eq!(ann.jam(&["room"])["settings"]["open-sources"], "Music");
    assert!(sam.jam(&["songs"])["title"].is_string());
    wait("the shuffle to go on", async || queued(&sam).filter(|songs| *songs > 0)).await;
    ann.jam(&["room", "open-sources", "none"]);
    assert_eq!(sam.jam(&["songs"])["title"], Value::Null);
}

#[tokio::test]
async fn a_late_date_refuses_a_guest_until_it_is_corrected_or_they_follow_a_new_link() {
    let [ann, sam, tom] = ["ann", "sam", "tom"].map(Home::new);
    let command = || ann.host(&["Music", "--output=none"]);
    let (host, party) = ann.start(&mut command()).await;
    enter(&sam, &party);
    enter(&tom, &party);
    let person = tom.jam(&["whoami"])["person"].clone();
    drop(host);

    let late = [
        ("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1"),
        ("FAKETIME", "+200d"),
        ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ("FAKETIME_FORCE_MONOTONIC_FIX", "0"),
    ];
    let (host, later) = ann.start(command().envs(late)).await;
    assert_eq!(sam.jam(&["status"])["error"]["code"], "invite_void");
    enter(&tom, &later);
    assert_eq!(tom.jam(&["status"])["room"], party["room"]);
    assert_eq!(tom.jam(&["whoami"])["person"], person);
    drop(host);

    let _host = ann.start(&mut command()).await;
    assert_eq!(sam.jam(&["status"])["room"], party["room"]);
}

#[tokio::test]
async fn a_token_names_the_party_and_a_removal_revokes_its_access() {
    let [ann, bob, sam] = ["ann", "bob", "sam"].map(Home::new);
    let (_host, party) = ann.start(&mut ann.host(&["Music", "--output=none"])).await;
    ann.jam(&["create", "Study"]);
    ann.jam(&["invite", "--uses=1000", "--for=60d"]);
    let join = || {
        let invite = ann.jam(&["cluster", "invite"]);
        assert_eq!(invite["room"], party["room"]);
        bob.host(&["--output=none", "--join", text(&invite["token"])])
    };
    let (friend, joined) = bob.start(&mut join()).await;
    assert_eq!(joined["room"], party["room"]);
    let account = bob.jam(&["whoami"])["person"].clone();

    assert_eq!(ann.jam(&["cluster", "remove", "2"])["node"], 2);
    drop(friend);
    let link = text(&joined["link"]).replace(text(&joined["servers"]), text(&party["servers"]));
    assert_eq!(enter(&sam, &json!({"link": link}))["error"]["code"], "invite_void");
    let log_in = || {
        bob.jam(&[
            "login",
            "bob",
            "--password-file=data/password",
            "--servers",
            text(&party["servers"]),
        ])
    };
    assert_eq!(log_in()["error"]["code"], "wrong_password");

    let (_friend, again) = bob.start(&mut join()).await;
    assert_eq!(again["room"], party["room"]);
    assert_eq!(log_in(), json!({"person": account, "name": "bob", "kind": "operator"}));
}

async fn record_play(stage: &Stage, id: &str) {
    let plays = vec![ReportedPlay { id: id.to_owned(), at_unix: NEW_YEAR_UNIX, heard_ms: 0 }];
    let batch = PlayBatch { sender: id.to_owned(), number: 1, plays, user: "ann".into() };
    let mut node = OfflineClient::new(stage.cluster.channel(1));
    node.record(batch).await.expect("it is recorded");
}

#[tokio::test]
async fn reports_take_a_time_zone_and_leave_out_private_episodes() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    record_play(&stage, "song-1").await;
    let book = ann.each("id", &format!("podcast add {TUNES}/slow-tide.opus")).remove(0);
    record_play(&stage, &book).await;
    assert_eq!(ann.all("recent").len(), 2);
    assert_eq!(ann.each("id", "report plays"), ["song-1"]);
    assert_eq!(ann.each("amount", "report plays --pool 100"), ["100.00"]);

    for (words, expected) in [
        ("recent", "2019-12-31 18:00 PST"),
        ("report plays --from 2019-12-31 --to 2019-12-31", "2019-12-31 18:00 PST"),
        ("report plays --to 2019", "Until 2019-12-31 23:59 PST\n"),
        (
            "stats --from 2019-12 --to 2019",
            "From 2019-12-01 00:00 PST to 2019-12-31 23:59 PST: 2 plays",
        ),
        ("report plays --from 2020 --json", "song-1"),
        ("report plays --from 2020 --csv", "2020-01-01T02:00:00Z"),
        ("report plays --from 2020 --pool 100", "Since 2020-01-01 00:00 UTC\n"),
        ("report plays --csv", "2020-01-01T02:00:00Z"),
        ("report plays --csv --to 2019 --time-zone local", "2019-12-31T18:00:00-08:00"),
        ("report plays --time-zone UTC", "2020-01-01 02:00 UTC"),
    ] {
        let ran = Ran::of(ann.with_words(words, Jam::command).env("TZ", "PST8"));
        assert!(ran.stdout.contains(expected), "{words}: {ran:?}");
    }
}

#[tokio::test]
async fn old_plays_are_aggregated_only_after_a_month_of_running() {
    let mut stage = Stage::start(&[]).await;
    let (ann, file) = (stage.person("ann"), stage.cluster.data(1).join("old-plays.json"));
    record_play(&stage, "song-1").await;
    stage.cluster.kill(1);
    stage.cluster.run(1);
    let read = async || serde_json::from_slice::<Value>(&fs::read(&file).ok()?).ok();
    let mut noticed = wait("the node to notice the play", read).await;
    assert_eq!(ann.each("id", "recent"), ["song-1"]);

    stage.cluster.kill(1);
    let aged = noticed["aged"].as_i64().expect("a time");
    noticed["aged"] = json!(aged - Flicks::from_secs(31 * 24 * 3600).0);
    fs::write(&file, noticed.to_string()).expect("a file");
    stage.cluster.run(1);
    stage.cluster.wait_until_ready(1).await;
    wait("the monthly count", async || {
        (ann.last("report plays")["month"] == "2020-01").then_some(())
    })
    .await;
}
