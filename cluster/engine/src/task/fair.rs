//! What waits is taken in turns: by the origin of whoever sent it, and then by session.
//!
//! So a hundred commands of one client stand before no command of another one. The structures are pure: they are told what
//! time it is.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use jam_proto::ids::{Origin, SessionId};
use jam_proto::op_info;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::Caller;
use jam_proto::wire::log::v1::log_entry::Op;
use tokio::time::Instant;

/// Who was here this lately may come again any moment.
const PRESENT: Duration = Duration::from_secs(1);
/// One origin has only so much in each of these, while others are there.
const SPAN: Duration = Duration::from_millis(16);

/// Whose an operation is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Sender {
    /// The nodes' own. There are few.
    Nodes,
    /// That of a client from this origin.
    Client(Origin, SessionId),
    /// That of a client whose origin is not known: it stands for itself.
    Unknown(SessionId),
}

impl Sender {
    /// By the sessions that are open.
    pub fn of(op: &Op, state: &Shard) -> Self {
        let (session, origin) = match op {
            Op::Command(command) => (&command.session, None),
            Op::OpenSession(open) => (&open.session, Origin::from_wire(&open.origin).ok()),
            // All changes of people have one turn together.
            Op::People(_) => return Self::Unknown(SessionId([0; 16])),
            op => return op_info::sessionless_caller(op).map_or(Self::Nodes, Self::of_caller),
        };
        // What has no session is refused when it is judged.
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

    /// Whom it takes turns with: one line has one turn.
    pub fn line(self) -> Line {
        match self {
            Self::Nodes => Line::Nodes,
            Self::Client(origin, _) => Line::Origin(origin),
            Self::Unknown(session) => Line::Session(session),
        }
    }

    fn session(self) -> Option<SessionId> {
        match self {
            Self::Nodes => None,
            Self::Client(_, session) | Self::Unknown(session) => Some(session),
        }
    }
}

/// Those who have one turn together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Line {
    /// The nodes.
    Nodes,
    /// All clients from one origin.
    Origin(Origin),
    /// A client whose origin is not known.
    Session(SessionId),
}

/// What waits. Of one session it is taken in the order in which it came.
#[derive(Debug)]
pub struct FairQueue<T> {
    /// What one origin has in each [`SPAN`], while others are there.
    each: usize,
    lines: BTreeMap<Line, Rotation<Option<SessionId>, T>>,
    turns: VecDeque<Line>,
    company: Company<Line>,
    /// What those had whose span is not over.
    had: BTreeMap<Line, Had>,
    count: usize,
}

#[derive(Clone, Copy, Debug)]
struct Had {
    since: Instant,
    count: usize,
}

impl<T> FairQueue<T> {
    /// Nothing waits. While others are there, `each` of one origin are taken in 16 ms.
    pub fn new(each: usize) -> Self {
        let lines = BTreeMap::new();
        let turns = VecDeque::new();
        Self { each, lines, turns, company: Company::default(), had: BTreeMap::new(), count: 0 }
    }

    /// How many items wait.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Something comes.
    pub fn push(&mut self, sender: Sender, item: T, now: Instant) {
        let line = sender.line();
        if line != Line::Nodes {
            self.company.note(line, now);
        }
        let waiting = self.lines.entry(line).or_insert_with(|| {
            self.turns.push_back(line);
            Rotation::default()
        });
        waiting.push(sender.session(), item);
        self.count += 1;
    }

    /// After how long anything may be taken; `None`: nothing waits.
    pub fn wait(&self, now: Instant) -> Option<Duration> {
        self.turns.iter().map(|line| self.rest(*line, now)).min()
    }

    /// How long somebody must wait who has had enough.
    fn rest(&self, line: Line, now: Instant) -> Duration {
        match self.had.get(&line) {
            Some(had)
                if had.count >= self.each
                    && line != Line::Nodes
                    && self.company.has_others(&line, now) =>
            {
                (had.since + SPAN).saturating_duration_since(now)
            }
            _ => Duration::ZERO,
        }
    }

    /// Takes as much as `fits` allows of what may be taken now, and the first of it in any case.
    pub fn take(&mut self, mut fits: impl FnMut(&T) -> bool, now: Instant) -> Vec<T> {
        self.had.retain(|_, had| now < had.since + SPAN);
        let mut taken = Vec::new();
        let mut resting = Vec::new();
        while let Some(line) = self.turns.pop_front() {
            if !self.rest(line, now).is_zero() {
                resting.push(line);
                continue;
            }
            let Some(waiting) = self.lines.get_mut(&line) else { continue };
            let is_full = waiting.first().is_some_and(|item| !fits(item)) && !taken.is_empty();
            if is_full {
                self.turns.push_front(line);
                break;
            }
            taken.extend(waiting.pop());
            if waiting.is_empty() {
                self.lines.remove(&line);
            } else {
                self.turns.push_back(line);
            }
            self.had.entry(line).or_insert(Had { since: now, count: 0 }).count += 1;
        }
        self.turns.extend(resting);
        self.count -= taken.len();
        taken
    }
}

/// Items by key, one of each key after the other.
#[derive(Debug)]
struct Rotation<K, T> {
    waiting: BTreeMap<K, VecDeque<T>>,
    turns: VecDeque<K>,
}

impl<K, T> Default for Rotation<K, T> {
    fn default() -> Self {
        Self { waiting: BTreeMap::new(), turns: VecDeque::new() }
    }
}

impl<K: Copy + Ord, T> Rotation<K, T> {
    fn is_empty(&self) -> bool {
        self.turns.is_empty()
    }

    fn push(&mut self, key: K, item: T) {
        // Most sessions have one command under way.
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

/// Whether somebody is alone. It remembers the last two who were here.
#[derive(Debug)]
pub struct Company<K> {
    last: Option<(K, Instant)>,
    before: Option<(K, Instant)>,
}

impl<K> Default for Company<K> {
    fn default() -> Self {
        Self { last: None, before: None }
    }
}

impl<K: PartialEq> Company<K> {
    /// Somebody is here.
    pub fn note(&mut self, who: K, now: Instant) {
        if self.last.as_ref().is_some_and(|(last, _)| *last != who) {
            self.before = self.last.take();
        }
        self.last = Some((who, now));
    }

    /// Whether anybody else was here lately.
    pub fn has_others(&self, who: &K, now: Instant) -> bool {
        let mut known = self.last.iter().chain(&self.before);
        known.any(|(other, at)| other != who && now.saturating_duration_since(*at) < PRESENT)
    }
}

#[cfg(test)]
mod tests;
