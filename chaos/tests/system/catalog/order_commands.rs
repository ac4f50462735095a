//! The commands of the queue, on lists with songs that are offline.

use std::fs;

use anyhow::Result;

use super::collection::Collection;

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
