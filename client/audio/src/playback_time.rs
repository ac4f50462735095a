//! When a callback's first frame sounds, by the raw clock.
//!
//! A device reports a timestamp and a delay. Linux renews the timestamp only when the card's
//! pointer moves, so it may be a whole step old, and drivers differ in the instant that the delay
//! refers to:
//!
//! | the delay | the frame sounds at |
//! | --- | --- |
//! | moves in steps, with the timestamp | timestamp + delay |
//! | runs on between steps | now + delay |
//!
//! Both are `now + delay - weight * age of the timestamp`. The weight is found by regression: it is
//! the share of a change in age that shows up in `now + delay`. This runs in the audio callback, so
//! it does not allocate or lock.

/// The freshest timestamp of this many callbacks counts as having no age: 1.4 s, too short for
/// clock drift to matter.
const WINDOW: usize = 64;
/// Larger changes are clipped, so that one underrun or preemption does not decide the weight.
const CHANGE_NS_MAX: f64 = 1e6;
/// The regression remembers about 256 callbacks.
const DECAY: f64 = 1.0 - 1.0 / 256.0;
/// How much earlier than by the promptest recent callback a frame may sound: room for drift and
/// wakeup latency.
const EARLIER_NS_MAX: i64 = 200_000;

/// The clock readings and the device's report at the start of a callback.
#[derive(Clone, Copy, Debug)]
pub(super) struct Callback {
    /// CLOCK_MONOTONIC_RAW now.
    pub raw_ns: i64,
    /// CLOCK_MONOTONIC now.
    pub mono_ns: i64,
    /// The device's timestamp, on a clock of unknown origin.
    pub timestamp_ns: i64,
    /// How much sound the device says that it holds.
    pub delay_ns: i64,
    /// How long the requested frames last.
    pub length_ns: i64,
}

/// The estimator for one stream.
pub(super) struct PlaybackTime {
    /// How far the raw and the monotonic clock were ahead of recent timestamps.
    offsets_ns: [[i64; WINDOW]; 2],
    /// When the stream's first frame sounded, by `now + delay` of recent callbacks.
    origins_ns: [i64; WINDOW],
    played_ns: i64,
    next: usize,
    last: Option<Callback>,
    covariance: f64,
    variance: f64,
}

impl PlaybackTime {
    pub fn new() -> Self {
        let offsets_ns = [[i64::MAX; WINDOW]; 2];
        Self {
            offsets_ns,
            origins_ns: [i64::MAX; WINDOW],
            played_ns: 0,
            next: 0,
            last: None,
            covariance: 0.0,
            variance: 0.0,
        }
    }

    /// When the first frame of this callback sounds.
    pub fn raw_ns(&mut self, now: Callback) -> i64 {
        let stale_ns = (self.weight(now) * self.age_ns(now) as f64) as i64;
        // A timestamp that steps at other instants than the pointer can seem almost a step older
        // than the delay is.
        let stale_ns = stale_ns.min(self.lateness_ns(now) + EARLIER_NS_MAX);
        self.next = (self.next + 1) % WINDOW;
        now.raw_ns + now.delay_ns - stale_ns
    }

    /// How much later `now + delay` is than it was in the promptest recent callback.
    fn lateness_ns(&mut self, now: Callback) -> i64 {
        let origin_ns = now.raw_ns + now.delay_ns - self.played_ns;
        self.played_ns += now.length_ns;
        self.origins_ns[self.next] = origin_ns;
        origin_ns - self.origins_ns.iter().copied().fold(origin_ns, i64::min)
    }

    /// Updates the regression with this callback, and returns the weight of the timestamp's age,
    /// from 0 to 1.
    fn weight(&mut self, now: Callback) -> f64 {
        let Some(last) = self.last.replace(now) else { return 0.0 };

        let clipped = |ns: i64| (ns as f64).clamp(-CHANGE_NS_MAX, CHANGE_NS_MAX);
        let passed_ns = now.raw_ns - last.raw_ns;
        let older = clipped(passed_ns - (now.timestamp_ns - last.timestamp_ns));
        let later = clipped(passed_ns + now.delay_ns - last.delay_ns - last.length_ns);

        self.covariance = self.covariance * DECAY + older * later;
        self.variance = self.variance * DECAY + older * older;
        (self.covariance / self.variance.max(1.0)).clamp(0.0, 1.0)
    }

    /// The age of the callback's timestamp. cpal does not say which clock a device stamps by, and
    /// NTP slews one against the other, so both are tried. The smaller age errs towards a late
    /// result, which `DeviceClock` tolerates better than an early one.
    fn age_ns(&mut self, now: Callback) -> i64 {
        let mut age_ns = i64::MAX;
        for (recent, clock_ns) in self.offsets_ns.iter_mut().zip([now.raw_ns, now.mono_ns]) {
            let offset_ns = clock_ns - now.timestamp_ns;
            recent[self.next] = offset_ns;
            age_ns = age_ns.min(offset_ns - recent.iter().copied().fold(offset_ns, i64::min));
        }
        age_ns
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::sync::DeviceClock;
    use rand::prelude::*;

    use super::*;

    const PERIOD: u64 = 1024;
    const PERIOD_NS: f64 = PERIOD as f64 * 1e9 / 48_000.0;

    #[derive(Clone, Copy, Debug, Default)]
    struct Card {
        step_ms: u32,
        delay_runs_on: bool,
        ppm: f64,
        /// How much faster CLOCK_MONOTONIC is than the raw clock.
        slew: f64,
        stamps_by_mono: bool,
        /// How long after the pointer the timestamp steps.
        phase_ns: f64,
    }

    /// The worst error of the device clock from 10 s to 60 s. Fails if the clock restarts, which is
    /// a silence.
    fn worst_error_ns(card: Card) -> f64 {
        let mut random = StdRng::seed_from_u64(card.step_ms.into());
        let mut time = PlaybackTime::new();
        let mut clock = DeviceClock::new(48_000, 4);
        let step = f64::from(card.step_ms) * 1e6;
        let speed = 1.0 + card.ppm * 1e-6;
        let mut worst: f64 = 0.0;

        for period in 2..2800 {
            // These times are on the card's clock.
            let sounds = period as f64 * PERIOD_NS;
            let wakeup = random.random_range(0.0..if period % 40 == 0 { 8e6 } else { 1.3e6 });
            let now = ((sounds - PERIOD_NS) / step).ceil() * step + wakeup;
            let stepped = (now / step).floor() * step;
            let stamp_rate = if card.stamps_by_mono { 1.0 + card.slew } else { 1.0 };
            let stamped = ((now - card.phase_ns) / step).floor() * step;
            let timestamp = stamped / speed * stamp_rate + random.random_range(0.0..100e3);
            let raw_ns = time.raw_ns(Callback {
                raw_ns: (now / speed) as i64,
                mono_ns: (now / speed * (1.0 + card.slew)) as i64,
                timestamp_ns: timestamp as i64 - 7_000_000_000,
                delay_ns: (sounds - if card.delay_runs_on { now } else { stepped }) as i64,
                length_ns: PERIOD_NS as i64,
            });

            assert!(clock.observe(period * PERIOD, raw_ns), "{card:?}, period {period}");
            if sounds > 10e9 {
                worst = worst.max((clock.raw_at(period * PERIOD) as f64 - sounds / speed).abs());
            }
        }
        worst
    }

    #[test]
    fn steps_of_1_to_20_ms_are_followed_with_either_kind_of_delay() {
        for step_ms in 1..=20 {
            for (delay_runs_on, ppm) in [(false, 80.0), (false, -60.0), (true, 80.0)] {
                let card = Card { step_ms, delay_runs_on, ppm, ..Card::default() };
                let error_ns = worst_error_ns(card);
                assert!(error_ns < 150e3, "{card:?}: {error_ns} ns");
            }
        }
    }

    #[test]
    fn a_timestamp_that_steps_out_of_phase_causes_no_silence() {
        for step_ms in [5, 10, 20] {
            for phase_ns in [0.1e6, 0.7e6, 1.2e6, 3e6] {
                let card = Card { step_ms, phase_ns, ..Card::default() };
                let error_ns = worst_error_ns(card);
                assert!(error_ns < 1.3e6, "{card:?}: {error_ns} ns is more than a wakeup takes");
            }
        }
    }

    #[test]
    fn an_ntp_slew_causes_no_silence_whichever_clock_stamps() {
        for slew in [-0.083, -500e-6, 500e-6, 0.083] {
            for stamps_by_mono in [false, true] {
                let card = Card { step_ms: 5, slew, stamps_by_mono, ..Card::default() };
                let error_ns = worst_error_ns(card);
                assert!(error_ns < 1e6, "{card:?}: {error_ns} ns");
            }
        }
    }
}
