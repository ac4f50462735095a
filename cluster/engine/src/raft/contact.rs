//! Tracks whether this node is in contact with a live leader, and for how long it has not been.
//!
//! Openraft reports who leads, but not when that leader was last heard: a partitioned follower
//! names the old leader for as long as the partition lasts. So a follower records each append and
//! heartbeat as it arrives, and a leader records each check that finds its lease valid. A leader
//! without a lease says so in its messages, which then do not count: if its messages arrive but no
//! response comes back, it is not leading anyone.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

/// On a healthy network an election takes less than this, however short its timeout is.
const SILENCE_MIN: Duration = Duration::from_secs(1);
/// An election also takes less than this many of the longest election timeouts, even with split
/// votes.
const ELECTIONS_MAX: u32 = 10;

/// The state of a node's contact with its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Contact {
    /// A live leader was heard a moment ago.
    Live,
    /// No live leader was heard for this long, so this node's state may be outdated.
    Stale(Duration),
}

impl Contact {
    /// Whether a live leader is heard.
    pub fn is_live(self) -> bool {
        self == Self::Live
    }

    /// Returns the wire form: the milliseconds since a live leader was heard, or `None` while the
    /// contact is live.
    pub fn stale_ms(self) -> Option<u64> {
        match self {
            Self::Live => None,
            Self::Stale(silent) => Some(u64::try_from(silent.as_millis()).unwrap_or(u64::MAX)),
        }
    }
}

/// Returns how long a node may go without hearing a leader before its contact is stale.
pub fn silence_max(election_max: Duration) -> Duration {
    SILENCE_MIN.max(election_max * ELECTIONS_MAX)
}

/// Classifies the contact of a node that last heard a live leader `silent` ago.
pub fn classify(silent: Silence, election_max: Duration) -> Contact {
    match silent {
        Silence::For(silent) if silent < silence_max(election_max) => Contact::Live,
        // If no leader was heard since the start, the cluster may have advanced for as long as this
        // node was down.
        Silence::For(silent) | Silence::SinceStart(silent) => Contact::Stale(silent),
    }
}

/// For how long no live leader was heard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Silence {
    /// The time since one was last heard.
    For(Duration),
    /// None was heard since Raft started on this node, this long ago.
    SinceStart(Duration),
}

impl Silence {
    /// Returns how long the silence has lasted.
    pub fn duration(self) -> Duration {
        match self {
            Self::For(silent) | Self::SinceStart(silent) => silent,
        }
    }
}

/// When a live leader was last heard.
#[derive(Debug)]
pub struct LastHeard {
    started: Instant,
    heard: Mutex<Option<Instant>>,
    /// The commit index of the first leader that was heard, at that time.
    goal: OnceLock<u64>,
    is_alone: AtomicBool,
}

impl LastHeard {
    /// Creates the state of a node whose Raft starts now and has heard no leader yet.
    pub fn new(started: Instant) -> Self {
        Self {
            started,
            heard: Mutex::default(),
            goal: OnceLock::new(),
            is_alone: AtomicBool::new(false),
        }
    }

    /// Records that a live leader was heard.
    pub fn note(&self, at: Instant) {
        *self.heard.lock().unwrap_or_else(PoisonError::into_inner) = Some(at);
    }

    /// While this node leads as the only member, it counts as heard at every instant.
    pub(super) fn set_alone(&self, is_alone: bool) {
        if self.is_alone() {
            self.note(Instant::now());
        }
        self.is_alone.store(is_alone, Ordering::Relaxed);
    }

    pub(crate) fn is_alone(&self) -> bool {
        self.is_alone.load(Ordering::Relaxed)
    }

    /// Records that another node was heard as a live leader, whose commit index is `committed`.
    pub fn note_leader(&self, at: Instant, committed: u64) {
        self.note(at);
        self.goal.get_or_init(|| committed);
    }

    /// Records that this node leads and has applied its first entry, so that it has everything that
    /// was ever committed.
    pub fn note_complete(&self) {
        self.goal.get_or_init(|| 0);
    }

    /// Returns whether this node, having applied the log up to the index `applied`, has everything
    /// that was committed when it first heard a leader.
    pub fn has_caught_up(&self, applied: u64) -> bool {
        self.goal.get().is_some_and(|goal| applied >= *goal)
    }

    /// Returns how long no live leader has been heard, as of `now`.
    pub fn silent_for(&self, now: Instant) -> Silence {
        match *self.heard.lock().unwrap_or_else(PoisonError::into_inner) {
            _ if self.is_alone() => Silence::For(Duration::ZERO),
            Some(heard) => Silence::For(now.saturating_duration_since(heard)),
            None => Silence::SinceStart(now.saturating_duration_since(self.started)),
        }
    }
}

/// Whether this node leads without a lease, which its messages report to the followers.
#[derive(Clone, Debug, Default)]
pub struct Lease(Arc<AtomicBool>);

impl Lease {
    /// Sets whether this node leads, but no majority has responded for so long that it may have
    /// been replaced.
    pub fn set_lost(&self, is_lost: bool) {
        self.0.store(is_lost, Ordering::Relaxed);
    }

    /// Returns the value that was last set.
    pub fn is_lost(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    #[test]
    fn contact_is_stale_after_a_second_or_ten_election_timeouts() {
        assert_eq!(silence_max(MS(95)), MS(1000));
        assert_eq!(silence_max(MS(700)), MS(7000));
        let classified = |silent| classify(Silence::For(silent), MS(95));
        assert_eq!(classified(MS(0)), Contact::Live);
        assert_eq!(classified(MS(999)), Contact::Live);
        assert_eq!(classified(MS(1000)), Contact::Stale(MS(1000)));
        assert_eq!(classify(Silence::For(MS(6999)), MS(700)), Contact::Live);
        assert_eq!(classify(Silence::For(MS(7000)), MS(700)), Contact::Stale(MS(7000)));
    }

    #[test]
    fn a_node_that_heard_nobody_yet_is_stale_from_its_start() {
        assert_eq!(classify(Silence::SinceStart(MS(0)), MS(95)), Contact::Stale(MS(0)));
        assert_eq!(classify(Silence::SinceStart(MS(300)), MS(95)).stale_ms(), Some(300));
        assert_eq!(Contact::Live.stale_ms(), None);
    }

    #[test]
    fn what_the_first_leader_had_committed_is_the_goal() {
        let start = Instant::now();
        let heard = LastHeard::new(start);
        assert!(!heard.has_caught_up(u64::MAX), "nobody has said how far the log goes");
        heard.note_leader(start, 7);
        heard.note_leader(start, 90);
        assert!(!heard.has_caught_up(6));
        assert!(heard.has_caught_up(7));
        let leader = LastHeard::new(start);
        leader.note_complete();
        assert!(leader.has_caught_up(0), "it led before it heard anybody");
    }

    #[tokio::test(start_paused = true)]
    async fn silence_starts_when_a_sole_member_is_no_longer_alone() {
        let heard = LastHeard::new(Instant::now());
        heard.set_alone(true);
        tokio::time::advance(MS(5000)).await;
        assert_eq!(heard.silent_for(Instant::now()), Silence::For(MS(0)));
        heard.set_alone(false);
        assert_eq!(heard.silent_for(Instant::now() + MS(7)), Silence::For(MS(7)));
    }

    #[test]
    fn silence_is_measured_from_the_latest_contact() {
        let start = Instant::now();
        let heard = LastHeard::new(start);
        assert_eq!(heard.silent_for(start + MS(5)), Silence::SinceStart(MS(5)));
        heard.note(start + MS(10));
        heard.note(start + MS(40));
        assert_eq!(heard.silent_for(start + MS(2040)), Silence::For(MS(2000)));
        assert_eq!(heard.silent_for(start), Silence::For(MS(0)));
    }
}
