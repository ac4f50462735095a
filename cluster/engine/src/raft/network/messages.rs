//! The wire encoding of openraft's messages.

use jam_proto::wire::peer::v1::RaftMessage;
use openraft::raft::AppendEntriesRequest;
use serde::{Deserialize, Serialize};
use tonic::Status;

use super::super::contact::Lease;
use super::super::format::{self, Format};
use super::super::types::{SnapshotMeta, Vote};
use crate::raft::types::Types;

/// The header of a snapshot transfer, which is its first message.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SnapshotHead {
    /// The vote of the leader that sends the snapshot.
    #[serde(with = "format")]
    pub vote: Vote,
    /// What the snapshot covers.
    #[serde(with = "format")]
    pub meta: SnapshotMeta,
    /// The number of bytes that follow.
    pub bytes: u64,
}

impl Format for SnapshotHead {
    type Record = Self;

    fn to_record(&self) -> Self {
        self.clone()
    }

    fn from_record(record: Self) -> Option<Self> {
        Some(record)
    }
}

/// Encodes a value as the body of a message.
pub fn encode<T: Format>(message: &T) -> Result<RaftMessage, Status> {
    let body = format::to_bytes(message).map_err(|error| Status::internal(error.to_string()))?;
    Ok(RaftMessage { body: body.into(), ..RaftMessage::default() })
}

/// Encodes a leader's heartbeat or log entries, with a flag that says whether it lacks a lease.
pub fn encode_append(
    request: &AppendEntriesRequest<Types>,
    lease: &Lease,
) -> Result<RaftMessage, Status> {
    Ok(RaftMessage { leader_lacks_lease: lease.is_lost(), ..encode(request)? })
}

/// Decodes the body of a message.
pub fn decode<T: Format>(message: &RaftMessage) -> Result<T, Status> {
    format::from_bytes(&message.body).map_err(|error| {
        Status::invalid_argument(format!("a Raft message that can't be read: {error}"))
    })
}
