//! The machines of one home join the party of the other, and return.

use anyhow::{Context, Result, ensure};

use super::home::{BOB, Gift, Home};
use super::laptop::{Laptop, eventually};
use super::party::{Party, songs};
use super::steps::{join, node_of, remove, remove_machine, start_visitor};
use crate::history::seed::Stream;

/// The playlist of songs from other people's folders.
const FROM_FRIENDS: &str = "From friends";

/// Dan brings a folder, from which Ann keeps a song.
pub(super) fn dan_at_anns(home: &mut Home, draws: &mut Stream) -> Result<String> {
    let Home { ann, party, neighbor, gifts, .. } = home;
    neighbor.party.quit_with_backup(&mut neighbor.dan)?;
    arrive(&mut neighbor.dan, ann, party, Some(&gifts.dan))?;
    keep_song(ann, party, &gifts.dan)?;

    let is_removed = draws.one_in(2);
    if is_removed {
        remove_machine(&neighbor.dan, ann, party)?;
    }
    neighbor.dan.quit()?;
    neighbor.start(&[])?;

    // Her next backup is the first that needs Dan's song.
    party.quit_with_backup(ann)?;
    ann.start(&[])?;
    Ok(format!("dan visits ann{}", removal_suffix(is_removed)))
}

/// Ann brings a folder that she does not play at home, and none of those that she does.
pub(super) fn ann_at_dans(home: &mut Home, draws: &mut Stream) -> Result<String> {
    let Home { ann, party, neighbor, gifts, .. } = home;
    party.quit_with_backup(ann)?;
    arrive(ann, &neighbor.dan, &mut neighbor.party, Some(&gifts.ann))?;
    keep_song(&neighbor.dan, &mut neighbor.party, &gifts.ann)?;

    let is_removed = draws.one_in(2);
    if is_removed {
        remove_machine(ann, &neighbor.dan, &mut neighbor.party)?;
    }
    ann.quit()?;
    ann.start(&[])?;

    neighbor.party.quit_with_backup(&mut neighbor.dan)?;
    neighbor.start(&[])?;
    Ok(format!("ann visits dan{}", removal_suffix(is_removed)))
}

/// Bob shares a folder at Ann's, and then pastes Dan's command, which names none.
pub(super) fn bob_at_dans(home: &mut Home) -> Result<String> {
    join(home, BOB)?;
    keep_song(&home.ann, &mut home.party, &home.gifts.bob)?;

    let bob = &mut home.friends[BOB];
    let neighbor = &mut home.neighbor;
    bob.quit()?;
    arrive_without_gift(bob, &neighbor.dan, &mut neighbor.party)?;
    remove_machine(bob, &neighbor.dan, &mut neighbor.party)?;
    bob.quit()?;

    // A machine is a member of one other party at a time.
    remove(home, BOB)?;
    Ok("bob goes from ann's party to dan's, and both remove his machine".to_owned())
}

/// Joins a visitor's machine to a party, and checks that it shares no folder other than the gift.
fn arrive(
    visitor: &mut Laptop,
    host: &Laptop,
    party: &mut Party,
    gift: Option<&Gift>,
) -> Result<()> {
    start_visitor(visitor, host, party, gift)?;
    visitor.wait_for_link()?;
    party.admit(visitor)?;
    party.check_songs(host)?;
    party.check_rights(host)?;

    // A folder is a source before its songs have been scanned.
    let node = eventually(|| node_of(visitor, host))?;
    let status = host.jam(&["library", "status"])?.pop().unwrap_or_default();
    let mut sources = status["sources"].as_array().context("no sources")?.clone();
    sources.retain(|source| source["node"] == node["id"]);
    let named = if gift.is_some() { 1 } else { 0 };
    ensure!(sources.len() <= named, "{} named {named} folders: {sources:?}", visitor.name);
    Ok(())
}

fn arrive_without_gift(visitor: &mut Laptop, host: &Laptop, party: &mut Party) -> Result<()> {
    arrive(visitor, host, party, None)
}

/// The host plays the next song of the shared folder, which copies it, and saves it in a playlist.
fn keep_song(host: &Laptop, party: &mut Party, gift: &Gift) -> Result<()> {
    let kept = party.playlists.get(FROM_FRIENDS).map_or(0, Vec::len);
    let title = gift.titles.get(kept).context("no song is left")?;
    let mut found = songs(host, &["songs", "--limit=1000"])?.into_iter();
    let song = found.find(|song| song.title == *title).with_context(|| format!("no {title}"))?;

    eventually(|| host.jam(&["add", &song.id, "--now"]))?;

    party.save(host, FROM_FRIENDS, song)
}

fn removal_suffix(is_removed: bool) -> &'static str {
    if is_removed { ", who then removes the machine" } else { "" }
}
