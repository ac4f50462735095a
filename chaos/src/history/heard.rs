//! The records of listeners: what their devices played, and the state that they reported.

use serde::{Deserialize, Serialize};

use super::Hex;

/// A stretch of a listener's output that is all of one kind. A listener's stretches follow each
/// other without holes for as long as its device runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Stretch {
    /// The listener.
    pub listener: String,
    /// The incarnation of its process.
    pub life: u32,
    /// The true time of its start, in ns.
    pub from_ns: i64,
    /// The true time of its end, in ns.
    pub until_ns: i64,
    /// What was played.
    pub sound: Sound,
}

/// The kinds of output.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Sound {
    /// Nothing.
    Silence,
    /// A part of a song, without a jump.
    Song {
        /// BLAKE3 of its bytes, 32 bytes.
        track: Hex,
        /// The position in the song at the start of the stretch, in ns.
        from_ns: i64,
        /// The position in the song at the end of the stretch, in ns.
        until_ns: i64,
    },
    /// Anything else, such as a crossfade, the boundary between two songs, or noise.
    Other,
}

/// A listener's report of its state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ListenerSample {
    /// The listener.
    pub listener: String,
    /// The incarnation of its process.
    pub life: u32,
    /// The true time at which `shared` was read, in ns. The other fields were read then or just
    /// before.
    pub at_ns: i64,
    /// The room that it is in.
    pub room: String,
    /// The revision of the room that it has, or 0 if it does not know the room yet.
    pub revision: u64,
    /// The clock epoch that it is in, or 0 if it has none.
    pub epoch: u64,
    /// The term of the leader that its clock follows.
    pub term: u64,
    /// The shared time in flicks, if it is known.
    pub shared: Option<i64>,
    /// The bound on its offset from the leader's time, in ns.
    pub bound_ns: i64,
    /// The time since its clock last heard from a leader, in ns. `None` if it has not heard from
    /// one yet, or does not report this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unheard_ns: Option<i64>,
    /// The state of its player, named as in a trace.
    pub state: String,
    /// Whether the current song is on its disk. In a simulation, this also covers the song that is
    /// due at the next sample.
    pub song_here: bool,
}
