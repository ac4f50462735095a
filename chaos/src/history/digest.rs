//! Digests of states, by which states are compared.

use std::fmt;

use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::RoomSnapshot;
use prost::Message;
use serde::{Deserialize, Serialize};

/// How many bytes of a digest are displayed. They suffice to tell two digests apart.
const SHOWN_BYTES: usize = 4;

/// The BLAKE3 hash of an encoded state.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Digest(#[serde(with = "hex")] pub [u8; 32]);

impl Digest {
    /// The digest of a node's whole replicated state.
    pub fn of_shard(shard: &Shard) -> Self {
        Self::of(&shard.to_wire().encode_to_vec())
    }

    /// The digest of a room.
    pub fn of_room(room: &Room) -> Self {
        Self::of_snapshot(&room.to_wire())
    }

    /// The digest of a room in its wire format.
    pub fn of_snapshot(snapshot: &RoomSnapshot) -> Self {
        Self::of(&snapshot.encode_to_vec())
    }

    fn of(bytes: &[u8]) -> Self {
        Self(*blake3::hash(bytes).as_bytes())
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&hex::encode(&self.0[..SHOWN_BYTES]))
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}
