//! A node has one name for people: its place, the `--id` of its jamd. Raft needs an id that was never used for each data
//! folder, so a node that was added or replaced has another one there. The last two digits of that id are its place.

use crate::limits::PLACE_MAX;

/// Ids below this were given before [`crate::level::FeatureLevel::PLACED`], one after the other from 100 on.
const PLACED_IDS_MIN: u64 = 10_000;
const PLACES: u64 = PLACE_MAX + 1;

/// What people call the node of an id. An id that does not tell its place stands for itself.
pub fn of(id: u64) -> u64 {
    if id >= PLACED_IDS_MIN { id % PLACES } else { id }
}

/// An id for a node at `place`, which is `least` or higher.
pub(crate) fn id_for(place: u64, least: u64) -> u64 {
    let hundred = least.max(PLACED_IDS_MIN).div_ceil(PLACES).saturating_mul(PLACES);
    hundred.saturating_add(place % PLACES)
}
