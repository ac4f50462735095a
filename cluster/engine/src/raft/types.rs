//! Jam's type configuration for openraft.

use std::fmt;

use bytes::Bytes;
use jam_proto::shard::Outcome;
use jam_proto::wire::log::v1::{LogBatch, LogEntry};
use prost::Message;
use serde::{Deserialize, Serialize};

use super::addresses::Addresses;
use super::runtime::PacedRuntime;

openraft::declare_raft_types!(
    /// Standard Raft: at most one leader in a term, so that a term names its leader. Its
    /// timeouts follow the measured round trips.
    pub Types:
        D = Proposal,
        R = Answer,
        NodeId = u64,
        Node = PeerNode,
        LeaderId = openraft::impls::leader_id_std::LeaderId<Self::Term, Self::NodeId>,
        AsyncRuntime = PacedRuntime,
);

/// A log entry with its id.
pub type Entry = openraft::type_config::alias::EntryOf<Types>;
/// Term and index.
pub type LogId = openraft::type_config::alias::LogIdOf<Types>;
/// Term, candidate, and whether it won.
pub type Vote = openraft::type_config::alias::VoteOf<Types>;
/// A membership and the entry that set it.
pub type StoredMembership = openraft::type_config::alias::StoredMembershipOf<Types>;
/// What a snapshot covers.
pub type SnapshotMeta = openraft::type_config::alias::SnapshotMetaOf<Types>;
/// A snapshot: what it covers and its bytes.
pub type Snapshot = openraft::type_config::alias::SnapshotOf<Types, Bytes>;

/// Returns the index that follows a log id, or 0 for `None`.
pub fn after(last: Option<LogId>) -> u64 {
    last.map_or(0, |last| last.index.saturating_add(1))
}

/// An encoded [`LogBatch`]. It is encoded once, where it is proposed, and the log, the network and
/// the disk pass the bytes on.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proposal(Bytes);

impl Proposal {
    /// Encodes entries that go into the log together.
    pub fn new(entries: Vec<LogEntry>) -> Self {
        Self(Bytes::from(LogBatch { entries }.encode_to_vec()))
    }

    /// The encoded batch.
    pub fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Its size in bytes.
    pub fn encoded_len(&self) -> usize {
        self.0.len()
    }

    /// Decodes the entries. An error means that another version wrote them, or a bug.
    pub fn decode(&self) -> Result<Vec<LogEntry>, prost::DecodeError> {
        LogBatch::decode(self.0.clone()).map(|batch| batch.entries)
    }
}

impl fmt::Debug for Proposal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "proposal of {} bytes", self.0.len())
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, out)
    }
}

/// The outcomes of an applied proposal, one for each of its entries. It is empty for Raft's own
/// entries.
#[derive(Clone, Debug, Default)]
pub struct Answer(pub Vec<Outcome>);

/// A node's record in the membership.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerNode {
    /// Its addresses.
    pub addresses: Addresses,
    /// The `--id` of its jamd.
    pub node_id: u64,
    /// The incarnation of the data folder that holds its log. A node with another folder is another
    /// node, whatever id it claims.
    pub incarnation: [u8; 16],
}
