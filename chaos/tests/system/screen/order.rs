//! Lists and requests on the screen, with the large test collection.

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::Terminal;
use jam_testkit::collection::Collection;

use super::party::{Party, in_order};

fn titles<'a>(collection: &'a Collection, album: &str) -> Result<&'a [String]> {
    Ok(&collection.albums.iter().find(|it| it.title == album).context("the album")?.titles)
}

fn wait_for_song(terminal: &Terminal, title: &str) -> Result<String> {
    terminal.wait_for(title, |_| terminal.title().contains(&format!("{title} · Friday")))
}

#[test]
fn an_album_plays_from_a_song_goes_back_shuffles_and_survives_a_clear() -> Result<()> {
    let (party, collection) = Party::with_collection()?;
    let songs = titles(&collection, "Blue Hour")?;
    party.jam(&["add", "--now", "--find", "Amber Harbour"])?;
    let mut ann = party.join("ann", &[])?;
    ann.shows("Next from Amber")?;
    ann.press("/blue hour\r\rjjjj\r")?;
    ann.shows("Blue Hour instead of Amber Harbour")?;
    ann.press("1")?;
    wait_for_song(&ann, &songs[4])?;
    assert!(!ann.shows("from Blue Hour")?.contains("added"));
    ann.press("2bb")?;
    wait_for_song(&ann, &songs[2])?;
    let is_in_order = |text: &str| {
        in_order(text, &["12 songs", "Next from Blue Hour", &songs[3], &songs[4], &songs[13]])
    };
    ann.wait_for("the rest of the album", is_in_order)?;

    ann.press("S")?;
    ann.shows("14 songs · shuffle on")?;
    ann.press(":clear\r")?;
    ann.shows("u undoes the clear")?;
    ann.press("u")?;
    ann.shows("14 songs · shuffle on")?;
    ann.press("S")?;
    assert!(!ann.wait_for("the album's order", is_in_order)?.contains('⇄'));

    ann.press("bb")?;
    wait_for_song(&ann, &songs[0])?;
    ann.press("b")?;
    wait_for_song(&ann, &titles(&collection, "Amber Harbour")?[0])?;
    Ok(())
}

#[test]
fn the_last_rows_of_the_library_are_moved_removed_and_played() -> Result<()> {
    let (party, collection) = Party::with_collection()?;
    party.jam(&["add", "--all"])?;
    let (mut ann, count) = (party.join("ann", &[])?, collection.songs.len());
    ann.press("2")?;
    ann.shows(&format!("1 of {count}"))?;
    // No key waits for the screen, and the cursor follows the row.
    ann.press("GKKK")?;
    ann.shows(&format!("{} of {count}", count - 3))?;
    ann.press("dd")?;
    ann.shows(&format!("{} of {}", count - 3, count - 2))?;
    ann.press("t")?;
    ann.shows(&format!(" 2 of {}", count - 2))?;
    ann.press("Gkk\r")?;
    ann.shows(" 1 of 3 ")?;
    Ok(())
}

#[test]
fn guests_upvote_withdraw_and_take_back_an_album() -> Result<()> {
    let (party, collection) = Party::with_collection()?;
    let songs = titles(&collection, "Amber Harbour")?;
    party.jam(&["add", "--now", "--find", "Collected Nocturnes"])?;
    party.jam(&["room", "visitors", "guest"])?;
    let [mut ann, mut bob] = [party.join("ann", &[])?, party.join("bob", &[])?];
    ann.press(":add --find amber harbour\r2")?;
    bob.shows("ann added Amber Harbour")?;
    bob.press("2jjjU")?;
    ann.wait_for("the upvote", |text| {
        text.contains("△1")
            && in_order(text, &["Requests", &songs[2], &songs[0], "Next from Collected"])
    })?;
    bob.shows("▲1")?;
    bob.press("U")?;
    ann.wait_for("the first order", |text| in_order(text, &["Requests", &songs[0], &songs[2]]))?;
    ann.press("jX")?;
    ann.shows("removed 3 songs of Amber Harbour")?;
    bob.wait_for("no requests", |text| !text.contains("Requests"))?;

    ann.press("3")?;
    ann.shows("2 here")?;
    ann.press("vV")?;
    bob.press("1")?;
    let text = bob.shows("ann withdrew the vote")?;
    assert!(!text.contains("the queue") && !text.contains("host added"), "{text}");
    Ok(())
}
