//! A map that slews towards a target, and never jumps or runs backwards.

use crate::sync::SharedMap;
use crate::time::SharedTime;

/// A piecewise linear map. It follows `slewing` until `slew_end_raw_ns`, where the two lines meet,
/// and `settled` afterwards.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SlewedMap {
    slewing: SharedMap,
    slew_end_raw_ns: i64,
    settled: SharedMap,
}

impl SlewedMap {
    /// The maximum slew rate. Nobody hears a follower's clock, but a follower may become the leader
    /// at any time, and then all listeners steer by its rate. They can still follow this much
    /// extra.
    const SLEW_MAX: f64 = 300e-6;
    /// The minimum duration of a slew, which is two rounds of probes. Each round then removes half
    /// of the remaining offset, which smooths the noise of single rounds.
    const SLEW_NS_MIN: i64 = 2_000_000_000;

    /// Creates a map that is not slewing.
    pub fn settled(map: SharedMap) -> Self {
        Self { slewing: map, slew_end_raw_ns: map.raw_ns, settled: map }
    }

    /// Shared time at a raw reading.
    pub fn at(&self, raw_ns: i64) -> SharedTime {
        if raw_ns < self.slew_end_raw_ns {
            self.slewing.at(raw_ns)
        } else {
            self.settled.at(raw_ns)
        }
    }

    /// The drift relative to the raw clock once the slew is complete.
    pub fn drift(&self) -> f64 {
        self.settled.drift
    }

    /// Returns a map that slews from this map's value at `raw_ns` to `target`, and then follows
    /// `target`.
    pub fn towards(&self, target: &SharedMap, raw_ns: i64) -> Self {
        self.slew(target, raw_ns, |distance_ns| {
            let at_full_slew_ns = (distance_ns as f64 / Self::SLEW_MAX) as i64;
            at_full_slew_ns.max(Self::SLEW_NS_MIN)
        })
    }

    /// Like [`Self::towards`], but the map runs at half or at one and a half times its rate until
    /// it arrives. It never runs backwards, yet anything that measures it must start over.
    pub fn quickly_towards(&self, target: &SharedMap, raw_ns: i64) -> Self {
        self.slew(target, raw_ns, |distance_ns| distance_ns.saturating_mul(2))
    }

    /// Starts a slew towards `target`. `duration_ns` says how long it takes to remove an offset of
    /// a given size.
    fn slew(&self, target: &SharedMap, raw_ns: i64, duration_ns: fn(i64) -> i64) -> Self {
        let current = self.at(raw_ns);
        let off_ns = target.at(raw_ns).since(current).as_nanos();
        if off_ns == 0 {
            return Self::settled(SharedMap { raw_ns, shared: current, drift: target.drift });
        }

        let slew_ns = duration_ns(off_ns.saturating_abs());
        let slew_end_raw_ns = raw_ns.saturating_add(slew_ns);
        let extra = off_ns as f64 / slew_ns as f64;
        let slewing = SharedMap { raw_ns, shared: current, drift: target.drift + extra };
        // Anchor the second line at the end of the slew, so that rounding cannot cause a step
        // there.
        let settled = SharedMap {
            raw_ns: slew_end_raw_ns,
            shared: slewing.at(slew_end_raw_ns),
            drift: target.drift,
        };
        Self { slewing, slew_end_raw_ns, settled }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000_000;

    fn map(raw_ns: i64, shared_ns: i64, drift: f64) -> SharedMap {
        let shared = SharedTime(crate::time::Flicks::from_nanos(shared_ns).0);
        SharedMap { raw_ns, shared, drift }
    }

    #[test]
    fn a_slew_reaches_its_target_without_a_step() {
        for off_ns in [-400_000, -90, 0, 3, 250_000, 90_000_000] {
            let start = SlewedMap::settled(map(0, 0, 10e-6));
            let target = map(0, off_ns, 12e-6);
            let slewed = start.towards(&target, 5 * SECOND);
            assert_eq!(slewed.at(5 * SECOND), start.at(5 * SECOND));

            let mut before = slewed.at(5 * SECOND).as_nanos();
            for tenth in 1..4000 {
                let raw = 5 * SECOND + tenth * SECOND / 10;
                let now = slewed.at(raw).as_nanos();
                let rate = (now - before) as f64 / (SECOND / 10) as f64 - 1.0;
                assert!((rate - 12e-6).abs() < 301e-6, "{rate} at {tenth} for {off_ns}");
                before = now;
            }

            let late = 5 * SECOND + 400 * SECOND;
            assert!(
                (slewed.at(late).as_nanos() - target.at(late).as_nanos()).abs() <= 5,
                "{off_ns}"
            );
        }
    }

    #[test]
    fn a_quick_slew_arrives_in_twice_its_distance_and_never_runs_backwards() {
        for off_ns in [-90_000_000, -1_000_001, 1_000_001, 90_000_000] {
            let target = map(0, off_ns, 12e-6);
            let slewed = SlewedMap::settled(map(0, 0, 12e-6)).quickly_towards(&target, SECOND);

            let instants = (0..=100).map(|percent| SECOND + percent * off_ns.abs() / 50);
            let times: Vec<_> = instants.clone().map(|raw_ns| slewed.at(raw_ns)).collect();
            assert!(times.is_sorted(), "{off_ns}");

            let end_ns = instants.max().expect("an instant");
            let left_ns = slewed.at(end_ns).since(target.at(end_ns)).as_nanos();
            assert!(left_ns.abs() <= 5, "{left_ns} ns of {off_ns} are left");
        }
    }

    #[test]
    fn the_target_can_change_during_a_slew() {
        let slewed = SlewedMap::settled(map(0, 0, 0.0)).towards(&map(0, 300_000, 0.0), SECOND);
        let again = slewed.towards(&map(0, -300_000, 0.0), 2 * SECOND);
        assert_eq!(again.at(2 * SECOND), slewed.at(2 * SECOND));
        assert!((again.at(60 * SECOND).as_nanos() - (60 * SECOND - 300_000)).abs() <= 3);
    }
}
