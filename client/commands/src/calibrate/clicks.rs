//! Plays a click at every whole second of shared time, through the same player as music.

use std::sync::Arc;

use jam_audio::{SampleSource, SongSource};
use jam_proto::event::{Entry, Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision, RoomCode, TrackId};
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::loudness::Gain;
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};

/// The sample rate, in frames per second.
pub const RATE: u32 = 48_000;
/// A click lasts 5 ms.
pub const CLICK_FRAMES: u64 = RATE as u64 / 200;
/// Every fourth click has a higher pitch, so that clicks of different seconds are not confused.
const HIGH_EVERY: u64 = 4;
const LOW_HZ: f64 = 1500.0;
const HIGH_HZ: f64 = 2250.0;
const AMPLITUDE: f64 = 0.7;

/// The sample at `frame` of a click, which is a short sine burst that fades out.
pub fn click(frame: u64, hz: f64) -> f32 {
    let seconds = frame as f64 / f64::from(RATE);
    let envelope = 1.0 - frame as f64 / CLICK_FRAMES as f64;
    (AMPLITUDE * envelope * (std::f64::consts::TAU * hz * seconds).sin()) as f32
}

/// The pitch of the click at `second`.
pub fn hz(second: u64) -> f64 {
    if second.is_multiple_of(HIGH_EVERY) { HIGH_HZ } else { LOW_HZ }
}

/// A song source that plays the clicks for every entry.
pub struct Clicks;

/// Generates the clicks as stereo samples.
struct ClickTrack {
    /// The next frame to read.
    at: u64,
    frames: u64,
}

impl SampleSource for ClickTrack {
    fn seek(&mut self, frame: u64) {
        self.at = frame;
    }

    fn read(&mut self, out: &mut [f32]) -> usize {
        let frames = ((out.len() / 2) as u64).min(self.frames.saturating_sub(self.at));
        for (frame, samples) in (self.at..self.at + frames).zip(out.as_chunks_mut::<2>().0) {
            let second = frame / u64::from(RATE);
            let offset = frame % u64::from(RATE);
            let sample = if offset < CLICK_FRAMES { click(offset, hz(second)) } else { 0.0 };
            samples.fill(sample);
        }

        self.at += frames;
        frames as usize
    }

    fn failure(&self) -> Option<&str> {
        None
    }
}

impl SongSource for Clicks {
    fn open(&self, entry: &Entry) -> Option<Result<Box<dyn SampleSource>, String>> {
        Some(Ok(Box::new(ClickTrack { at: 0, frames: entry.frames })))
    }

    fn has(&self, _track: &TrackId, _from: u64, _to: u64) -> bool {
        true
    }

    fn here_until(&self, _track: &TrackId, _frame: u64) -> u64 {
        u64::MAX
    }
}

/// A room that exists only on this machine and plays the clicks. They start at the last high click
/// before `now`, so that all machines play the same pitch at the same second.
pub fn room(now: SharedTime) -> Arc<Room> {
    let seconds = now.as_nanos().div_euclid(1_000_000_000);
    let begin = SharedTime(Flicks::from_secs(seconds - seconds.rem_euclid(HIGH_EVERY as i64)).0);

    let event = |revision, kind| Event {
        revision: Revision(revision),
        stamp: begin,
        effective_at: begin,
        by: "".into(),
        kind,
    };

    let entry = Entry {
        id: EntryId(1),
        song: Arc::new(Song {
            track: TrackId([0; 32]),
            title: "clicks".to_owned(),
            artist: String::new(),
            album: String::new(),
            album_artist: String::new(),
            frames: SONG_SECS_MAX * u64::from(RATE),
            sample_rate: RATE,
            own_gain: None,
            titled: false,
        }),
        added_by: "".into(),
        gain: Gain(0),
    };

    let created = EventKind::Created { code: RoomCode::from_random(0), name: String::new() };
    let mut room = Room::begin(&event(1, created)).expect("a room begins with its creation");
    let later_events = [EventKind::Enqueued { entry, before: None }, EventKind::Played];
    for (revision, kind) in (2..).zip(later_events) {
        room.apply(&event(revision, kind)).expect("they follow each other");
    }
    Arc::new(room)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_machine_clicks_at_the_same_seconds() {
        for now_ns in [5_200_000_000, 1_000_000_000_000_700, -300] {
            let now = SharedTime(Flicks::from_nanos(now_ns).0);
            let room = room(now);
            let sounding = room.at(now);
            assert!(sounding.playing);
            let origin = now - sounding.position;
            assert_eq!(origin.as_nanos().rem_euclid(HIGH_EVERY as i64 * 1_000_000_000), 0);
            assert!(sounding.position < Flicks::from_secs(HIGH_EVERY as i64));
        }
    }

    #[test]
    fn a_click_begins_with_its_second() {
        let mut clicks = ClickTrack { at: 0, frames: 10 * u64::from(RATE) };
        clicks.seek(3 * u64::from(RATE) - 2);
        let mut out = [9.0; 2 * 6];
        assert_eq!(clicks.read(&mut out), 6);
        assert_eq!(out[..6], [0.0; 6]);
        assert!(out[6..].iter().all(|sample| *sample > 0.0));

        clicks.seek(10 * u64::from(RATE) - 1);
        assert_eq!(clicks.read(&mut out), 1);
    }
}
