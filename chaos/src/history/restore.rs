//! The record of a backup that was taken during a run, and of the cluster restored from it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Hex;

/// One backup and its restore.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Restore {
    /// The true time just before the backup was requested, in ns.
    pub began_ns: i64,
    /// The last log index that the backup claims to contain.
    pub index: u64,
    /// The contents of the new cluster, or a human-readable reason why the restore failed.
    pub restored: Result<Restored, String>,
}

/// The contents of a restored cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Restored {
    /// Its rooms.
    pub rooms: Vec<RestoredRoom>,
    /// The acknowledged songs that each of its nodes served intact.
    pub songs: Vec<Hex>,
}

/// A room of a restored cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RestoredRoom {
    /// Its code.
    pub code: String,
    /// The room at each node, as an encoded `jam.v1.RoomSnapshot`.
    pub snapshots: Vec<Hex>,
    /// The encoded `jam.v1.Event`s that the new cluster has made itself, in order.
    pub events: Vec<Hex>,
}

impl fmt::Display for Restore {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "a backup at log entry {} ", self.index)?;
        match &self.restored {
            Ok(Restored { rooms, songs }) => {
                write!(out, "is restored: {} rooms, {} songs", rooms.len(), songs.len())
            }
            Err(why) => write!(out, "can't be restored: {why}"),
        }
    }
}
