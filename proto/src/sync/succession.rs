//! Bounds the difference between the clocks of the successive leaders of one clock epoch.
//!
//! A new leader continues with its own map. Its `ClockEpoch` entry bounds the offset and drift
//! between that map and the previous leader's time. The log accumulates these bounds. So a node
//! that knows its error relative to any leader of an epoch can also bound its error relative to the
//! latest one, however many leaders came in between. This is the triangle inequality, and holds as
//! long as each leader's own bound does.

use crate::convert::within_range;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

/// An error bound on a time, and the rate at which the bound grows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ErrorBound {
    /// The bound at one instant, ns. It is never negative, and `i64::MAX` means that the error is
    /// unknown.
    pub bound_ns: i64,
    /// By how much the two rates may differ, parts in 10^9. Never negative.
    pub drift_ppb: i64,
}

impl ErrorBound {
    /// An unbounded error.
    pub const UNKNOWN: Self = Self { bound_ns: i64::MAX, drift_ppb: 0 };

    /// Creates a bound from untrusted numbers. Negative values become 0.
    pub fn new(bound_ns: i64, drift_ppb: i64) -> Self {
        Self { bound_ns: bound_ns.max(0), drift_ppb: drift_ppb.max(0) }
    }

    /// Returns the bound after `span_ns`. A negative span leaves it unchanged.
    pub fn after(self, span_ns: i64) -> Self {
        let grown = i128::from(span_ns.max(0)) * i128::from(self.drift_ppb) / 1_000_000_000;
        let grown_ns = i64::try_from(grown).unwrap_or(i64::MAX);
        Self { bound_ns: self.bound_ns.saturating_add(grown_ns), ..self }
    }

    /// Adds two bounds. If A is within `self` of B, and B is within `other` of C, then A is within
    /// the result of C.
    pub fn plus(self, other: Self) -> Self {
        Self {
            bound_ns: self.bound_ns.saturating_add(other.bound_ns),
            drift_ppb: self.drift_ppb.saturating_add(other.drift_ppb),
        }
    }
}

/// A summary of the leaders of one clock epoch, up to a given leader. The default value precedes
/// the first leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Succession {
    /// The clock epoch.
    pub epoch: u64,
    /// The term of the last leader.
    pub term: u64,
    /// When the last leader took over.
    pub since: SharedTime,
    /// The bound between the last leader's time and that of the epoch's first leader, at `since`.
    /// Only the difference between two successions of one epoch is meaningful.
    pub error_bound: ErrorBound,
}

impl Succession {
    /// Returns the succession extended by the leader whose term opens with this `ClockEpoch`.
    pub fn followed_by(&self, opened: &log::ClockEpoch) -> Self {
        let term = opened.term;
        let since = within_range(opened.since).max(self.since);
        if opened.epoch > self.epoch {
            return Self { epoch: opened.epoch, term, since, error_bound: ErrorBound::default() };
        }

        let own_bound = ErrorBound::new(opened.error_bound_ns, opened.drift_bound_ppb);
        Self { term, since, error_bound: self.bound_at(since).plus(own_bound), ..*self }
    }

    /// Bounds the difference at `now` between the time of the last leader and the time that the
    /// last leader of `earlier` would have. The result is unknown if `earlier` is from another
    /// epoch, or if a leader in between had no bound.
    pub fn error_bound_from(&self, earlier: &Self, now: SharedTime) -> ErrorBound {
        let earlier_bound = earlier.bound_at(now);
        let own_bound = self.bound_at(now);
        if self.epoch != earlier.epoch || own_bound.bound_ns == ErrorBound::UNKNOWN.bound_ns {
            return ErrorBound::UNKNOWN;
        }

        ErrorBound::new(
            own_bound.bound_ns.saturating_sub(earlier_bound.bound_ns),
            own_bound.drift_ppb.saturating_sub(earlier_bound.drift_ppb),
        )
    }

    /// The bound at `now` between the last leader's time and that of the epoch's first leader.
    fn bound_at(&self, now: SharedTime) -> ErrorBound {
        self.error_bound.after(now.since(self.since).as_nanos())
    }

    /// Encodes the succession for a snapshot.
    pub fn to_wire(&self) -> log::Succession {
        let Self { epoch, term, since, error_bound: ErrorBound { bound_ns, drift_ppb } } = *self;
        log::Succession { epoch, term, since: since.0, bound_ns, drift_ppb }
    }

    /// Decodes a succession from a snapshot.
    pub fn from_wire(wire: &log::Succession) -> Self {
        let log::Succession { epoch, term, since, bound_ns, drift_ppb } = *wire;
        Self {
            epoch,
            term,
            since: within_range(since),
            error_bound: ErrorBound::new(bound_ns, drift_ppb),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::{FLICKS_PER_SECOND, Flicks};

    fn at(secs: i64) -> SharedTime {
        SharedTime(Flicks::from_secs(secs).0)
    }

    fn opened(
        epoch: u64,
        term: u64,
        secs: i64,
        error_bound_ns: i64,
        drift_bound_ppb: i64,
    ) -> log::ClockEpoch {
        let since = secs * FLICKS_PER_SECOND;
        log::ClockEpoch {
            epoch,
            term,
            since,
            error_bound_ns,
            drift_bound_ppb,
            ..Default::default()
        }
    }

    /// Three leaders that start at 10, 20 and 40 s. The second is off by 1 ms and 2 ppm, and the
    /// third by 3 µs and 5 ppm.
    fn three_leaders() -> [Succession; 3] {
        let first = Succession::default().followed_by(&opened(1, 3, 10, 77, 77));
        let second = first.followed_by(&opened(1, 4, 20, 1_000_000, 2_000));
        [first, second, second.followed_by(&opened(1, 9, 40, 3_000, 5_000))]
    }

    #[test]
    fn the_bounds_of_successive_leaders_add_up() {
        let [first, second, third] = three_leaders();
        assert_eq!(second.error_bound_from(&first, at(20)), ErrorBound::new(1_000_000, 2_000));
        assert_eq!(second.error_bound_from(&first, at(30)), ErrorBound::new(1_020_000, 2_000));
        assert_eq!(third.error_bound_from(&second, at(40)), ErrorBound::new(3_000, 5_000));
        // 80 s at 2 ppm, and 60 s at 5 ppm.
        assert_eq!(third.error_bound_from(&first, at(100)), ErrorBound::new(1_463_000, 7_000));
        assert_eq!(third.error_bound_from(&third, at(100)), ErrorBound::default());

        // A bound relative to an older leader is never tighter than one relative to a newer leader.
        for now in [40, 50, 4_000] {
            let far = third.error_bound_from(&first, at(now));
            let near = third.error_bound_from(&second, at(now));
            assert!(far.bound_ns >= near.bound_ns && far.drift_ppb >= near.drift_ppb);
        }
    }

    #[test]
    fn a_new_epoch_resets_the_bound() {
        let [_, _, third] = three_leaders();
        let bumped = third.followed_by(&opened(2, 10, 50, 0, 0));
        assert_eq!((bumped.epoch, bumped.term, bumped.error_bound), (2, 10, ErrorBound::default()));
        assert_eq!(bumped.error_bound_from(&third, at(60)), ErrorBound::UNKNOWN);
        // No leader should open an older epoch. If one does, the current epoch stays.
        assert_eq!(bumped.followed_by(&opened(1, 11, 60, 5, 0)).epoch, 2);
    }

    #[test]
    fn extreme_inputs_saturate() {
        let mut succession = Succession { since: at(-1_000_000_000), ..Succession::default() };
        for extreme in [i64::MIN, -1, i64::MAX, 0, i64::MAX] {
            let extreme = log::ClockEpoch { since: extreme, ..opened(1, 1, 0, extreme, extreme) };
            let next = succession.followed_by(&extreme);
            assert!(next.since >= succession.since);
            assert!(next.error_bound.bound_ns >= succession.error_bound.bound_ns);
            assert!(next.error_bound_from(&succession, SharedTime(i64::MAX)).bound_ns >= 0);
            assert_eq!(Succession::from_wire(&next.to_wire()), next);
            succession = next;
        }
    }
}
