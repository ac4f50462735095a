//! The Raft group as the rest of a node sees it: formation, proposals and forwarding.

pub(crate) mod drain;
pub(crate) mod edge;
pub mod formation;
pub mod forward;
pub(crate) mod leader_changes;
pub mod shard;
pub mod unique;
