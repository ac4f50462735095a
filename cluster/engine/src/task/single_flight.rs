//! A question that many have at one time is asked once.
//!
//! What was true when a question was asked is no answer for who came later: what they know of may be missing in it. So whoever
//! comes while it is under way waits for the next one, with all others who came meanwhile.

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

/// The next question is asked when the one before has its answer, or when that takes longer than this.
const TIMEOUT: Duration = Duration::from_millis(50);
/// So many keys are kept without a look at which are still asked about.
const KEYS_MIN: usize = 64;

type Answer<T> = BoxFuture<'static, T>;

/// Questions by what they are about.
pub struct SingleFlight<K, T: Clone> {
    inner: Mutex<Inner<K, T>>,
}

struct Inner<K, T: Clone> {
    latest: BTreeMap<K, Question<T>>,
    sweep_at: usize,
}

struct Question<T: Clone> {
    answer: WeakShared<Answer<T>>,
    is_asked: Arc<AtomicBool>,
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
    /// The answer to a question that `ask` asks on `runtime`, or that somebody else asks after this call. It is given up when nobody
    /// waits for it any more.
    pub fn ask<F>(
        &self,
        about: K,
        runtime: Handle,
        ask: impl FnOnce() -> F + Send + 'static,
    ) -> Shared<BoxFuture<'static, T>>
    where
        F: Future<Output = T> + Send + 'static,
    {
        let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
        let before = inner.latest.get(&about).and_then(|question| {
            Some((question.answer.upgrade()?, question.is_asked.load(Ordering::Acquire)))
        });
        let before = match before {
            Some((next, false)) => return next,
            Some((under_way, true)) => Some(under_way),
            None => None,
        };
        let is_asked = Arc::<AtomicBool>::default();
        let asked = is_asked.clone();
        let answer = async move {
            if let Some(before) = before {
                // Late or not, what it says is for others.
                let _ = timeout(TIMEOUT, before).await;
            }
            asked.store(true, Ordering::Release);
            // As a task of its own, so that those who wait are woken once.
            run(&runtime, ask()).await
        };
        let answer = answer.boxed().shared();
        if inner.latest.len() >= inner.sweep_at {
            inner.latest.retain(|_, question| question.answer.upgrade().is_some());
            inner.sweep_at = KEYS_MIN.max(2 * inner.latest.len());
        }
        if let Some(weak) = answer.downgrade() {
            inner.latest.insert(about, Question { answer: weak, is_asked });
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

    /// Answers with how many were asked before.
    fn ask(
        together: &SingleFlight<u8, u32>,
        count: &Arc<AtomicU32>,
        takes: Duration,
    ) -> Shared<Answer<u32>> {
        let count = count.clone();
        together.ask(1, Handle::current(), move || async move {
            let number = count.fetch_add(1, Ordering::Relaxed);
            sleep(takes).await;
            number
        })
    }

    #[tokio::test(start_paused = true)]
    async fn who_comes_meanwhile_shares_the_next_answer() {
        let together = SingleFlight::default();
        let count = Arc::default();
        let first = tokio::spawn(ask(&together, &count, TAKES));
        sleep(TAKES / 2).await;
        let later = join_all((0..100).map(|_| ask(&together, &count, TAKES))).await;
        assert_eq!(first.await.expect("answered"), 0);
        assert_eq!(later, vec![1; 100]);
        assert_eq!(ask(&together, &count, TAKES).await, 2, "an old answer serves nobody");
    }

    #[tokio::test(start_paused = true)]
    async fn a_question_that_hangs_holds_up_the_next_one_for_a_moment_only() {
        let together = SingleFlight::default();
        let count = Arc::default();
        let hangs = tokio::spawn(ask(&together, &count, TAKES * 1000));
        sleep(TAKES).await;
        let began = Instant::now();
        assert_eq!(ask(&together, &count, TAKES).await, 1);
        assert_eq!(began.elapsed(), TIMEOUT + TAKES);
        hangs.abort();
    }

    #[tokio::test(start_paused = true)]
    async fn nobody_asks_for_who_has_gone() {
        let together = SingleFlight::default();
        let count = Arc::default();
        drop(ask(&together, &count, TAKES));
        assert_eq!(ask(&together, &count, TAKES).await, 0);
    }
}
