//! Radios, similar songs and autoplay. A title is a genre, an artist and a number, as in `Jazz3-1`.

use std::collections::BTreeSet;
use std::fs;
use std::time::Duration;

use jam_proto::wire::v1::StartLiveRequest;
use jam_proto::wire::v1::live_client::LiveClient;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::calls::json_of;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::music::Music;
use crate::site::settled;
use crate::songs::sawtooth;

const SHORT_SECS: u32 = 2;
const LONG_SECS: u32 = 60;
const DAY_SECS: u64 = 24 * 3600;

/// Three genres with eight artists of two songs each, and the room of `host`.
struct Party {
    host: Jam,
    room: String,
    cluster: Cluster,
    music: Music,
}

impl Party {
    async fn start(size: usize, secs: u32) -> Self {
        let music = Music::new();
        for genre in ["Jazz", "Metal", "Polka"] {
            for number in 0..16 {
                let artist = format!("{genre}{}", number / 2);
                let title = format!("{artist}-{}", number % 2);
                music.write(format!("{title}.wav"), &sawtooth([&title, &artist, genre], secs, 32));
            }
        }

        // Mixes change at midnight, so the day has just begun.
        let mut cluster = Cluster::of_nodes(size, &["--renditions=none", &music.flag()]);
        cluster.set_date(cluster.date() as u64 / DAY_SECS * DAY_SECS);
        cluster.run_all();
        cluster.wait_for_level().await;

        let host = Jam::at(&cluster, &cluster.up());
        wait("the scan", async || (host.lines("songs").await.len() == 48).then_some(())).await;
        let room = text(&host.done("create Party").await, "room").to_owned();
        Self { host, room, cluster, music }
    }

    fn person(&self, name: &str) -> Jam {
        Jam::at(&self.cluster, &self.cluster.up()).named(name)
    }

    async fn id(&self, title: &str) -> String {
        let songs = self.host.rows("songs").await;
        text(songs.iter().find(|song| song["title"] == title).expect(title), "id").to_owned()
    }

    /// Waits until the queue has at least so many entries.
    async fn queue_of(&self, entries: usize) -> Vec<Value> {
        wait(&format!("{entries} entries"), async || {
            Some(self.host.rows("queue").await).filter(|queue| queue.len() >= entries)
        })
        .await
    }
}

fn column<'a>(rows: &'a [Value], field: &str) -> Vec<&'a str> {
    rows.iter().map(|row| row[field].as_str().unwrap_or_default()).collect()
}

fn are_distinct(texts: &[&str]) -> bool {
    BTreeSet::from_iter(texts).len() == texts.len()
}

fn count_of(rows: &[Value], genre: &str) -> usize {
    column(rows, "title").iter().filter(|title| title.starts_with(genre)).count()
}

#[tokio::test(start_paused = true)]
async fn a_radio_plays_on_from_its_seed_until_it_is_replaced_or_stopped() {
    let party = Party::start(1, LONG_SECS).await;
    let Party { host, room, .. } = &party;
    let seed = party.id("Jazz0-0").await;
    assert_eq!(host.column("title", &format!("radio {seed}")).await, ["Jazz0-0"]);
    let queue = party.queue_of(6).await;
    assert!(count_of(&queue, "Jazz") == 6 && are_distinct(&column(&queue, "title")), "{queue:?}");
    assert_eq!(host.row("status").await["playing"], true);

    host.all(&[&format!("add --item {}", party.id("Polka0-0").await), "radio metal2"]).await;
    let queue = party.queue_of(6).await;
    assert_eq!(column(&queue, "artist")[..3], ["Jazz0", "Polka0", "Metal2"]);
    assert_eq!(count_of(&queue, "Metal"), 4);

    host.text("room visitors guest").await;
    let ann = party.person("ann");
    assert_eq!(ann.refusal(&format!("radio {room} polka1")).await.0, "not_allowed");
    assert_eq!(ann.refusal(&format!("room {room} autoplay on")).await.0, "not_allowed");
    host.text("library stop").await;
    assert_eq!(host.column("title", "queue").await, ["Jazz0-0", "Polka0-0"]);

    let list = host.row(&format!("playlist create Own {}", party.id("Polka7-0").await)).await;
    host.text(&format!("radio {} --now", text(&list, "id"))).await;
    assert_eq!(count_of(&party.queue_of(6).await, "Polka"), 6);
}

#[tokio::test(start_paused = true)]
async fn undoing_a_radio_returns_to_the_list_that_it_replaced() {
    for now in [false, true] {
        let party = Party::start(1, LONG_SECS).await;
        let Party { host, room, cluster, .. } = &party;
        let call = async |method: &str, user: &str, mut request: Value| {
            request["room"] = json!(room);
            request["user"] = json!(user);
            let target = format!("POST /web/api/{method}");
            cluster.http(1, &target, "", &request.to_string()).await
        };
        let mut ids = Vec::new();
        for title in ["Polka0-0", "Polka1-0", "Polka2-0"] {
            ids.push(party.id(title).await);
        }
        call("Library/Queue", "host", json!({"ids": ids, "when": "now"})).await;
        let before = party.queue_of(3).await;

        let seed = party.id("Jazz0-0").await;
        let started = json_of(&call("Radio/Start", "host", json!({"id": seed, "now": now})).await);
        assert_eq!(started["can_undo"], true, "{started}");
        assert!(count_of(&party.queue_of(6).await, "Jazz") >= 5);

        let undo = json!({"action": "undo_list", "undoes": started["revision"]});
        let refusal = call("Order/Edit", "ann", undo.clone()).await;
        assert!(refusal.contains("no list of yours"), "{refusal}");

        let undone = call("Order/Edit", "host", undo).await;
        assert!(host.row("status").await["radio"].is_null(), "{undone}");
        wait("the list", async || {
            let queue = host.rows("queue").await;
            (column(&queue, "title") == column(&before, "title")).then_some(())
        })
        .await;
    }
}

#[tokio::test(start_paused = true)]
async fn songs_without_tags_become_similar_by_their_sound() {
    let party = Party::start(1, SHORT_SECS).await;
    let host = &party.host;
    let songs = [("Low", 100), ("High", 4), ("Deep", 96), ("Shrill", 5)];
    for (title, period) in songs {
        party.music.write(format!("{title}.wav"), &sawtooth([title, "", ""], 20, period));
    }
    host.text("library scan --wait").await;
    let similar = format!("similar {} --limit 1", party.id("Low").await);
    assert_eq!(host.rows(&similar).await, Vec::<Value>::new());

    for (title, _) in songs {
        host.text(&format!("add --item {}", party.id(title).await)).await;
    }
    wait("the analysis", async || (host.column("title", &similar).await == ["Deep"]).then_some(()))
        .await;
    assert_eq!(host.row(&similar).await["reason"], "Similar tempo and sound");
}

#[tokio::test(start_paused = true)]
async fn a_song_that_a_list_has_queued_is_analyzed_once_it_is_the_current_one() {
    let party = Party::start(1, SHORT_SECS).await;
    let host = &party.host;
    for (title, genre, period) in [("Low", "", 100), ("Bright", "Drone", 4), ("Deep", "Drone", 96)]
    {
        party.music.write(format!("{title}.wav"), &sawtooth([title, "", genre], 20, period));
    }
    host.text("library scan --wait").await;
    let low = party.id("Low").await;
    let similar = format!("similar {low} --limit 1");

    // The genre is the list, and the other song is a request.
    host.all(&["play --find Drone", "pause", &format!("add --item {low}")]).await;
    assert_eq!(column(&party.queue_of(3).await, "title"), ["Bright", "Low", "Deep"]);
    sleep(Duration::from_secs(60)).await;
    assert_eq!(host.rows(&similar).await, Vec::<Value>::new());

    host.all(&["skip", "skip"]).await;
    wait("the analysis", async || (host.column("title", &similar).await == ["Deep"]).then_some(()))
        .await;
    assert_eq!(host.row(&similar).await["reason"], "Similar tempo and sound");
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn autoplay_takes_turns_among_the_people_who_are_present() {
    let party = Party::start(1, SHORT_SECS).await;
    let host = &party.host;
    let [ann, bob, absent] = ["ann", "bob", "absent"].map(|name| party.person(name));
    for (person, title) in [(&ann, "Jazz0-0"), (&bob, "Metal0-0"), (&absent, "Polka0-0")] {
        person.text(&format!("like {}", party.id(title).await)).await;
    }
    let _listeners = [&ann, &bob].map(|person| person.listen(&party.room));
    wait("both listeners", async || host.row("status").await["listeners"].get(1).cloned()).await;

    assert_eq!(host.row("room").await["settings"]["autoplay"], "off");
    host.all(&["room autoplay on", "play"]).await;
    let queue = party.queue_of(8).await;
    let titles = column(&queue, "title");
    let is_round = |two: &[Value]| count_of(two, "Jazz") == 1 && count_of(two, "Metal") == 1;
    assert!(queue.windows(2).all(is_round) && are_distinct(&titles), "{titles:?}");
    assert!(column(&queue, "artist").windows(4).all(are_distinct), "{titles:?}");
    for reason in column(&queue, "reason") {
        let is_discreet = ["ann", "bob", "0-0"].iter().all(|name| !reason.contains(name));
        assert!(!reason.is_empty() && is_discreet, "{reason}");
    }
}

#[tokio::test(start_paused = true)]
async fn requested_songs_play_before_autoplay_also_with_fair_turns() {
    let party = Party::start(1, LONG_SECS).await;
    let host = &party.host;
    let add = format!("add --item {}", party.id("Jazz0-0").await);
    let upload = format!("add '{}'", party.music.path("Polka0-0.wav").display());
    let adders = async || host.column("added_by", "queue").await.join(" ");
    host.all(&["room autoplay on", &add]).await;

    for fair in ["off", "on"] {
        host.text(&format!("room fair-turns {fair}")).await;
        party.queue_of(3).await;
        host.all(&[&add, &upload]).await;
        assert_eq!(adders().await, "host host host autoplay autoplay");
        assert_eq!(host.rows("queue").await[4].get("turn"), None);
        host.text("shuffle").await;
        assert_eq!(adders().await, "host host host autoplay autoplay");
        host.text(&add).await;
        assert_eq!(adders().await, "host host host host");
        host.text("clear").await;
    }

    let removed = party.queue_of(3).await.remove(2);
    host.text(&format!("remove {}", removed["entry"])).await;
    assert!(party.queue_of(3).await.iter().all(|entry| entry["title"] != removed["title"]));
    host.text("room autoplay off").await;
    assert_eq!(adders().await, "host");
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_new_leader_continues_autoplay_without_a_gap_and_has_the_same_mixes() {
    let mut party = Party::start(3, SHORT_SECS).await;
    let ann = party.person("ann");
    let mixes = ann.column("id", "mix").await;
    ann.text(&format!("like {}", party.id("Polka0-0").await)).await;
    party.host.all(&["room autoplay on", "play"]).await;
    let listener = ann.listen(&format!("{} --trace ~/trace --for 35", party.room));
    let last = party.queue_of(11).await[10]["entry"].as_u64().expect("an entry");
    party.host.expect_listeners(1, "playing").await;
    let began_ms = first_start_ms(&party.host).await;

    let (leader, _) = party.cluster.leader().await;
    party.cluster.kill(leader);
    let is_new = |entry: &Value| entry["entry"].as_u64() > Some(last + 2);
    let queue = wait("new picks", async || {
        Some(party.host.rows("queue").await).filter(|queue| queue.iter().any(is_new))
    })
    .await;
    assert!(queue.len() <= 11 && are_distinct(&column(&queue, "title")), "{queue:?}");
    assert_eq!(ann.column("id", "mix").await, mixes);

    assert_eq!(listener.wait().await, 0);
    let trace = fs::read_to_string(ann.path("trace")).expect("a trace");
    let trace = trace.lines().map(|line| serde_json::from_str::<Value>(line).expect(line));
    let heard = Vec::from_iter(trace.skip_while(|line| line["state"] != "playing"));
    let is_gap = |line: &&Value| line["state"] == "ended" || line["state"] == "starved";
    assert!(heard.iter().any(is_new), "the listener has reached a new pick");
    assert_eq!(heard.iter().find(is_gap), None);

    let gap_ms = first_start_ms(&party.host).await - began_ms;
    assert!(gap_ms.abs() <= 1, "the timeline has a gap of {gap_ms} ms");
}

/// When the first song began, if all have followed each other without a gap.
async fn first_start_ms(host: &Jam) -> i64 {
    // If a song ends before a pick takes effect, a status shows that later moment.
    wait("two statuses that agree", async || {
        let first_ms = implied_start_ms(host).await;
        let second_ms = implied_start_ms(host).await;
        (first_ms.abs_diff(second_ms) <= 1).then_some(second_ms)
    })
    .await
}

async fn implied_start_ms(host: &Jam) -> i64 {
    let status = host.row("status").await;
    let number = |field: &str| status[field].as_i64().expect(field);
    let frames = (number("entry") - 1) * number("frames") + number("frame");
    (number("shared_time_ns") - frames * 1_000_000_000 / number("sample_rate")) / 1_000_000
}

#[tokio::test(start_paused = true)]
async fn the_history_tells_the_songs_of_a_list_from_requests() {
    let party = Party::start(1, 20).await;
    let host = &party.host;
    let songs = [party.id("Jazz0-0").await, party.id("Jazz0-1").await].join(" ");
    let list = host.row(&format!("playlist create Evening {songs}")).await;
    host.text(&format!("add --now --item {}", text(&list, "id"))).await;
    host.text(&format!("add --item {}", party.id("Polka0-0").await)).await;

    // No event follows the ends of these songs.
    sleep(Duration::from_secs(45)).await;
    for command in ["status", "skip"] {
        host.text(command).await;
        let played = host.rows("history").await;
        assert_eq!(column(&played, "title")[..2], ["Jazz0-0", "Polka0-0"]);
        assert_eq!(column(&played, "list")[..2], ["Evening", ""]);
        assert_eq!(column(&played, "added_by")[..2], ["host", "host"]);
        assert!(played[0]["requested"] == false && played[1]["requested"] == true, "{played:?}");

        let shown = host.text("history").await;
        let lines: Vec<&str> = shown.lines().collect();
        assert!(
            lines[0].ends_with("from Evening") && lines[1].ends_with("added by host"),
            "{shown}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_radio_says_that_it_waits_for_live_sound() {
    let party = Party::start(1, LONG_SECS).await;
    let radio = format!("radio {}", party.id("Jazz0-0").await);
    let shown = party.host.typed(&radio).await;
    assert!(shown.contains("Jazz0-0") && !shown.contains("live sound"), "{shown}");

    let asked = StartLiveRequest {
        room: party.room.clone(),
        kind: "pipe".to_owned(),
        name: "Turntable".to_owned(),
        delay_ms: 2500,
        user: "host".to_owned(),
        request: "01".to_owned(),
        ..StartLiveRequest::default()
    };
    let node = LiveClient::new(party.cluster.channel(1));
    settled(async || node.clone().start(asked.clone()).await).await.expect("a stream");
    party.host.expect_shown(&radio, "plays after the live sound, Turntable").await;
}
