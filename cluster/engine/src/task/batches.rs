//! Group commit for calls: items that arrive while batches are in flight go into the next batch.
//!
//! With one caller, each batch holds one item and nothing waits. With many, the items of a batch
//! share its cost, and batches grow with the load. Callers are served in turn. A batch takes longer
//! the more items it has, so one origin may fill batches only while no other origin has anything to
//! send.
//!
//! A further batch starts alongside one in flight only if it is at least as large. Otherwise the
//! first few callers to get their replies would take the free slot, and all others would wait
//! behind a batch that costs nearly as much as a full one.

use std::time::Duration;

use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::sync::mpsc::UnboundedReceiver;
use tokio::time::{Instant, sleep};

use crate::task::fair::{FairQueue, Sender};

/// The limits on batch size and concurrency.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The most batches in flight at once.
    pub in_flight: usize,
    /// The most items in a batch.
    pub items: usize,
    /// The most items of one origin in 16 ms, while other origins are active.
    pub items_per_origin: usize,
    /// The most bytes in a batch. A larger item forms a batch of its own.
    pub bytes: usize,
}

/// The destination of batches.
pub trait BatchSink: Send {
    /// The type of the batched items.
    type Item: Send;

    /// The limits on batch size and concurrency.
    const LIMITS: Limits;

    /// Returns the approximate size of an item in bytes.
    fn size(item: &Self::Item) -> usize;

    /// Submits a batch. Batches are submitted in order. The inner future completes when the batch
    /// is done.
    fn submit(
        &mut self,
        batch: Vec<Self::Item>,
    ) -> impl Future<Output = BoxFuture<'static, ()>> + Send;
}

/// Submits the items from `queue` to `sink` in batches, until the queue is closed.
pub async fn run_batches<C: BatchSink>(
    mut sink: C,
    mut queue: UnboundedReceiver<(Sender, C::Item)>,
) {
    let limits = C::LIMITS;
    let mut waiting = FairQueue::new(limits.items_per_origin);
    let mut in_flight = FuturesUnordered::new();
    let mut latest_items = 0;
    let mut is_open = true;
    loop {
        let now = Instant::now();
        let has_slot = in_flight.len() < limits.in_flight;
        // Drain the whole channel, because the last item to arrive may be the first to have its
        // turn.
        while has_slot && let Ok((sender, item)) = queue.try_recv() {
            waiting.push(sender, item, now);
        }

        let may_submit = in_flight.is_empty() || (has_slot && waiting.count() >= latest_items);
        let delay = if may_submit { waiting.wait(now) } else { None };
        if delay == Some(Duration::ZERO) {
            let mut items = 0;
            let mut bytes = 0;
            let fits = |item: &C::Item| {
                items += 1;
                bytes += C::size(item);
                items <= limits.items && bytes <= limits.bytes
            };
            let batch = waiting.take(fits, now);
            latest_items = batch.len();
            let submitted = sink.submit(batch).await;
            in_flight.push(submitted);
            continue;
        }

        tokio::select! {
            Some(()) = in_flight.next() => {}
            () = sleep(delay.unwrap_or_default()), if delay.is_some() => {}
            received = queue.recv(), if has_slot && is_open => match received {
                Some((sender, item)) => waiting.push(sender, item, Instant::now()),
                None => is_open = false,
            },
            else => return,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex, PoisonError};

    use tokio::sync::{mpsc, oneshot};

    use super::*;

    /// The batches that were started, each with the sender that completes it.
    type Started = Arc<Mutex<Vec<(Vec<u32>, Option<oneshot::Sender<()>>)>>>;

    fn sizes(started: &Started) -> Vec<usize> {
        let started = started.lock().unwrap_or_else(PoisonError::into_inner);
        started.iter().map(|(batch, _)| batch.len()).collect()
    }

    fn end_first(started: &Started) {
        let mut started = started.lock().unwrap_or_else(PoisonError::into_inner);
        let first = started.iter_mut().find_map(|(_, end)| end.take());
        drop(first);
    }

    struct Recorder<const IN_FLIGHT: usize>(Started);

    impl<const IN_FLIGHT: usize> BatchSink for Recorder<IN_FLIGHT> {
        type Item = u32;
        const LIMITS: Limits =
            Limits { in_flight: IN_FLIGHT, items: 100, items_per_origin: 3, bytes: 50 };

        fn size(_: &u32) -> usize {
            10
        }

        async fn submit(&mut self, batch: Vec<u32>) -> BoxFuture<'static, ()> {
            let (end, ended) = oneshot::channel::<()>();
            self.0.lock().unwrap_or_else(PoisonError::into_inner).push((batch, Some(end)));
            Box::pin(async move { drop(ended.await) })
        }
    }

    async fn settle() {
        for _ in 0..10 {
            tokio::task::yield_now().await;
        }
    }

    #[tokio::test]
    async fn a_batch_goes_beside_another_only_if_it_is_as_large() {
        let (sender, queue) = mpsc::unbounded_channel();
        let started = Started::default();
        tokio::spawn(run_batches(Recorder::<2>(started.clone()), queue));
        let sizes_after = async |sent: u32| {
            assert!((0..sent).all(|item| sender.send((Sender::Nodes, item)).is_ok()));
            settle().await;
            sizes(&started)
        };
        assert_eq!(sizes_after(3).await, [3]);
        assert_eq!(sizes_after(2).await, [3]);
        assert_eq!(sizes_after(1).await, [3, 3]);
        end_first(&started);
        assert_eq!(sizes_after(1).await, [3, 3]);
        end_first(&started);
        assert_eq!(sizes_after(0).await, [3, 3, 1], "nothing else is under way");
        assert_eq!(sizes_after(1).await, [3, 3, 1, 1]);
    }

    #[tokio::test]
    async fn items_that_arrive_during_a_batch_share_the_next_one() {
        let (sender, queue) = mpsc::unbounded_channel();
        let started = Started::default();
        let task = tokio::spawn(run_batches(Recorder::<1>(started.clone()), queue));
        let send = |item| assert!(sender.send((Sender::Nodes, item)).is_ok());
        send(1);
        settle().await;
        assert_eq!(sizes(&started), [1]);
        (2..9).for_each(send);
        settle().await;
        assert_eq!(sizes(&started), [1], "one at a time");
        end_first(&started);
        settle().await;
        assert_eq!(sizes(&started), [1, 5], "as much as fits");
        end_first(&started);
        settle().await;
        assert_eq!(sizes(&started), [1, 5, 2]);
        end_first(&started);
        drop(sender);
        assert!(task.await.is_ok());
        let items: Vec<u32> = started
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .iter()
            .flat_map(|(batch, _)| batch.clone())
            .collect();
        assert_eq!(items, [1, 2, 3, 4, 5, 6, 7, 8]);
    }
}
