//! Filters the measurements of a stream's origin, which is the time at which its first frame
//! sounded.
//!
//! A measurement is late by however long the server took to answer, so the earliest recent one is
//! the best. Only PipeWire's first one can be early, by a whole period.

/// A third of a second. That outlasts a burst of load, and a card drifts by less than 50 µs in it.
const WINDOW: usize = 16;
/// Two consecutive measurements that are this close are both right.
const AGREE_NS: i64 = 200_000;
/// On a busy machine, playback does not wait longer than this for two that agree.
const UNSETTLED_MAX: usize = 8;

#[derive(Default)]
pub(super) struct OriginFilter {
    /// The latest is first.
    recent_ns: [i64; WINDOW],
    /// How many of them count.
    count: usize,
    is_settled: bool,
}

impl OriginFilter {
    pub fn is_settled(&self) -> bool {
        self.is_settled
    }

    /// Adds a measurement, and returns the estimate once there is one.
    pub fn filter(&mut self, origin_ns: i64) -> Option<i64> {
        let agrees = self.count > 0 && (origin_ns - self.recent_ns[0]).abs() <= AGREE_NS;
        self.recent_ns.rotate_right(1);
        self.recent_ns[0] = origin_ns;
        self.count = (self.count + 1).min(WINDOW);

        if !self.is_settled {
            if !agrees && self.count < UNSETTLED_MAX {
                return None;
            }
            // The first measurement counts only if the second agrees with it.
            self.count = (self.count - 1).max(2);
            self.is_settled = true;
        }

        self.recent_ns[..self.count].iter().copied().min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn estimates_us(measured_us: &[i64]) -> Vec<Option<i64>> {
        let mut origin = OriginFilter::default();
        measured_us.iter().map(|us| origin.filter(us * 1000).map(|ns| ns / 1000)).collect()
    }

    #[test]
    fn an_early_first_measurement_and_late_answers_do_not_count() {
        // From PipeWire 0.3.65 on a busy machine.
        let estimates = estimates_us(&[-21_293, 30, 89, 27, 4_989, 13_640, 23]);
        assert_eq!(estimates, [None, None, Some(30), Some(27), Some(27), Some(27), Some(23)]);
        assert_eq!(estimates_us(&[866, 69, 10]), [None, None, Some(10)]);
        assert_eq!(estimates_us(&[74, 70]), [None, Some(70)]);
    }

    #[test]
    fn measurements_that_never_agree_give_an_estimate_too() {
        let estimates = estimates_us(&[-21_000, 900, 40, 3_000, 500, 7_000, 1_200, 600]);
        assert_eq!(estimates[6..], [None, Some(40)]);
    }

    #[test]
    fn a_lasting_change_of_the_latency_is_followed() {
        let estimates = estimates_us(&[[0; WINDOW], [5_000; WINDOW]].concat());
        assert_eq!(estimates[2 * WINDOW - 2..], [Some(0), Some(5_000)]);
    }
}
