//! One connection's stay: what it has shown, what it may still do, and when it must go.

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

/// A stranger must have shown by then that it may come in.
const STRANGER_TIMEOUT: Duration = Duration::from_secs(10);
/// A client that asks nothing for so long may connect again when it does.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// How long an evicted connection may wait for its turn to close in an orderly way.
pub(super) const EVICTION_TIMEOUT: Duration = Duration::from_secs(1);
/// A stranger sends some headers, and what it had on the way of a body when it was refused: HTTP/2's window, which is 1 MiB.
const STRANGER_BYTES_MAX: usize = 2 << 20;

/// The budget for frames grows by one in this time: 16,000 in a second. Prices are in `frames.rs`.
const FRAME_EVERY: Duration = Duration::from_nanos(62_500);
/// 500 frames without data; a client begins with five or six.
const STRANGER_FRAMES_BURST: u32 = 4_000;
/// 8,000 frames without data: a client that gives up 512 streams sends as many.
const FRAMES_BURST: u32 = 64_000;
/// What a request adds to the budget: its headers, its end, a reset and the windows for its answer, twice over.
const FRAMES_PER_REQUEST: u32 = 64;
/// So many bytes of answers add one to the budget, so a window for each 4 KiB is free. Frames are of 16 KiB, and a careless client
/// sends two windows for each.
const ANSWER_BYTES_PER_FRAME: usize = 512;
/// On a connection that was upgraded, so many bytes cost as much as a small frame of data: 256 KB in a second, and 1 MB at once. What they
/// mean is not known here. WebSocket's frames have six bytes or more (RFC 6455, 5.2).
const UPGRADED_BYTES_PER_FRAME: usize = 16;

/// A client's requests: 2,000 in a second. The benchmark's busiest connection makes a few hundred.
const REQUEST_EVERY: Duration = Duration::from_micros(500);
const REQUESTS_BURST: u32 = 4_000;
/// So many bytes of an answer in one write earn a request. Whoever fetches sound is bounded by its share of the thread.
const ANSWER_BYTES_PER_REQUEST: usize = 16 << 10;
/// A stranger has nothing to ask but whether the node is ready.
const STRANGER_REQUEST_EVERY: Duration = Duration::from_millis(50);
const STRANGER_REQUESTS_BURST: u32 = 32;

/// Why a connection must go.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It has gone by itself.
    Gone,
    /// It did not show in time that it may come in.
    Late,
    /// It makes room for a newcomer.
    MakesRoom,
    /// Nothing was asked for long.
    Idle,
    /// It sent more frames than anybody needs.
    Frames,
    /// It sent much before it had shown that it may come in.
    Bytes,
    /// There is no place for one more of its kind.
    Full,
}

impl End {
    /// How long what is under way may take to end.
    pub fn grace(self) -> Duration {
        match self {
            Self::Idle => Duration::from_secs(5),
            Self::Full => Duration::from_secs(1),
            // For the last words.
            _ => Duration::from_millis(100),
        }
    }

    /// Nothing more is read of it.
    fn is_deaf(self) -> bool {
        matches!(self, Self::Frames | Self::Bytes)
    }
}

/// A connection's stay.
pub struct Visit {
    /// The access token that it has shown last.
    pub last_token: LastToken,
    door: Arc<Door>,
    state: Mutex<State>,
    changed: Notify,
    evicted: Notify,
    /// Of whoever reads from the connection.
    reader: AtomicWaker,
    /// Of whoever writes to it.
    writer: AtomicWaker,
    is_cut: AtomicBool,
}

struct State {
    /// Until it has gone.
    slot: Option<Slot>,
    came: Instant,
    who: Who,
    /// Requests whose answers are under way.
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
    /// Begins as a stranger's, whose place is given with [`Visit::takes`].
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

    /// Its place.
    pub(super) fn takes(&self, slot: Slot) {
        self.state().slot = Some(slot);
    }

    /// A proxy says where it comes from.
    ///
    /// # Errors
    /// That address has its share of strangers.
    pub(super) fn comes_from(&self, from: SocketAddr) -> Result<(), Full> {
        self.door.evict_idle(from, Instant::now());
        match &self.state().slot {
            Some(slot) => self.door.comes_from(slot, from),
            None => Ok(()),
        }
    }

    /// A request came, and showed `who` asks. Answers with what to hold while its answer is under way, and how long it must wait
    /// for its turn.
    ///
    /// # Errors
    /// There is no place for one more connection of this kind.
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

    /// Since when it has been idle, if it may be closed for another connection. It gets a moment for its first request or hello.
    pub(super) fn idle_since(&self, now: Instant) -> Option<Instant> {
        let state = self.state();
        let is_served = state.has_asked && !state.is_upgraded;
        let is_idle = state.open == 0 && (is_served || now >= state.came + UNDISTURBED);
        is_idle.then_some(state.quiet_since)
    }

    /// Whether a request has come.
    pub(super) fn has_asked(&self) -> bool {
        self.state().has_asked
    }

    /// Frees its slot and ends it, unless it has authenticated meanwhile.
    pub(super) fn evict(&self) {
        let state = &mut *self.state();
        if let Some(slot) = state.slot.take_if(|slot| slot.who() == Who::Stranger) {
            self.door.leave(&slot);
            self.set_end(state, End::MakesRoom);
        }
    }

    /// Whether it has shown that it is another node's.
    pub(super) fn is_node(&self) -> bool {
        self.state().who == Who::Node
    }

    /// Bytes came, with frames of this price.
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
            // No read is larger than what a `u32` holds times this.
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

    /// HTTP has ended on the connection, and what follows is another protocol's. It must be heard of now and then, as a client must ask
    /// something.
    pub(super) fn upgrade(&self) {
        let state = &mut *self.state();
        state.is_upgraded = true;
        state.quiet_since = Instant::now();
    }

    /// Bytes went.
    pub(super) fn wrote(&self, bytes: usize) {
        // No write is larger than what a `u32` holds times this.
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

    /// Returns when the connection must go, or has gone.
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

    /// Returns when an evicted connection has had its time to close.
    pub(super) async fn overdue(&self) {
        self.evicted.notified().await;
        sleep(EVICTION_TIMEOUT).await;
    }

    /// It must go.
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

    /// The connection is closed: its place is free.
    pub(super) fn leave(&self) {
        let state = &mut *self.state();
        if let Some(slot) = state.slot.take() {
            self.door.leave(&slot);
        }
        state.end = Some(End::Gone);
        self.changed.notify_one();
    }

    /// Whoever serves the connection finds that it is broken.
    pub(super) fn cut(&self) {
        self.is_cut.store(true, Ordering::Release);
        self.reader.wake();
        self.writer.wake();
    }

    /// Whether to go on reading: ready with whether the connection is cut; pending for good if nothing more is read of it.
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

    /// Whether to go on writing. Whoever waits for that is woken when the connection is cut.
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
    /// When to look again, or why it must go now.
    fn due(&self, now: Instant) -> Result<Instant, End> {
        if let Some(end) = self.end {
            return Err(end);
        }
        let (at, end) = match self.who {
            Who::Stranger => (self.came + STRANGER_TIMEOUT, End::Late),
            Who::Client if self.open == 0 => (self.quiet_since + IDLE_TIMEOUT, End::Idle),
            // Nobody wakes whoever looks when a request ends, since that is often.
            Who::Client | Who::Node => (now + IDLE_TIMEOUT, End::Idle),
        };
        if at > now { Ok(at) } else { Err(end) }
    }
}

/// A request whose answer is under way.
pub struct Open(Arc<Visit>);

impl Drop for Open {
    fn drop(&mut self) {
        let state = &mut *self.0.state();
        state.open -= 1;
        state.quiet_since = Instant::now();
    }
}
