//! Schedules the probes on a listener's connection to one node: how often to probe, how long to
//! wait for a reply, and when a burst is complete.

use std::time::Duration;

use super::burst::{Burst, PROBES};
use super::{LinkId, ProbePolicy};
use crate::sync::Probe;
use crate::wire::v1::TimeReply;

/// On a slow path, a burst ends after this long so as not to delay playback. It still has at least
/// two probes, because the node measures the round trip from the second one.
const BURST_NS_MAX: i64 = 400_000_000;
/// A node counts as stopped or unreachable if a reply takes longer than both this and twice the
/// previous exchange.
const REPLY_TIMEOUT: Duration = Duration::from_millis(1500);
/// The first reply gets longer, because the round trip is not known yet.
const FIRST_REPLY_TIMEOUT: Duration = Duration::from_secs(5);
/// The number of quick bursts after the first one to a new leader. They all fall within its first
/// half second.
const QUICK_BURSTS: u32 = 3;
const QUICK_PAUSE: Duration = Duration::from_millis(150);
/// The pause between quick bursts while playback is waiting. It is long enough for a busy machine
/// to switch to other work.
const URGENT_PAUSE: Duration = Duration::from_millis(5);
/// After the quick bursts, there is a burst every second for ten seconds. Then bursts alternate
/// with single probes.
const SETTLED_AFTER: u32 = 14;
/// After half a minute on a quiet path the drift is known, and one short burst in eight seconds is
/// enough. Probes are most of what a listener costs a node.
const STEADY_AFTER: u32 = 32;
const STEADY_BURST_EVERY: u32 = 8;
/// The first probe wakes both machines. On a quiet path, the fastest of three more is nearly as
/// good as that of seven.
const STEADY_PROBES: usize = 4;
const LEADER_PAUSE: Duration = Duration::from_secs(1);
/// With high jitter, bursts are `EAGER_PAUSE` apart for the first `EAGER_FOR` bursts, and
/// `EAGER_LATER_PAUSE` apart afterwards.
const EAGER_PAUSE: Duration = Duration::from_millis(200);
const EAGER_FOR: u32 = 200;
const EAGER_LATER_PAUSE: Duration = Duration::from_millis(500);
/// A path is poor if its round trip and its jitter both reach these values. Sequential probes give
/// too few samples there.
const POOR_RTT_NS_MIN: i64 = 15_000_000;
const POOR_SCATTER_NS_MIN: i64 = 5_000_000;
/// On a poor path, a burst has two sequential probes and then a pipelined train. More closely
/// spaced probes would only queue behind a slow one.
const BEFORE_TRAIN: usize = 2;
const TRAIN: Train = Train { probes: 22, spacing: Duration::from_millis(20) };
/// Bursts with a train are this far apart for a minute, and one second apart afterwards.
const TRAIN_PAUSE: Duration = Duration::from_millis(500);
const TRAINS_FOR: u32 = 120;
/// The pause between bursts to a follower, which keep its estimate warm.
const WARM_PAUSE: Duration = Duration::from_secs(10);
/// After this many bursts to a follower, its usual round trip is known, and on a quiet path the
/// bursts become short.
const WARM_AFTER: u32 = 8;
/// While there is no leader, each node is asked this often whether it leads.
const SEARCH_PAUSE: Duration = Duration::from_millis(100);
/// The delay before retrying an unreachable node.
const UNREACHABLE_PAUSE: Duration = Duration::from_secs(2);

/// Probes that are sent at even intervals, without waiting for replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Train {
    /// The number of probes.
    pub probes: usize,
    /// The interval between two probes.
    pub spacing: Duration,
}

/// The probe schedule of one connection to one node. Each new connection needs a new `Prober`.
#[derive(Clone, Debug)]
pub struct Prober {
    link: LinkId,
    /// The number of consecutive bursts during which this node was the leader.
    led_for: u32,
    /// The number of consecutive bursts during which another node was the leader.
    followed_for: u32,
    /// The planned number of exchanges in this burst.
    planned: usize,
    /// The completed number of exchanges in this burst.
    completed: usize,
    /// The raw clock when this burst began, ns.
    began_ns: i64,
    reply_timeout: Duration,
    burst: Burst,
    /// Whether the last burst found a long round trip and high jitter.
    is_poor: bool,
    /// Whether this burst ends with a train.
    has_train: bool,
}

impl Prober {
    /// Creates a prober for a new connection of this link.
    pub fn new(link: LinkId) -> Self {
        Self {
            link,
            led_for: 0,
            followed_for: 0,
            planned: 0,
            completed: 0,
            began_ns: 0,
            reply_timeout: FIRST_REPLY_TIMEOUT,
            burst: Burst::default(),
            is_poor: false,
            has_train: false,
        }
    }

    /// Returns the delay before reconnecting after a missed reply. Callers shorten it by a random
    /// amount, so that listeners who lost the same node do not all reconnect at once.
    pub fn retry_pause(policy: ProbePolicy) -> Duration {
        if policy.leader.is_none() { SEARCH_PAUSE } else { UNREACHABLE_PAUSE }
    }

    /// Begins a burst at a raw reading. Returns the time from then until the next burst is due,
    /// unless the policy changes.
    pub fn begin(&mut self, policy: ProbePolicy, raw_now_ns: i64) -> Duration {
        let leads = policy.leader == Some(self.link);
        self.led_for = if leads { self.led_for.saturating_add(1) } else { 0 };
        let follows = policy.leader.is_some() && !leads;
        self.followed_for = if follows { self.followed_for.saturating_add(1) } else { 0 };
        self.has_train = self.is_poor && policy.eager && self.led_for > QUICK_BURSTS;

        let (probes, pause) = self.plan(policy);
        self.planned = probes;
        self.completed = 0;
        self.began_ns = raw_now_ns;
        self.burst = Burst::default();
        pause
    }

    /// Returns the number of probes in the burst that begins, and the time until the next one.
    fn plan(&self, policy: ProbePolicy) -> (usize, Duration) {
        match (policy.leader, self.led_for) {
            (None, _) => (1, SEARCH_PAUSE),

            // Another node leads.
            (Some(_), 0) if self.followed_for > WARM_AFTER && !policy.eager => {
                (STEADY_PROBES, WARM_PAUSE)
            }
            (Some(_), 0) => (PROBES, WARM_PAUSE),

            // This node leads, and playback is waiting or the path has high jitter.
            (Some(_), ..=QUICK_BURSTS) if policy.urgent => (PROBES, URGENT_PAUSE),
            (Some(_), ..=TRAINS_FOR) if self.has_train => {
                (BEFORE_TRAIN + TRAIN.probes, TRAIN_PAUSE)
            }
            (Some(_), _) if self.has_train => (BEFORE_TRAIN + TRAIN.probes, LEADER_PAUSE),
            (Some(_), ..=EAGER_FOR) if policy.eager => (PROBES, EAGER_PAUSE),
            (Some(_), _) if policy.eager => (PROBES, EAGER_LATER_PAUSE),

            // This node leads, and the path is quiet.
            (Some(_), ..=QUICK_BURSTS) => (PROBES, QUICK_PAUSE),
            (Some(_), led_for) if led_for > SETTLED_AFTER && led_for % 2 == 0 => (1, LEADER_PAUSE),
            (Some(_), led_for @ STEADY_AFTER..) if led_for % STEADY_BURST_EVERY != 1 => {
                (1, LEADER_PAUSE)
            }
            (Some(_), STEADY_AFTER..) => (STEADY_PROBES, LEADER_PAUSE),
            (Some(_), _) => (PROBES, LEADER_PAUSE),
        }
    }

    /// Whether the next probe is sent as soon as the previous reply arrives. The first probe of a
    /// burst follows a pause, so the node cannot measure a round trip from it.
    pub fn is_immediate(&self) -> bool {
        self.completed > 0
    }

    /// Returns the rest of this burst as a train, if it is to be sent as one.
    pub fn train(&self) -> Option<Train> {
        let probes = self.planned.saturating_sub(self.completed);
        (self.has_train && self.completed >= BEFORE_TRAIN).then_some(Train { probes, ..TRAIN })
    }

    /// The timeout for the next reply.
    pub fn reply_timeout(&self) -> Duration {
        self.reply_timeout
    }

    /// Adds an exchange, and returns the burst if it is complete.
    pub fn take(&mut self, probe: Probe, reply: TimeReply) -> Option<Burst> {
        // A negative duration counts as 0.
        let took_ns = u64::try_from(probe.back_ns - probe.sent_ns).unwrap_or(0);
        self.reply_timeout = REPLY_TIMEOUT.max(2 * Duration::from_nanos(took_ns));

        let is_late = probe.back_ns - self.began_ns > BURST_NS_MAX && self.train().is_none();
        self.completed += 1;
        self.burst.take(probe, reply);
        let ends_early = is_late && self.completed > 1;
        if self.completed < self.planned && !ends_early {
            return None;
        }

        let rtts_ns = || self.burst.probes.iter().map(Probe::rtt_ns);
        self.is_poor = rtts_ns().min().zip(rtts_ns().max()).is_some_and(|(least, most)| {
            least >= POOR_RTT_NS_MIN && most - least >= POOR_SCATTER_NS_MIN
        });
        Some(std::mem::take(&mut self.burst))
    }

    /// Restarts the burst after the machine has slept. The raw clock stops during sleep, so earlier
    /// probes are older than they appear.
    pub fn forget(&mut self) {
        self.burst = Burst::default();
        self.completed = 0;
    }
}
