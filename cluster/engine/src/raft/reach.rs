//! Tracks which members this node has heard from recently, and so whether it can reach a majority
//! of the voters.
//!
//! Openraft reports who leads. While nobody does, that leaves open whether an election is under way
//! or the majority is gone. The difference decides whether a client is told to retry, or that its
//! edit was refused. So each response and each call from a member is recorded. Followers call each
//! other only in elections, but elections repeat for as long as nobody leads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// A majority counts as reachable for at least this long after it was heard. So a short election
/// never counts as a lost majority, and an edit without a majority is still refused within a
/// second.
const TIMEOUT_MIN: Duration = Duration::from_millis(500);
/// It also counts as reachable for this many of the longest election timeouts: one until the first
/// pre-vote, and two for split votes.
const ELECTIONS: u32 = 3;

/// How long ago a member may have been heard to count as reachable.
pub fn timeout(election_max: Duration) -> Duration {
    TIMEOUT_MIN.max(election_max * ELECTIONS)
}

/// When each member was last heard, by Raft id.
#[derive(Debug, Default)]
pub struct Reach(Mutex<BTreeMap<u64, Instant>>);

impl Reach {
    /// Records a response or a call from the member `node`.
    pub fn note(&self, node: u64, at: Instant) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(node, at);
    }

    /// Returns whether this node, `own`, reaches a majority of each set of voters. There are two
    /// sets during a membership change.
    pub fn has_majority(
        &self,
        own: u64,
        voters: &[BTreeSet<u64>],
        timeout: Duration,
        now: Instant,
    ) -> bool {
        let heard = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let reached = |id: &u64| {
            let at = heard.get(id);
            *id == own || at.is_some_and(|at| now.saturating_duration_since(*at) < timeout)
        };
        voters.iter().all(|set| set.iter().filter(|id| reached(id)).count() * 2 > set.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    #[test]
    fn a_majority_is_reachable_until_its_members_fall_silent() {
        let start = Instant::now();
        let reach = Reach::default();
        let voters = [BTreeSet::from([1, 2, 3])];
        let reaches = |at| reach.has_majority(1, &voters, timeout(MS(95)), start + at);
        assert!(!reaches(MS(0)), "nobody was heard");
        reach.note(3, start);
        assert!(reaches(MS(499)));
        assert!(!reaches(MS(500)));
        reach.note(2, start + MS(400));
        assert!(reaches(MS(899)));
        // A node that does not vote does not count toward a majority.
        reach.note(9, start + MS(2000));
        assert!(!reaches(MS(2000)));
    }

    #[test]
    fn both_sets_of_voters_count_during_a_change_of_the_members() {
        let start = Instant::now();
        let reach = Reach::default();
        reach.note(2, start);
        let changing = [BTreeSet::from([1, 2, 3]), BTreeSet::from([3, 4, 5])];
        assert!(!reach.has_majority(1, &changing, MS(500), start));
        reach.note(4, start);
        reach.note(5, start);
        assert!(reach.has_majority(1, &changing, MS(500), start));
        assert!(reach.has_majority(1, &[BTreeSet::from([1])], MS(500), start), "it is alone");
    }

    #[test]
    fn slow_elections_are_waited_for() {
        assert_eq!(timeout(MS(95)), MS(500));
        assert_eq!(timeout(MS(900)), MS(2700));
    }
}
