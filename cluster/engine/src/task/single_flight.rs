//! Coalesces concurrent identical queries into one.
//!
//! The result of a query in flight may be too old for a caller that arrives later, because it may
//! lack writes that the caller knows of. So all callers that arrive during a query share the next
//! one.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared, WeakShared};
use tokio::runtime::Handle;
use tokio::time::timeout;

use crate::task::on_runtime::run;

/// The next query starts when the previous one has finished, or has been awaited for this long.
const TIMEOUT: Duration = Duration::from_millis(50);
/// Up to this many keys are kept before finished queries are removed.
const KEYS_MIN: usize = 64;

type Answer<T> = BoxFuture<'static, T>;

/// The latest query for each key.
pub struct SingleFlight<K, T: Clone> {
    inner: Mutex<Inner<K, T>>,
}

struct Inner<K, T: Clone> {
    latest: BTreeMap<K, Query<T>>,
    sweep_at: usize,
}

struct Query<T: Clone> {
    answer: WeakShared<Answer<T>>,
    has_started: Arc<AtomicBool>,
}

impl<K, T: Clone> Default for SingleFlight<K, T> {
    fn default() -> Self {
        Self { inner: Mutex::new(Inner { latest: BTreeMap::new(), sweep_at: KEYS_MIN }) }
    }
}

impl<K, T: Clone> fmt::Debug for SingleFlight<K, T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("SingleFlight")
    }
}

impl<K: Ord, T: Clone + Send + Sync + 'static> SingleFlight<K, T> {
    /// Returns the result of a query that starts after this call: either `ask`, run on `runtime`,
    /// or another caller's query for the same key. The query is cancelled when no caller waits for
    /// it any more.
    pub fn ask<F>(
        &self,
        key: K,
        runtime: Handle,
        ask: impl FnOnce() -> F + Send + 'static,
    ) -> Shared<BoxFuture<'static, T>>
    where
        F: Future<Output = T> + Send + 'static,
    {
        let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
        let before = inner.latest.get(&key).and_then(|query| {
            Some((query.answer.upgrade()?, query.has_started.load(Ordering::Acquire)))
        });
        // A query that has not started yet is shared. One that has started is too old for this
        // caller.
        let before = match before {
            Some((next, false)) => return next,
            Some((in_flight, true)) => Some(in_flight),
            None => None,
        };
        let has_started = Arc::<AtomicBool>::default();
        let started = has_started.clone();
        let answer = async move {
            if let Some(before) = before {
                // The previous query's result is for earlier callers, so it is ignored.
                let _ = timeout(TIMEOUT, before).await;
            }
            started.store(true, Ordering::Release);
            // Run the query as a separate task, so that the waiters are woken only once.
            run(&runtime, ask()).await
        };
        let answer = answer.boxed().shared();
        if inner.latest.len() >= inner.sweep_at {
            inner.latest.retain(|_, query| query.answer.upgrade().is_some());
            inner.sweep_at = KEYS_MIN.max(2 * inner.latest.len());
        }
        if let Some(weak) = answer.downgrade() {
            inner.latest.insert(key, Query { answer: weak, has_started });
        }
        answer
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU32;

    use futures_util::future::join_all;
    use tokio::time::{Instant, sleep};

    use super::*;

    const TAKES: Duration = Duration::from_millis(10);

    /// Runs a query whose result is the number of queries before it.
    fn ask(
        flights: &SingleFlight<u8, u32>,
        count: &Arc<AtomicU32>,
        takes: Duration,
    ) -> Shared<Answer<u32>> {
        let count = count.clone();
        flights.ask(1, Handle::current(), move || async move {
            let number = count.fetch_add(1, Ordering::Relaxed);
            sleep(takes).await;
            number
        })
    }

    #[tokio::test(start_paused = true)]
    async fn callers_that_arrive_during_a_query_share_the_next_one() {
        let flights = SingleFlight::default();
        let count = Arc::default();
        let first = tokio::spawn(ask(&flights, &count, TAKES));
        sleep(TAKES / 2).await;
        let later = join_all((0..100).map(|_| ask(&flights, &count, TAKES))).await;
        assert_eq!(first.await.expect("answered"), 0);
        assert_eq!(later, vec![1; 100]);
        assert_eq!(ask(&flights, &count, TAKES).await, 2, "an old answer serves nobody");
    }

    #[tokio::test(start_paused = true)]
    async fn a_hanging_query_delays_the_next_one_only_briefly() {
        let flights = SingleFlight::default();
        let count = Arc::default();
        let hangs = tokio::spawn(ask(&flights, &count, TAKES * 1000));
        sleep(TAKES).await;
        let began = Instant::now();
        assert_eq!(ask(&flights, &count, TAKES).await, 1);
        assert_eq!(began.elapsed(), TIMEOUT + TAKES);
        hangs.abort();
    }

    #[tokio::test(start_paused = true)]
    async fn an_abandoned_query_never_runs() {
        let flights = SingleFlight::default();
        let count = Arc::default();
        drop(ask(&flights, &count, TAKES));
        assert_eq!(ask(&flights, &count, TAKES).await, 0);
    }
}
