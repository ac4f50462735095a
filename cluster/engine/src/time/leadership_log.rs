//! Logs changes of leader: one line when a leader has been established, however many terms that
//! took, and a warning when there has been none for long.
//!
//! An election under load may take several terms, and each node sees each of them begin. An
//! operator only wants to know who leads now, and for how long there was no leader.

use std::time::Duration;

use jam_proto::node_id;
use tokio::time::{Instant, sleep_until};

use crate::group::shard::{Group, GroupStatus};
use crate::raft::contact;
use crate::task::poll;

/// A leader is logged once it has led for this long. One that is replaced sooner is only counted.
const SETTLED: Duration = Duration::from_secs(1);
/// Polling is necessary, because no event reports the loss of contact with a leader.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between warnings during one period without a leader.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// Logs changes of leader for as long as the node runs.
pub async fn log_leadership(group: Group) {
    let mut statuses = group.status_changes();
    let mut changes = Changes::new(Instant::now(), contact::silence_max(group.election_max()));
    loop {
        let mut status = statuses.borrow_and_update().clone();
        // A partitioned node keeps naming its last leader.
        if !group.contact().is_live() {
            status.leader = None;
        }
        let now = Instant::now();
        changes.observe(&status, now);
        if let Some(line) = changes.take_line(now) {
            line.log(status.id);
        }
        let poll_at = poll::pause(POLL_INTERVAL).deadline();
        let check_at = changes.due().map_or(poll_at, |due| due.min(poll_at));
        tokio::select! {
            changed = statuses.changed() => if changed.is_err() { return },
            () = sleep_until(check_at) => {}
        }
    }
}

/// One line of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum LogLine {
    Leads { leader: u64, term: u64, leaders: u32, leaderless: Duration },
    NoLeader { term: u64, leaderless: Duration },
}

impl LogLine {
    fn log(self, own: u64) {
        match self {
            Self::Leads { leader, term, leaders, leaderless } => {
                let what = if leader == own { "leading" } else { "following" };
                let leaderless_ms = leaderless.as_millis() as u64;
                tracing::info!(
                    leader = node_id::of(leader),
                    term,
                    leaders,
                    leaderless_ms,
                    "{what}"
                );
            }
            Self::NoLeader { term, leaderless } => {
                let leaderless_ms = leaderless.as_millis() as u64;
                tracing::warn!(
                    term,
                    leaderless_ms,
                    "no leader is known: edits are refused or wait"
                );
            }
        }
    }
}

/// What has happened since the last line.
struct Changes {
    silence_max: Duration,
    /// The leader and the term that were logged last.
    last_logged: Option<(u64, u64)>,
    leader: Option<u64>,
    term: u64,
    /// When `leader` or `term` last changed.
    since: Instant,
    /// The number of leaders seen.
    leaders: u32,
    /// The time without a leader before `since`.
    leaderless: Duration,
    /// When the current period without a leader was last logged.
    last_warned: Option<Instant>,
}

impl Changes {
    fn new(now: Instant, silence_max: Duration) -> Self {
        Self {
            silence_max,
            last_logged: None,
            leader: None,
            term: 0,
            since: now,
            leaders: 0,
            leaderless: Duration::ZERO,
            last_warned: None,
        }
    }

    /// Notes a change of the leader or the term, and adds up the leaders and the time without one.
    fn observe(&mut self, status: &GroupStatus, now: Instant) {
        if (status.leader, status.term) == (self.leader, self.term) {
            return;
        }
        if self.leader.is_none() {
            self.leaderless += now.saturating_duration_since(self.since);
        }
        // Consecutive terms without a leader count as one period.
        let is_still_leaderless = self.leader.is_none() && status.leader.is_none();
        self.leader = status.leader;
        self.term = status.term;
        self.since = now;
        if status.leader.is_some() {
            self.leaders += 1;
        }
        if !is_still_leaderless {
            self.last_warned = None;
        }
    }

    /// Returns when the next line is due, if nothing changes until then.
    fn due(&self) -> Option<Instant> {
        match self.leader {
            Some(leader) => {
                let is_new = self.last_logged != Some((leader, self.term));
                is_new.then(|| self.since + SETTLED)
            }
            None => Some(match self.last_warned {
                Some(last) => last + WARN_EVERY,
                None => self.since + self.silence_max.saturating_sub(self.leaderless),
            }),
        }
    }

    fn take_line(&mut self, now: Instant) -> Option<LogLine> {
        if self.due().is_none_or(|due| now < due) {
            return None;
        }
        let term = self.term;
        let Some(leader) = self.leader else {
            self.last_warned = Some(now);
            let leaderless = self.leaderless + now.saturating_duration_since(self.since);
            return Some(LogLine::NoLeader { term, leaderless });
        };
        self.last_logged = Some((leader, term));
        let leaders = std::mem::take(&mut self.leaders);
        let leaderless = std::mem::take(&mut self.leaderless);
        Some(LogLine::Leads { leader, term, leaders, leaderless })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    fn status(leader: Option<u64>, term: u64) -> GroupStatus {
        GroupStatus { id: 1, leader, term, ..GroupStatus::default() }
    }

    #[test]
    fn an_election_in_many_terms_is_one_line() {
        let start = Instant::now();
        let mut changes = Changes::new(start, MS(1000));
        for term in 1..9 {
            changes.observe(&status(None, term), start + MS(term * 20));
            assert_eq!(changes.take_line(start + MS(term * 20)), None);
        }
        changes.observe(&status(Some(3), 9), start + MS(200));
        changes.observe(&status(None, 10), start + MS(250));
        changes.observe(&status(Some(2), 11), start + MS(300));
        assert_eq!(changes.take_line(start + MS(1299)), None, "it may not last");
        let line = LogLine::Leads { leader: 2, term: 11, leaders: 2, leaderless: MS(250) };
        assert_eq!(changes.take_line(start + MS(1300)), Some(line));
        assert_eq!((changes.due(), changes.take_line(start + MS(99_000))), (None, None));
    }

    #[test]
    fn a_long_time_without_a_leader_is_logged_periodically() {
        let start = Instant::now();
        let mut changes = Changes::new(start, MS(1000));
        changes.observe(&status(None, 1), start + MS(500));
        let line = |at: u64, term| Some(LogLine::NoLeader { term, leaderless: MS(at) });
        assert_eq!(changes.take_line(start + MS(999)), None);
        assert_eq!(changes.take_line(start + MS(1000)), line(1000, 1));
        changes.observe(&status(None, 7), start + MS(30_000));
        assert_eq!(changes.take_line(start + MS(60_999)), None);
        assert_eq!(changes.take_line(start + MS(61_000)), line(61_000, 7));
    }
}
