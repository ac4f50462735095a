//! What the room schedules at an instant. The renderer compares this by song and origin, not by
//! position.

use jam_proto::event::Entry;
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::live::{Live, chunk};
use jam_proto::room::Room;
use jam_proto::time::{FLICKS_PER_SECOND, Flicks, SharedTime};

use super::PlayerState;

/// The length of live sound as a song: eleven years.
const LIVE_FRAMES: u64 = 1 << 44;

/// What the room schedules for a stretch of time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Due {
    /// `Playing`, `Paused` or `Ended`.
    pub state: PlayerState,
    /// The current song.
    pub song: Option<Song>,
    /// While playing, this is when the song's first frame was due. It stays the same, to the flick,
    /// during uninterrupted playback. In other states it is time 0 minus the current position.
    pub origin: SharedTime,
}

/// The current song, or live sound in its place.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Song {
    /// The song's queue entry, or the id of the stream.
    pub entry: EntryId,
    /// The id of the song's file.
    pub track: TrackId,
    /// The exact length in frames.
    pub frames: u64,
    /// The sample rate.
    pub rate: u32,
    /// For live sound, the number of the chunk that begins at frame 0.
    pub first_chunk: Option<i64>,
}

impl Due {
    /// What is due at `time`, and until when.
    pub fn at(room: &Room, time: SharedTime) -> (Self, Option<SharedTime>) {
        if let Some(live) = room.live().filter(|live| live.sounds_at(time)) {
            return (Self::of_live(live), live.until);
        }

        let sounding = room.at(time);
        let song = sounding.entry.as_ref().map(Song::of);
        let state = match (sounding.playing, song) {
            (true, Some(_)) => PlayerState::Playing,
            (true, None) => PlayerState::Ended,
            (false, _) => PlayerState::Paused,
        };

        let reference = if state == PlayerState::Playing { time } else { SharedTime(0) };
        let live_from = room.live().map(|live| live.from).filter(|from| *from > time);
        let until = sounding.until.into_iter().chain(live_from).min();
        (Self { state, song, origin: reference - sounding.position }, until)
    }

    /// Treats live sound as a song that begins one chunk early. So the decoder gets its preroll,
    /// and the sound is faded in like the middle of a song.
    fn of_live(live: &Live) -> Self {
        let first = chunk::number_at(live.from) - 1;
        let song = Song {
            entry: live.stream,
            track: TrackId([0; 32]),
            frames: LIVE_FRAMES,
            rate: chunk::SAMPLE_RATE,
            first_chunk: Some(first),
        };
        Self { state: PlayerState::Playing, song: Some(song), origin: chunk::due(first) }
    }

    /// Whether this is live sound.
    pub fn is_live(&self) -> bool {
        self.song.is_some_and(|song| song.first_chunk.is_some())
    }

    /// The song that is due to sound.
    pub fn sounding(&self) -> Option<Song> {
        if self.state == PlayerState::Playing { self.song } else { None }
    }

    /// The position in the song at `playhead`, in fractional frames.
    pub fn frame_at(&self, playhead: Playhead) -> f64 {
        let Some(song) = self.song else { return 0.0 };
        let flicks = match self.state {
            PlayerState::Playing => playhead.since(self.origin),
            _ => -(self.origin.0 as f64),
        };
        flicks * song.frames_per_flick()
    }
}

impl Song {
    /// The song of a queue entry.
    pub fn of(entry: &Entry) -> Self {
        Self {
            entry: entry.id,
            track: entry.track,
            frames: entry.frames,
            rate: entry.sample_rate,
            first_chunk: None,
        }
    }

    /// The song's exact duration.
    pub fn length(&self) -> Flicks {
        Flicks::from_frames(self.frames, self.rate)
    }

    /// The number of the song's frames in one flick.
    pub fn frames_per_flick(&self) -> f64 {
        f64::from(self.rate) / FLICKS_PER_SECOND as f64
    }
}

/// The renderer's position on the room's timeline: shared time, to a fraction of a flick.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Playhead {
    at: SharedTime,
    fraction: f64,
}

impl Playhead {
    /// Creates a playhead at a whole flick.
    pub fn new(at: SharedTime) -> Self {
        Self { at, fraction: 0.0 }
    }

    /// The position, rounded down to a whole flick.
    pub fn time(&self) -> SharedTime {
        self.at
    }

    /// Returns the playhead advanced by `flicks`.
    pub fn after(&self, flicks: f64) -> Self {
        let sum = self.fraction + flicks;
        let whole = sum.floor();
        Self { at: self.at + Flicks(whole as i64), fraction: sum - whole }
    }

    /// Flicks since an instant. Exact to a hundredth of a flick over days.
    pub fn since(&self, earlier: SharedTime) -> f64 {
        self.at.since(earlier).0 as f64 + self.fraction
    }
}
