//! The traffic counters of a link.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use serde::Serialize;

/// The byte counters of one direction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Bytes {
    /// The total that was delivered.
    pub passed: u64,
    /// The total that was discarded.
    pub swallowed: u64,
    /// The bytes in flight now: held, delayed, or waiting for the receiver to read.
    pub held: u64,
}

/// A snapshot of a link's counters. A fault has taken effect once `swallowed` or `held` has grown,
/// and has ended once `passed` has grown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Tally {
    /// The total of accepted connections, including those that were then refused.
    pub accepted: u64,
    /// The diallers' connections that are open now.
    pub open: u64,
    /// The open connections of which one end has vanished.
    pub half_open: u64,
    /// The connections that the link itself reset: on request, to refuse them, because the target
    /// did not accept them, or because they had lost bytes. Resets by the ends do not count.
    pub reset: u64,
    /// From the dialler to the target.
    pub there: Bytes,
    /// From the target to the dialler.
    pub back: Bytes,
}

/// The live counters behind [`Bytes`].
#[derive(Default)]
pub(super) struct BytesCount {
    pub passed: AtomicU64,
    pub swallowed: AtomicU64,
    pub held: AtomicU64,
}

/// The live counters behind [`Tally`].
#[derive(Default)]
pub(super) struct Count {
    pub accepted: AtomicU64,
    pub open: AtomicU64,
    pub half_open: AtomicU64,
    pub reset: AtomicU64,
    pub there: BytesCount,
    pub back: BytesCount,
}

impl Count {
    pub fn tally(&self) -> Tally {
        Tally {
            accepted: self.accepted.load(Relaxed),
            open: self.open.load(Relaxed),
            half_open: self.half_open.load(Relaxed),
            reset: self.reset.load(Relaxed),
            there: self.there.bytes(),
            back: self.back.bytes(),
        }
    }
}

impl BytesCount {
    fn bytes(&self) -> Bytes {
        Bytes {
            passed: self.passed.load(Relaxed),
            swallowed: self.swallowed.load(Relaxed),
            held: self.held.load(Relaxed),
        }
    }
}

pub(super) fn add(counter: &AtomicU64, n: usize) {
    counter.fetch_add(n as u64, Relaxed);
}

pub(super) fn sub(counter: &AtomicU64, n: usize) {
    counter.fetch_sub(n as u64, Relaxed);
}

/// Adds one to a counter until it is dropped.
pub(super) struct CountGuard<'a>(&'a AtomicU64);

impl<'a> CountGuard<'a> {
    pub fn new(counter: &'a AtomicU64) -> Self {
        add(counter, 1);
        Self(counter)
    }
}

impl Drop for CountGuard<'_> {
    fn drop(&mut self) {
        sub(self.0, 1);
    }
}
