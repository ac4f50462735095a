//! The relation between node ids and Raft ids.
//!
//! People know a node by its node id, the `--id` of its jamd, which public messages call
//! `place`. Raft needs a fresh id for each data folder, so a node that was added or replaced has a
//! different Raft id. The last two digits of the Raft id are the node id. The Raft id also says
//! whether the node is an edge, so that role can never change.

use crate::limits::NODE_ID_MAX;

/// Raft ids from here on end in the node id. An old cluster may have lower ones, from 100 on.
const ENCODED_IDS_MIN: u64 = 10_000;
/// Raft ids come in blocks of this size, with one id for each node id.
const BLOCK_SIZE: u64 = NODE_ID_MAX + 1;
/// From here on, an odd hundreds digit marks an edge. A cluster's ids jump to this range when it
/// gets its first edge.
const EDGE_IDS_MIN: u64 = 100_000_000;

/// The node that a field names. Protobuf has no absent number, so 0 stands for none.
pub fn from_wire(id: u64) -> Option<u64> {
    (id != 0).then_some(id)
}

/// The node id for a Raft id. A Raft id that does not contain a node id is returned unchanged.
pub fn of(id: u64) -> u64 {
    if id >= ENCODED_IDS_MIN { id % BLOCK_SIZE } else { id }
}

/// A Raft id for `node_id` that is at least `lowest`.
pub(crate) fn id_for(node_id: u64, lowest: u64) -> u64 {
    let block_start = lowest.max(ENCODED_IDS_MIN).div_ceil(BLOCK_SIZE).saturating_mul(BLOCK_SIZE);
    block_start.saturating_add(node_id % BLOCK_SIZE)
}

/// Whether the node with this Raft id is an edge: a member that serves clients and never votes.
///
/// ```
/// assert!(jam_proto::node_id::is_edge(100_000_104));
/// assert!(!jam_proto::node_id::is_edge(10_104));
/// ```
pub fn is_edge(id: u64) -> bool {
    id >= EDGE_IDS_MIN && (id / BLOCK_SIZE) % 2 == 1
}

/// Like [`id_for`], but the id also says whether the node is an edge or may vote.
pub(crate) fn id_for_role(node_id: u64, lowest: u64, edge: bool) -> u64 {
    let lowest = if edge { lowest.max(EDGE_IDS_MIN) } else { lowest };
    let id = id_for(node_id, lowest);

    // Blocks alternate between the two roles.
    if is_edge(id) == edge { id } else { id.saturating_add(BLOCK_SIZE) }
}
