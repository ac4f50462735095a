//! The messages as generated from `proto/wire/*.proto`; those files document them.
#![allow(missing_docs, clippy::all, clippy::too_many_lines)]

/// The public API: rooms, songs, time, and the cluster's status.
pub mod v1 {
    include!(concat!(env!("OUT_DIR"), "/jam.v1.rs"));
}

/// The contents of the Raft log and its snapshots.
pub mod log {
    /// First version.
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/jam.log.v1.rs"));
    }
}

/// The messages between nodes.
pub mod peer {
    /// First version.
    pub mod v1 {
        include!(concat!(env!("OUT_DIR"), "/jam.peer.v1.rs"));
    }
}
