//! Queues what `--find`, `--item` or `--all` name. Words may also stand for a decade or an episode, which no search of the library returns.

mod decade_songs;

use futures_util::FutureExt;

use self::decade_songs::DecadeSongs;
use super::catalog::Catalog;
use super::library::room;
use super::podcasts::Episodes;
use crate::cli::target::Target;
use crate::cli::{AddItems, Options};
use crate::error::Failure;
use crate::print::output::Output;

/// An exact name in the library wins. Then come a decade, an episode's exact name, any full match, and last a close match.
pub(super) async fn add(
    options: &Options,
    target: Target,
    args: &AddItems,
    output: Output,
) -> Result<(), Failure> {
    let joined = args.flags.find.join(" ");
    let words = joined.trim();
    if words.is_empty() {
        return room::add(options, target, args, output).boxed_local().await;
    }
    let mut catalog = Catalog::of(options, &target)?;
    let best = catalog.search_widely(words, ("", &["genre"]), 0, 1).await?.rows.pop();
    let full_match = best.filter(|row| !row.close);
    if full_match.as_ref().is_none_or(|row| row.title.to_lowercase() != words.to_lowercase()) {
        if let Some(songs) = DecadeSongs::find(&mut catalog, words, args.flags.shuffle).await? {
            return songs.add(options, target, args, output).boxed_local().await;
        }
        // Guests and older nodes have no episodes, and the library must work without them.
        if let Ok(episodes) = Episodes::load(options, output).boxed_local().await
            && (episodes.has_name(words) || full_match.is_none() && episodes.has_match(words))
        {
            return episodes.add(target, words, args).boxed_local().await;
        }
    }
    room::add(options, target, args, output).boxed_local().await
}
