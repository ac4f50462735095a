//! One connection of a listener to one node: how often the node is asked, how long its answer is waited for, and when a burst
//! is complete.

use std::time::Duration;

use super::burst::{Burst, PROBES};
use super::{LinkId, ProbePolicy};
use crate::sync::Probe;
use crate::wire::v1::TimeReply;

/// A burst over a long path ends early rather than keep the music waiting; but with two probes, from the second of which
/// the node sees how far away we are.
const BURST_NS_MAX: i64 = 400_000_000;
/// A node that is silent for so long, and for twice as long as it took last, is stopped or cut off.
const REPLY_TIMEOUT: Duration = Duration::from_millis(1500);
/// How far away it is has to be found out first.
const FIRST_REPLY_TIMEOUT: Duration = Duration::from_secs(5);
/// The bursts after the first one with a new leader, all in its first half second.
const QUICK_BURSTS: u32 = 3;
const QUICK_PAUSE: Duration = Duration::from_millis(150);
/// The same while the music waits for them: long enough for a busy machine to turn to something else.
const URGENT_PAUSE: Duration = Duration::from_millis(5);
/// Then a burst a second for ten seconds, then one every other second, with a single probe in between.
const SETTLED_AFTER: u32 = 14;
/// After half a minute on a quiet path the drift is known, and one burst in eight seconds is enough. Probes are most of what a
/// listener costs a node.
const STEADY_AFTER: u32 = 32;
const STEADY_BURST_EVERY: u32 = 8;
const LEADER_PAUSE: Duration = Duration::from_secs(1);
/// Where round trips scatter, a burst this often: at first, and from then on.
const EAGER_PAUSE: Duration = Duration::from_millis(200);
const EAGER_FOR: u32 = 200;
const EAGER_LATER_PAUSE: Duration = Duration::from_millis(500);
/// On a path that is at least so long, and scatters by so much, probes that wait for each other are too few.
const POOR_RTT_NS_MIN: i64 = 15_000_000;
const POOR_SCATTER_NS_MIN: i64 = 5_000_000;
/// There a burst has two such probes, and then a train. Closer probes would only queue behind a slow one.
const BEFORE_TRAIN: usize = 2;
const TRAIN: Train = Train { probes: 22, spacing: Duration::from_millis(20) };
/// Such a burst this often for a minute, then once a second.
const TRAIN_PAUSE: Duration = Duration::from_millis(500);
const TRAINS_FOR: u32 = 120;
/// The others stay warm at this rate.
const WARM_PAUSE: Duration = Duration::from_secs(10);
/// While nobody leads, each is asked this often whether it does now.
const SEARCH_PAUSE: Duration = Duration::from_millis(100);
/// A node that can't be reached is tried again after so long.
const AWAY_PAUSE: Duration = Duration::from_secs(2);

/// Probes that leave at even intervals, without waiting for replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Train {
    /// How many.
    pub probes: usize,
    /// From one to the next.
    pub spacing: Duration,
}

/// Asks one node, over one connection: a new connection begins with a new one.
#[derive(Clone, Debug)]
pub struct Prober {
    link: LinkId,
    /// Bursts in a row to the leader.
    led_for: u32,
    /// Exchanges of this burst: how many it is to have, and how many it has.
    wanted: usize,
    made: usize,
    began_ns: i64,
    reply_timeout: Duration,
    burst: Burst,
    /// The last burst found the path long and uneven.
    is_poor: bool,
    /// This burst ends with a train.
    has_train: bool,
}

impl Prober {
    /// For a new connection of this link.
    pub fn new(link: LinkId) -> Self {
        Self {
            link,
            led_for: 0,
            wanted: 0,
            made: 0,
            began_ns: 0,
            reply_timeout: FIRST_REPLY_TIMEOUT,
            burst: Burst::default(),
            is_poor: false,
            has_train: false,
        }
    }

    /// After a miss, the next connection is tried after this long. Callers shorten it by chance, so that listeners who lost
    /// the same node don't come back in step.
    pub fn retry_pause(policy: ProbePolicy) -> Duration {
        if policy.leader.is_none() { SEARCH_PAUSE } else { AWAY_PAUSE }
    }

    /// Begins a burst at a raw reading. The next one is due this long after it, unless the policy change.
    pub fn begin(&mut self, policy: ProbePolicy, raw_now_ns: i64) -> Duration {
        let leads = policy.leader == Some(self.link);
        self.led_for = if leads { self.led_for.saturating_add(1) } else { 0 };
        self.has_train = self.is_poor && policy.eager && self.led_for > QUICK_BURSTS;
        let (probes, pause) = match (policy.leader, self.led_for) {
            (None, _) => (1, SEARCH_PAUSE),
            (Some(_), 0) => (PROBES, WARM_PAUSE),
            (Some(_), ..=QUICK_BURSTS) if policy.urgent => (PROBES, URGENT_PAUSE),
            (Some(_), ..=TRAINS_FOR) if self.has_train => {
                (BEFORE_TRAIN + TRAIN.probes, TRAIN_PAUSE)
            }
            (Some(_), _) if self.has_train => (BEFORE_TRAIN + TRAIN.probes, LEADER_PAUSE),
            (Some(_), ..=EAGER_FOR) if policy.eager => (PROBES, EAGER_PAUSE),
            (Some(_), _) if policy.eager => (PROBES, EAGER_LATER_PAUSE),
            (Some(_), ..=QUICK_BURSTS) => (PROBES, QUICK_PAUSE),
            (Some(_), led_for) if led_for > SETTLED_AFTER && led_for % 2 == 0 => (1, LEADER_PAUSE),
            (Some(_), led_for @ STEADY_AFTER..) if led_for % STEADY_BURST_EVERY != 1 => {
                (1, LEADER_PAUSE)
            }
            (Some(_), _) => (PROBES, LEADER_PAUSE),
        };
        (self.wanted, self.made, self.began_ns) = (probes, 0, raw_now_ns);
        self.burst = Burst::default();
        pause
    }

    /// Whether the next probe is sent as soon as the last reply came. The first one of a burst has waited for us, so the node
    /// can't take a round trip from it.
    pub fn is_immediate(&self) -> bool {
        self.made > 0
    }

    /// The train that the rest of this burst is, if it is one.
    pub fn train(&self) -> Option<Train> {
        let probes = self.wanted.saturating_sub(self.made);
        (self.has_train && self.made >= BEFORE_TRAIN).then_some(Train { probes, ..TRAIN })
    }

    /// How long a reply is waited for.
    pub fn reply_timeout(&self) -> Duration {
        self.reply_timeout
    }

    /// Takes an exchange; `Some`: the burst is complete.
    pub fn take(&mut self, probe: Probe, reply: TimeReply) -> Option<Burst> {
        let took_ns = u64::try_from(probe.back_ns - probe.sent_ns).unwrap_or(0);
        self.reply_timeout = REPLY_TIMEOUT.max(2 * Duration::from_nanos(took_ns));
        let is_late = probe.back_ns - self.began_ns > BURST_NS_MAX && self.train().is_none();
        self.made += 1;
        self.burst.take(probe, reply);
        if self.made < self.wanted && !(is_late && self.made > 1) {
            return None;
        }
        let rtts_ns = || self.burst.probes.iter().map(Probe::rtt_ns);
        self.is_poor = rtts_ns().min().zip(rtts_ns().max()).is_some_and(|(least, most)| {
            least >= POOR_RTT_NS_MIN && most - least >= POOR_SCATTER_NS_MIN
        });
        Some(std::mem::take(&mut self.burst))
    }

    /// The machine slept, in which the raw clock stands still: what was asked before is older than it looks. The burst
    /// begins anew.
    pub fn forget(&mut self) {
        self.burst = Burst::default();
        self.made = 0;
    }
}
