//! Queues what `--find`, `--item` or `--all` name. Words may also stand for a decade, an episode or
//! a station, which no search of the library returns.

mod decade_songs;

use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::wire::v1::Station;
use serde_json::json;

use self::decade_songs::DecadeSongs;
use crate::common::add_items::AddItems;
use crate::common::catalog::Catalog;
use crate::common::optional::or_warn;
use crate::common::{room_library, stations};
use crate::podcasts::Episodes;

/// Search words mean the first of these that exists: an exact name in the library, a decade, an
/// episode's exact name, any full match, and a close match.
pub(crate) async fn add(
    options: &Options,
    mut target: Target,
    args: &AddItems,
    output: Output,
) -> Result<(), Failure> {
    if let Some(id) = args.flags.item.iter().find(|id| stations::is_id(id)) {
        if args.flags.item.len() > 1 {
            return Err(Failure::Usage(
                "a station plays in place of the queue; give it alone".into(),
            ));
        }
        let station = stations::best(options, &mut target.cluster, id).boxed_local().await?;
        return tune_in(options, target, &station, args, output).boxed_local().await;
    }

    let joined = args.flags.find.join(" ");
    let words = joined.trim();
    if words.is_empty() {
        return room_library::add(options, target, args, output).boxed_local().await;
    }

    let mut catalog = Catalog::of(options, &target)?;
    let best = catalog.search_widely(words, "", &["genre"], 0, 1).await?.rows.pop();
    let full_match = best.filter(|row| !row.close);
    let is_exact =
        full_match.as_ref().is_some_and(|row| row.title.to_lowercase() == words.to_lowercase());
    if !is_exact {
        if let Some(songs) = DecadeSongs::find(&mut catalog, words, args.flags.shuffle).await? {
            return songs.add(options, target, args, output).boxed_local().await;
        }

        let episodes = Episodes::load(options, output).boxed_local().await;
        if let Some(episodes) = or_warn(episodes, "your episodes", output)
            && (episodes.has_name(words) || (full_match.is_none() && episodes.has_match(words)))
        {
            return episodes.add(target, words, args).boxed_local().await;
        }

        // A station silences the queue, so only `jam play` finds one by words.
        if args.flags.now
            && let found =
                stations::matching(options, &mut target.cluster, words).boxed_local().await
            && let Some(found) = or_warn(found, "your stations", output)
            && let Some(station) = found.first()
            && (stations::is_named(station, words) || full_match.is_none())
        {
            let station = stations::choose(&found, words)?;
            return tune_in(options, target, station, args, output).boxed_local().await;
        }
    }

    room_library::add(options, target, args, output).boxed_local().await
}

async fn tune_in(
    options: &Options,
    mut target: Target,
    station: &Station,
    args: &AddItems,
    output: Output,
) -> Result<(), Failure> {
    if !args.dry_run {
        return stations::play(options, &mut target, station, output).await;
    }
    output.show(
        || json!({"id": station.id, "name": station.name}),
        || format!("would tune in to {}", text::clean(&station.name)),
    );
    Ok(())
}
