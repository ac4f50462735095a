//! A fair queue. It serves origins round-robin, and the sessions within each origin likewise.
//!
//! So a hundred commands of one client do not delay another client's command. The structures read
//! no clock; the caller passes in the time.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use jam_proto::ids::{Origin, SessionId};
use jam_proto::op_info;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::Caller;
use jam_proto::wire::log::v1::log_entry::Op;
use tokio::time::Instant;

/// A client that was active this recently is expected to send again at any moment.
const ACTIVE_FOR: Duration = Duration::from_secs(1);
/// The window in which an origin's quota applies, while other origins are active.
const QUOTA_WINDOW: Duration = Duration::from_millis(16);

/// The sender of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    /// The nodes themselves, which send few operations.
    Nodes,
    /// A client session from this origin.
    Client(Origin, SessionId),
    /// A client whose origin is not known. It counts as an origin of its own.
    Unknown(SessionId),
}

impl Sender {
    /// Determines the sender of `op` from the open sessions in `state`.
    pub fn of(op: &Op, state: &Shard) -> Self {
        let (session, origin) = match op {
            Op::Command(command) => (&command.session, None),
            Op::OpenSession(open) => (&open.session, Origin::from_wire(&open.origin).ok()),
            // All `People` operations share one turn.
            Op::People(_) => return Self::Unknown(SessionId([0; 16])),
            op => return op_info::sessionless_caller(op).map_or(Self::Nodes, Self::of_caller),
        };
        // A command without a valid session is rejected later, when it is validated.
        let session = SessionId::from_wire(session).unwrap_or(SessionId([0; 16]));
        match origin.or_else(|| state.origin(&session)) {
            Some(origin) => Self::Client(origin, session),
            None => Self::Unknown(session),
        }
    }

    /// Each device has a turn. Scans and people without a login share one.
    fn of_caller(caller: Option<&Caller>) -> Self {
        let device = caller.and_then(|caller| SessionId::from_wire(&caller.device).ok());
        Self::Unknown(device.unwrap_or(SessionId([1; 16])))
    }

    /// Returns the flow that this sender belongs to. Each flow gets one turn per round.
    pub fn flow(self) -> Flow {
        match self {
            Self::Nodes => Flow::Nodes,
            Self::Client(origin, _) => Flow::Origin(origin),
            Self::Unknown(session) => Flow::Session(session),
        }
    }

    fn session(self) -> Option<SessionId> {
        match self {
            Self::Nodes => None,
            Self::Client(_, session) | Self::Unknown(session) => Some(session),
        }
    }
}

/// A group of senders that share one turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Flow {
    /// The nodes.
    Nodes,
    /// All clients from one origin.
    Origin(Origin),
    /// A client whose origin is not known.
    Session(SessionId),
}

/// The waiting items. Those of one session are taken in FIFO order.
#[derive(Debug)]
pub struct FairQueue<T> {
    /// The number of items that one origin may take in each [`QUOTA_WINDOW`], while other origins
    /// are active.
    quota: usize,
    flows: BTreeMap<Flow, RoundRobin<Option<SessionId>, T>>,
    turns: VecDeque<Flow>,
    recent: RecentClients<Flow>,
    /// The usage of the flows whose window is still open.
    usage: BTreeMap<Flow, Usage>,
    count: usize,
}

#[derive(Clone, Copy, Debug)]
struct Usage {
    since: Instant,
    count: usize,
}

impl<T> FairQueue<T> {
    /// Creates an empty queue. While other origins are active, at most `quota` items of one origin
    /// are taken in 16 ms.
    pub fn new(quota: usize) -> Self {
        let flows = BTreeMap::new();
        let turns = VecDeque::new();
        Self {
            quota,
            flows,
            turns,
            recent: RecentClients::default(),
            usage: BTreeMap::new(),
            count: 0,
        }
    }

    /// Returns the number of waiting items.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Enqueues an item.
    pub fn push(&mut self, sender: Sender, item: T, now: Instant) {
        let flow = sender.flow();
        if flow != Flow::Nodes {
            self.recent.record(flow, now);
        }
        let waiting = self.flows.entry(flow).or_insert_with(|| {
            self.turns.push_back(flow);
            RoundRobin::default()
        });
        waiting.push(sender.session(), item);
        self.count += 1;
    }

    /// Returns how long it takes until an item may be taken, or `None` if the queue is empty.
    pub fn wait(&self, now: Instant) -> Option<Duration> {
        self.turns.iter().map(|flow| self.throttle_delay(*flow, now)).min()
    }

    /// Returns how long a flow must wait because it has used up its quota.
    fn throttle_delay(&self, flow: Flow, now: Instant) -> Duration {
        match self.usage.get(&flow) {
            Some(usage)
                if usage.count >= self.quota
                    && flow != Flow::Nodes
                    && self.recent.has_others(&flow, now) =>
            {
                (usage.since + QUOTA_WINDOW).saturating_duration_since(now)
            }
            _ => Duration::ZERO,
        }
    }

    /// Takes the items that are eligible now, for as long as `fits` accepts them. The first one is
    /// taken even if it does not fit.
    pub fn take(&mut self, mut fits: impl FnMut(&T) -> bool, now: Instant) -> Vec<T> {
        self.usage.retain(|_, usage| now < usage.since + QUOTA_WINDOW);

        let mut taken = Vec::new();
        let mut throttled = Vec::new();
        while let Some(flow) = self.turns.pop_front() {
            if !self.throttle_delay(flow, now).is_zero() {
                throttled.push(flow);
                continue;
            }

            let Some(waiting) = self.flows.get_mut(&flow) else { continue };
            let is_full = waiting.first().is_some_and(|item| !fits(item)) && !taken.is_empty();
            if is_full {
                self.turns.push_front(flow);
                break;
            }

            taken.extend(waiting.pop());
            if waiting.is_empty() {
                self.flows.remove(&flow);
            } else {
                self.turns.push_back(flow);
            }
            self.usage.entry(flow).or_insert(Usage { since: now, count: 0 }).count += 1;
        }

        self.turns.extend(throttled);
        self.count -= taken.len();
        taken
    }
}

/// A round-robin queue that yields one item of each key in turn.
#[derive(Debug)]
struct RoundRobin<K, T> {
    waiting: BTreeMap<K, VecDeque<T>>,
    turns: VecDeque<K>,
}

impl<K, T> Default for RoundRobin<K, T> {
    fn default() -> Self {
        Self { waiting: BTreeMap::new(), turns: VecDeque::new() }
    }
}

impl<K: Copy + Ord, T> RoundRobin<K, T> {
    fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }

    fn push(&mut self, key: K, item: T) {
        // Most sessions have only one command in flight.
        let items = self.waiting.entry(key).or_insert_with(|| VecDeque::with_capacity(1));
        if items.is_empty() {
            self.turns.push_back(key);
        }
        items.push_back(item);
    }

    fn first(&self) -> Option<&T> {
        self.waiting.get(self.turns.front()?)?.front()
    }

    fn pop(&mut self) -> Option<T> {
        let key = self.turns.pop_front()?;
        let items = self.waiting.get_mut(&key)?;
        let item = items.pop_front();
        if items.is_empty() {
            self.waiting.remove(&key);
        } else {
            self.turns.push_back(key);
        }
        item
    }
}

/// Detects whether a client is the only active one, by remembering the last two distinct clients.
#[derive(Debug)]
pub struct RecentClients<K> {
    last: Option<(K, Instant)>,
    before: Option<(K, Instant)>,
}

impl<K> Default for RecentClients<K> {
    fn default() -> Self {
        Self { last: None, before: None }
    }
}

impl<K: PartialEq> RecentClients<K> {
    /// Records that `client` is active.
    pub fn record(&mut self, client: K, now: Instant) {
        if self.last.as_ref().is_some_and(|(last, _)| *last != client) {
            self.before = self.last.take();
        }
        self.last = Some((client, now));
    }

    /// Whether a client other than `client` was active recently.
    pub fn has_others(&self, client: &K, now: Instant) -> bool {
        let mut known = self.last.iter().chain(&self.before);
        known.any(|(other, at)| other != client && now.saturating_duration_since(*at) < ACTIVE_FOR)
    }
}

#[cfg(test)]
mod tests;
