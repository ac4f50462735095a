//! The Raft group as the rest of a node sees it: formation, proposals and forwarding.

pub mod drain;
pub mod edge;
pub mod formation;
pub mod forward;
pub mod leader_changes;
pub mod shard;
pub mod split;
pub mod unique;
