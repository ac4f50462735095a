//! Turns clock estimates into the map that a player uses, which never steps during playback.
//!
//! Estimates change: each burst of probes moves them a little, a new leader's clock may differ by
//! its error bound, and for a while there may be no leader at all. The published map only ever
//! changes its slope. It continues from its current value towards the newest estimate, at a rate
//! that is inaudible and that the player's controller can follow. Without new estimates, it
//! continues at the last known drift, which is called holdover.

use crate::sync::SharedMap;

/// The maximum slew rate. 200 µs per second is a third of a cent of pitch, and far below the 500
/// ppm that a player can follow.
const SLEW_MAX: f64 = 200e-6;
/// The time constant of the correction, so that small errors decay without overshoot. `steer` must
/// be called at intervals well below this.
const FADE_SECS: f64 = 1.0;

/// The published map, which slews towards the latest estimate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Holdover {
    published: Option<SharedMap>,
}

/// The result of one steering step.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Steered {
    /// The map for playback, anchored at the raw reading of this step.
    pub map: SharedMap,
    /// The remaining offset, ns: shared time according to the estimate minus shared time according
    /// to the map.
    pub left_ns: i64,
}

impl Holdover {
    /// Slews towards `estimate`. With `may_step`, it steps there at once, which is for when nothing
    /// is playing or the published map is known to be wrong.
    pub fn steer(&mut self, raw_now_ns: i64, estimate: &SharedMap, may_step: bool) -> Steered {
        let estimate = estimate.anchored(raw_now_ns);
        let steered = match &self.published {
            Some(published) if !may_step => slew_towards(published, raw_now_ns, &estimate),
            _ => Steered { map: estimate, left_ns: 0 },
        };
        self.published = Some(steered.map);
        steered
    }

    /// Returns the published map, or `None` before the first step.
    pub fn published(&self) -> Option<&SharedMap> {
        self.published.as_ref()
    }
}

fn slew_towards(published: &SharedMap, raw_now_ns: i64, estimate: &SharedMap) -> Steered {
    let current = published.anchored(raw_now_ns);
    let left_ns = estimate.shared.since(current.shared).as_nanos();
    let rate = (left_ns as f64 * 1e-9 / FADE_SECS).clamp(-SLEW_MAX, SLEW_MAX);
    Steered { map: SharedMap { drift: estimate.drift + rate, ..current }, left_ns }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::{Flicks, SharedTime};
    use proptest::prelude::*;

    const TICK_NS: i64 = 100_000_000;

    fn map(offset_ns: i64, drift: f64) -> SharedMap {
        SharedMap { raw_ns: 0, shared: SharedTime(1 << 40) + Flicks::from_nanos(offset_ns), drift }
    }

    #[test]
    fn the_first_estimate_is_published_unchanged() {
        let mut holdover = Holdover::default();
        let steered = holdover.steer(5 * TICK_NS, &map(0, 20e-6), false);
        assert_eq!(steered, Steered { map: map(0, 20e-6).anchored(5 * TICK_NS), left_ns: 0 });
    }

    #[test]
    fn a_new_leaders_offset_is_slewed_out_slowly_and_completely() {
        let mut holdover = Holdover::default();
        holdover.steer(0, &map(0, 0.0), false);
        let mut last = Steered { map: map(0, 0.0), left_ns: 0 };
        for tick in 1..=150 {
            last = holdover.steer(tick * TICK_NS, &map(1_000_000, 10e-6), false);
            if tick == 20 {
                assert!(
                    (600_000..700_000).contains(&last.left_ns),
                    "200 ppm for two seconds: {last:?}"
                );
            }
        }

        assert!(last.left_ns.abs() < 1_000, "{last:?}");
        assert!((last.map.drift - 10e-6).abs() < 1e-6);
    }

    #[test]
    fn the_map_steps_when_that_is_allowed() {
        let mut holdover = Holdover::default();
        holdover.steer(0, &map(0, 0.0), false);
        let steered = holdover.steer(TICK_NS, &map(50_000_000, 0.0), true);
        assert_eq!(steered.map, map(50_000_000, 0.0).anchored(TICK_NS));
    }

    proptest! {
        /// However the estimates change within an epoch, the map never steps and never exceeds the
        /// maximum slew rate.
        #[test]
        fn the_map_never_steps_within_an_epoch(moves in prop::collection::vec((-2_000_000i64..2_000_000, -50e-6..50e-6f64, 1i64..20), 1..60)) {
            let mut holdover = Holdover::default();
            let mut raw_ns = 0;
            let mut offset_ns = 0;
            let mut before: Option<SharedMap> = None;

            for (by_ns, drift, ticks) in moves {
                offset_ns = (offset_ns + by_ns).clamp(-40_000_000, 40_000_000);
                raw_ns += ticks * TICK_NS;
                let estimate = SharedMap { raw_ns, ..map(offset_ns + raw_ns, drift) };
                let after = holdover.steer(raw_ns, &estimate, false).map;
                if let Some(before) = before {
                    let step_ns = after.at(raw_ns).since(before.at(raw_ns)).as_nanos();
                    prop_assert!(step_ns.abs() <= 2, "a step of {step_ns} ns");
                }
                prop_assert!((after.drift - drift).abs() <= SLEW_MAX + 1e-12);
                before = Some(after);
            }
        }
    }
}
