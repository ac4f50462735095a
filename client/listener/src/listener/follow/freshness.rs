//! Whether the node that is followed is up to date, and when to leave it for another one.

use std::time::Duration;

use jam_link::Backoff;
use tokio::time::Instant;

use crate::net::news::Outdated;

/// A listener whose node has become outdated waits up to this long before it leaves, so that not
/// all listeners leave at once.
const LEAVE_WITHIN: Duration = Duration::from_secs(1);
/// The longest backoff between two searches while no other node is better.
const ASK_AGAIN_MAX: Duration = Duration::from_secs(4);

/// What a node has reported about its progress.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Freshness {
    /// Whether the node is out of contact with a live leader.
    pub stale: bool,
    /// The log index up to which the node has sent everything. `None` if its release does not
    /// report that.
    pub reached: Option<u64>,
}

impl Freshness {
    /// Reads the freshness from the first message of a stream.
    pub fn of_hello(stale_ms: Option<u64>, applied: u64) -> Self {
        Self { stale: stale_ms.is_some(), reached: (applied > 0).then_some(applied) }
    }

    /// Records that the node has sent everything up to `index`.
    pub fn reach(&mut self, index: u64) {
        self.reached = self.reached.map(|reached| reached.max(index));
    }

    /// Why the node is outdated, if it is. `due` is the log index that it must have reached by now.
    pub fn outdated(&self, due: u64) -> Option<Outdated> {
        if self.stale {
            Some(Outdated::CutOff)
        } else if self.reached.is_some_and(|reached| reached < due) {
            Some(Outdated::Lags)
        } else {
            None
        }
    }
}

/// Schedules the searches for another node.
#[derive(Debug, Default)]
pub(super) struct SearchSchedule {
    next: Option<Instant>,
    backoff: Backoff,
}

impl SearchSchedule {
    /// Whether it is time to search for another node. `jitter` is from 0 to 1.
    pub fn is_due(&mut self, outdated: bool, now: Instant, jitter: f64) -> bool {
        if !outdated {
            *self = Self::default();
            return false;
        }

        let next = *self.next.get_or_insert(now + LEAVE_WITHIN.mul_f64(jitter));
        if now < next {
            return false;
        }

        self.next = Some(now + LEAVE_WITHIN + self.backoff.next_pause(ASK_AGAIN_MAX));
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_outdated_when_it_says_so_or_is_behind() {
        let mut node = Freshness::of_hello(None, 10);
        assert_eq!((node.outdated(0), node.outdated(10)), (None, None));
        assert_eq!(node.outdated(11), Some(Outdated::Lags));
        node.reach(12);
        node.reach(11);
        assert_eq!((node.outdated(12), node.outdated(13)), (None, Some(Outdated::Lags)));
        assert_eq!(Freshness::of_hello(Some(0), 10).outdated(0), Some(Outdated::CutOff));
    }

    #[test]
    fn a_node_that_reports_no_index_never_lags() {
        let mut node = Freshness::of_hello(None, 0);
        node.reach(3);
        assert_eq!(node.outdated(90), None);
    }

    #[test]
    fn searches_start_after_a_jitter_and_back_off() {
        let mut schedule = SearchSchedule::default();
        let start = Instant::now();
        let after = |ms| start + Duration::from_millis(ms);
        assert!(!schedule.is_due(false, start, 0.5));
        assert!(!schedule.is_due(true, start, 0.5));
        assert!(!schedule.is_due(true, after(499), 0.0));
        assert!(schedule.is_due(true, after(500), 0.0));
        assert!(!schedule.is_due(true, after(1499), 0.0), "not at once again");
        let asked = (1500..60_000).filter(|ms| schedule.is_due(true, after(*ms), 0.0)).count();
        assert!((10..30).contains(&asked), "{asked}");
        // The node has recovered, so the schedule starts over.
        assert!(!schedule.is_due(false, after(60_000), 0.0));
        assert!(!schedule.is_due(true, after(60_001), 1.0));
        assert!(schedule.is_due(true, after(61_001), 0.0));
    }
}
