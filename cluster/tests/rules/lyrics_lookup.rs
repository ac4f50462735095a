//! Missing lyrics are looked up once, and only while an operator has turned that on.

mod lrclib;

use std::fs;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use self::lrclib::{Fault, Lrclib, RETRY_AFTER_SECS, Record};
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::music::{Music, song};
use crate::network::address;

/// The machine of the service.
const MACHINE: usize = 9;
const SONG_SECS: u32 = 30;
const ALBUM: &str = "Ebb & Flöd";
/// The service has Dusk on this album, Dawn on another, and Noon in a longer version.
const TITLES: [&str; 4] = ["Dusk", "Dawn", "Noon", "Skit"];
/// Any lookup that is due has been made after this time.
const SETTLED: Duration = Duration::from_secs(30);

/// A cluster with a music folder and an empty room, and the service beside it.
struct Home {
    music: Music,
    jam: Jam,
    service: Lrclib,
    cluster: Cluster,
}

fn tagged(sound: u32, title: &str) -> Vec<u8> {
    song(sound, SONG_SECS, &format!("TIT2={title}|TPE1=Owls|TALB={ALBUM}"))
}

fn turn_on() -> String {
    format!("library lyrics on --lrclib-url http://{}/api/", address(MACHINE))
}

impl Home {
    async fn start(size: usize, flags: &[&str]) -> Self {
        let music = Music::new();
        for (sound, title) in (1..).zip(TITLES) {
            music.write(format!("{title}.wav"), &tagged(sound, title));
        }
        let allow = format!("--allow-fetch={}", address(MACHINE));
        let flags = [&["--renditions=none", &allow], flags].concat();
        let cluster = Cluster::start_with_first(size, &flags, &[&music.flag()]).await;

        let records = vec![
            Record { title: "Dusk", album: ALBUM, secs: SONG_SECS + 1, line: "the light goes" },
            Record { title: "Dawn", album: "Hits", secs: SONG_SECS, line: "the light comes" },
            Record { title: "Noon", album: ALBUM, secs: SONG_SECS + 9, line: "out of step" },
        ];
        let service = Lrclib::start(cluster.listen_as(MACHINE).await, records);

        let jam = Jam::at(&cluster, &cluster.up());
        wait("the songs", async || (jam.lines("songs").await.len() == TITLES.len()).then_some(()))
            .await;
        jam.done("create Kitchen").await;
        Self { music, jam, service, cluster }
    }

    async fn turned_on(size: usize) -> Self {
        let home = Self::start(size, &[]).await;
        home.jam.done(&turn_on()).await;
        home
    }

    /// Queues a song in the room, which is then paused. Returns its id.
    async fn queue(&self, title: &str) -> String {
        let rows = self.jam.rows("songs").await;
        let id = text(rows.iter().find(|row| row["title"] == title).expect(title), "id");
        self.jam.done(&format!("add --item {id}")).await;
        self.jam.done("pause").await;
        id.to_owned()
    }

    /// A song's lyrics, once no lookup is pending. An empty id is the current song.
    async fn lyrics(&self, id: &str) -> Value {
        wait("the end of the lookup", async || {
            let shown = self.jam.lines(&format!("lyrics {id}")).await.pop()?;
            (shown["pending"] == false).then_some(shown)
        })
        .await
    }

    /// The first line of [`Self::lyrics`], or an empty text.
    async fn line(&self, id: &str) -> String {
        self.lyrics(id).await["lines"][0]["text"].as_str().unwrap_or_default().to_owned()
    }

    async fn wait_for_requests(&self, count: usize) {
        wait("a request", async || (self.service.titles().len() >= count).then_some(())).await;
    }

    async fn expect_asked(&self, titles: &[&str]) {
        sleep(SETTLED).await;
        assert_eq!(self.service.titles(), titles);
    }
}

#[tokio::test(start_paused = true)]
async fn only_queued_songs_are_looked_up_and_only_while_the_switch_is_on() {
    let home = Home::start(1, &[]).await;
    assert_eq!(home.jam.done("library lyrics").await["enabled"], false);
    assert!(home.jam.text("library lyrics").await.contains("the title, artist, album and length"));
    home.jam.done(&turn_on()).await;
    home.jam.done("library lyrics off").await;
    let dusk = home.queue("Dusk").await;
    assert_eq!(home.line(&dusk).await, "");
    home.expect_asked(&[]).await;

    let settings = home.jam.done("library lyrics").await;
    assert_eq!(settings["url"], format!("http://{}", address(MACHINE)));
    home.jam.done("library lyrics on").await;
    let lyrics = home.lyrics(&dusk).await;
    assert_eq!(lyrics["lines"], json!([{"start_ms": 1500, "text": "the light goes"}]));
    assert_eq!([&lyrics["synced"], &lyrics["looked_up"]], [true, true]);

    home.jam.done("library lyrics off").await;
    home.queue("Dawn").await;
    home.expect_asked(&["Dusk"]).await;
    assert_eq!(home.line("").await, "the light goes");

    let state = home.service.state();
    let asked = &state.requests[0];
    let revealed =
        json!({"track_name": "Dusk", "artist_name": "Owls", "album_name": ALBUM, "duration": "30"});
    assert_eq!(json!(asked.query), revealed);
    assert!(asked.head.contains("User-Agent: Jam/"), "{}", asked.head);
}

#[tokio::test(start_paused = true)]
async fn another_album_is_used_but_not_another_length() {
    let home = Home::turned_on(1).await;
    home.service.state().fault = Fault::IgnoresLength;
    let dawn = home.queue("Dawn").await;
    let noon = home.queue("Noon").await;

    assert_eq!(home.line(&dawn).await, "the light comes");
    assert_eq!(home.line(&noon).await, "");
    home.expect_asked(&["Dawn", "Dawn", "Noon", "Noon"]).await;
}

#[tokio::test(start_paused = true)]
async fn lyrics_without_times_are_used_only_if_no_other_release_has_timed_ones() {
    let home = Home::turned_on(1).await;
    home.service.state().untimed_album = ALBUM;
    home.service.state().records.extend([
        Record { title: "Dusk (Spanish)", album: "Hits", secs: SONG_SECS, line: "la luz" },
        Record { title: "Dusk", album: "Live", secs: SONG_SECS + 9, line: "out of step" },
        Record { title: "Dusk", album: "Single", secs: SONG_SECS, line: "in step" },
        Record { title: "Skit", album: ALBUM, secs: SONG_SECS, line: "just words" },
    ]);

    for (title, line) in [("Dusk", "in step"), ("Skit", "just words")] {
        let id = home.queue(title).await;
        assert_eq!(home.line(&id).await, line);
    }
    home.expect_asked(&["Dusk", "Dusk", "Skit", "Skit"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_song_with_guests_is_also_sought_under_its_first_artist() {
    let home = Home::turned_on(1).await;
    home.music.write("Duet.wav", &song(9, SONG_SECS, "TIT2=Duet|TPE1=Owls feat. Elm|TALB=Hits"));
    home.jam.done("library scan --wait").await;
    let record = Record { title: "Duet", album: "Hits", secs: SONG_SECS, line: "two voices" };
    home.service.state().records.push(record);

    let duet = home.queue("Duet").await;
    assert_eq!(home.line(&duet).await, "two voices");
    home.expect_asked(&["Duet", "Duet", "Duet"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_songs_own_lyrics_always_win_and_keep_it_from_being_revealed() {
    let home = Home::turned_on(1).await;
    home.music.write("Dawn.lrc", b"my own dawn");
    let dawn = home.queue("Dawn").await;
    let dusk = home.queue("Dusk").await;
    assert_eq!(home.line(&dusk).await, "the light goes");
    assert_eq!(home.line(&dawn).await, "my own dawn");

    home.music.write("Dusk.lrc", b"my own dusk");
    assert_eq!(home.line(&dusk).await, "my own dusk");
    assert_eq!(home.lyrics(&dusk).await["looked_up"], false);
    home.expect_asked(&["Dusk"]).await;
}

#[tokio::test(start_paused = true)]
async fn an_upload_is_looked_up_unless_it_names_no_artist() {
    let home = Home::turned_on(1).await;
    fs::write(home.jam.path("a.wav"), tagged(11, "Dusk")).expect("a file");
    fs::write(home.jam.path("b.wav"), song(12, SONG_SECS, "TIT2=Diary")).expect("a file");
    home.jam.all(&["add ~/a.wav", "pause", "add ~/b.wav"]).await;

    assert_eq!(home.line("").await, "the light goes");
    home.expect_asked(&["Dusk"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_large_song_that_begins_before_it_is_copied_is_looked_up_once() {
    let home = Home::turned_on(1).await;
    home.music.write("Night.wav", &song(5, 200, &format!("TIT2=Night|TPE1=Owls|TALB={ALBUM}")));
    home.jam.done("library scan --wait").await;
    let record = Record { title: "Night", album: ALBUM, secs: 200, line: "all is dark" };
    home.service.state().records.push(record);

    home.queue("Night").await;
    assert_eq!(home.line("").await, "all is dark");
    home.expect_asked(&["Night"]).await;
}

#[tokio::test(start_paused = true)]
async fn wrong_lyrics_stay_removed_until_a_retry_which_also_forgets_a_miss() {
    let home = Home::turned_on(1).await;
    let dusk = home.queue("Dusk").await;
    let skit = home.queue("Skit").await;
    assert_eq!(home.line(&skit).await, "");
    assert_eq!(home.line(&dusk).await, "the light goes");
    assert_eq!(home.jam.refusal(&format!("lyrics --remove {skit}")).await.0, "invalid");

    home.jam.done("lyrics --remove").await;
    assert_eq!(home.line(&dusk).await, "");
    home.expect_asked(&["Dusk", "Skit", "Skit"]).await;

    home.service.state().records = vec![
        Record { title: "Dusk", album: ALBUM, secs: SONG_SECS, line: "corrected" },
        Record { title: "Skit", album: ALBUM, secs: SONG_SECS, line: "added" },
    ];
    for (id, line) in [(dusk, "corrected"), (skit, "added")] {
        home.jam.done(&format!("lyrics --retry {id}")).await;
        assert_eq!(home.line(&id).await, line);
    }
}

#[tokio::test(start_paused = true)]
async fn an_outage_is_no_miss_and_a_rate_limit_is_kept() {
    let home = Home::turned_on(1).await;
    home.service.state().fault = Fault::Down(404);
    let dusk = home.queue("Dusk").await;
    home.wait_for_requests(1).await;
    assert_eq!(home.jam.done(&format!("lyrics {dusk}")).await["pending"], true);

    home.service.state().fault = Fault::Limited;
    home.wait_for_requests(2).await;
    let dawn = home.queue("Dawn").await;
    sleep(Duration::from_secs(RETRY_AFTER_SECS)).await;
    assert_eq!(home.line(&dusk).await, "the light goes");
    assert_eq!(home.line(&dawn).await, "the light comes");

    let times = Vec::from_iter(home.service.state().requests.iter().map(|asked| asked.at));
    assert!(times[2] - times[1] >= Duration::from_secs(RETRY_AFTER_SECS));
    assert!(times.windows(2).all(|pair| pair[1] - pair[0] >= Duration::from_millis(500)));
}

#[tokio::test(start_paused = true)]
async fn a_song_that_keeps_failing_holds_up_no_other() {
    let home = Home::turned_on(1).await;
    home.service.state().fault = Fault::FailsOn("Dawn");
    home.queue("Dawn").await;
    sleep(Duration::from_secs(300)).await;
    assert_eq!(home.service.titles().len(), 5, "the waits are 15, 30, 60, 120 and 240 s");

    let dusk = home.queue("Dusk").await;
    assert_eq!(home.line(&dusk).await, "the light goes");
}

#[tokio::test(start_paused = true)]
async fn the_next_leader_repeats_only_the_lookup_that_was_under_way() {
    let mut home = Home::turned_on(3).await;
    let skit = home.queue("Skit").await;
    assert_eq!(home.line(&skit).await, "");
    let dawn = home.queue("Dawn").await;
    assert_eq!(home.line(&dawn).await, "the light comes");

    home.service.state().fault = Fault::Hangs;
    let dusk = home.queue("Dusk").await;
    home.wait_for_requests(5).await;
    let (leader, _) = home.cluster.leader().await;
    home.cluster.kill(leader);

    assert_eq!(home.line(&dusk).await, "the light goes");
    assert_eq!(home.line(&dawn).await, "the light comes");
    home.expect_asked(&["Skit", "Skit", "Dawn", "Dawn", "Dusk", "Dusk"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_restore_keeps_the_switch_the_lyrics_the_misses_and_the_removals() {
    let mut home = Home::turned_on(1).await;
    let mut ids = Vec::new();
    for title in ["Dusk", "Dawn", "Skit"] {
        let id = home.queue(title).await;
        home.lyrics(&id).await;
        ids.push(id);
    }
    home.jam.done(&format!("lyrics --remove {}", ids[1])).await;

    home.jam.done("cluster backup ~/all.jam --songs").await;
    home.cluster.erase(1);
    let data = home.cluster.data(1);
    home.jam.done(&format!("cluster restore ~/all.jam --data '{}'", data.display())).await;
    home.cluster.run(1);
    home.jam = Jam::at(&home.cluster, &[1]);

    for (id, line) in ids.iter().zip(["the light goes", "", ""]) {
        assert_eq!(home.line(id).await, line);
    }
    assert_eq!(home.jam.done("library lyrics").await["enabled"], true);
    home.expect_asked(&["Dusk", "Dawn", "Dawn", "Skit", "Skit"]).await;
}

#[tokio::test(start_paused = true)]
async fn only_an_operator_controls_the_lookup_and_only_with_an_allowed_address() {
    let home = Home::start(1, &[]).await;
    let dusk = home.queue("Dusk").await;
    home.jam.claim(&home.cluster).await;
    let invite = home.jam.done("people invite").await;
    let bob = Jam::at(&home.cluster, &[1]).named("Bob");
    let link = text(&invite, "link");
    bob.done(&format!("register Bob --password-file ~/password --invite {link}")).await;

    let [remove, retry] = ["remove", "retry"].map(|flag| format!("lyrics --{flag} {dusk}"));
    for command in ["library lyrics", &turn_on(), &remove, &retry] {
        assert_eq!(bob.refusal(command).await.0, "forbidden", "{command}");
    }
    assert!(home.jam.refusal(&retry).await.1.contains("is off"));

    for (url, code) in [
        (format!("http://{}", address(MACHINE - 1)), "private_host"),
        (format!("http://ann:secret@{}", address(MACHINE)), "invalid"),
    ] {
        let command = format!("library lyrics on --lrclib-url {url}");
        assert_eq!(home.jam.refusal(&command).await.0, code, "{url}");
    }
    assert_eq!(home.jam.done("library lyrics").await["enabled"], false);
}
