//! Wakes the watchers of a room in the order in which they subscribed.
//!
//! The cost of a message is mostly cache misses, because each watcher has a few dozen small
//! objects, here and in the kernel. The objects of consecutive watchers are adjacent in memory.
//! Tokio's `watch` would wake its receivers in a new random order each time.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::mem;
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};

use super::lock;

/// All tasks that wait for a change in one room.
#[derive(Debug, Default)]
pub struct Waiters(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    /// The number of changes so far.
    version: u64,
    /// The number of waiters created so far.
    joined: u64,
    /// Keyed by the number of the [`Waiter`].
    wakers: BTreeMap<u64, Waker>,
}

/// One task's handle for waiting.
#[derive(Debug)]
pub struct Waiter {
    state: Arc<Mutex<State>>,
    number: u64,
    seen: u64,
}

impl Waiters {
    /// Adds a waiter that has seen all changes so far.
    pub fn join(&self) -> Waiter {
        let mut state = lock(&self.0);
        state.joined += 1;
        Waiter { state: self.0.clone(), number: state.joined, seen: state.version }
    }

    /// Announces a change.
    pub fn wake(&self) {
        let wakers = {
            let mut state = lock(&self.0);
            state.version += 1;
            mem::take(&mut state.wakers)
        };
        for waker in wakers.into_values() {
            waker.wake();
        }
    }
}

impl Waiter {
    /// Marks all changes so far as seen.
    pub fn mark_seen(&mut self) {
        self.seen = lock(&self.state).version;
    }

    /// Waits for an unseen change. The future may be cancelled, and the method called again.
    pub async fn changed(&mut self) {
        poll_fn(|context| {
            let mut state = lock(&self.state);
            if mem::replace(&mut self.seen, state.version) != state.version {
                return Poll::Ready(());
            }
            state.wakers.insert(self.number, context.waker().clone());
            Poll::Pending
        })
        .await;
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        lock(&self.state).wakers.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::mpsc::{Sender, channel};
    use std::task::{Context, Wake};

    use futures_util::FutureExt;

    use super::*;

    struct RecordingWaker(usize, Sender<usize>);

    impl Wake for RecordingWaker {
        fn wake(self: Arc<Self>) {
            self.1.send(self.0).expect("the test listens");
        }
    }

    #[test]
    fn waiters_are_woken_in_order_and_dropped_ones_are_not() {
        let waiters = Waiters::default();
        let (sender, woken) = channel();
        let mut all: Vec<_> = (0..4).map(|_| waiters.join()).collect();
        for number in [2, 0, 3, 1, 0] {
            let waker = Waker::from(Arc::new(RecordingWaker(number, sender.clone())));
            assert!(
                pin!(all[number].changed()).poll(&mut Context::from_waker(&waker)).is_pending()
            );
        }
        all.pop();
        waiters.wake();
        assert_eq!(Vec::from_iter(woken.try_iter()), [0, 1, 2]);
    }

    #[test]
    fn a_change_is_pending_until_it_is_seen() {
        let waiters = Waiters::default();
        waiters.wake();
        let mut waiter = waiters.join();
        assert!(waiter.changed().now_or_never().is_none(), "the change preceded the waiter");
        waiters.wake();
        assert!(waiter.changed().now_or_never().is_some());
        assert!(waiter.changed().now_or_never().is_none());
        waiters.wake();
        waiter.mark_seen();
        assert!(waiter.changed().now_or_never().is_none());
    }
}
