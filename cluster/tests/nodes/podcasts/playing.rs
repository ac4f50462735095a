//! Positions, chapters and long books.

use std::process::Command;

use super::publisher::Publisher;
use crate::cluster::wait;
use crate::jam::{Jam, Ran};
use crate::playlists::stage::{Person, Stage};

/// The room's position. The songs have 32 kHz.
fn room_ms(person: &Person) -> u64 {
    person.last("status")["frame"].as_u64().expect("a frame") / 32
}

fn saved_ms(person: &Person) -> u64 {
    person.last("podcast show")["position_ms"].as_u64().expect("a position")
}

#[tokio::test]
async fn another_device_resumes_after_a_restart_and_chapters_are_seek_points() {
    let (mut stage, site) = (Stage::start(&["--open-registration"]).await, Publisher::start());
    let (laptop, phone) = (stage.account("ann"), stage.person("ann"));
    site.publish(&["Comets"]);
    for command in [site.subscription().as_str(), "podcast play comets --alone", "pause"] {
        laptop.all(command);
    }
    assert_eq!(laptop.each("title", "podcast chapter"), ["Hello", "News", "[…]"]);
    for (chapter, ms) in [("1", 0), ("next", 60_000), ("3", 120_000), ("previous", 60_000)] {
        laptop.all(&format!("podcast chapter {chapter}"));
        assert_eq!(saved_ms(&laptop), ms);
    }
    laptop.all("seek 4:00.250");
    stage.cluster.kill(1);
    stage.cluster.run(1);
    stage.cluster.wait_until_ready(1).await;

    phone.all(&format!("login ann --password-file {}", laptop.jam.path("password").display()));
    phone.all("create Kitchen");
    phone.all("podcast play --queue");
    assert_eq!(room_ms(&phone), 240_250);
    for command in ["create Car", "add --find zebra", "podcast play --queue", "skip"] {
        phone.all(command);
    }
    wait("the entry's turn", async || (room_ms(&phone) == 240_250).then_some(())).await;
    for command in ["back", "skip", "skip", "back"] {
        phone.all(command);
    }
    assert_eq!(room_ms(&phone), 240_250, "it returns to its place by any command");
    let export = phone.last("me export");
    assert_eq!(export["positions"][0]["position_ms"], 240_250);
    assert_eq!(export["episodes"][0]["song"]["title"], "Comets");
    phone.all("podcast mark played comets");
    assert_eq!(laptop.last("podcast list")["unfinished"], 0);
    assert_eq!(laptop.refusal("podcast play"), "item_unknown");
}

#[tokio::test]
async fn in_a_jam_each_listener_has_a_position_and_the_subscription_stays_private() {
    let (stage, site) = (Stage::start(&["--open-registration"]).await, Publisher::start());
    let [ann, bob] = ["ann", "bob"].map(|name| stage.account(name));
    site.publish(&["Comets"]);
    let id = ann.each("id", &site.subscription()).remove(0);
    let room = bob.each("room", "create Kitchen").remove(0);
    assert_eq!(bob.refusal(&format!("add --item {id}")), "item_unknown");
    assert!(bob.all("podcast list").is_empty() && bob.all("search comets").is_empty());
    let episode = ann.each("id", "podcast episodes");
    assert_eq!(ann.each("id", "search comets --type episode"), episode);
    assert_eq!(ann.last("download comets")["id"], episode[0]);
    let show = ann.last("podcast list");
    let title = show["title"].as_str().expect("a title").replace(' ', "+");
    assert_eq!(ann.last(&format!("download {title}"))["id"], show["id"]);
    bob.all("room access open");
    ann.all(&format!("podcast play comets --queue --room {room}"));
    bob.all("seek 100");
    bob.all("play");
    assert_eq!((saved_ms(&ann), saved_ms(&bob)), (0, 100_000));
    assert_eq!(bob.last("podcast show")["notes"], "");

    let _listening = ann.with_words("join --headless --output virtual", Jam::spawn);
    let plays = async || (bob.last("status")["listeners"][0]["state"] == "playing").then_some(());
    wait("the listener", plays).await;
    let heard_ms = room_ms(&bob) + 1500;
    wait("some listening", async || (room_ms(&bob) > heard_ms).then_some(())).await;
    bob.all("pause");
    let paused_ms = saved_ms(&bob);
    assert!(paused_ms > heard_ms);
    wait("her position", async || (saved_ms(&ann) == paused_ms).then_some(())).await;
}

#[tokio::test]
#[ignore = "uploads seven hours of audio"]
async fn a_long_book_is_split_at_its_chapters() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    let chapters = (0..7).map(|hour| {
        format!("[CHAPTER]\nTIMEBASE=3600/1\nSTART={hour}\nEND={}\ntitle=Hour {hour}\n", hour + 1)
    });
    let tags = format!(";FFMETADATA1\n{}", chapters.collect::<String>());
    std::fs::write(ann.jam.path("tags"), tags).expect("a file");
    for words in [
        "-f lavfi -i sine=d=61:r=8000 -b:a 8k a.aac",
        "-stream_loop 400 -i a.aac -i tags -c copy Emma.m4b",
    ] {
        let ran =
            Ran::of(Command::new("ffmpeg").current_dir(ann.jam.path("")).args(words.split(' ')));
        assert_eq!(ran.code, 0, "{ran:?}");
    }
    let mut add = ann.with_words("podcast add Emma.m4b", Jam::command);
    let ran = Ran::of(add.env("PATH", std::env::var_os("PATH").expect("a PATH")));
    assert_eq!(ran.code, 0, "{ran:?}");
    let parts = ann.all("podcast episodes emma");
    let first: Vec<_> = parts.iter().map(|part| part["chapters"][0]["title"].clone()).collect();
    assert_eq!(first, ["Hour 0", "Hour 2", "Hour 4", "Hour 6"]);
    assert_eq!(parts[1]["chapters"][1]["start_ms"], 3_600_000);
}
