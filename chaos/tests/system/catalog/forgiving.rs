//! Searches as people type them.

use anyhow::Result;
use jam_chaos::harness::cluster::Terminal;

use super::NONE;
use super::collection::Collection;

#[test]
fn a_close_match_is_marked_and_no_script_takes_it() -> Result<()> {
    let site = Collection::start(1)?;
    site.write("Music/c/1.mp3", ["Harbour Lights (Live)", "Trio", "Takes", "1", "2015"])?;
    site.jam("host", "library scan --wait")?;
    let room = site.text("host", "create Party", "room")?;
    let rows = site.jam("host", "search harbour lights live")?;
    let marks: Vec<_> =
        rows.iter().map(|row| (row["artist"].as_str(), row["close"].as_bool())).collect();
    assert_eq!(marks, [(Some("Trio"), Some(false)), (Some("Søren"), Some(true))]);
    site.expect_shown("host", "search soren anchor video", "(close match) Crossing")?;

    for command in ["add --find", "like", "radio", "playlist create Mix"] {
        assert_eq!(site.refusal("host", &format!("{command} soren anchor video"))?, "item_unknown");
    }
    site.expect_shown("host", "add soren anchor video", "close match for 'soren anchor video'")?;
    site.wait_for_queue(&["Anchor"])?;

    let join = ["join", &room, "--output", "virtual"];
    let mut ann = Terminal::open(site.cluster.command("ann").args(join), 80, 24)?;
    ann.shows("Party")?;
    ann.press("4")?;
    ann.shows("Artists/")?;
    ann.press("/soren secret video\r")?;
    ann.shows("(close match)").map(drop)
}

#[test]
fn genres_decades_folders_and_shows_are_found() -> Result<()> {
    let site = Collection::start(1)?;
    site.write("Music/Wedding/Band/Evening/Toast.mp3", ["Toast", "", "", "", ""])?;
    site.write("talk.mp3", ["Pilot", "Kim", "Tide Talk", "1", ""])?;
    for line in ["library scan --wait", "create Party", "podcast add talk.mp3"] {
        site.jam("host", line)?;
    }
    assert_eq!(site.titles("host", "search 90s folk")?, ["Secret", "Diary"]);
    assert_eq!(site.titles("host", "search soren 1999 --type album")?, ["Diary"]);
    assert_eq!(site.text("host", "search 01 Anchor.mp3", "title")?, "Anchor");
    assert_eq!(site.titles("host", "search wedding")?, ["Toast"]);
    assert_eq!(site.text("host", "search folk --type all", "type")?, "genre");
    assert_eq!(site.text("host", "add --find folk --dry-run", "type")?, "genre");
    site.expect_shown("host", "radio folk", "like the genre Folk")?;
    site.expect_shown("host", "search tide talk", "podcast, 1 episode")?;
    assert_eq!(site.titles("bob", "search tide talk --type podcast")?, NONE);
    for words in ["folk", "tide talk"] {
        let rows = site.jam("host", &format!("search {words}"))?;
        assert!(rows.iter().all(|row| row["type"] == "song" || row["type"] == "album"), "{rows:?}");
    }
    Ok(())
}
