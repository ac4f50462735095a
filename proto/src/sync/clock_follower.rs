//! Follows the leader's clock: whose time counts, what time that is, and whom to ask next.
//!
//! # The problem
//!
//! Listeners play together only if they agree on what time it is, to well below a millisecond. Jam has one clock for that,
//! *shared time*, and the leader of the cluster tells it. Everybody else has three difficulties:
//!
//! 1. **The network hides the truth.** A reply says what time it was when the leader sent it. How long it was on its way nobody
//!    knows, only how long both ways took together.
//! 2. **Crystals differ.** Two machines' clocks run apart by up to 200 parts in a million: 12 ms in a minute. So a good offset is
//!    soon a bad one, unless the difference in rate is known as well.
//! 3. **Leaders vanish.** The music must go on while nobody leads, and must not jump when another node does. Its clock is not
//!    quite the old one's.
//!
//! # What one exchange says
//!
//! ```text
//!   our raw clock     sent ─────────────────────── back
//!                         ╲                       ╱
//!   shared time            received ───── replied
//! ```
//!
//! The reply was made at some instant between `sent` and `back`. So the middle of the one span is the middle of the other, give or
//! take half of the round trip (Cristian 1989). That bound is strict, and nothing else about a single exchange is. Queues only ever
//! make a round trip longer, so the fastest exchange of a *burst* knows most (the clock filter of NTP, RFC 5905, section 10).
//!
//! # The algorithm
//!
//! 1. **Ask the leader and a spare, each over its own connection** ([`Prober`]): the leader about once a second, and more often where
//!    round trips scatter; the spare every ten seconds, so that it can name the next leader. While nobody leads, all are
//!    asked ten times a second whether they do.
//! 2. **Filter each node's clock by itself** ([`ClockFilter`]): offset and drift, and a bound that holds for both. A node that
//!    sets its map anew, or that an exchange refutes, is measured anew.
//! 3. **Believe the leader of the highest term**, from its second burst on: the first one may have met a busy machine. Its filter as
//!    of its last burst is the *reference*. A new clock epoch means that time was not continued; it is believed at once, but not on
//!    the word of a single probe.
//! 4. **Hold over when the leader is lost.** The reference stays as it was and runs on at the drift that was measured. The bound
//!    grows by what the drift is not known to. It also bridges the time until the next leader is measured well.
//! 5. **Publish a time that bends and never steps** ([`slew`](super::slew)). It steps only where nobody hears it, where the epoch
//!    has changed, or in the first seconds, when one small jump beats half a minute of echo.
//!
//! A node needs less, since Raft tells it who leads: [`LeaderClock`] has its part, and `cluster/src/time` brings the node's own
//! clock to it. A listener is told by [`ClockFollower`]. Both have no clock, no connection and no task: readings go in, decisions
//! come out. So `client/src/listener/clock`, `cluster/src/time` and the simulation in `cluster/tests/time` run the same code.
//!
//! ```
//! use jam_proto::sync::clock_follower::{ClockFollower, LinkId, Prober};
//! use jam_proto::sync::Probe;
//! use jam_proto::time::SharedTime;
//! use jam_proto::wire::v1::TimeReply;
//!
//! let (mut follower, link) = (ClockFollower::default(), LinkId(0));
//! let mut prober = Prober::new(link);
//! // A burst: how many probes it takes is the prober's business.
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
//! - F. Cristian, "Probabilistic clock synchronization", Distributed Computing 3, 1989: what a round trip bounds.
//! - D. Mills et al., RFC 5905, 2010: bursts, the clock filter, and slewing rather than stepping.
//! - S. Moon, P. Skelly, D. Towsley, "Estimation and removal of clock skew from network delay measurements", INFOCOM 1999: the
//!   envelopes that [`ClockFilter`] draws where round trips scatter.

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

/// A clock that says of itself that it may be off by more is not worth being warm for.
const WARM_BOUND_NS_MAX: i64 = 5_000_000;
/// A new leader's clock counts from its second burst on: the first one may have met a busy machine.
const BURSTS_BEFORE_TRUST: u32 = 2;

/// A listener's connection to one node, by a number that the listener gave it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinkId(pub usize);

/// Whose time it is: a node that led in a term, and the clock epoch that it told. The default is nobody's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TimeSource {
    /// The node.
    pub node: u64,
    /// The term in which it led.
    pub term: u64,
    /// The clock epoch. While it stays the same, each leader goes on with the time of the one before.
    pub epoch: u64,
}

/// What all links are to do. They begin a burst at once when it changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProbePolicy {
    /// The node behind this link leads; `None`: find out who does.
    pub leader: Option<LinkId>,
    /// The leader's round trips scatter, and more of them would tell more.
    pub eager: bool,
    /// The leader has answered, but its time is not known well enough to play by: the music waits.
    pub urgent: bool,
}

/// Something that changed about who leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderChange {
    /// The leader's clock answers.
    Answers(TimeSource),
    /// This node led and does not answer any more, or does not lead any more.
    Lost(u64),
    /// The time of another leader is used from now on.
    HandedOver {
        /// Who led before.
        from: u64,
        /// Who leads now.
        to: u64,
        /// From the last answer of the one to the first one of the other, ns.
        silent_ns: i64,
        /// By how much shared time moved; `None`: it began a new epoch.
        moved: Option<Moved>,
    },
}

/// A change of shared time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moved {
    /// By how much it is ahead of what it was held over to, ns.
    pub phase_ns: i64,
    /// How well that is known, ns.
    pub bound_ns: i64,
}

/// The time to play by.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Published {
    /// From the raw clock to shared time. In one epoch it never steps while something sounds.
    pub map: SharedMap,
    /// How far it may be from the time of `source`, ns.
    pub bound_ns: i64,
    /// Whose time it is. For a moment that is not yet who leads.
    pub source: TimeSource,
    /// When an exchange with a leader was made last: the raw clock, ns.
    pub heard_raw_ns: i64,
    /// One standard deviation, by the filter's own account, ns.
    pub sigma_ns: i64,
    /// The smallest round trip to the leader lately, ns.
    pub rtt_ns: i64,
    /// What is still to be let in of the last correction, ns.
    pub left_ns: i64,
}

/// Who leads, as far as is known.
#[derive(Clone, Copy, Debug)]
struct Leader {
    source: TimeSource,
    link: LinkId,
    /// Since it leads.
    bursts: u32,
    answers: bool,
}

/// The leader's filter as of its last burst. It stays when the leader is lost, whatever that node's clock says later.
#[derive(Clone, Debug)]
struct Reference {
    source: TimeSource,
    filter: ClockFilter,
}

/// A listener's knowledge of shared time. The module's page explains it.
#[derive(Clone, Debug, Default)]
pub struct ClockFollower {
    nodes: BTreeMap<u64, MeasuredClock>,
    leader: Option<Leader>,
    term_max: u64,
    reference: Option<Reference>,
    bridge: Option<Bridge>,
    heard_raw_ns: i64,
    /// From the leader before, until the time of the next one is used.
    handover: Option<Handover>,
    publisher: Publisher,
}

impl ClockFollower {
    /// What all links are to do now.
    pub fn policy(&self) -> ProbePolicy {
        ProbePolicy {
            leader: self.leader.filter(|leader| leader.answers).map(|leader| leader.link),
            eager: self.reference.as_ref().is_some_and(|reference| reference.filter.scatters()),
            urgent: self.reference.is_some() && !self.publisher.has_begun(),
        }
    }

    /// Takes a burst that was complete at a raw reading, over one of the links. Callers leave out nodes of other clusters.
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
        // It has stepped down, or a later term has begun.
        let is_over = known.is_some_and(|known| known.node == last.node || last.term > known.term);
        if is_over { self.lose_leader().into_iter().collect() } else { Vec::new() }
    }

    /// The node behind a link does not answer.
    pub fn miss(&mut self, link: LinkId) -> Option<LeaderChange> {
        let led = self.leader.is_some_and(|leader| leader.link == link);
        if led { self.lose_leader() } else { None }
    }

    /// The machine slept. The raw clock stood still meanwhile, so all that was known is worth nothing.
    pub fn forget(&mut self) {
        self.nodes.clear();
        self.reference = None;
        self.bridge = None;
        self.publisher = Publisher::default();
        if let Some(leader) = &mut self.leader {
            leader.bursts = 0;
        }
    }

    /// Whether the leader answers.
    pub fn hears_leader(&self) -> bool {
        self.leader.is_some_and(|leader| leader.answers)
    }

    /// What is known now of whose time.
    pub fn estimate(&self, raw_now_ns: i64) -> Option<(TimeSource, Estimate)> {
        let reference = self.reference.as_ref()?;
        Some((reference.source, reference.filter.estimate(raw_now_ns)?))
    }

    /// Moves on the time to play by; `None`: it is not known well enough yet. To be called a few times a second. While something is
    /// `sounding`, time does not step.
    pub fn publish(&mut self, raw_now_ns: i64, sounding: bool) -> Option<Published> {
        let (source, estimate) = self.estimate(raw_now_ns)?;
        let bridged =
            self.bridge.as_ref().and_then(|bridge| bridge.estimate(&estimate, raw_now_ns));
        if bridged.is_none() {
            self.bridge = None;
        }
        let estimate = bridged.unwrap_or(estimate);
        let bursts = self.leader.map_or(0, |leader| leader.bursts);
        let steered =
            self.publisher.publish(raw_now_ns, &estimate, (source.epoch, bursts), sounding)?;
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

    /// This node leads, and was measured by so many probes just now.
    fn follow(
        &mut self,
        link: LinkId,
        source: TimeSource,
        probes: usize,
        raw_now_ns: i64,
    ) -> Vec<LeaderChange> {
        let mut changes = Vec::new();
        self.term_max = source.term;
        let before = self.leader;
        if let Some(before) = before.filter(|before| before.source.node != source.node) {
            let gone = Handover::new(before.source.node, self.heard_raw_ns);
            self.handover.get_or_insert(gone).back(raw_now_ns);
        }
        let went_on = before.filter(|before| {
            (before.source.node, before.source.epoch) == (source.node, source.epoch)
        });
        let bursts = went_on.map_or(0, |before| before.bursts) + 1;
        let same = before.filter(|before| before.answers && before.source == source);
        // A node may be known by two addresses. One of them is asked as the leader's, until that one fails.
        let link = same.map_or(link, |before| before.link);
        self.leader = Some(Leader { source, link, bursts, answers: true });
        if same.is_none() {
            changes.push(LeaderChange::Answers(source));
        }
        let known = self.reference.as_ref();
        let has_other_epoch = known.is_none_or(|known| known.source.epoch != source.epoch);
        // A new epoch begins with a step: not on the word of a single probe, which may have been held up.
        let begins_epoch = has_other_epoch && probes > 1;
        if bursts >= BURSTS_BEFORE_TRUST || known.is_none() || begins_epoch {
            changes.extend(self.refer_to(source, has_other_epoch, raw_now_ns));
        }
        changes
    }

    /// The time of this leader is used from now on.
    fn refer_to(
        &mut self,
        source: TimeSource,
        has_other_epoch: bool,
        raw_now_ns: i64,
    ) -> Option<LeaderChange> {
        let filter = self.nodes.get(&source.node)?.filter().clone();
        let old = self.reference.replace(Reference { source, filter });
        let old = old.filter(|_| !has_other_epoch);
        match &old {
            Some(old) if old.source.node != source.node && self.bridge.is_none() => {
                self.bridge = Some(Bridge { filter: old.filter.clone(), since_raw_ns: raw_now_ns });
            }
            Some(_) => {}
            None => self.bridge = None,
        }
        let clocks = old.as_ref().zip(self.reference.as_ref());
        let clocks = clocks.map(|(old, new)| (&old.filter, &new.filter));
        self.handover.take()?.over(source.node, raw_now_ns, clocks)
    }

    fn lose_leader(&mut self) -> Option<LeaderChange> {
        let leader = self.leader.as_mut().filter(|leader| leader.answers)?;
        (leader.answers, leader.bursts) = (false, 0);
        let node = leader.source.node;
        self.handover.get_or_insert(Handover::new(node, self.heard_raw_ns));
        Some(LeaderChange::Lost(node))
    }
}
