//! The commit indexes that the leader reported, by which a lagging watch is detected.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// How long a node may take to forward a committed entry. An idle node reports its progress once a second, so a shorter limit
/// would make healthy nodes seem late.
pub const BEHIND_MAX: Duration = Duration::from_secs(2);

/// The commit indexes that leaders reported recently. The clock records them, and the room's follower reads them.
#[derive(Debug, Default)]
pub struct Commits(Mutex<Named>);

#[derive(Debug, Default)]
struct Named {
    /// The latest index that was reported at least [`BEHIND_MAX`] ago.
    due: u64,
    /// The more recent indexes, in order, with the times of their reports.
    young: VecDeque<(Instant, u64)>,
}

impl Commits {
    /// Records that the leader reported `index` as its commit index at `at`. An index of 0 means that it reported none.
    pub fn name(&self, index: u64, at: Instant) {
        let mut named = self.lock();
        let last = named.young.back().map_or(named.due, |(_, last)| *last);
        if index > last {
            named.young.push_back((at, index));
        }
    }

    /// The log index that a watch must have reached by `now`, or 0 if no report is old enough.
    pub fn due(&self, now: Instant) -> u64 {
        let mut named = self.lock();
        while let Some((at, index)) = named.young.front().copied()
            && now.saturating_duration_since(at) >= BEHIND_MAX
        {
            named.due = index;
            named.young.pop_front();
        }
        named.due
    }

    fn lock(&self) -> MutexGuard<'_, Named> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_named_two_seconds_ago_is_due() {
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
