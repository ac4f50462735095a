//! Where a group stands, and who is in it.

use super::addresses::Addresses;

/// Where the group stands, for status and metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupStatus {
    /// This node's id.
    pub id: u64,
    /// The current term.
    pub term: u64,
    /// The leader that this node knows.
    pub leader: Option<u64>,
    /// This node leads, and a majority answered within the lease.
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
    /// Its node id.
    pub id: u64,
    /// `--id` of its jamd.
    pub place: u64,
    /// Where it is reached.
    pub addresses: Addresses,
    /// Whether it votes.
    pub voter: bool,
    /// On the leader: the last log index known to be stored there.
    pub matched: Option<u64>,
    /// On the leader: answered within the last second.
    pub alive: Option<bool>,
}

impl Member {
    /// Whether it is an edge, which never votes.
    pub fn is_edge(&self) -> bool {
        jam_proto::place::is_edge(self.id)
    }
}

/// How far a node's log goes, and how much it holds.
#[derive(Clone, Copy, Debug)]
pub struct LogExtent {
    /// The term of its last entry.
    pub last_term: u64,
    /// The index of its last entry.
    pub last_index: u64,
    /// Entries that were not purged.
    pub entries: u64,
    /// The size of the current snapshot; 0: there is none.
    pub snapshot_bytes: u64,
}
