//! Playlists and likes on the full screen.

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::wait_until;

use super::party::{Party, in_order};

#[test]
fn two_people_edit_a_playlist_and_see_each_other() -> Result<()> {
    let party = Party::start(1)?;
    for (sample, title) in (1..).zip(["One", "Two", "Three"]) {
        // Files with the same bytes would be one song.
        let path = party.file(title)?;
        let mut bytes = std::fs::read(&path)?;
        bytes[1000] = sample;
        std::fs::write(&path, bytes)?;
        party.jam(&["add", &path])?;
    }
    party.jam(&["playlist", "save", "Ours"])?;
    party.jam(&["playlist", "share", "Ours", "--editor", "ann", "--editor", "bob"])?;
    let [mut ann, mut bob] = [party.join("ann", &[])?, party.join("bob", &[])?];
    for terminal in [&mut ann, &mut bob] {
        terminal.press("4")?;
        terminal.shows("Playlists/")?;
        terminal.press("jjjjj\rj\r")?;
        terminal.wait_for("the playlist", |text| {
            in_order(text, &["Playlists › Ours", "One", "Two", "Three"])
        })?;
    }
    // No key waits for the screen: the second move needs the result of the first.
    ann.press("JJKgd")?;
    bob.wait_for("the edits", |text| {
        in_order(text, &["of 2", "One", "Three"]) && !text.contains("Two")
    })?;
    bob.press("2jPours\r")?;
    ann.wait_for("the new entry", |text| in_order(text, &["of 3", "One", "Three", "Two"]))?;

    ann.press("Gl")?;
    ann.shows("liked Two")?;
    ann.press("\x7f\x7fj\r")?;
    ann.wait_for("the likes", |text| in_order(text, &["Liked songs ", "album", "Two"]))?;
    ann.press("d")?;
    ann.shows("0 of 0")?;
    Ok(())
}

#[test]
fn a_move_and_a_removal_in_a_playlist_are_undone() -> Result<()> {
    let (party, collection) = Party::with_collection()?;
    let album = collection.albums.iter().find(|it| it.title == "Blue Hour").context("an album")?;
    let [one, two, three] = [0, 1, 2].map(|at| album.titles[at].as_str());
    party.jam(&["playlist", "create", "Ours", one, two, three])?;
    party.jam(&["playlist", "share", "Ours", "--editor", "ann"])?;
    let mut ann = party.join("ann", &[])?;
    ann.press("4")?;
    ann.shows("Playlists/")?;
    ann.press("jjjjj\rj\r")?;
    let edits: [(&str, &[&str]); 3] =
        [("gJ", &[two, one, three]), ("Gt", &[three, one, two]), ("gxjxd", &["of 1", two])];
    for (keys, changed) in edits {
        ann.press(keys)?;
        ann.wait_for("the edit", |text| in_order(text, changed))?;
        ann.press("u")?;
        ann.wait_for("its undo", |text| in_order(text, &["of 3", one, two, three]))?;
    }
    // No key waits for the screen.
    ann.press("gduGd")?;
    ann.wait_for("the last edit", |text| {
        in_order(text, &["of 2", one, two]) && !text.contains(three)
    })?;
    Ok(())
}

#[test]
fn a_play_shows_in_the_recent_ones_and_in_the_statistics() -> Result<()> {
    let party = Party::start(1)?;
    party.add(&["One"])?;
    let mut ann = party.join("ann", &[])?;
    ann.press(" 4")?;
    wait_until("the play", || {
        let recent = party.cluster.command("ann").arg("recent").output()?;
        Ok(String::from_utf8_lossy(&recent.stdout).find("One"))
    })?;
    ann.press("jjjjjjjj\r")?;
    ann.wait_for("the play", |text| in_order(text, &["1 of 2", "In this room/", "One"]))?;
    ann.press("\x7fj\r\r")?;
    ann.wait_for("the top songs", |text| in_order(text, &["Last 7 days", "song, 1 play"]))?;
    ann.press("\x7f\x7fj\r")?;
    ann.wait_for("the stations", |text| in_order(text, &["Stations", "nothing here yet"]))?;
    Ok(())
}
