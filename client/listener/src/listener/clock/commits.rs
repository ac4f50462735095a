//! The commit indexes that the leader reported, by which a lagging watch is detected.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// How long a node may take to forward a committed entry. An idle node reports its progress once a
/// second, so a shorter limit would make healthy nodes seem late.
pub const BEHIND_MAX: Duration = Duration::from_secs(2);

/// The commit indexes that leaders reported recently. The clock records them, and the room's
/// follower reads them.
#[derive(Debug, Default)]
pub struct Commits(Mutex<Reported>);

#[derive(Debug, Default)]
struct Reported {
    /// The latest index that was reported at least [`BEHIND_MAX`] ago.
    due: u64,
    /// The more recent indexes, in order, with the times of their reports.
    recent: VecDeque<(Instant, u64)>,
}

impl Commits {
    /// Records that the leader reported `index` as its commit index at `at`. An index of 0 means
    /// that it reported none.
    pub fn name(&self, index: u64, at: Instant) {
        let mut reported = self.lock();
        let last = reported.recent.back().map_or(reported.due, |(_, last)| *last);
        if index > last {
            reported.recent.push_back((at, index));
        }
    }

    /// The log index that a watch must have reached by `now`, or 0 if no report is old enough.
    pub fn due(&self, now: Instant) -> u64 {
        let mut reported = self.lock();
        while let Some((at, index)) = reported.recent.front().copied()
            && now.saturating_duration_since(at) >= BEHIND_MAX
        {
            reported.due = index;
            reported.recent.pop_front();
        }
        reported.due
    }

    fn lock(&self) -> MutexGuard<'_, Reported> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_index_is_due_two_seconds_after_its_report() {
        let commits = Commits::default();
        let start = Instant::now();
        let after = |ms| start + Duration::from_millis(ms);
        commits.name(0, start);
        assert_eq!(commits.due(after(9000)), 0);
        commits.name(7, start);
        commits.name(7, after(500));
        commits.name(9, after(1000));
        // This reply was overtaken by a later one.
        commits.name(8, after(1100));
        assert_eq!(commits.due(after(1999)), 0);
        assert_eq!(commits.due(after(2000)), 7);
        assert_eq!(commits.due(after(2999)), 7);
        assert_eq!(commits.due(after(3000)), 9);
        assert_eq!(commits.due(after(90_000)), 9);
        commits.name(12, after(90_000));
        assert_eq!((commits.due(after(90_001)), commits.due(after(92_000))), (9, 12));
    }
}
