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
    let has_rating = |it: &ItemId| ratings.rating(Subject::Song(*it)) != 0 && is_usable(*it);
    let found = state.library().encodings_of(id).find(has_rating);
    Subject::Song(found.filter(|_| is_usable(id)).unwrap_or(id))
}

/// The other encodings that everybody who sees an item sees too.
pub(crate) fn siblings<'a>(state: &'a Shard, item: &Item) -> Vec<&'a Arc<Item>> {
    let others = all(state, item.id).skip(1).filter_map(|id| state.library().item(id));
    others
        // An upload can be used without access to the library.
        .filter(|it| item.source.is_some() && (it.source == item.source || is_open(state, it)))
        .filter(|it| it.regions.is_empty() || it.regions == item.regions)
        .filter(|it| it.restricted_by().iter().all(|id| item.restricted_by().contains(id)))
        .filter(|it| !it.is_hidden && !it.is_missing)
        .collect()
}

/// Whether an item can be read now, and its source excludes nobody. Equal restrictions are not
/// enough, since each source is opened to a room's guests separately.
fn is_open(state: &Shard, item: &Item) -> bool {
    let is_open = |it: &Source| it.accounts.is_none() && it.regions.is_empty() && !it.is_dropped;
    state.state_of(item).is_playable()
        && item.source.is_none_or(|id| state.library().source(id).is_some_and(is_open))
}

/// The id of a sibling that has a cover; empty if there is none.
pub fn sibling_cover(state: &Shard, item: &Item) -> String {
    let covered = siblings(state, item).into_iter().find(|it| it.details().has_cover);
    covered.map(|it| it.id.to_string()).unwrap_or_default()
}
