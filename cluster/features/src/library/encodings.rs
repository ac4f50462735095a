//! What the encodings of a song share. Likes, ratings and plays are stored by file, but lists show
//! only the best file.

use std::sync::Arc;

use jam_proto::library::{Item, ItemId, Source, Viewer};
use jam_proto::playlists::{Ratings, Subject};
use jam_proto::shard::Shard;

/// An item, and then the other encodings of its song.
pub fn all(state: &Shard, id: ItemId) -> impl Iterator<Item = ItemId> {
    std::iter::once(id).chain(state.library().encodings_of(id).filter(move |other| *other != id))
}

/// Where a song's rating is read and written: at its oldest encoding that has one, or else at `id`.
pub fn rated(state: &Shard, viewer: &Viewer, ratings: &Ratings, id: ItemId) -> Subject {
    let is_usable = |id: ItemId| state.item_for(viewer, id).is_ok();
    let has_rating = |file: &ItemId| ratings.rating(Subject::Song(*file)) != 0 && is_usable(*file);
    match state.library().encodings_of(id).find(has_rating) {
        Some(rated) if is_usable(id) => Subject::Song(rated),
        _ => Subject::Song(id),
    }
}

/// The other encodings that everybody who sees an item sees too.
pub(crate) fn siblings<'a>(state: &'a Shard, item: &Item) -> Vec<&'a Arc<Item>> {
    let others = all(state, item.id).skip(1).filter_map(|id| state.library().item(id));
    others
        // An upload can be used without access to the library, so it has no siblings.
        .filter(|other| {
            item.source.is_some() && (other.source == item.source || is_open(state, other))
        })
        .filter(|other| other.regions.is_empty() || other.regions == item.regions)
        .filter(|other| other.restricted_by().iter().all(|id| item.restricted_by().contains(id)))
        .filter(|other| !other.is_hidden && !other.is_missing)
        .collect()
}

/// Whether an item can be read now, and its source excludes nobody. Equal restrictions are not
/// enough, since each source is opened to a room's guests separately.
fn is_open(state: &Shard, item: &Item) -> bool {
    let excludes_nobody = |source: &Source| {
        source.accounts.is_none() && source.regions.is_empty() && !source.is_dropped
    };
    state.state_of(item).is_playable()
        && item.source.is_none_or(|id| state.library().source(id).is_some_and(excludes_nobody))
}

/// The id of a sibling that has a cover; empty if there is none.
pub fn sibling_cover(state: &Shard, item: &Item) -> String {
    let with_cover = siblings(state, item).into_iter().find(|sibling| sibling.details().has_cover);
    with_cover.map(|sibling| sibling.id.to_string()).unwrap_or_default()
}
