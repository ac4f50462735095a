//! The commands that people type before they have read the manual.

use std::fs;

use anyhow::Result;
use jam_chaos::harness::cluster::{Terminal, wait_until};

use super::collection::Collection;

fn with_account() -> Result<Collection> {
    let site = Collection::start(1)?;
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("ann", &format!("register --invite {claim}"))?;
    Ok(site)
}

#[test]
fn a_device_without_a_room_uses_that_of_its_account() -> Result<()> {
    let site = with_account()?;
    site.expect_shown("ann", "pause", "`jam listen`")?;
    let song = site.text("ann", "search anchor", "id")?;
    assert_eq!(site.titles("ann", &format!("play {song}"))?, ["Anchor"]);
    assert_eq!(site.text("ann", "use", "name")?, "My music");
    site.jam("desk", "login ann")?;
    for name in ["Kitchen", "Attic"] {
        let room = site.text("ann", &format!("create {name}"), "room")?;
        let _player = Terminal::open(
            site.cluster.command("ann").args(["here", name, "--output=virtual"]),
            80,
            24,
        )?;
        wait_until("the speaker", || {
            let speakers = site.jam("desk", "speakers list")?;
            Ok(speakers.into_iter().find(|it| it["room"] == room && it["sounds"] == true))
        })?;
        assert_eq!(site.text("desk", "pause", "room")?, room);
    }
    Ok(())
}

#[test]
fn flags_decades_titles_and_episodes_are_understood() -> Result<()> {
    let site = Collection::start(1)?;
    site.write("talk.mp3", ["Pilot", "Kim", "Tide Talk", "1", ""])?;
    for line in ["create Party", "podcast add talk.mp3"] {
        site.jam("host", line)?;
    }
    assert_eq!(site.titles("host", "songs harbour soren")?, ["Harbour Lights"]);
    assert_eq!(site.titles("host", "albums soren")?, ["Crossing", "Diary"]);
    assert_eq!(site.titles("host", "albums nineties")?, ["Diary"]);
    assert_eq!(site.titles("host", "add --find 90s folk --dry-run")?, ["Secret"]);
    assert_eq!(site.text("host", "search pilot --type all", "type")?, "episode");
    site.expect_shown("host", "search pilot", "episode of")?;

    // The room is paused, so that none of the short songs ends meanwhile.
    let added = site.jam("host", "add --find 2000s")?.remove(0);
    assert_eq!((&added["title"], &added["following"]), (&"Harbour Lights".into(), &1.into()));
    site.jam("host", "add --find secret")?;
    site.jam("host", "move secret --next")?;
    assert_eq!(site.titles("host", "queue --all")?, ["Harbour Lights", "Secret", "Anchor"]);
    site.jam("host", "remove anchor")?;
    assert_eq!(site.titles("host", "queue --all")?, ["Harbour Lights", "Secret"]);
    assert_eq!(site.text("host", "add --find pilot", "type")?, "episode");
    site.expect_shown("host", "similar", "like the song Søren — Harbour Lights")?;

    site.expect_shown("host", "play 00s", "1 more to follow")?;
    site.expect_shown("host", "play soren --shuffle", "2 more to follow from Søren")?;
    assert_eq!(site.text("host", "play --shuffle", "from")?, "All songs");
    site.expect_shown("host", "play pilot", "playing ")
}

#[test]
fn playlists_take_bare_names_ranges_and_after() -> Result<()> {
    let site = with_account()?;
    site.expect_shown("ann", "playlist create Long anchor", "quotes: \"Long anchor\"")?;
    let create = ["playlist", "create", "Road trip", "soren"];
    assert!(site.cluster.command("ann").args(create).output()?.status.success());
    let songs = || site.titles("ann", "playlist show road trip");
    site.jam("ann", "playlist move road 1 --after 2")?;
    assert_eq!(songs()?, ["Harbour Lights", "Secret", "Anchor"]);
    assert_eq!(site.refusal("ann", "playlist move road 1 --after 9")?, "entry_unknown");
    let id = site.text("ann", "search road --type playlist", "id")?;
    site.jam("ann", &format!("playlist remove {id} 2-3"))?;
    assert_eq!(songs()?, ["Secret"]);
    site.jam("ann", "create Attic")?;
    site.jam("ann", "create Cellar")?;
    for (words, room) in
        [("road trip", "Cellar"), ("road trip Attic", "Attic"), ("road Cellar", "Cellar")]
    {
        assert_eq!(site.titles("ann", &format!("playlist play {words}"))?, ["Secret"]);
        assert_eq!(site.text("ann", "use", "name")?, room);
    }
    site.expect_shown("ann", "status Attic", "later commands act on 'Attic'")?;
    site.jam("ann", "like --type album crossing")?;
    site.expect_shown("ann", "likes", "Crossing")?;
    assert!(site.jam("ann", "likes")?.is_empty());
    site.expect_shown("ann", "stats --from 2020", "Since 2020-01-01 00:00 UTC")
}

#[test]
fn an_upload_downloads_and_starts_a_radio() -> Result<()> {
    let mut site = with_account()?;
    site.jam("bob", &format!("register --invite {}", site.text("ann", "people invite", "link")?))?;
    site.jam("ann", "create Attic")?;
    site.jam("ann", "room access private")?;
    site.write("1.mp3", ["Zebra Waltz", "Søren", "", "", ""])?;
    site.write("2.mp3", ["Yak Polka", "Nobody", "", "", ""])?;
    let upload = site.text("ann", "add 1.mp3 2.mp3", "track")?;
    assert_eq!(site.jam("ann", "download zebra")?[1]["downloaded"], 1);
    assert_eq!(site.refusal("bob", &format!("download track-{upload}"))?, "item_unknown");
    assert_eq!(site.text("ann", "radio zebra", "artist")?, "Søren");
    site.expect_shown("ann", "similar yak", "`jam library share`")?;
    let mix = site.text("ann", "mix weekly", "mix_id")?;
    site.expect_shown("ann", &format!("download {mix}"), "jam playlist create NAME mix-")?;

    site.jam("ann", "library source Private --restrict")?;
    let restricted = site.text("ann", "add --find secret", "track")?;
    let link = site.text("ann", "invite", "link")?;
    site.jam("bob", &format!("join {link} --headless --output none --for 0.1"))?;
    assert_eq!(site.refusal("bob", &format!("download track-{restricted}"))?, "item_unknown");

    site.cluster.kill(1)?;
    site.expect_shown("ann", "listen", "`jam listen --offline`")?;
    let listen = "listen --offline zebra waltz --shuffle --headless --output virtual --for 1";
    site.expect_shown("ann", listen, "Zebra Waltz")
}
