//! What a history keeps of the room that a node sends to a web page.

use jam_proto::room::Span;
use jam_proto::time::SharedTime;
use serde::{Deserialize, Serialize};

/// The parts of the `room` message that a page uses for playback and display. It is deserialized
/// from that message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PageRoom {
    /// The room's revision.
    pub revision: u64,
    /// The timeline, starting a moment ago.
    pub spans: Vec<PageSpan>,
    /// The head of the queue.
    pub entries: Vec<PageEntry>,
}

/// A [`Span`] with its times in nanoseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PageSpan {
    /// When it begins, or 0 if it has no beginning.
    pub from_ns: i64,
    /// When it ends.
    pub until_ns: Option<i64>,
    /// Whether the room is playing.
    pub playing: bool,
    /// The position in the song at the start of the span.
    pub position_ns: i64,
    /// The current entry.
    pub song: Option<PageEntry>,
}

/// An entry, by its id.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct PageEntry {
    /// The id.
    pub entry: u64,
}

impl From<Span> for PageSpan {
    fn from(span: Span) -> Self {
        Self {
            from_ns: span.from.max(SharedTime(0)).as_nanos(),
            until_ns: span.until.map(|until| until.as_nanos()),
            playing: span.playing,
            position_ns: span.position.as_nanos(),
            song: span.entry.map(|entry| PageEntry { entry: entry.id.0 }),
        }
    }
}
