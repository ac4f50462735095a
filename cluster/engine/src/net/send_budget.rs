//! What the answers of one connection may take of a node, those of one address, and all together.
//!
//! A piece of an answer is charged from when it is made until the connection has sent it off or is closed, and what an answer
//! needs to make its pieces is charged until the last one was made. Whoever takes nothing makes no more pieces, and its
//! connection is closed in the end.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::AbortHandle;
use futures_util::{Stream, StreamExt, stream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use crate::net::prefix::Prefix;
use crate::task::abort;

/// Pieces that one connection has not taken yet: several of the largest, so that a quick reader never waits.
const LINE_PIECES_BYTES: usize = 1 << 20;
/// And all connections.
const PIECES_BYTES: usize = 64 << 20;
/// What the answers of one connection need.
const LINE_SOURCES_BYTES: usize = 8 << 20;
/// And those of all connections.
const SOURCES_BYTES: usize = 128 << 20;
/// One address has at most one in so many of either: the others find room, however many connections it has.
const OF_ONE_ADDRESS: usize = 2;
/// Bytes are counted so many at a time.
const UNIT: usize = 256;

/// A connection that leaves a piece for so long is closed.
const STUCK_TIMEOUT: Duration = Duration::from_secs(30);
/// As long as others wait for what it holds.
const STUCK_IN_NEED_TIMEOUT: Duration = Duration::from_secs(2);

/// The connections of a node.
#[derive(Debug)]
pub struct Lines {
    open: Mutex<Open>,
    all: Budget,
}

#[derive(Debug, Default)]
struct Open {
    lines: BTreeMap<SocketAddr, Weak<Line>>,
    /// The budget that the lines of an address share.
    shared: BTreeMap<Prefix, Weak<Budget>>,
    /// With so many lines, those that have ended are forgotten.
    sweep_at: usize,
}

impl Open {
    /// Forgets what has ended, so seldom that a new connection costs the same however many there are.
    fn sweep(&mut self) {
        if self.lines.len() >= self.sweep_at {
            self.lines.retain(|_, line| line.strong_count() > 0);
            self.shared.retain(|_, shared| shared.strong_count() > 0);
            self.sweep_at = 2 * self.lines.len();
        }
    }
}

/// One connection.
#[derive(Debug)]
pub struct Line {
    own: Budget,
    /// That of its address.
    shared: Arc<Budget>,
    all: Budget,
    /// The pieces that were not taken yet, oldest first.
    given: Mutex<VecDeque<Given>>,
    next: AtomicU64,
    close: Arc<Notify>,
}

#[derive(Debug)]
struct Given {
    number: u64,
    since: Instant,
    /// The client may leave it for as long as it likes, unless others wait for the room.
    may_rest: bool,
    /// Ends the answer that it belongs to.
    answer: Option<AbortHandle>,
}

#[derive(Clone, Debug)]
struct Budget {
    pieces: Arc<Semaphore>,
    sources: Arc<Semaphore>,
}

/// A part of the budgets of a connection and of the node.
#[derive(Debug)]
pub struct Share {
    _parts: [OwnedSemaphorePermit; 3],
}

impl Default for Lines {
    fn default() -> Self {
        Self { open: Mutex::default(), all: Budget::new(PIECES_BYTES, SOURCES_BYTES) }
    }
}

impl Lines {
    /// A connection from `peer` begins. It counts as long as this is kept.
    pub fn open(&self, peer: SocketAddr) -> Arc<Line> {
        let prefix = Prefix::of(peer.ip());
        let mut open = lock(&self.open);
        open.sweep();
        let shared = open.shared.get(&prefix).and_then(Weak::upgrade).unwrap_or_else(|| {
            let [pieces, sources] =
                [PIECES_BYTES, SOURCES_BYTES].map(|bytes| bytes / OF_ONE_ADDRESS);
            Arc::new(Budget::new(pieces, sources))
        });
        open.shared.insert(prefix, Arc::downgrade(&shared));
        let line = Arc::new(Line {
            own: Budget::new(LINE_PIECES_BYTES, LINE_SOURCES_BYTES),
            shared,
            all: self.all.clone(),
            given: Mutex::default(),
            next: AtomicU64::new(0),
            close: Arc::default(),
        });
        open.lines.insert(peer, Arc::downgrade(&line));
        line
    }

    /// The connection that a request came over; a new one, if it is none of these.
    pub fn of(&self, peer: Option<SocketAddr>) -> Arc<Line> {
        let known = peer.and_then(|peer| lock(&self.open).lines.get(&peer)?.upgrade());
        known.unwrap_or_else(|| self.open(peer.unwrap_or_else(|| ([0, 0, 0, 0], 0).into())))
    }

    /// Ends the answers of which a piece was left for too long by `now`: sooner while others wait for room. A connection that keeps
    /// one of them even so takes nothing at all, and is closed. Says of how many connections something was ended.
    pub fn end_stuck(&self, now: Instant) -> u64 {
        let lines: Vec<_> = lock(&self.open).lines.values().filter_map(Weak::upgrade).collect();
        lines.iter().filter(|line| line.end_stuck(now)).count() as u64
    }
}

impl Budget {
    fn new(pieces: usize, sources: usize) -> Self {
        let semaphore = |bytes: usize| Arc::new(Semaphore::new(bytes / UNIT));
        Self { pieces: semaphore(pieces), sources: semaphore(sources) }
    }

    /// Less is left than a large answer needs.
    fn is_used_up(&self) -> bool {
        self.pieces.available_permits() < LINE_PIECES_BYTES / UNIT
            || self.sources.available_permits() < LINE_SOURCES_BYTES / UNIT
    }
}

impl Line {
    /// Told once when the connection is to be closed.
    pub fn closing(&self) -> Arc<Notify> {
        self.close.clone()
    }

    /// Waits for room for what an answer needs to be made: at most all that a connection has.
    pub async fn source(&self, bytes: usize) -> Share {
        take(self.budgets().map(|budget| &budget.sources), bytes.min(LINE_SOURCES_BYTES)).await
    }

    /// Waits for room for a piece.
    pub async fn piece(&self, bytes: usize) -> Share {
        take(self.budgets().map(|budget| &budget.pieces), bytes.min(LINE_PIECES_BYTES)).await
    }

    /// A piece is given to the connection. It has the room until the connection lets go of it.
    pub fn give(self: &Arc<Self>, bytes: Bytes, share: Share) -> Bytes {
        self.note(bytes, share, false)
    }

    /// As [`Self::give`], for sound. Who plays it may leave it for long: a player that was paused does.
    pub fn give_sound(self: &Arc<Self>, bytes: Bytes, share: Share) -> Bytes {
        self.note(bytes, share, true)
    }

    /// Chunks of sound, of at most `most` bytes, each of which is read once there is room for it.
    pub fn sound<E: Send + 'static>(
        self: Arc<Self>,
        most: usize,
        chunks: impl Stream<Item = Result<Bytes, E>> + Send + 'static,
    ) -> impl Stream<Item = Result<Bytes, E>> + Send + 'static {
        stream::unfold((self, Box::pin(chunks)), move |(line, mut chunks)| async move {
            let room = line.piece(most).await;
            let chunk = chunks.next().await?;
            Some((chunk.map(|chunk| line.give_sound(chunk, room)), (line, chunks)))
        })
    }

    /// Sound that is in memory already, as one chunk, once there is room for it.
    pub async fn whole_sound(self: &Arc<Self>, bytes: Bytes) -> Bytes {
        let room = self.piece(bytes.len()).await;
        self.give_sound(bytes, room)
    }

    fn note(self: &Arc<Self>, bytes: Bytes, share: Share, may_rest: bool) -> Bytes {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let answer = abort::of_this_task();
        lock(&self.given).push_back(Given { number, since: Instant::now(), may_rest, answer });
        Bytes::from_owner(Piece { bytes, number, line: self.clone(), _share: share })
    }

    /// Whether anything was stuck.
    fn end_stuck(&self, now: Instant) -> bool {
        let in_need = self.all.is_used_up() || self.shared.is_used_up();
        let patience = if in_need { STUCK_IN_NEED_TIMEOUT } else { STUCK_TIMEOUT };
        let is_stuck = |one: &&Given| (in_need || !one.may_rest) && now >= one.since + patience;
        let given = lock(&self.given);
        let answers: Vec<_> = given.iter().filter(is_stuck).map(|one| &one.answer).collect();
        let has_ended =
            |answer: &&Option<AbortHandle>| answer.as_ref().is_none_or(AbortHandle::is_aborted);
        if answers.iter().any(has_ended) {
            self.close.notify_one();
        }
        answers.iter().copied().flatten().for_each(AbortHandle::abort);
        !answers.is_empty()
    }

    /// In the order in which they are taken from: who waits for itself keeps nothing from others.
    fn budgets(&self) -> [&Budget; 3] {
        [&self.own, &self.shared, &self.all]
    }
}

async fn take([own, shared, all]: [&Arc<Semaphore>; 3], bytes: usize) -> Share {
    let units = u32::try_from(bytes.div_ceil(UNIT).max(1)).unwrap_or(u32::MAX);
    let take = async |semaphore: &Arc<Semaphore>| {
        semaphore.clone().acquire_many_owned(units).await.expect("nobody closes the semaphore")
    };
    Share { _parts: [take(own).await, take(shared).await, take(all).await] }
}

/// A piece that the connection has.
struct Piece {
    bytes: Bytes,
    number: u64,
    line: Arc<Line>,
    _share: Share,
}

impl AsRef<[u8]> for Piece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Piece {
    fn drop(&mut self) {
        let mut given = lock(&self.line.given);
        if let Ok(at) = given.binary_search_by_key(&self.number, |one| one.number) {
            given.remove(at);
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests;
