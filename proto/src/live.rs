//! Live sound: a pipe, a capture device or a radio station, which a room plays in place of its
//! queue.
//!
//! Live sound is not a queue entry. While a room has it, the room's timeline is paused, so
//! histories, recaps and older players never see it. Only its start, its end and its holds are
//! events. The sound travels outside the log, in [chunks](chunk).

mod address;
pub mod chunk;

pub use self::address::Address;
use crate::author::Author;
use crate::convert::{Malformed, instant};
use crate::ids::{EntryId, RoomCode};
use crate::level::FeatureLevel;
pub use crate::live_sound::{Change, Hold, Kind, Live};
use crate::rules::Role;
use crate::wire::v1 as wire;

/// The shortest delay: half a second to fill a chunk, and as much to deliver it.
pub const DELAY_MS_MIN: u32 = 1_000;
/// The longest delay. It bounds what nodes keep of a stream.
pub const DELAY_MS_MAX: u32 = 20_000;
/// The longest name of live sound.
pub const NAME_BYTES_MAX: usize = 200;
/// The longest URL of a station.
pub const URL_BYTES_MAX: usize = 2048;
/// How many streams may run in a cluster at once. Each takes up to 1.3 MB on every voter, and a
/// station some of the leader's CPU.
pub const STREAMS_MAX: usize = 64;

impl Role {
    /// The lowest role that may start and end live sound. Live sound continues only while the
    /// person who started it has this role.
    pub const FOR_LIVE: Self = Self::Dj;
}

/// A station that the leader has to fetch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Station {
    /// The room that plays it.
    pub room: RoomCode,
    /// The stream's id, as in [`Live::stream`].
    pub stream: EntryId,
    /// The station's address. It must never be sent to a client or logged.
    pub address: Address,
    /// Who started it.
    pub by: Author,
    /// The delay, as in [`Live::delay_ms`].
    pub delay_ms: u32,
}

impl Live {
    /// Parses and validates the wire message.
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

    /// Converts it to the wire message.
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

/// Whether a listener's player is too old for live sound, so that it is silent meanwhile. A remote
/// control plays nothing anyway.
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
