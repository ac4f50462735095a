//! The state of one connection: what it has authenticated as, its rate limits, and when it has to close.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::task::AtomicWaker;
use jam_engine::task::bucket::Bucket;
use jam_people::tokens::LastToken;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};

use super::door::Door;
use super::slots::{Full, Slot, UNDISTURBED, Who};

/// A connection must authenticate within this time.
const STRANGER_TIMEOUT: Duration = Duration::from_secs(10);
/// A client's connection is closed after this long without a request. The client can reconnect when it needs to.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// How long an evicted connection may wait for its turn to close in an orderly way.
pub(super) const EVICTION_TIMEOUT: Duration = Duration::from_secs(1);
/// The most that an unauthenticated connection may send. It covers some headers, plus the part of a body that was in flight
/// when the request was refused: one HTTP/2 window of 1 MiB.
const STRANGER_BYTES_MAX: usize = 2 << 20;

/// The frame budget gains one unit in this time, or 16,000 per second. `frames.rs` defines what frames cost.
const FRAME_EVERY: Duration = Duration::from_nanos(62_500);
/// Allows 500 control frames. A client begins with five or six.
const STRANGER_FRAMES_BURST: u32 = 4_000;
/// Allows 8,000 control frames. A client that cancels 512 streams sends that many.
const FRAMES_BURST: u32 = 64_000;
/// What a request adds to the frame budget: twice the cost of its headers, its end, a reset and the window updates for its
/// response.
const FRAMES_PER_REQUEST: u32 = 64;
/// This many response bytes add one unit to the frame budget, so one window update per 4 KiB is free. Frames hold 16 KiB, and a
/// careless client sends two updates for each.
const ANSWER_BYTES_PER_FRAME: usize = 512;
/// On an upgraded connection, this many bytes cost as much as a small DATA frame, which allows 256 KB per second and a burst of
/// 1 MB. The protocol is not parsed here. A WebSocket frame has at least six bytes (RFC 6455, 5.2).
const UPGRADED_BYTES_PER_FRAME: usize = 16;

/// A client's connection may make 2,000 requests per second. The benchmark's busiest connection makes a few hundred.
const REQUEST_EVERY: Duration = Duration::from_micros(500);
const REQUESTS_BURST: u32 = 4_000;
/// This many response bytes in one write earn a request. A client that fetches audio is limited by its CPU share instead.
const ANSWER_BYTES_PER_REQUEST: usize = 16 << 10;
/// An unauthenticated connection only needs to ask whether the node is ready.
const STRANGER_REQUEST_EVERY: Duration = Duration::from_millis(50);
const STRANGER_REQUESTS_BURST: u32 = 32;

/// Why a connection is closed. The names of the variants appear in the debug log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It has already closed.
    Gone,
    /// It did not authenticate in time.
    Late,
    /// It was evicted for a new connection.
    MakesRoom,
    /// It has been idle for too long.
    Idle,
    /// It exceeded its frame budget.
    Frames,
    /// It sent too many bytes before authenticating.
    Bytes,
    /// No slot is free for its class.
    Full,
}

impl End {
    /// How long requests in progress may take to finish.
    pub fn grace(self) -> Duration {
        match self {
            Self::Idle => Duration::from_secs(5),
            Self::Full => Duration::from_secs(1),
            // This is enough to send a GOAWAY.
            _ => Duration::from_millis(100),
        }
    }

    /// Whether the server stops reading from the connection.
    fn is_deaf(self) -> bool {
        matches!(self, Self::Frames | Self::Bytes)
    }
}

/// The authentication state, rate limits and timeouts of one connection, shared by all tasks that serve it.
pub struct Visit {
    /// The last access token that the connection has presented.
    pub last_token: LastToken,
    door: Arc<Door>,
    state: Mutex<State>,
    changed: Notify,
    evicted: Notify,
    /// Wakes the task that reads from the connection.
    reader: AtomicWaker,
    /// Wakes the task that writes to the connection.
    writer: AtomicWaker,
    is_cut: AtomicBool,
}

struct State {
    /// `None` once the connection has been closed or evicted.
    slot: Option<Slot>,
    came: Instant,
    who: Who,
    /// The number of requests whose responses are in progress.
    open: usize,
    has_asked: bool,
    is_upgraded: bool,
    quiet_since: Instant,
    bytes: usize,
    frames: Bucket,
    requests: Bucket,
    end: Option<End>,
}

impl Visit {
    /// Creates the state of an unauthenticated connection. The caller assigns its slot with [`Visit::set_slot`].
    pub(super) fn new(door: Arc<Door>, now: Instant) -> Self {
        let state = State {
            slot: None,
            came: now,
            who: Who::Stranger,
            open: 0,
            has_asked: false,
            is_upgraded: false,
            quiet_since: now,
            bytes: 0,
            frames: Bucket::new(STRANGER_FRAMES_BURST, FRAME_EVERY, now),
            requests: Bucket::new(STRANGER_REQUESTS_BURST, STRANGER_REQUEST_EVERY, now),
            end: None,
        };
        Self {
            last_token: LastToken::default(),
            door,
            state: Mutex::new(state),
            changed: Notify::new(),
            evicted: Notify::new(),
            reader: AtomicWaker::new(),
            writer: AtomicWaker::new(),
            is_cut: AtomicBool::new(false),
        }
    }

    /// Assigns the connection's slot.
    pub(super) fn takes(&self, slot: Slot) {
        self.state().slot = Some(slot);
    }

    /// Sets the client address that a proxy has reported.
    ///
    /// # Errors
    /// That address has reached its limit of unauthenticated connections.
    pub(super) fn comes_from(&self, from: SocketAddr) -> Result<(), Full> {
        self.door.evict_idle(from, Instant::now());
        match &self.state().slot {
            Some(slot) => self.door.comes_from(slot, from),
            None => Ok(()),
        }
    }

    /// Counts a request that has authenticated as `who`, and that weighs as much as `cost` ordinary ones. Returns a guard to
    /// hold while the response is in progress, and how long the request must wait for the rate limit.
    ///
    /// # Errors
    /// No slot is free for a connection of this class.
    pub fn enter(self: &Arc<Self>, who: Who, price: u32) -> Result<(Open, Duration), Full> {
        let now = Instant::now();
        let state = &mut *self.state();
        if state.who != who
            && let Some(slot) = &mut state.slot
        {
            let was = state.who;
            state.who = match self.door.admit(slot, who) {
                Ok(who) => who,
                Err(Full) => {
                    self.set_end(state, End::Full);
                    return Err(Full);
                }
            };
            if was == Who::Stranger && state.who != was {
                state.frames = Bucket::new(FRAMES_BURST, FRAME_EVERY, now);
                state.requests = Bucket::new(REQUESTS_BURST, REQUEST_EVERY, now);
                self.changed.notify_one();
            }
        }
        let wait = match state.who {
            Who::Node => Duration::ZERO,
            Who::Stranger => state.requests.reserve(price, now),
            Who::Client => {
                state.frames.earn(FRAMES_PER_REQUEST, now);
                state.requests.reserve(price, now)
            }
        };
        state.open += 1;
        state.has_asked = true;
        Ok((Open(self.clone()), wait))
    }

    /// Returns since when the connection has been idle, if it may be evicted. A new one gets a moment for its first request or
    /// hello.
    pub(super) fn idle_since(&self, now: Instant) -> Option<Instant> {
        let state = self.state();
        let is_served = state.has_asked && !state.is_upgraded;
        let is_idle = state.open == 0 && (is_served || now >= state.came + UNDISTURBED);
        is_idle.then_some(state.quiet_since)
    }

    /// Whether the connection has made a request.
    pub(super) fn has_asked(&self) -> bool {
        self.state().has_asked
    }

    /// Frees the slot and closes the connection, unless it has authenticated in the meantime.
    pub(super) fn evict(&self) {
        let state = &mut *self.state();
        if let Some(slot) = state.slot.take_if(|slot| slot.who() == Who::Stranger) {
            self.door.leave(&slot);
            self.set_end(state, End::MakesRoom);
        }
    }

    /// Whether the peer has authenticated as a node.
    pub(super) fn is_node(&self) -> bool {
        self.state().who == Who::Node
    }

    /// Counts received bytes, whose frames have the given cost.
    pub(super) fn read(&self, bytes: usize, price: u32) {
        let state = &mut *self.state();
        if state.who == Who::Node {
            return;
        }
        if state.who == Who::Stranger {
            state.bytes += bytes;
            if state.bytes > STRANGER_BYTES_MAX {
                self.set_end(state, End::Bytes);
            }
        }
        let price = match state.is_upgraded {
            // No read is large enough for the quotient to overflow a `u32`.
            true => bytes.div_ceil(UPGRADED_BYTES_PER_FRAME) as u32,
            false => price,
        };
        if price == 0 {
            return;
        }
        let now = Instant::now();
        if state.is_upgraded {
            state.quiet_since = now;
        }
        if !state.frames.take(price, now) {
            self.set_end(state, End::Frames);
        }
    }

    /// Notes that the connection has switched from HTTP to another protocol. Received bytes now reset the idle timeout, as
    /// requests did.
    pub(super) fn upgrade(&self) {
        let state = &mut *self.state();
        state.is_upgraded = true;
        state.quiet_since = Instant::now();
    }

    /// Counts sent bytes, which replenish a client's budgets.
    pub(super) fn wrote(&self, bytes: usize) {
        // No write is large enough for the quotient to overflow a `u32`.
        let earned = (bytes / ANSWER_BYTES_PER_FRAME) as u32;
        if earned > 0 {
            let state = &mut *self.state();
            if state.who == Who::Client {
                let now = Instant::now();
                state.frames.earn(earned, now);
                state.requests.earn((bytes / ANSWER_BYTES_PER_REQUEST) as u32, now);
            }
        }
    }

    /// Waits until the connection has to close or has closed, and returns the reason.
    pub(super) async fn ended(&self) -> End {
        loop {
            let now = Instant::now();
            let look_at = {
                let state = &mut *self.state();
                match state.due(now) {
                    Ok(look_at) => look_at,
                    Err(end) => return *state.end.insert(end),
                }
            };
            tokio::select! {
                () = self.changed.notified() => {}
                () = sleep_until(look_at) => {}
            }
        }
    }

    /// Waits until the connection has been evicted and its time to close has run out.
    pub(super) async fn overdue(&self) {
        self.evicted.notified().await;
        sleep(EVICTION_TIMEOUT).await;
    }

    /// Asks the connection to close.
    pub(super) fn end(&self, end: End) {
        self.set_end(&mut self.state(), end);
    }

    fn set_end(&self, state: &mut State, end: End) {
        if end == End::MakesRoom {
            self.evicted.notify_one();
        }
        if state.end.is_none() {
            state.end = Some(end);
            self.changed.notify_one();
        }
    }

    /// Notes that the connection has closed, and frees its slot.
    pub(super) fn leave(&self) {
        let state = &mut *self.state();
        if let Some(slot) = state.slot.take() {
            self.door.leave(&slot);
        }
        state.end = Some(End::Gone);
        self.changed.notify_one();
    }

    /// Makes all pending and future reads and writes fail.
    pub(super) fn cut(&self) {
        self.is_cut.store(true, Ordering::Release);
        self.reader.wake();
        self.writer.wake();
    }

    /// Returns whether reading may continue, which is false after an abort. If the server has stopped reading from the
    /// connection, stays pending until it is aborted.
    pub(super) fn poll_open(&self, context: &Context<'_>) -> Poll<bool> {
        self.reader.register(context.waker());
        if self.is_cut() {
            return Poll::Ready(false);
        }
        match self.state().end {
            Some(end) if end.is_deaf() => Poll::Pending,
            _ => Poll::Ready(true),
        }
    }

    /// Returns whether writing may continue, and arranges for the task to be woken by an abort.
    pub(super) fn may_write(&self, context: &Context<'_>) -> bool {
        self.writer.register(context.waker());
        !self.is_cut()
    }

    fn is_cut(&self) -> bool {
        self.is_cut.load(Ordering::Acquire)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Returns when to check the timeouts again, or why the connection has to close now.
    fn due(&self, now: Instant) -> Result<Instant, End> {
        if let Some(end) = self.end {
            return Err(end);
        }
        let (at, end) = match self.who {
            Who::Stranger => (self.came + STRANGER_TIMEOUT, End::Late),
            Who::Client if self.open == 0 => (self.quiet_since + IDLE_TIMEOUT, End::Idle),
            // Requests end too often to wake the waiting task each time, so it checks periodically.
            Who::Client | Who::Node => (now + IDLE_TIMEOUT, End::Idle),
        };
        if at > now { Ok(at) } else { Err(end) }
    }
}

/// A guard for a request whose response is in progress.
pub struct Open(Arc<Visit>);

impl Drop for Open {
    fn drop(&mut self) {
        let state = &mut *self.0.state();
        state.open -= 1;
        state.quiet_since = Instant::now();
    }
}
