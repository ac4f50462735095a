//! Openraft's messages as they travel.

use jam_proto::wire::peer::v1::RaftMessage;
use openraft::raft::AppendEntriesRequest;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::Status;

use super::super::contact::Lease;
use super::super::types::{SnapshotMeta, Types, Vote};

/// What the first message of a snapshot says.
#[derive(Debug, Serialize, serde::Deserialize)]
pub struct SnapshotHead {
    /// Of the leader that sends it.
    pub vote: Vote,
    /// What it covers.
    pub meta: SnapshotMeta,
    /// Bytes that follow.
    pub bytes: u64,
}

/// A message's body.
pub fn encode<T: Serialize>(message: &T) -> Result<RaftMessage, Status> {
    let body = postcard::to_stdvec(message).map_err(|error| Status::internal(error.to_string()))?;
    Ok(RaftMessage { body: body.into(), leader_lacks_lease: false })
}

/// A leader's heartbeat or log entries, which say whether it has a lease.
pub fn encode_append(
    request: &AppendEntriesRequest<Types>,
    lease: &Lease,
) -> Result<RaftMessage, Status> {
    Ok(RaftMessage { leader_lacks_lease: lease.is_lost(), ..encode(request)? })
}

/// What a message's body says.
pub fn decode<T: DeserializeOwned>(message: &RaftMessage) -> Result<T, Status> {
    postcard::from_bytes(&message.body).map_err(|error| {
        Status::invalid_argument(format!("a Raft message that can't be read: {error}"))
    })
}
