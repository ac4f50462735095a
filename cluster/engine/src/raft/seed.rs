//! Starts a log from the state in a backup.
//!
//! The state becomes a snapshot that stands for the log's first entry. Raft sends it to the other
//! members as to any node that lacks what was purged.

use std::collections::BTreeMap;
use std::io;

use bytes::Bytes;
use openraft::Membership;
use openraft::storage::RaftLogStorage;

use super::store::Store;
use super::types::{LogId, PeerNode, SnapshotMeta, StoredMembership, Vote};

/// The term of that entry. The founder votes for itself in it, so every election is in a later
/// term.
const TERM: u64 = 1;

/// Writes an encoded state and the first members into a store that is pristine, before Raft starts
/// on it. The store stays pristine until all of it is durable, so that a founder that crashes does
/// it again.
pub async fn seed(
    store: &Store,
    founder: u64,
    members: BTreeMap<u64, PeerNode>,
    state: Bytes,
) -> io::Result<()> {
    let voters = members.keys().copied().collect();
    let membership = Membership::new(vec![voters], members).map_err(io::Error::other)?;
    let first = Some(LogId::new(TERM.into(), 1));
    let last_membership = StoredMembership::new(first, membership);
    store.snapshots().save(SnapshotMeta { last_log_id: first, last_membership }, state).await?;
    store.log().save_vote(&Vote::new(TERM, founder)).await
}
