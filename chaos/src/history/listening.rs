//! What one account's devices note of their hand-offs and plays.

use serde::{Deserialize, Serialize};

pub(crate) const SPEAKERS: &str = "speakers";
pub(crate) const PLAYS: &str = "plays";

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SpeakersNote {
    /// The running speakers that have the sound from now on.
    Sounding(Vec<String>),
    /// Those that the cluster lists as sounding, once all is quiet, and whether it still lists one
    /// that is long dead.
    Listed { sounding: Vec<String>, has_dead: bool },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PlaysNote {
    /// One more second of an entry is reported, by two devices and until a node answers.
    Sent(u64),
    /// It was acknowledged, and the room had played it.
    Acknowledged(u64),
    /// At the end: each entry with its seconds and its plays.
    Stored(Vec<(u64, u64, u32)>),
}
