//! The commands of the queue, on lists that are much longer than what is copied ahead.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::wait_until;

use super::collection::Collection;

/// Ann's room, paused at the first song of an album of an hour. Also returns the album's titles.
fn playing_an_album() -> Result<(Collection, Vec<String>)> {
    let (site, manifest) = Collection::start_large()?;
    let album =
        manifest.albums.into_iter().find(|it| it.title == "Blue Hour").context("an album")?;
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("ann", &format!("register --invite {claim}"))?;
    site.jam("ann", "create Party")?;
    site.expect_shown("ann", "play blue hour", "13 more to follow from Blue Hour")?;
    site.jam("ann", "pause")?;
    Ok((site, album.titles))
}

fn column(site: &Collection, field: &str) -> Result<Vec<String>> {
    let rows = site.jam("ann", "queue --all")?;
    rows.iter().map(|row| row[field].as_str().map(str::to_owned).context("a text")).collect()
}

#[test]
fn every_command_covers_the_whole_list() -> Result<()> {
    let (site, mut album) = playing_an_album()?;
    let all = || column(&site, "title");
    let shows = |line: &str, wanted: &str| site.expect_shown("ann", line, wanted);
    assert_eq!(all()?, album);
    assert!(site.jam("ann", "queue")?.len() < 12);
    for line in ["queue", "status", "queue --all"] {
        let shown = site.typed("ann", line)?;
        assert!(shown.contains("Next from Blue Hour (13 songs, shuffle off):"), "{shown}");
        assert!(!shown.contains("added by"), "{shown}");
        assert_eq!(shown.contains("more to follow"), line != "queue --all", "{shown}");
    }
    for pair in site.jam("ann", "queue --all")?[1..].windows(2) {
        let ms = |at: usize, field: &str| pair[at][field].as_u64().context("a time");
        assert_eq!(ms(0, "wait_ms")? + ms(0, "length_ms")?, ms(1, "wait_ms")?);
    }

    for _ in 0..2 {
        shows("shuffle", "shuffle is on: 13 songs")?;
    }
    let shuffled = all()?;
    assert_ne!(shuffled, album);
    site.jam("ann", "shuffle on")?;
    shows("clear", "removed 13 songs")?;
    assert_eq!(all()?, album[..1]);
    shows("clear --undo", "Blue Hour")?;
    assert_eq!(all()?, shuffled);
    site.jam("ann", "shuffle off")?;
    assert_eq!(all()?, album);

    let rows = column(&site, "row")?;
    shows(&format!("remove {}", rows[13]), &album.remove(13))?;
    site.jam("ann", &format!("move {} --after {}", rows[1], rows[11]))?;
    album[1..=11].rotate_left(1);
    assert_eq!(all()?, album);
    site.jam("ann", "playlist save Later")?;
    assert_eq!(site.titles("ann", "playlist show Later")?, album);
    // A terminal also gets the remarks.
    let mut list: Vec<_> = site.typed("ann", "export")?.lines().map(str::to_owned).collect();
    list.retain(|line| line.starts_with('#') || line.starts_with("http"));
    fs::write(site.path("all.m3u8"), list.join("\n"))?;
    site.jam("ann", &format!("play {}", rows[12]))?;
    assert_eq!(all()?, album[12..]);

    shows("add --all --shuffle --now", "replaces Blue Hour")?;
    site.jam("ann", "radio stop")?;
    let library = all()?;
    assert_eq!(library.len(), site.jam("ann", "songs")?.len());
    assert_eq!(BTreeSet::from_iter(&library).len(), library.len());
    assert_eq!(site.titles("ann", "export")?, library);
    shows("radio mara okonde", "replaces All songs")?;
    shows("radio stop", "stopped Mara Okonde radio")?;
    assert!(site.jam("ann", "status")?[0]["radio"].is_null());

    site.jam("ann", "create Other")?;
    site.jam("ann", "add all.m3u8")?;
    assert_eq!(all()?, album);
    Ok(())
}

#[test]
fn a_list_is_named_on_repeat_and_not_after_it_was_deleted() -> Result<()> {
    let (site, album) = playing_an_album()?;
    let songs = column(&site, "id")?[..3].join(" ");
    site.jam("ann", &format!("playlist create Short {songs}"))?;
    site.jam("ann", "playlist play Short")?;
    site.jam("ann", "repeat all")?;
    site.jam("ann", &format!("add --find {}", album[9]))?;
    wait_until("the next round", || Ok((site.jam("ann", "queue")?.len() > 4).then_some(())))?;
    let shown = site.typed("ann", "queue")?;
    assert_eq!(shown.matches("added by").count(), 1, "{shown}");

    for line in ["repeat off", "clear", "playlist delete Short"] {
        site.jam("ann", line)?;
    }
    let shown = site.typed("ann", "clear --undo")?;
    assert!(shown.contains("restored") && !shown.contains("Short"), "{shown}");
    Ok(())
}

#[test]
fn guests_take_turns_upvote_and_take_an_album_back() -> Result<()> {
    let (site, album) = playing_an_album()?;
    for setting in ["fair-turns on", "waiting 10", "guests-search on"] {
        site.jam("ann", &format!("room {setting}"))?;
    }
    let link = site.text("ann", "invite", "link")?;
    for guest in ["sam", "tom"] {
        site.jam(guest, &format!("join {link} --headless --output none --for 0.1"))?;
    }
    site.expect_shown("sam", "add mara okonde", "123 left out")?;
    site.expect_shown("tom", &format!("add {}", album[9]), "plays after 1 more song")?;
    site.expect_shown("tom", "queue", "Requests (11 songs):")?;
    let rows = site.jam("tom", "queue --all")?;
    assert_eq!(rows[3]["turn"]["why"], "round 2: after 1 of their songs");
    assert!(rows[12..].iter().all(|row| row["section"] == "list" && row["turn"].is_null()));

    let [sams, toms] = [1, 2].map(|at| &rows[at]["entry"]);
    assert_eq!(site.refusal("tom", &format!("upvote {toms}"))?, "invalid");
    assert_eq!(site.jam("ann", &format!("upvote {toms}"))?[0]["upvotes"], 1);
    assert_eq!(column(&site, "added_by")?[1..3], ["tom", "sam"]);
    site.expect_shown("sam", "queue --all", "1 upvote")?;
    site.jam("ann", &format!("upvote {toms} --undo"))?;
    assert_eq!(column(&site, "added_by")?[1..3], ["sam", "tom"]);

    site.jam("sam", "vote")?;
    site.expect_shown("sam", "vote --undo", "withdrew your vote")?;
    assert!(site.jam("ann", "queue")?[0]["votes"].is_null());
    assert_eq!(site.refusal("tom", &format!("remove --group {sams}"))?, "not_allowed");
    assert_eq!(site.jam("sam", &format!("remove --group {sams}"))?[0]["removed"], 10);
    assert_eq!(site.jam("ann", "status")?[0]["upcoming"]["request"], 1);
    Ok(())
}

#[test]
fn offline_songs_before_the_first_one_do_not_count_as_following() -> Result<()> {
    let site = Collection::start(1)?;
    site.jam("ann", "create Party")?;
    // Before the playlist exists, whose songs are copied in the background.
    fs::rename(site.path("Private"), site.path("Unplugged"))?;
    site.jam("ann", "library scan --wait")?;
    site.jam("ann", "playlist create Trip secret")?;
    site.jam("ann", "playlist add Trip secret")?;
    site.expect_shown("ann", "playlist play Trip", "none of these songs can be played")?;
    site.jam("ann", "playlist add Trip anchor")?;
    site.jam("ann", "playlist add Trip harbour")?;
    site.expect_shown("ann", "playlist play Trip", "Anchor  (1 more to follow from Trip)")
}
