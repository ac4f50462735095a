//! Follows the leader's clock: chooses the time source, estimates its time, and schedules the
//! probes.
//!
//! # The problem
//!
//! Listeners play in sync only if they agree on the time to well below a millisecond. Jam has one
//! clock for that, *shared time*, and the leader of the cluster defines it. Every other machine
//! faces three difficulties:
//!
//! 1. **Network delays are unknown.** A reply gives the time at which the leader sent it. Only the
//!    round trip can be measured, not the delay in one direction.
//! 2. **Crystals differ.** Two machines' clocks drift apart by up to 200 ppm, which is 12 ms in a
//!    minute. So an offset soon becomes stale unless the drift is known as well.
//! 3. **Leaders fail.** Playback must continue while there is no leader, and must not jump when
//!    another node takes over with a slightly different clock.
//!
//! # What one exchange measures
//!
//! ```text
//!   our raw clock     sent ─────────────────────── back
//!                         ╲                       ╱
//!   shared time            received ───── replied
//! ```
//!
//! The reply was made at some instant between `sent` and `back`. So the midpoints of the two
//! intervals coincide to within half of the round trip (Cristian 1989). That bound is strict, and
//! it is all that a single exchange guarantees. Queueing only ever lengthens a round trip, so the
//! fastest exchange of a *burst* is the most accurate (NTP's clock filter, RFC 5905, section 10).
//!
//! # The algorithm
//!
//! 1. **Probe the leader and a spare node, each over its own connection** ([`Prober`]). The leader
//!    is probed about once a second, and more often if jitter is high. The spare is probed every
//!    ten seconds, so that it can name the next leader. While there is no leader, all nodes are
//!    asked ten times a second whether they lead.
//! 2. **Filter each node's clock separately** ([`ClockFilter`]), which gives its offset and drift,
//!    and an error bound for both. The filter restarts if the node resets its map, or if an
//!    exchange contradicts the estimate.
//! 3. **Follow the leader with the highest term**, from its second burst on, because the first may
//!    have met a busy machine. Its filter as of its last burst is the *reference*. A new clock
//!    epoch means that time is discontinuous. It is adopted at once, but never on the basis of a
//!    single probe.
//! 4. **Hold over when the leader is lost.** The reference stays unchanged and is extrapolated with
//!    the measured drift. The bound grows with the uncertainty of that drift. The old reference is
//!    also used until the next leader has been measured well.
//! 5. **Publish a time that slews instead of stepping** ([`slew`](super::slew)). It steps only when
//!    nothing is playing, when the epoch has changed, when it is off by more than
//!    [`STEP_NS`](super::slew::STEP_NS), or in the first seconds, when one small jump is better
//!    than half a minute of echo.
//!
//! Listeners use [`ClockFollower`]. Nodes use the simpler [`LeaderClock`], since Raft tells them
//! who leads, and `cluster/engine/src/time` slews the node's own clock to its estimate. Neither
//! type has a clock, a connection or a task: readings go in, and decisions come out. So
//! `client/listener/src/listener/clock`, `cluster/engine/src/time` and the simulation in
//! `cluster/tests/parts/time` run the same code.
//!
//! ```
//! use jam_proto::sync::clock_follower::{ClockFollower, LinkId, Prober};
//! use jam_proto::sync::Probe;
//! use jam_proto::time::SharedTime;
//! use jam_proto::wire::v1::TimeReply;
//!
//! let mut follower = ClockFollower::default();
//! let link = LinkId(0);
//! let mut prober = Prober::new(link);
//! // Run one burst. The prober decides how many probes it has.
//! prober.begin(follower.policy(), 1_000);
//! let burst = loop {
//!     // Send a probe; by our raw clock, in ns, it left at 1,000 and its reply came at 201,000.
//!     let reply = TimeReply { node: 1, term: 1, epoch: 1, leads: true, ..TimeReply::default() };
//!     let instant = SharedTime(705_600_000);
//!     let probe = Probe { sent_ns: 1_000, received: instant, replied: instant, back_ns: 201_000 };
//!     if let Some(burst) = prober.take(probe, reply) {
//!         break burst;
//!     }
//! };
//! follower.observe(link, &burst, 201_000);
//! let published = follower.publish(201_000, false).expect("the leader answered");
//! assert_eq!(published.map.at(101_000), SharedTime(705_600_000));
//! assert!(published.bound_ns >= 100_000, "half of the round trip is never known");
//! ```
//!
//! # Sources
//!
//! - F. Cristian, "Probabilistic clock synchronization", Distributed Computing 3, 1989: what a
//!   round trip bounds.
//! - D. Mills et al., RFC 5905, 2010: bursts, the clock filter, and slewing rather than stepping.
//! - S. Moon, P. Skelly, D. Towsley, "Estimation and removal of clock skew from network delay
//!   measurements", INFOCOM 1999: the envelopes that [`ClockFilter`] fits when jitter is high.

mod bridge;
mod burst;
mod handover;
mod leader_clock;
mod measured_clock;
mod prober;
mod publisher;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use super::{ClockFilter, Estimate, MapId, SharedMap};
use bridge::Bridge;
use handover::Handover;
use measured_clock::MeasuredClock;
use publisher::Publisher;

pub use burst::Burst;
pub use leader_clock::{LeaderBurst, LeaderClock};
pub use prober::{Prober, Train};

/// A follower's clock is not measured in advance if it reports a larger error bound than this.
const WARM_BOUND_NS_MAX: i64 = 5_000_000;
/// A new leader's clock is used from its second burst on, because the first may have met a busy
/// machine.
const BURSTS_BEFORE_TRUST: u32 = 2;

/// Identifies a listener's connection to one node. The listener chooses the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId(pub usize);

/// A source of shared time: a node, the term in which it led, and its clock epoch. The default
/// value means no source.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimeSource {
    /// The node.
    pub node: u64,
    /// The term in which it led.
    pub term: u64,
    /// The clock epoch. Within one epoch, each leader continues the time of the previous one.
    pub epoch: u64,
}

/// The probing policy for all links. They start a burst at once when it changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProbePolicy {
    /// The link to the leader, or `None` while the leader has to be found.
    pub leader: Option<LinkId>,
    /// Whether the round trips to the leader have so much jitter that more probes would help.
    pub eager: bool,
    /// Whether playback is waiting because the leader has replied, but its time is not yet known
    /// well enough.
    pub urgent: bool,
}

/// A change in the leadership, as the listener sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderChange {
    /// A leader has started to reply to probes.
    Answers(TimeSource),
    /// This node was the leader, and has stopped replying or no longer leads.
    Lost(u64),
    /// The time of another leader is used from now on.
    HandedOver {
        /// The node that led before.
        from: u64,
        /// The node that leads now.
        to: u64,
        /// The time from the old leader's last reply to the new leader's first reply, ns.
        silent_ns: i64,
        /// How far shared time moved, or `None` if a new epoch began.
        moved: Option<Moved>,
    },
}

/// A change of shared time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moved {
    /// How far the new time is ahead of the extrapolated old time, ns.
    pub phase_ns: i64,
    /// The error bound of `phase_ns`, ns.
    pub bound_ns: i64,
}

/// The published time, by which playback is scheduled.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Published {
    /// The map from the raw clock to shared time. Within one epoch, it slews instead of stepping
    /// during playback.
    pub map: SharedMap,
    /// The bound on the map's error relative to the time of `source`, ns.
    pub bound_ns: i64,
    /// The source of the time. After a leader change, this is briefly still the old leader.
    pub source: TimeSource,
    /// The raw clock at the last exchange with a leader, ns.
    pub heard_raw_ns: i64,
    /// One standard deviation of the offset according to the filter, ns.
    pub sigma_ns: i64,
    /// The smallest recent round trip to the leader, ns.
    pub rtt_ns: i64,
    /// The part of the last correction that remains to be slewed, ns.
    pub left_ns: i64,
}

/// The last known leader.
#[derive(Clone, Copy, Debug)]
struct Leader {
    source: TimeSource,
    link: LinkId,
    /// The number of bursts since it became the leader.
    bursts: u32,
    /// Whether it is still replying as the leader.
    is_replying: bool,
}

/// The leader's filter as of its last burst. It is kept when the leader is lost, whatever that
/// node's clock reports later.
#[derive(Clone, Debug)]
struct Reference {
    source: TimeSource,
    filter: ClockFilter,
}

/// A listener's estimate of shared time. The module documentation explains the algorithm.
#[derive(Clone, Debug, Default)]
pub struct ClockFollower {
    /// The clock of each node that was measured.
    nodes: BTreeMap<u64, MeasuredClock>,
    leader: Option<Leader>,
    /// The highest term in which a leader has replied.
    term_max: u64,
    reference: Option<Reference>,
    bridge: Option<Bridge>,
    /// The raw clock at the last exchange with a leader, ns.
    heard_raw_ns: i64,
    /// The pending handover from the previous leader, until the next leader's time is used.
    handover: Option<Handover>,
    publisher: Publisher,
}

impl ClockFollower {
    /// Returns the current probing policy for all links.
    pub fn policy(&self) -> ProbePolicy {
        ProbePolicy {
            leader: self.leader.filter(|leader| leader.is_replying).map(|leader| leader.link),
            eager: self.reference.as_ref().is_some_and(|reference| reference.filter.scatters()),
            urgent: self.reference.is_some() && !self.publisher.has_begun(),
        }
    }

    /// Adds a burst that completed on `link` at `raw_now_ns`. Callers must filter out nodes of
    /// other clusters.
    pub fn observe(&mut self, link: LinkId, burst: &Burst, raw_now_ns: i64) -> Vec<LeaderChange> {
        let last = &burst.last;
        let source = burst.source();
        let leads = last.leads && last.term >= self.term_max;

        if leads || last.error_bound_ns <= WARM_BOUND_NS_MAX {
            let map = MapId::of(last);
            let clock = self.nodes.entry(last.node).or_insert_with(|| MeasuredClock::new(map));
            clock.observe(burst, leads);
        }

        if leads {
            let changes = self.follow(link, source, burst.probes.len(), raw_now_ns);
            self.heard_raw_ns = raw_now_ns;
            return changes;
        }

        let known = self.leader.map(|leader| leader.source);
        // The known leader has stepped down, or a later term has begun.
        let is_over = known.is_some_and(|known| known.node == last.node || last.term > known.term);
        if is_over { self.lose_leader().into_iter().collect() } else { Vec::new() }
    }

    /// Reports that the node behind a link does not reply.
    pub fn miss(&mut self, link: LinkId) -> Option<LeaderChange> {
        let was_leader = self.leader.is_some_and(|leader| leader.link == link);
        if was_leader { self.lose_leader() } else { None }
    }

    /// Discards all measurements after the machine has slept. They are invalid, because the raw
    /// clock stops during sleep.
    pub fn forget(&mut self) {
        self.nodes.clear();
        self.reference = None;
        self.bridge = None;
        self.publisher = Publisher::default();
        if let Some(leader) = &mut self.leader {
            leader.bursts = 0;
        }
    }

    /// Whether the leader is replying.
    pub fn hears_leader(&self) -> bool {
        self.leader.is_some_and(|leader| leader.is_replying)
    }

    /// Returns the current time source and the estimate of its time.
    pub fn estimate(&self, raw_now_ns: i64) -> Option<(TimeSource, Estimate)> {
        let reference = self.reference.as_ref()?;
        Some((reference.source, reference.filter.estimate(raw_now_ns)?))
    }

    /// Updates and returns the published time, or returns `None` if the time is not yet known well
    /// enough. Call this a few times a second. While audio is playing (`sounding`), the time slews
    /// instead of stepping.
    pub fn publish(&mut self, raw_now_ns: i64, sounding: bool) -> Option<Published> {
        let (source, estimate) = self.estimate(raw_now_ns)?;

        // The previous leader's estimate is used for as long as it is the better one.
        let bridged =
            self.bridge.as_ref().and_then(|bridge| bridge.estimate(&estimate, raw_now_ns));
        if bridged.is_none() {
            self.bridge = None;
        }
        let estimate = bridged.unwrap_or(estimate);

        let bursts = self.leader.map_or(0, |leader| leader.bursts);
        let steered =
            self.publisher.publish(raw_now_ns, &estimate, source.epoch, bursts, sounding)?;

        Some(Published {
            map: steered.map,
            bound_ns: estimate.bound_ns() + steered.left_ns.abs(),
            source,
            heard_raw_ns: self.heard_raw_ns,
            sigma_ns: estimate.sigma_ns,
            rtt_ns: estimate.rtt_min_ns,
            left_ns: steered.left_ns,
        })
    }

    /// Records that `source` leads, and has just been measured with this many probes.
    fn follow(
        &mut self,
        link: LinkId,
        source: TimeSource,
        probes: usize,
        raw_now_ns: i64,
    ) -> Vec<LeaderChange> {
        let mut changes = Vec::new();
        if self.record_leader(link, source, raw_now_ns) {
            changes.push(LeaderChange::Answers(source));
        }

        let is_trusted = self.leader.is_some_and(|leader| leader.bursts >= BURSTS_BEFORE_TRUST);
        let reference = self.reference.as_ref();
        let has_other_epoch =
            reference.is_none_or(|reference| reference.source.epoch != source.epoch);
        // A new epoch causes a step, so do not rely on a single probe, which may have been delayed.
        let begins_epoch = has_other_epoch && probes > 1;
        if is_trusted || reference.is_none() || begins_epoch {
            changes.extend(self.set_reference(source, has_other_epoch, raw_now_ns));
        }
        changes
    }

    /// Makes `source` the known leader, and counts its burst. Returns whether it has only now
    /// started to reply as the leader.
    fn record_leader(&mut self, link: LinkId, source: TimeSource, raw_now_ns: i64) -> bool {
        self.term_max = source.term;
        let previous = self.leader;
        if let Some(previous) = previous
            && previous.source.node != source.node
        {
            let handover = Handover::new(previous.source.node, self.heard_raw_ns);
            self.handover.get_or_insert(handover).note_new_leader(raw_now_ns);
        }

        let same_clock = previous.filter(|previous| {
            previous.source.node == source.node && previous.source.epoch == source.epoch
        });
        let bursts = same_clock.map_or(0, |previous| previous.bursts) + 1;

        // A node may be reachable at two addresses. Keep one of them as the leader's link until it
        // fails.
        let unchanged =
            previous.filter(|previous| previous.is_replying && previous.source == source);
        let link = unchanged.map_or(link, |previous| previous.link);

        self.leader = Some(Leader { source, link, bursts, is_replying: true });
        unchanged.is_none()
    }

    /// Makes this leader's clock the reference. Returns the handover that this completes, if any.
    fn set_reference(
        &mut self,
        source: TimeSource,
        has_other_epoch: bool,
        raw_now_ns: i64,
    ) -> Option<LeaderChange> {
        let filter = self.nodes.get(&source.node)?.filter().clone();
        let replaced = self.reference.replace(Reference { source, filter });

        // The times of different epochs are unrelated, so they can be neither bridged nor compared.
        let old = if has_other_epoch { None } else { replaced };
        match &old {
            Some(old) if old.source.node != source.node && self.bridge.is_none() => {
                self.bridge = Some(Bridge { filter: old.filter.clone(), since_raw_ns: raw_now_ns });
            }
            Some(_) => {}
            None => self.bridge = None,
        }

        let clocks = old.as_ref().zip(self.reference.as_ref());
        let clocks = clocks.map(|(old, new)| (&old.filter, &new.filter));
        self.handover.take()?.finish(source.node, raw_now_ns, clocks)
    }

    /// Records that the leader is lost, and returns that change unless it was known already.
    fn lose_leader(&mut self) -> Option<LeaderChange> {
        let leader = self.leader.as_mut().filter(|leader| leader.is_replying)?;
        leader.is_replying = false;
        leader.bursts = 0;

        let node = leader.source.node;
        self.handover.get_or_insert(Handover::new(node, self.heard_raw_ns));
        Some(LeaderChange::Lost(node))
    }
}
