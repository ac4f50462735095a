//! Feeds that move or change, and a second device.

use std::fs;
use std::process::Command;

use super::fetched;
use super::publisher::Publisher;
use crate::jam::{Jam, Ran};
use crate::playlists::stage::{Stage, write_song};

#[tokio::test]
async fn a_show_that_moves_twice_neither_misses_nor_doubles_an_episode() {
    let (stage, old, new) = (Stage::start(&[]).await, Publisher::start(), Publisher::start());
    let ann = stage.person("ann");
    old.publish(&["Moons"]);
    ann.all(&format!("{} --allow-host {}", old.subscription(), new.address));
    ann.all("podcast mark played moons");
    let note = format!("<channel><itunes:new-feed-url>{}</itunes:new-feed-url>", new.url("feed"));
    let feed = fs::read_to_string(old.file("feed")).expect("a feed");
    fs::write(old.file("feed"), feed.replace("<channel>", &note)).expect("a file");
    ann.all("podcast refresh");
    assert!(ann.text("podcast export").contains(&old.address), "the new address is not ready");

    new.publish(&["Moons", "Comets"]);
    assert_eq!(ann.last("podcast refresh")["fetched"], 1);
    assert_eq!(ann.last("podcast show moons")["finished"], true);
    fs::rename(new.file("feed"), new.file("last")).expect("a file");
    for (status, home) in [(302, "feed"), (301, "last")] {
        let answer = format!("HTTP/1.0 {status} Moved\r\nLocation: {}\r\n\r\n", new.url("last"));
        fs::write(new.file("feed"), answer).expect("a file");
        ann.all("podcast refresh");
        assert!(ann.text("podcast export").contains(&new.url(home)), "{status}");
    }
    ann.all(&old.subscription());
    assert_eq!(ann.each("title", "podcast episodes"), ["Comets", "Moons"]);

    let (desk, machine) = (stage.person("ann"), jam_world::system::host_name().expect("a name"));
    for words in [
        "podcast refresh",
        "podcast refresh night",
        "podcast export",
        "podcast unsubscribe Night Sky",
    ] {
        let ran = Ran::of(&mut desk.with_words(words, Jam::command));
        assert!(
            ran.stderr.contains(&format!("Night Sky is on the machine '{machine}'")),
            "{ran:?}"
        );
    }
}

#[tokio::test]
async fn an_episode_with_an_inserted_part_of_another_format_is_converted() {
    let (stage, site) = (Stage::start(&[]).await, Publisher::start());
    let part = |channels, rate| {
        let mut ffmpeg = Command::new("ffmpeg");
        ffmpeg.args(["-f", "lavfi", "-i", "sine=d=5", "-ac", channels, "-ar", rate]);
        ffmpeg.args(["-f", "mp3", "-"]).output().expect("ffmpeg runs").stdout
    };
    site.publish(&["Moons"]);
    fs::write(site.file("Moons"), [part("2", "44100"), part("1", "22050")].concat())
        .expect("a file");
    let ann = stage.person("ann");
    ann.all(&site.subscription());
    assert_eq!(fetched(&ann), ["Moons"]);
    let length = ann.last("podcast show moons")["length_ms"].as_u64().expect("a length");
    assert!((9_900..10_300).contains(&length), "{length}");
}

#[tokio::test]
async fn renamed_and_reissued_episodes_are_updated_in_place() {
    let (stage, site) = (Stage::start(&[]).await, Publisher::start());
    let ann = stage.person("ann");
    let edit = |old: &str, new: &str| {
        let feed = fs::read_to_string(site.file("feed")).expect("a feed");
        fs::write(site.file("feed"), feed.replace(old, new)).expect("a file");
    };
    site.publish(&["Moons", "Comets"]);
    ann.all(&site.subscription());
    ann.all("podcast mark played moons");
    let (ids, before) = (ann.each("id", "podcast episodes"), ann.last("podcast show moons"));

    edit("<title>Moons", "<title>Satellites");
    assert_eq!(ann.last("podcast refresh")["fetched"], 0);
    let after = ann.last("podcast show satellites");
    assert_eq!(after["finished"], true);
    assert_eq!(after["chapters"], before["chapters"]);

    edit("11 Jan", "15 Jan");
    edit(&format!("url='{}", site.url("Comets")), &format!("url='{}", site.url("Fixed")));
    assert_eq!(ann.refusal("podcast refresh"), "fetch_failed");
    write_song(&site.file("Fixed"), &[], 100);
    for count in [1, 0] {
        assert_eq!(ann.last("podcast refresh")["fetched"], count);
    }
    assert!(ann.last("podcast show comets")["length_ms"].as_u64().expect("a length") < 101_000);
    assert_eq!(ann.each("id", "podcast episodes"), ids);
}

#[tokio::test]
async fn another_device_gives_the_command_that_ends_a_subscription() {
    let (stage, site) = (Stage::start(&[]).await, Publisher::start());
    let (ann, desk) = (stage.person("ann"), stage.person("ann"));
    site.publish(&["Moons"]);
    ann.all(&site.subscription());
    let ran = desk.with_words("podcast unsubscribe Night Sky", Jam::run);
    assert!(ran.stdout.contains("removed the episodes of Night Sky"), "{ran:?}");
    assert!(ran.stderr.contains("If that machine is gone"), "{ran:?}");
    ann.all(ran.stderr.split('`').find_map(|it| it.strip_prefix("jam ")).expect("a command"));
    assert!(ann.all("podcast list").is_empty());
}
