//! The periods in which the test machine itself stalled. No process on it could meet a deadline
//! then.

use std::ops::Range;

use crate::history::{History, What};

/// The time that a stall may cost beyond its own length, for an election and for clients to find
/// another node.
const RECOVERY_NS: i64 = 2_000_000_000;

/// The stalls of a run.
#[derive(Debug, Default)]
pub struct Stalls {
    /// The spans of true time, in ns.
    spans: Vec<Range<i64>>,
}

impl Stalls {
    /// Collects the stalls of a history.
    pub fn of(history: &History) -> Self {
        let spans = history.records.iter().filter_map(|record| match record.what {
            What::Stalled { from_ns, until_ns } => Some(from_ns..until_ns),
            _ => None,
        });
        Self { spans: spans.collect() }
    }

    /// The number of stalls.
    pub fn count(&self) -> usize {
        self.spans.len()
    }

    /// The length of the longest stall in ns, or 0 if there was none.
    pub fn longest_ns(&self) -> i64 {
        self.spans.iter().map(|span| span.end - span.start).max().unwrap_or(0)
    }

    /// How many stalls overlap a span of time, and how many ns of that span they may have cost.
    pub fn within(&self, from_ns: i64, until_ns: i64) -> (usize, i64) {
        let overlapping =
            self.spans.iter().filter(|span| span.start < until_ns && from_ns < span.end);

        let mut count = 0;
        let mut cost_ns = 0;
        for span in overlapping {
            let start_ns = span.start.max(from_ns);
            let lost_ns = span.end.min(until_ns) - start_ns;
            count += 1;
            cost_ns += (lost_ns + RECOVERY_NS).min(until_ns - start_ns);
        }
        (count, cost_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_costs_its_length_and_the_recovery_time() {
        let secs = 1_000_000_000;
        let stalls = Stalls { spans: vec![secs..3 * secs, 20 * secs..21 * secs] };
        assert_eq!(stalls.within(0, 10 * secs), (1, 4 * secs));
        assert_eq!(stalls.within(2 * secs, 10 * secs), (1, 3 * secs));
        assert_eq!(stalls.within(5 * secs, 15 * secs), (0, 0));
        assert_eq!(stalls.within(0, 22 * secs), (2, 6 * secs));
        assert_eq!((stalls.count(), stalls.longest_ns()), (2, 2 * secs));
    }
}
