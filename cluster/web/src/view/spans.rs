//! What sounds in a room from when on, which is all that a page needs to play.

use jam_proto::event::Entry;
use jam_proto::room::{self, Room};
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_songs::packs::renditions;
use serde::Serialize;

/// The spans that are sent after the last command's. A page plays on by these while it has no node.
const SPANS_AHEAD: usize = 8;
/// Spans begin so long ago, since an output's clock may be behind.
const PAST: Flicks = Flicks::from_millis(500);

/// What sounds from a moment ago on.
#[derive(Clone, Default, PartialEq, Serialize)]
pub struct Spans(Vec<Span>);

#[derive(Clone, PartialEq, Serialize)]
struct Span {
    from_ns: i64,
    until_ns: Option<i64>,
    playing: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    interrupted: bool,
    position_ns: i64,
    song: Option<Song>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tail: Option<Tail>,
    /// For how long all its sound fades out before its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    fade_out_ns: Option<i64>,
}

/// The previous song, which fades out from the start of a span: see [`room::Tail`].
#[derive(Clone, PartialEq, Serialize)]
struct Tail {
    song: Song,
    position_ns: i64,
    length_ns: i64,
    outgoing_peak: f64,
    incoming_peak: f64,
}

#[derive(Clone, PartialEq, Serialize)]
struct Song {
    entry: u64,
    #[serde(with = "hex")]
    track: [u8; 32],
    frames: u64,
    sample_rate: u32,
    gain_mb: i32,
    renditions: Vec<u32>,
}

impl Spans {
    /// The spans of a room at `now`. The shard says which renditions its songs have.
    pub fn of(shard: &Shard, room: &Room, now: SharedTime) -> Self {
        Self::from(shard, room, now - PAST)
    }

    /// What sounds once all commands are in effect. Without an event it changes only when a song
    /// ends or gets a rendition.
    pub(crate) fn settled(shard: &Shard, room: &Room, now: SharedTime) -> Self {
        Self::from(shard, room, now.max(room.last_effective()))
    }

    fn from(shard: &Shard, room: &Room, time: SharedTime) -> Self {
        let commanded = room.spans(time).take_while(|span| span.from < room.last_effective());
        let spans = room.spans(time).take(commanded.count() + SPANS_AHEAD).map(|span| Span {
            // The silence before a room's first piece has no beginning.
            from_ns: span.from.max(SharedTime(0)).as_nanos(),
            until_ns: span.until.map(SharedTime::as_nanos),
            playing: span.playing,
            interrupted: !span.playing && span.entry.is_some() && room.is_interrupted_at(span.from),
            position_ns: span.position.as_nanos(),
            tail: room.tail_of(&span).map(|tail| Tail::of(shard, &tail)),
            fade_out_ns: Some(room.fade_out_of(&span).as_nanos()).filter(|ns| *ns > 0),
            song: span.entry.map(|entry| Song::of(shard, &entry)),
        });
        Self(spans.collect())
    }
}

impl Tail {
    fn of(shard: &Shard, tail: &room::Tail) -> Self {
        Self {
            song: Song::of(shard, &tail.entry),
            position_ns: tail.position.as_nanos(),
            length_ns: tail.length.as_nanos(),
            outgoing_peak: tail.outgoing_peak,
            incoming_peak: tail.incoming_peak,
        }
    }
}

impl Song {
    fn of(shard: &Shard, entry: &Entry) -> Self {
        let qualities = shard.track(&entry.track).map(renditions).unwrap_or_default();
        Self {
            entry: entry.id.0,
            track: entry.track.0,
            frames: entry.frames,
            sample_rate: entry.sample_rate,
            gain_mb: entry.gain.0,
            renditions: qualities.into_iter().map(|quality| quality.to_wire()).collect(),
        }
    }
}
