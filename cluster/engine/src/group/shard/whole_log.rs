//! The state after the last entry of this node's log, for when the majority is gone for good.
//!
//! A follower learns of a commit after the client does. So an entry that it does not know as
//! committed may have been acknowledged, and dropping it would lose what the cluster had promised.

use std::io;

use jam_proto::level;
use jam_proto::shard::Shard;
use openraft::{EntryPayload, RaftLogReader};

use super::Group;
use crate::raft::bounds::term_of;
use crate::raft::types::after;

/// A copy of the state, to which all entries of the log were applied.
pub struct WholeLog {
    /// The resulting state.
    pub shard: Shard,
    /// The index of the last entry that was applied to it.
    pub index: u64,
    /// The number of trailing entries that were not known to be committed.
    pub unconfirmed: u64,
}

impl Group {
    /// Applies to a copy of the state what this node has not applied yet. The node's own state
    /// stays as it is.
    pub async fn whole_log(&self) -> io::Result<WholeLog> {
        let handle = &self.inner.handle;
        let state = handle.state.read().clone();
        let mut shard = state.shard;
        let first = after(state.applied);
        let entries = handle.store.log().try_get_log_entries(first..).await?;
        if entries.first().is_some_and(|entry| entry.log_id.index != first) {
            return Err(io::Error::other("the log was purged meanwhile"));
        }
        for entry in &entries {
            let EntryPayload::Normal(proposal) = &entry.payload else { continue };
            for operation in proposal.decode().map_err(io::Error::other)? {
                level::check_entry(&operation, handle.levels.known).map_err(io::Error::other)?;
                shard.apply(term_of(entry.log_id), &operation);
            }
        }
        let unconfirmed = entries.len() as u64;
        Ok(WholeLog { shard, index: (first + unconfirmed).saturating_sub(1), unconfirmed })
    }
}
