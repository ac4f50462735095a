//! The state of a room's live sound. It is apart from [`crate::live`], whose checks depend on the
//! events that hold this state.

use crate::author::Author;
use crate::ids::EntryId;
use crate::time::{Flicks, SharedTime};
use crate::wire::v1 as wire;

/// The live sound of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Live {
    /// Its id. It is taken from the room's entry ids, so that a skip or a vote can name it.
    pub stream: EntryId,
    /// Where the sound comes from.
    pub kind: Kind,
    /// What people call it.
    pub name: String,
    /// Who started it.
    pub by: Author,
    /// How long after its sender has read a frame that frame is due.
    pub delay_ms: u32,
    /// When it started, or last resumed.
    pub from: SharedTime,
    /// When it fell silent. It is set exactly if `hold` is.
    pub until: Option<SharedTime>,
    /// Why it is silent, if it is.
    pub hold: Option<Hold>,
    /// Whether the queue plays when it ends, unless it is held then.
    pub resumes_queue: bool,
}

/// Where live sound comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// A pipe or a FIFO that a client reads.
    Pipe,
    /// A capture device of a client.
    Capture,
    /// A radio station that the leader fetches.
    Station,
}

/// Why live sound is silent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Hold {
    /// Somebody paused it.
    Paused,
    /// Nobody had listened to the station for a minute.
    Idle,
    /// The room plays requests, and then returns to the station.
    Interrupted,
}

/// What happened to live sound.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Change {
    /// It began, in place of any that the room had.
    Started,
    /// It fell silent, for the reason in [`Live::hold`].
    Held,
    /// It sounds again, from the present on.
    Resumed,
    /// Somebody chose a song, which waits until the pipe or the capture ends.
    SongDeferred,
    /// Somebody ended it, or its starter may no longer send it.
    Ended,
    /// It was skipped, by one person or by vote.
    Skipped,
    /// Its sender was gone for too long.
    SenderGone,
    /// The station could not be played.
    Failed,
}

impl Live {
    /// Whether a player sounds it at `time`, as far as it has the chunks.
    pub fn sounds_at(&self, time: SharedTime) -> bool {
        self.from <= time && self.until.is_none_or(|until| time < until)
    }

    /// Whether players should fetch its chunks. An interrupted station may resume at any moment.
    pub fn is_relayed(&self) -> bool {
        matches!(self.hold, None | Some(Hold::Interrupted))
    }

    /// Its delay as a span of time.
    pub fn delay(&self) -> Flicks {
        Flicks::from_millis(self.delay_ms.into())
    }

    pub(crate) fn held(&self, hold: Hold, at: SharedTime) -> Self {
        Self { hold: Some(hold), until: self.until.or(Some(at)), ..self.clone() }
    }

    pub(crate) fn resumed(&self, at: SharedTime) -> Self {
        Self { hold: None, until: None, from: at, ..self.clone() }
    }
}

impl Kind {
    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pipe => "pipe",
            Self::Capture => "capture",
            Self::Station => "station",
        }
    }

    /// The kind with this name.
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Pipe, Self::Capture, Self::Station].into_iter().find(|kind| kind.as_str() == name)
    }

    /// The delay to start with in a room with these listeners. Nobody notices a station's, and
    /// phones lose their network for seconds at a time.
    pub fn default_delay_ms(self, listeners: &[wire::Listener]) -> u32 {
        match self {
            Self::Station => 8_000,
            _ if listeners
                .iter()
                .any(|listener| listener.is_page && listener.state != "remote") =>
            {
                5_000
            }
            _ => 2_500,
        }
    }
}

impl Hold {
    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Paused => "paused",
            Self::Idle => "idle",
            Self::Interrupted => "interrupted",
        }
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        [Self::Paused, Self::Idle, Self::Interrupted].into_iter().find(|hold| hold.as_str() == name)
    }
}

impl Change {
    const ALL: [Self; 8] = [
        Self::Started,
        Self::Held,
        Self::Resumed,
        Self::SongDeferred,
        Self::Ended,
        Self::Skipped,
        Self::SenderGone,
        Self::Failed,
    ];

    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Started => "started",
            Self::Held => "held",
            Self::Resumed => "resumed",
            Self::SongDeferred => "song_deferred",
            Self::Ended => "ended",
            Self::Skipped => "skipped",
            Self::SenderGone => "sender_gone",
            Self::Failed => "failed",
        }
    }

    /// Whether the room has no live sound afterwards.
    pub fn is_end(self) -> bool {
        matches!(self, Self::Ended | Self::Skipped | Self::SenderGone | Self::Failed)
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|change| change.as_str() == name)
    }
}
