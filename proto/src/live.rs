//! Live sound: a pipe, a capture device or a radio station, which a room plays in place of its queue.
//!
//! It is no queue entry. While a room has it, the room's timeline is paused, so histories, recaps and older players never see it.
//! Only its start, its end and its holds are events. The sound travels outside the log, in [chunks](chunk).

pub mod chunk;

use crate::author::Author;
use crate::convert::{Malformed, instant};
use crate::ids::EntryId;
use crate::level::FeatureLevel;
use crate::time::{Flicks, SharedTime};
use crate::wire::v1 as wire;

/// The shortest delay: half a second to fill a chunk, and as much to deliver it.
pub const DELAY_MS_MIN: u32 = 1_000;
/// The longest delay. It bounds what nodes keep of a stream.
pub const DELAY_MS_MAX: u32 = 20_000;
/// The longest name of live sound.
pub const NAME_BYTES_MAX: usize = 200;
/// The longest URL of a station.
pub const URL_BYTES_MAX: usize = 2048;
/// How many streams may run in a cluster at once. Each takes up to 1.3 MB on every voter, and a station some of the leader's CPU.
pub const STREAMS_MAX: usize = 64;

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

    /// From the wire.
    pub fn from_wire(live: &wire::LiveSound) -> Result<Self, Malformed> {
        let hold = match live.hold.as_str() {
            "" => None,
            name => Some(Hold::parse(name).ok_or(Malformed::Missing("why live sound is held"))?),
        };
        if live.stream == 0 || hold.is_some() != live.until.is_some() {
            return Err(Malformed::Contradiction("live sound has no id, or half of a hold"));
        }
        Ok(Self {
            stream: EntryId(live.stream),
            kind: Kind::parse(&live.kind).ok_or(Malformed::Missing("the kind of live sound"))?,
            name: live.name.clone(),
            by: Author::from_wire(&live.by_id, &live.by)?,
            delay_ms: check_delay(live.delay_ms)?,
            from: instant("the start of live sound", live.from)?,
            until: live.until.map(|until| instant("the end of live sound", until)).transpose()?,
            hold,
            resumes_queue: live.resumes_queue,
        })
    }

    /// For the wire.
    pub fn to_wire(&self) -> wire::LiveSound {
        wire::LiveSound {
            stream: self.stream.0,
            kind: self.kind.as_str().to_owned(),
            name: self.name.clone(),
            by: self.by.name().to_owned(),
            by_id: self.by.id_to_wire(),
            delay_ms: self.delay_ms,
            from: self.from.0,
            until: self.until.map(|until| until.0),
            hold: self.hold.map_or("", Hold::as_str).to_owned(),
            resumes_queue: self.resumes_queue,
        }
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

    /// The delay to start with in a room with these listeners. Nobody notices a station's, and phones lose their network for
    /// seconds at a time.
    pub fn default_delay_ms(self, listeners: &[wire::Listener]) -> u32 {
        match self {
            Self::Station => 8_000,
            _ if listeners.iter().any(|listener| listener.is_page) => 5_000,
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

    fn parse(name: &str) -> Option<Self> {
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

/// Whether a listener's player is too old for live sound, so that it is silent meanwhile. A remote control plays nothing anyway.
pub fn must_upgrade(listener: &wire::Listener) -> bool {
    FeatureLevel(listener.level) < FeatureLevel::LIVE && listener.state != "remote"
}

/// Checks that a delay is within the limits.
pub fn check_delay(delay_ms: u32) -> Result<u32, Malformed> {
    if (DELAY_MS_MIN..=DELAY_MS_MAX).contains(&delay_ms) {
        return Ok(delay_ms);
    }
    let range = format!("{DELAY_MS_MIN} to {DELAY_MS_MAX} ms");
    Err(Malformed::OutOfRange { what: "the delay of live sound", range, got: delay_ms.into() })
}
