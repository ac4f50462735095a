//! The status of a group and its members.

use super::addresses::Addresses;

/// The state of the group as this node sees it, for status reports and metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupStatus {
    /// This node's Raft id.
    pub id: u64,
    /// The current term.
    pub term: u64,
    /// The leader that this node knows.
    pub leader: Option<u64>,
    /// Whether this node leads, and a majority responded within the lease.
    pub leads_with_lease: bool,
    /// Last log index known to be committed here.
    pub committed: u64,
    /// Last log index applied here.
    pub applied: u64,
    /// Last log index in this node's snapshot.
    pub snapshot: u64,
    /// Last log index that is only in its snapshot: a node that lacks it needs the snapshot.
    pub purged: u64,
    /// Every member.
    pub members: Vec<Member>,
}

/// A member of the group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// Its Raft id.
    pub id: u64,
    /// The `--id` of its jamd.
    pub node_id: u64,
    /// Its addresses.
    pub addresses: Addresses,
    /// Whether it votes.
    pub voter: bool,
    /// The last log index known to be stored on the member. Only the leader knows it.
    pub matched: Option<u64>,
    /// Whether the member responded within the last second. Only the leader knows it.
    pub alive: Option<bool>,
}

impl Member {
    /// Whether it is an edge, which never votes.
    pub fn is_edge(&self) -> bool {
        jam_proto::node_id::is_edge(self.id)
    }
}

/// The end and the size of a node's log.
#[derive(Clone, Copy, Debug)]
pub struct LogExtent {
    /// The term of its last entry.
    pub last_term: u64,
    /// The index of its last entry.
    pub last_index: u64,
    /// The number of entries that were not purged.
    pub entries: u64,
    /// The size of the current snapshot, or 0 if there is none.
    pub snapshot_bytes: u64,
}
