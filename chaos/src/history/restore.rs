//! A backup that was taken during a run, and what a new cluster made of it.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::Hex;

/// One backup and its restore.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Restore {
    /// True time before the backup was asked for, ns.
    pub began_ns: i64,
    /// The last log entry in it, as it says itself.
    pub index: u64,
    /// What the new cluster has; an error: why there is none, for people.
    pub restored: Result<Restored, String>,
}

/// What a restored cluster has.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Restored {
    /// Its rooms.
    pub rooms: Vec<RestoredRoom>,
    /// Of the songs that were acknowledged, those that each of its nodes gave whole.
    pub songs: Vec<Hex>,
}

/// A room of a restored cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RestoredRoom {
    /// Its code.
    pub code: String,
    /// What each node has: an encoded `jam.v1.RoomSnapshot`.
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
