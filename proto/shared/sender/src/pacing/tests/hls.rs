//! A day of an HLS station. That is long enough for the sender to use up the first backlog, and to
//! go on at the end of the playlist, where sound arrives a whole segment at a time.

use std::cell::RefCell;

use jam_proto::live::Kind;

use super::{HOUR_SECS, RATE, Rig};
use crate::hls::{Media, Position, window};

const REQUEST_SECS: f64 = 0.3;
const WINDOW_SEGMENTS: u64 = 6;

/// A station, and a client that fetches up to two segments ahead of the decoder, as a node does.
#[derive(Default)]
struct Fetching {
    segment_secs: f64,
    /// The speed of the station's clock.
    speed: f64,
    position: Position,
    media: Media,
    loads: u32,
    loaded_at_secs: f64,
    reload_at_secs: f64,
    busy_until_secs: f64,
    requested_frames: f64,
    arrived_frames: f64,
}

impl Fetching {
    fn frames_by(&mut self, secs: f64, read_frames: f64) -> f64 {
        if secs >= self.busy_until_secs {
            self.arrived_frames = self.requested_frames;
            if self.arrived_frames - read_frames <= 2.0 * self.segment_secs * RATE {
                self.request(secs);
            }
        }
        self.arrived_frames
    }

    fn request(&mut self, secs: f64) {
        if let Some(segment) = self.position.advance(&self.media) {
            assert_eq!(segment.is_discontinuity, self.requested_frames == 0.0, "at {secs} s");
            self.requested_frames += self.segment_secs * RATE;
            self.reload_at_secs = self.loaded_at_secs + self.media.reload_interval().as_secs_f64();
            self.busy_until_secs = secs + REQUEST_SECS;
        } else if secs >= self.reload_at_secs {
            let first = (secs * self.speed / self.segment_secs) as u64;
            self.media = window(first..first + WINDOW_SEGMENTS, self.segment_secs);
            self.busy_until_secs = secs + REQUEST_SECS;
            self.loads += 1;
            self.loaded_at_secs = secs;
            self.reload_at_secs = secs + self.media.retry_interval().as_secs_f64();
        }
    }
}

fn play(segment_secs: f64, hours: u32) {
    for speed in [1.0 - 100e-6, 1.0 + 100e-6] {
        let fetching = RefCell::new(Fetching { segment_secs, speed, ..Fetching::default() });
        let source = |secs: f64, read: f64| fetching.borrow_mut().frames_by(secs, read);
        let mut rig = Rig::new(Kind::Station, 8000);
        rig.run(5.0, source);

        for hour in 0..hours {
            let heard = rig.run(HOUR_SECS, source);
            let elapsed_secs = rig.ms as f64 / 1000.0 * speed;
            let case = format!("{segment_secs} s at {speed}, hour {hour}");
            assert_eq!(heard.gaps, 0, "{case}");
            assert!(rig.read / RATE > elapsed_secs, "{case}: the backlog has grown");
        }

        let segments = f64::from(hours) * HOUR_SECS / segment_secs;
        let loads = f64::from(fetching.borrow().loads);
        assert!(loads < 1.3 * segments, "{loads} playlists for {segments} segments");
    }
}

#[test]
fn an_hls_station_plays_for_hours_without_a_gap_or_a_growing_delay() {
    play(2.0, 8);
}

#[test]
#[ignore = "six simulated days take minutes"]
fn an_hls_station_plays_for_a_day_whatever_the_length_of_its_segments() {
    for segment_secs in [2.0, 6.0, 10.0] {
        play(segment_secs, 24);
    }
}
