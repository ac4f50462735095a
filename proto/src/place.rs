//! A node has one name for people: its place, the `--id` of its jamd. Raft needs an id that was
//! never used for each data folder, so a node that was added or replaced has another one there. The
//! last two digits of that id are its place. The id also says whether the node is an edge, so that
//! role can never change.

use crate::limits::PLACE_MAX;

/// Ids below this were given before [`crate::level::FeatureLevel::PLACED`], one after the other
/// from 100 on.
const PLACED_IDS_MIN: u64 = 10_000;
const PLACES: u64 = PLACE_MAX + 1;
/// From here on, an odd hundreds digit marks an edge. A cluster gets here with its first edge.
const EDGE_IDS_MIN: u64 = 100_000_000;

/// What people call the node of an id. An id that does not tell its place stands for itself.
pub fn of(id: u64) -> u64 {
    if id >= PLACED_IDS_MIN { id % PLACES } else { id }
}

/// An id for a node at `place`, which is `least` or higher.
pub(crate) fn id_for(place: u64, least: u64) -> u64 {
    let hundred = least.max(PLACED_IDS_MIN).div_ceil(PLACES).saturating_mul(PLACES);
    hundred.saturating_add(place % PLACES)
}

/// Whether the node with this Raft id is an edge: a member that serves clients and never votes.
///
/// ```
/// assert!(jam_proto::place::is_edge(100_000_104));
/// assert!(!jam_proto::place::is_edge(10_104));
/// ```
pub fn is_edge(id: u64) -> bool {
    id >= EDGE_IDS_MIN && (id / PLACES) % 2 == 1
}

/// As [`id_for`], for an edge or for a node that may vote.
pub(crate) fn id_for_role(place: u64, least: u64, edge: bool) -> u64 {
    let id = id_for(place, if edge { least.max(EDGE_IDS_MIN) } else { least });
    if is_edge(id) == edge { id } else { id.saturating_add(PLACES) }
}
