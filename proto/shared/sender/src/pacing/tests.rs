//! Simulates hours of sound from different sources, counting only frames.

mod hls;

use super::*;

const RATE: f64 = 48_000.0;
const HOUR_SECS: f64 = 3600.0;

/// A source, its pipe and the queue, polled every 50 to 79 ms.
struct Rig {
    pacing: Pacing,
    ms: i64,
    polls: i64,
    /// The frames that were taken out of the pipe.
    read: f64,
    queued: f64,
    last: Option<i64>,
}

/// What happened in a span of time.
#[derive(Debug, Default)]
struct Heard {
    /// Chunks that have any silence.
    gaps: u32,
    /// The longest time until the newest frame that the source had written was due.
    delay_secs: f64,
}

impl Rig {
    fn new(kind: Kind, delay_ms: i64) -> Self {
        let pacing = Pacing::new(kind, Flicks::from_millis(delay_ms));
        Self { pacing, ms: 0, polls: 0, read: 0.0, queued: 0.0, last: None }
    }

    /// `written` gives the frames that the source has written by a time in seconds, from those that
    /// were read of it.
    fn run(&mut self, secs: f64, written: impl Fn(f64, f64) -> f64) -> Heard {
        let mut heard = Heard::default();
        let end_ms = self.ms + (secs * 1000.0) as i64;
        while self.ms < end_ms {
            self.polls += 1;
            self.ms += 50 + self.polls * 7 % 30;
            let now_secs = self.ms as f64 / 1000.0;
            while !self.pacing.must_wait(self.queued as usize)
                && self.read < written(now_secs, self.read)
            {
                let piece = (written(now_secs, self.read) - self.read).min(1024.0);
                self.read += piece;
                self.queued += piece / self.pacing.speed();
            }

            let now = SharedTime::from_millis(self.ms);
            assert_eq!(self.pacing.align(1, now), self.polls == 1);
            let Some(step) = self.pacing.step(now, self.queued as usize, false) else { continue };
            assert!(self.last.is_none_or(|last| step.number == last + 1));
            self.last = Some(step.number);
            let lead = due(step.number).since(now);
            assert!(self.pacing.lead_min - GRACE_MIN < lead && lead <= self.pacing.lead_max);

            self.queued += step.padding_frames as f64;
            heard.gaps += u32::from(step.padding_frames > 0 || self.queued < FRAMES as f64);
            let waiting = self.queued + written(now_secs, self.read) - self.read;
            heard.delay_secs = heard.delay_secs.max(lead.as_secs_f64() + waiting / RATE);
            self.queued = (self.queued - FRAMES as f64).max(0.0);
        }
        heard
    }
}

/// A source with its own clock. It has `head_secs` of sound at once, and then writes blocks of
/// `block_secs`.
fn clocked(ppm: f64, head_secs: f64, block_secs: f64) -> impl Fn(f64, f64) -> f64 + Copy {
    move |secs: f64, _read: f64| {
        let blocks = (secs * (1.0 + ppm / 1e6) / block_secs).floor();
        ((head_secs + blocks * block_secs) * RATE).round()
    }
}

#[test]
fn a_clock_that_is_off_plays_for_hours_without_a_gap_or_a_growing_delay() {
    for (off_ppm, block_secs) in [(100.0, 0.01), (100.0, 0.125), (300.0, 0.01)] {
        for ppm in [-off_ppm, off_ppm] {
            let source = clocked(ppm, 0.0, block_secs);
            let mut rig = Rig::new(Kind::Pipe, 2500);
            rig.run(2.0, source);
            let heard = rig.run(6.0 * HOUR_SECS, source);
            assert!(heard.gaps == 0 && heard.delay_secs < 3.0, "{ppm} {block_secs}: {heard:?}");
        }
    }
}

#[test]
fn a_source_that_writes_as_fast_as_it_is_read_is_paced() {
    let source = |_secs: f64, read: f64| read + 1024.0;
    let mut rig = Rig::new(Kind::Pipe, 2500);
    rig.run(6.0, source);
    let before = rig.read;
    let heard = rig.run(6.0 * HOUR_SECS, source);
    assert!(heard.gaps == 0 && heard.delay_secs < 3.0, "{heard:?}");
    let excess_secs = (rig.read - before) / RATE - 6.0 * HOUR_SECS;
    assert!(excess_secs.abs() < 0.6, "it plays at its stated rate, to a chunk: {excess_secs}");
}

#[test]
fn a_fast_clock_behind_a_backlog_is_caught_up_with() {
    let source = clocked(100.0, 2.0, 0.02);
    let mut rig = Rig::new(Kind::Pipe, 2500);
    let first = rig.run(2.0, source);
    let hours = rig.run(6.0 * HOUR_SECS, source);
    assert!(hours.gaps == 0 && hours.delay_secs < first.delay_secs + 0.05, "{first:?} {hours:?}");
    assert!(rig.run(60.0, source).delay_secs < 3.0);
}

#[test]
fn a_longer_delay_bridges_a_source_that_writes_in_bursts() {
    for ppm in [-100.0, 100.0] {
        let source = clocked(ppm, 0.0, 1.0);
        let mut rig = Rig::new(Kind::Pipe, 5000);
        rig.run(3.0, source);
        let heard = rig.run(6.0 * HOUR_SECS, source);
        assert!(heard.gaps == 0 && heard.delay_secs < 6.5, "{ppm}: {heard:?}");
    }
}

#[test]
fn a_writer_that_pauses_comes_back_with_the_same_delay() {
    let steady = clocked(100.0, 0.0, 0.02);
    let source = |secs: f64, read: f64| steady(secs - (secs - 100.0).clamp(0.0, 33.3), read);
    let mut rig = Rig::new(Kind::Pipe, 2500);
    assert!(rig.run(135.0, source).gaps > 60);
    let heard = rig.run(HOUR_SECS, source);
    assert!(heard.gaps == 0 && (2.6..3.0).contains(&heard.delay_secs), "{heard:?}");
}

#[test]
fn a_station_starts_early_and_outlasts_a_network_that_stalls() {
    for ppm in [-100.0, 100.0] {
        let steady = clocked(ppm, 4.0, 1.0);
        // Nothing arrives in the last 2 s of each minute.
        let source = |secs: f64, read: f64| steady(secs - (secs % 60.0 - 58.0).max(0.0), read);
        let mut rig = Rig::new(Kind::Station, 8000);
        rig.run(0.01, source);
        assert!(rig.last.is_some_and(|first| due(first) <= SharedTime::from_millis(3000)));
        rig.run(2.0, source);
        let heard = rig.run(6.0 * HOUR_SECS, source);
        assert!(heard.gaps == 0 && heard.delay_secs < 10.0, "{ppm}: {heard:?}");
    }
}

#[test]
fn it_returns_to_the_present_after_a_suspend_and_in_a_new_epoch() {
    let mut pacing = Pacing::new(Kind::Pipe, Flicks::from_millis(2500));
    let mut chunk_at = |epoch, ms| {
        let now = SharedTime::from_millis(ms);
        pacing.align(epoch, now);
        pacing.step(now, FULL_FRAMES, false).map(|step| step.number)
    };
    assert_eq!(chunk_at(1, 10_000), Some(24));
    assert_eq!(chunk_at(1, 10_100), None);
    assert_eq!(chunk_at(1, 12_000), Some(25), "a stall loses nothing that can still be heard");
    assert_eq!(chunk_at(1, 60_000), Some(124));
    assert_eq!(chunk_at(2, 5_000), Some(14));
}
