//! Converts between the clocks of one machine.
//!
//! Devices take timestamps from CLOCK_MONOTONIC, which NTP slews, or from a clock of their own.
//! Shared time is mapped from CLOCK_MONOTONIC_RAW, which nothing adjusts.

use jam_world::Clock;

/// How long this machine has slept since it started, ns. NTP slews CLOCK_BOOTTIME and
/// CLOCK_MONOTONIC alike.
pub fn slept_ns(machine: &dyn Clock) -> i64 {
    let (_, ahead_ns) = bracket(machine, || machine.boottime_ns());
    ahead_ns
}

/// Whether the machine slept between two readings of [`slept_ns`].
pub fn differ(one_ns: i64, other_ns: i64) -> bool {
    (one_ns - other_ns).abs() > SLEPT_NS
}

/// A linear map between CLOCK_MONOTONIC and another clock, fitted to recent readings.
#[derive(Clone, Copy, Debug)]
pub struct ClockPair {
    mono_ns: i64,
    ahead_ns: i64,
    /// How much faster the other clock runs, as a ratio.
    slope: f64,
    /// The values of `mono_ns` and `ahead_ns` from which the slope is measured.
    since: (i64, i64),
}

/// Long enough for the slope to be good to a ppm, short enough to follow NTP.
const SLOPE_OVER_NS: i64 = 2_000_000_000;
/// The threshold for detecting a suspend. No real one is this short.
const SLEPT_NS: i64 = 20_000_000;
/// How many readings are taken to find the tightest bracket.
const TRIES: usize = 5;

impl ClockPair {
    /// Reads the machine's CLOCK_MONOTONIC and the other clock for the first time.
    pub fn new(machine: &dyn Clock, other_ns: impl Fn() -> i64) -> Self {
        let (mono_ns, ahead_ns) = bracket(machine, other_ns);
        Self { mono_ns, ahead_ns, slope: 0.0, since: (mono_ns, ahead_ns) }
    }

    /// Reads both clocks again.
    pub fn update(&mut self, machine: &dyn Clock, other_ns: impl Fn() -> i64) {
        let (mono, ahead) = bracket(machine, other_ns);
        self.mono_ns = mono;
        self.ahead_ns = ahead;

        let (since_mono, since_ahead) = self.since;
        if mono - since_mono >= SLOPE_OVER_NS {
            self.slope = (ahead - since_ahead) as f64 / (mono - since_mono) as f64;
            self.since = (mono, ahead);
        }
    }

    /// Converts a reading of CLOCK_MONOTONIC to the other clock.
    pub fn other(&self, mono_ns: i64) -> i64 {
        mono_ns + self.ahead_ns + ((mono_ns - self.mono_ns) as f64 * self.slope).round() as i64
    }

    /// Converts a reading of the other clock to CLOCK_MONOTONIC.
    pub fn mono(&self, other_ns: i64) -> i64 {
        let mono = other_ns - self.ahead_ns;
        mono - ((mono - self.mono_ns) as f64 * self.slope / (1.0 + self.slope)).round() as i64
    }
}

/// CLOCK_MONOTONIC and how far the other clock is ahead of it, from the tightest of a few readings.
fn bracket(machine: &dyn Clock, other_ns: impl Fn() -> i64) -> (i64, i64) {
    let tightest = (0..TRIES)
        .map(|_| (machine.mono_ns(), other_ns(), machine.mono_ns()))
        .min_by_key(|(before, _, after)| after - before);
    let (before, other, after) = tightest.expect("there were tries");
    let mono = before + (after - before) / 2;
    (mono, other - mono)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The raw clock, CLOCK_MONOTONIC and CLOCK_BOOTTIME, ms.
    #[derive(Debug)]
    struct Readings(i64, i64, i64);

    impl Clock for Readings {
        fn raw_ns(&self) -> i64 {
            self.0 * 1_000_000
        }

        fn mono_ns(&self) -> i64 {
            self.1 * 1_000_000
        }

        fn boottime_ns(&self) -> i64 {
            self.2 * 1_000_000
        }

        fn wall(&self) -> std::time::SystemTime {
            std::time::UNIX_EPOCH
        }

        fn boot_id(&self) -> String {
            String::new()
        }
    }

    #[test]
    fn a_fast_slew_is_not_a_suspend_and_hides_none() {
        let slept = |later| differ(slept_ns(&Readings(0, 0, 0)), slept_ns(&later));
        assert!(!slept(Readings(1000, 1083, 1083)));
        assert!(!slept(Readings(1000, 917, 917)));
        assert!(slept(Readings(1000, 917, 1000)));
    }

    #[test]
    fn converting_to_the_other_clock_and_back_round_trips() {
        let machine = jam_world::World::real().clock;
        let mut clocks = ClockPair::new(machine.as_ref(), || machine.raw_ns());
        clocks.update(machine.as_ref(), || machine.raw_ns());
        clocks.slope = 37e-6;

        let mono = clocks.mono_ns;
        for ahead in [0, 300_000_000, -300_000_000] {
            assert!((clocks.mono(clocks.other(mono + ahead)) - mono - ahead).abs() <= 2);
        }
    }
}
