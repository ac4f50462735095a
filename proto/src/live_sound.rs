//! The state of a room's live sound. It is separate from [`crate::live`], whose checks depend on
//! the events that hold this state.

use crate::author::Author;
use crate::ids::EntryId;
use crate::time::{Flicks, SharedTime};
use crate::wire::v1 as wire;

/// Nobody notices the delay of a station, so it can be long.
const STATION_DELAY_MS: u32 = 8_000;
/// The delay while a web page listens. Phones lose their network for seconds at a time.
const PAGE_DELAY_MS: u32 = 5_000;
const DEFAULT_DELAY_MS: u32 = 2_500;

/// The live sound of a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Live {
    /// Its id. It is taken from the room's entry ids, so that a skip or a vote can name it.
    pub stream: EntryId,
    /// Where the sound comes from.
    pub kind: Kind,
    /// The name that people see.
    pub name: String,
    /// Who started it.
    pub by: Author,
    /// The time from when the sender reads a frame until that frame is played.
    pub delay_ms: u32,
    /// When it started, or last resumed.
    pub from: SharedTime,
    /// When it fell silent. It is set if and only if `hold` is.
    pub until: Option<SharedTime>,
    /// Why it is silent, if it is.
    pub hold: Option<Hold>,
    /// Whether the queue plays when it ends, unless it is held then.
    pub resumes_queue: bool,
}

/// Where live sound comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
pub enum Change {
    /// It began, and replaced any live sound that the room had.
    Started,
    /// It fell silent, for the reason in [`Live::hold`].
    Held,
    /// It plays again, starting at the present moment of the stream.
    Resumed,
    /// Somebody chose a song, which waits until the pipe or the capture ends.
    SongDeferred,
    /// Somebody ended it, or the person who started it may no longer send it.
    Ended,
    /// It was skipped, by one person or by vote.
    Skipped,
    /// Its sender was gone for too long.
    SenderGone,
    /// The station could not be played.
    Failed,
}

impl Live {
    /// Whether a player that has the chunks plays it at `time`.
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

    /// The state after a hold at `at`. If it was already held, it keeps the instant at which it
    /// fell silent.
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

    /// The initial delay in a room with these listeners.
    pub fn default_delay_ms(self, listeners: &[wire::Listener]) -> u32 {
        if self == Self::Station {
            return STATION_DELAY_MS;
        }

        let has_playing_page =
            listeners.iter().any(|listener| listener.is_page && listener.state != "remote");
        if has_playing_page { PAGE_DELAY_MS } else { DEFAULT_DELAY_MS }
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
