//! Limits the memory that responses may hold: per connection, per client address, and for the whole
//! node.
//!
//! There are two budgets. A *piece* of a response is charged from its creation until the connection
//! has sent it or is closed. A *source*, the data from which a response makes its pieces, is
//! charged until the last piece is made. A client that does not read gets no further pieces, and
//! its connection is eventually closed.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::AbortHandle;
use futures_util::{Stream, StreamExt, stream};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::time::Instant;

use crate::net::prefix::Prefix;
use crate::task::abort;
use crate::task::lock;

/// The limit on one connection's unsent pieces. It fits several of the largest, so that a fast
/// reader never waits.
const CONNECTION_PIECES_BYTES: usize = 1 << 20;
/// The limit on the unsent pieces of all connections.
const PIECES_BYTES: usize = 64 << 20;
/// The limit on the sources of one connection's responses.
const CONNECTION_SOURCES_BYTES: usize = 8 << 20;
/// The limit on the sources of all connections.
const SOURCES_BYTES: usize = 128 << 20;
/// One address may use each node-wide budget divided by this. That leaves room for others, however
/// many connections it opens.
const ADDRESS_SHARE_DIVISOR: usize = 2;
/// The granularity of the accounting: the bytes per semaphore permit.
const PERMIT_BYTES: usize = 256;

/// A connection that leaves a piece unsent for this long is closed.
const STUCK_TIMEOUT: Duration = Duration::from_secs(30);
/// The shorter timeout that applies while others wait for the budget that the connection holds.
const STUCK_CONTENDED_TIMEOUT: Duration = Duration::from_secs(2);

/// The send budgets of all connections of a node.
#[derive(Debug)]
pub struct SendBudgets {
    open: Mutex<Registry>,
    all: Budget,
}

#[derive(Debug, Default)]
struct Registry {
    connections: BTreeMap<SocketAddr, Weak<SendBudget>>,
    /// The budget that the connections of one address share.
    shared: BTreeMap<Prefix, Weak<Budget>>,
    /// The number of entries at which closed connections are next removed.
    sweep_at: usize,
}

impl Registry {
    /// Removes closed connections. It runs rarely enough that the amortized cost of a new
    /// connection is constant.
    fn sweep(&mut self) {
        if self.connections.len() >= self.sweep_at {
            self.connections.retain(|_, connection| connection.strong_count() > 0);
            self.shared.retain(|_, shared| shared.strong_count() > 0);
            self.sweep_at = 2 * self.connections.len();
        }
    }
}

/// The send budget of one connection.
#[derive(Debug)]
pub struct SendBudget {
    own: Budget,
    /// The budget of the connection's address.
    shared: Arc<Budget>,
    all: Budget,
    /// The pieces that have not been sent yet, oldest first.
    unsent: Mutex<VecDeque<UnsentPiece>>,
    next: AtomicU64,
    close: Arc<Notify>,
}

#[derive(Debug)]
struct UnsentPiece {
    number: u64,
    since: Instant,
    content: Content,
    /// Aborts the response that the piece belongs to.
    response: Option<AbortHandle>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Content {
    Message,
    /// The client may leave it unread for as long as no other connection needs the budget.
    Sound,
}

#[derive(Clone, Debug)]
struct Budget {
    pieces: Arc<Semaphore>,
    sources: Arc<Semaphore>,
}

/// A reservation from the budgets of a connection, its address and the node. Dropping it releases
/// the reservation.
#[derive(Debug)]
pub struct Share {
    _parts: [OwnedSemaphorePermit; 3],
}

impl Default for SendBudgets {
    fn default() -> Self {
        Self { open: Mutex::default(), all: Budget::new(PIECES_BYTES, SOURCES_BYTES) }
    }
}

impl SendBudgets {
    /// Registers a connection from `peer`. It stays registered for as long as the returned value is
    /// kept.
    pub fn open(&self, peer: SocketAddr) -> Arc<SendBudget> {
        let prefix = Prefix::of(peer.ip());
        let mut open = lock(&self.open);
        open.sweep();
        let shared = open.shared.get(&prefix).and_then(Weak::upgrade).unwrap_or_else(|| {
            let pieces = PIECES_BYTES / ADDRESS_SHARE_DIVISOR;
            let sources = SOURCES_BYTES / ADDRESS_SHARE_DIVISOR;
            Arc::new(Budget::new(pieces, sources))
        });
        open.shared.insert(prefix, Arc::downgrade(&shared));
        let connection = Arc::new(SendBudget {
            own: Budget::new(CONNECTION_PIECES_BYTES, CONNECTION_SOURCES_BYTES),
            shared,
            all: self.all.clone(),
            unsent: Mutex::default(),
            next: AtomicU64::new(0),
            close: Arc::default(),
        });
        open.connections.insert(peer, Arc::downgrade(&connection));
        connection
    }

    /// Returns the budget of the connection from `peer`, or a new one if that connection is not
    /// registered.
    pub fn of(&self, peer: Option<SocketAddr>) -> Arc<SendBudget> {
        let known = peer.and_then(|peer| lock(&self.open).connections.get(&peer)?.upgrade());
        known.unwrap_or_else(|| self.open(peer.unwrap_or_else(|| ([0, 0, 0, 0], 0).into())))
    }

    /// Aborts the responses that have left a piece unsent for too long by `now`. The timeout is
    /// shorter while others wait for budget.
    ///
    /// A connection that still holds a piece of an aborted response reads nothing at all, and is
    /// closed. Returns the number of connections affected.
    pub fn end_stuck(&self, now: Instant) -> u64 {
        let connections: Vec<_> =
            lock(&self.open).connections.values().filter_map(Weak::upgrade).collect();
        connections.iter().filter(|connection| connection.end_stuck(now)).count() as u64
    }
}

impl Budget {
    fn new(pieces: usize, sources: usize) -> Self {
        let semaphore = |bytes: usize| Arc::new(Semaphore::new(bytes / PERMIT_BYTES));
        Self { pieces: semaphore(pieces), sources: semaphore(sources) }
    }

    /// Whether less is left than a large response needs.
    fn is_used_up(&self) -> bool {
        self.pieces.available_permits() < CONNECTION_PIECES_BYTES / PERMIT_BYTES
            || self.sources.available_permits() < CONNECTION_SOURCES_BYTES / PERMIT_BYTES
    }
}

impl SendBudget {
    /// Returns the signal that is notified once when the connection must be closed.
    pub fn closing(&self) -> Arc<Notify> {
        self.close.clone()
    }

    /// Waits for budget for the source of a response. The amount is capped at the limit of one
    /// connection.
    pub async fn source(&self, bytes: usize) -> Share {
        take(self.budgets().map(|budget| &budget.sources), bytes.min(CONNECTION_SOURCES_BYTES))
            .await
    }

    /// Waits for budget for a piece.
    pub async fn piece(&self, bytes: usize) -> Share {
        take(self.budgets().map(|budget| &budget.pieces), bytes.min(CONNECTION_PIECES_BYTES)).await
    }

    /// Hands a piece to the connection. The returned bytes hold `share` until the connection drops
    /// them.
    pub fn give(self: &Arc<Self>, bytes: Bytes, share: Share) -> Bytes {
        self.track(bytes, share, Content::Message)
    }

    /// Like [`Self::give`], but for audio, which a client may leave unread for long. A paused
    /// player does so.
    pub fn give_sound(self: &Arc<Self>, bytes: Bytes, share: Share) -> Bytes {
        self.track(bytes, share, Content::Sound)
    }

    /// Wraps a stream of audio chunks of at most `most` bytes each. A chunk is read only once there
    /// is budget for it.
    pub fn sound<E: Send + 'static>(
        self: Arc<Self>,
        most: usize,
        chunks: impl Stream<Item = Result<Bytes, E>> + Send + 'static,
    ) -> impl Stream<Item = Result<Bytes, E>> + Send + 'static {
        stream::unfold((self, Box::pin(chunks)), move |(connection, mut chunks)| async move {
            let share = connection.piece(most).await;
            let chunk = chunks.next().await?;
            Some((chunk.map(|chunk| connection.give_sound(chunk, share)), (connection, chunks)))
        })
    }

    /// Waits for budget for audio that is already in memory, and returns it as one chunk.
    pub async fn whole_sound(self: &Arc<Self>, bytes: Bytes) -> Bytes {
        let share = self.piece(bytes.len()).await;
        self.give_sound(bytes, share)
    }

    fn track(self: &Arc<Self>, bytes: Bytes, share: Share, content: Content) -> Bytes {
        let response = abort::current_handle();
        // The number is taken under the lock, because a piece finds its entry by binary search.
        let mut unsent = lock(&self.unsent);
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        unsent.push_back(UnsentPiece { number, since: Instant::now(), content, response });
        Bytes::from_owner(Piece { bytes, number, connection: self.clone(), _share: share })
    }

    /// Aborts this connection's stuck responses, and returns whether there were any.
    fn end_stuck(&self, now: Instant) -> bool {
        let is_contended = self.all.is_used_up() || self.shared.is_used_up();
        let timeout = if is_contended { STUCK_CONTENDED_TIMEOUT } else { STUCK_TIMEOUT };
        let is_stuck = |piece: &&UnsentPiece| {
            (is_contended || piece.content != Content::Sound) && now >= piece.since + timeout
        };
        let unsent = lock(&self.unsent);
        let responses: Vec<_> =
            unsent.iter().filter(is_stuck).map(|piece| &piece.response).collect();
        let has_ended =
            |response: &&Option<AbortHandle>| response.as_ref().is_none_or(AbortHandle::is_aborted);
        if responses.iter().any(has_ended) {
            self.close.notify_one();
        }
        for response in responses.iter().copied().flatten() {
            response.abort();
        }
        !responses.is_empty()
    }

    /// Returns the budgets in the order of acquisition. A connection that waits for its own budget
    /// so holds none of the shared ones.
    fn budgets(&self) -> [&Budget; 3] {
        [&self.own, &self.shared, &self.all]
    }
}

async fn take([own, shared, all]: [&Arc<Semaphore>; 3], bytes: usize) -> Share {
    let units = u32::try_from(bytes.div_ceil(PERMIT_BYTES).max(1)).unwrap_or(u32::MAX);
    let take = async |semaphore: &Arc<Semaphore>| {
        semaphore.clone().acquire_many_owned(units).await.expect("nobody closes the semaphore")
    };
    Share { _parts: [take(own).await, take(shared).await, take(all).await] }
}

/// A piece that the connection holds. Dropping it releases its budget.
struct Piece {
    bytes: Bytes,
    number: u64,
    connection: Arc<SendBudget>,
    _share: Share,
}

impl AsRef<[u8]> for Piece {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Piece {
    fn drop(&mut self) {
        let mut unsent = lock(&self.connection.unsent);
        // Pieces are numbered in the order in which they were added.
        if let Ok(at) = unsent.binary_search_by_key(&self.number, |piece| piece.number) {
            unsent.remove(at);
        }
    }
}

#[cfg(test)]
mod tests;
