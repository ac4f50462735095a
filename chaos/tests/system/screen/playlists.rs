//! Playlists and likes on the full screen.

use anyhow::Result;

use super::party::{Party, in_order};

#[test]
fn two_people_edit_a_playlist_and_see_each_other() -> Result<()> {
    let party = Party::start(1)?;
    party.add(&["One", "Two", "Three"])?;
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
    ann.wait_for("the likes", |text| in_order(text, &["Liked songs", "1 of 1", "Two"]))?;
    ann.press("d")?;
    ann.shows("0 of 0")?;
    Ok(())
}
