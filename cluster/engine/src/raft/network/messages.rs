//! Openraft's messages as they travel.

use jam_proto::wire::peer::v1::RaftMessage;
use openraft::raft::AppendEntriesRequest;
use serde::{Deserialize, Serialize};
use tonic::Status;

use super::super::contact::Lease;
use super::super::format::{self, Format};
use super::super::types::{SnapshotMeta, Vote};
use crate::raft::type_config::TypeConfig;

/// What the first message of a snapshot says.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SnapshotHead {
    /// Of the leader that sends it.
    #[serde(with = "format")]
    pub vote: Vote,
    /// What it covers.
    #[serde(with = "format")]
    pub meta: SnapshotMeta,
    /// Bytes that follow.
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

/// A message's body.
pub fn encode<T: Format>(message: &T) -> Result<RaftMessage, Status> {
    let body = format::to_bytes(message).map_err(|error| Status::internal(error.to_string()))?;
    Ok(RaftMessage { body: body.into(), ..RaftMessage::default() })
}

/// A leader's heartbeat or log entries, which say whether it has a lease.
pub fn encode_append(
    request: &AppendEntriesRequest<impl TypeConfig>,
    lease: &Lease,
) -> Result<RaftMessage, Status> {
    Ok(RaftMessage { leader_lacks_lease: lease.is_lost(), ..encode(request)? })
}

/// What a message's body says.
pub fn decode<T: Format>(message: &RaftMessage) -> Result<T, Status> {
    format::from_bytes(&message.body).map_err(|error| {
        Status::invalid_argument(format!("a Raft message that can't be read: {error}"))
    })
}
