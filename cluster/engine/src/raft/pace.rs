//! The factor by which a node stretches its configured election timeouts and lease, from its round
//! trips to the voters.
//!
//! Nodes measure independently and may disagree. So a leader that needs a longer lease asks for it
//! in each heartbeat, and relies on it only where a follower has granted it.

mod samples;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;

use crate::net::peers::Distance;
use crate::task::lock;
use samples::Samples;

/// The timeout of a call that no election depends on.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(2);
/// The round trips that must fit in the shortest election timeout. One heartbeat is in flight at a
/// time, so the last answered one is up to two round trips old.
const ROUND_TRIPS_PER_ELECTION: u32 = 3;
/// The longest lease that a leader can ask for.
const LEASE_MAX: Duration = Duration::from_secs(10);

/// One node's stretch factor, with the measurements and leases that determine it.
#[derive(Debug, Default)]
pub(crate) struct Pace {
    factor: AtomicU32,
    state: Mutex<State>,
    /// The round trip to the farthest voter.
    pub distance: Arc<Distance>,
    /// Notified while no leader is heard, which may be because round trips have grown.
    pub remeasure: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// The configured shortest election timeout. `lease` is the configured value too.
    election_min: Duration,
    lease: Duration,
    voters: BTreeSet<u64>,
    samples: BTreeMap<u64, Samples>,
    /// The factor that this node's own measurements call for.
    measured: u32,
    /// Until when this node has promised leaders to keep each factor.
    promised: BTreeMap<u32, Instant>,
    /// The term and the end of the lease that each follower has granted this node.
    granted: BTreeMap<u64, (u64, Instant)>,
}

impl Pace {
    /// Sets the timings that are stretched.
    pub fn configure(&self, election_min: Duration, lease: Duration) {
        let mut state = lock(&self.state);
        state.election_min = election_min;
        state.lease = lease;
    }

    /// Returns the stretch factor, which is 1 on a LAN.
    pub fn factor(&self) -> u32 {
        self.factor.load(Relaxed).max(1)
    }

    /// Sets the members. Only voters affect the factor. The others are measured so that it is right
    /// as soon as they vote.
    pub fn set_members(&self, members: &BTreeSet<u64>, voters: BTreeSet<u64>, now: Instant) {
        let mut state = lock(&self.state);
        state.samples.retain(|id, _| members.contains(id));
        state.granted.retain(|id, _| members.contains(id));
        state.voters = voters;
        self.update(&mut state, now);
    }

    /// Records a round trip, and returns whether another is needed to confirm it.
    pub fn record(&self, node: u64, round_trip: Duration, now: Instant) -> bool {
        let mut state = lock(&self.state);
        let is_unconfirmed = state.samples.entry(node).or_default().add(round_trip, now);
        self.update(&mut state, now);
        is_unconfirmed
    }

    /// Drops promises and measurements that have expired.
    pub fn refresh(&self, now: Instant) {
        self.update(&mut lock(&self.state), now);
    }

    /// Returns the estimated round trip to `node`, or zero if it is not known.
    pub fn round_trip_to(&self, node: u64, now: Instant) -> Duration {
        lock(&self.state).samples.get(&node).map_or(Duration::ZERO, |samples| samples.estimate(now))
    }

    /// Returns the timeout of a call to `node`, for which openraft allows `configured`.
    pub fn call_timeout(&self, node: u64, configured: Duration) -> Duration {
        match lock(&self.state).voters.contains(&node) {
            true => configured * self.factor(),
            false => configured.max(CALL_TIMEOUT),
        }
    }

    /// Returns the lease in milliseconds to request from followers, or 0 if the configured one is
    /// enough.
    pub fn wanted_lease_ms(&self) -> u32 {
        let state = lock(&self.state);
        match state.measured {
            0 | 1 => 0,
            factor => (state.lease * factor).min(LEASE_MAX).as_millis() as u32,
        }
    }

    /// Grants the lease that a leader requests. Call this before Raft sees its heartbeat.
    pub fn promise(&self, lease_ms: u32, now: Instant) {
        if lease_ms == 0 {
            return;
        }
        let lease = Duration::from_millis(lease_ms.into()).min(LEASE_MAX);
        let mut state = lock(&self.state);
        let factor = factor_for(lease, state.lease);
        let until = now + state.lease * factor;
        state.promised.insert(factor, until);
        self.update(&mut state, now);
    }

    /// Records that a follower has granted a lease to this node, as the leader in `term`.
    pub fn note_grant(&self, node: u64, term: u64, until: Instant) {
        lock(&self.state).granted.insert(node, (term, until));
    }

    /// Whether a majority of each set of voters has granted the leader `own` a lease that still
    /// lasts.
    pub fn has_lease(&self, own: u64, term: u64, voters: &[BTreeSet<u64>], now: Instant) -> bool {
        let state = lock(&self.state);
        let grants = |id: u64| {
            id == own
                || state.granted.get(&id).is_some_and(|&(of, until)| of == term && now < until)
        };
        voters.iter().all(|set| set.iter().filter(|id| grants(**id)).count() * 2 > set.len())
    }

    fn update(&self, state: &mut State, now: Instant) {
        let of_voters = state.voters.iter().filter_map(|id| state.samples.get(id));
        let round_trip = of_voters.map(|samples| samples.estimate(now)).max().unwrap_or_default();
        self.distance.set(round_trip);
        state.measured = factor_for(round_trip * ROUND_TRIPS_PER_ELECTION, state.election_min);
        state.promised.retain(|_, until| now < *until);
        let promised = state.promised.last_key_value().map_or(1, |(factor, _)| *factor);
        let factor = state.measured.max(promised);
        if self.factor.swap(factor, Relaxed) != factor {
            tracing::debug!(factor, ?round_trip, "adapted the election timeouts");
        }
    }
}

/// The smallest factor that makes `configured` last for `needed`.
fn factor_for(needed: Duration, configured: Duration) -> u32 {
    needed.as_millis().div_ceil(configured.as_millis().max(1)).max(1) as u32
}

#[cfg(test)]
mod tests;
