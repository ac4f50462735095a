//! The recorder through which all workloads of a run write its history.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::history::{Answer, History, Request, What};

/// A source of true time, which is independent of the nodes' clocks.
pub trait TrueTime: std::fmt::Debug + Send + Sync {
    /// The time since the run began, in ns.
    fn now_ns(&self) -> i64;
}

/// A history that is being written. Clones share it.
#[derive(Clone, Debug)]
pub struct HistoryRecorder {
    time: Arc<dyn TrueTime>,
    history: Arc<Mutex<History>>,
    ops: Arc<AtomicU64>,
}

impl HistoryRecorder {
    /// Creates a recorder with an empty history.
    pub fn new(time: Arc<dyn TrueTime>) -> Self {
        Self { time, history: Arc::default(), ops: Arc::default() }
    }

    /// The current true time, in ns.
    pub fn now_ns(&self) -> i64 {
        self.time.now_ns()
    }

    /// Appends a record with the current time.
    pub fn note(&self, what: What) {
        // The time is read under the lock, so that the records stay in order.
        let mut history = self.lock();
        history.push(self.now_ns(), what);
    }

    /// Records a client's request, and returns its operation number.
    pub fn invoked(&self, client: &str, request: Request) -> u64 {
        let op = self.ops.fetch_add(1, Ordering::Relaxed) + 1;
        self.note(What::Invoked { client: client.to_owned(), op, request });
        op
    }

    /// Records the answer to the request `op`.
    pub fn answered(&self, op: u64, answer: Answer) {
        self.note(What::Answered { op, answer });
    }

    /// Records that the run reached a situation that a batch of runs must reach.
    pub fn sometimes(&self, name: &str) {
        self.note(What::Sometimes { name: name.to_owned() });
    }

    /// Calls `inspect` with the history so far.
    pub fn look<T>(&self, inspect: impl FnOnce(&History) -> T) -> T {
        inspect(&self.lock())
    }

    /// Takes the whole history, and leaves the recorder empty.
    pub fn take(&self) -> History {
        std::mem::take(&mut *self.lock())
    }

    fn lock(&self) -> MutexGuard<'_, History> {
        self.history.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
