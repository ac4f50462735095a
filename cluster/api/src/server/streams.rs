//! Runs the streams of an HTTP/2 connection: one in the connection's own task, and each further one
//! in a separate task.
//!
//! Most connections have one stream at a time. If it had a separate task, each message would wait
//! behind all other tasks before the connection writes it. With 1,000 watchers, all messages would
//! be built before the first one is sent.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Wake, Waker};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use futures_util::task::AtomicWaker;
use jam_engine::task::abort::with_abort_handle;

use super::tasks::Tasks;

/// How many times a connection and its stream are polled before the task yields. It suffices to
/// read a request, handle it and write the response.
const ROUNDS: usize = 2;

/// Receives the new streams of one connection from hyper, which calls it only while that connection
/// is being polled.
#[derive(Clone)]
pub struct Executor {
    tasks: Tasks,
    slot: Arc<Mutex<Slot>>,
}

/// The slot for the stream that runs in the connection's task.
enum Slot {
    Free,
    /// The stream has not been polled yet.
    New(BoxFuture<'static, ()>),
    Running,
}

impl Executor {
    fn slot(&self) -> MutexGuard<'_, Slot> {
        self.slot.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the stream that has not been polled yet, if there is one, and marks the slot as
    /// running.
    fn take_new(&self) -> Option<BoxFuture<'static, ()>> {
        let slot = &mut *self.slot();
        match std::mem::replace(slot, Slot::Running) {
            Slot::New(stream) => Some(stream),
            other => {
                *slot = other;
                None
            }
        }
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Executor {
    fn execute(&self, stream: F) {
        let mut slot = self.slot();
        if matches!(*slot, Slot::Free) {
            *slot = Slot::New(with_abort_handle(stream).boxed());
        } else {
            drop(slot);
            tokio::spawn(self.tasks.task(stream));
        }
    }
}

/// Polls a connection and the stream that shares its task. Dropping the driver cancels that stream.
pub struct Driver {
    executor: Executor,
    stream: Option<BoxFuture<'static, ()>>,
    for_connection: Signal,
    for_stream: Signal,
}

impl Driver {
    /// `tasks` run the other streams.
    pub fn new(tasks: Tasks) -> Self {
        let executor = Executor { tasks, slot: Arc::new(Mutex::new(Slot::Free)) };
        Self { executor, stream: None, for_connection: Signal::new(), for_stream: Signal::new() }
    }

    /// Returns the executor that the connection must be built with.
    pub fn executor(&self) -> Executor {
        self.executor.clone()
    }

    /// Polls the connection until it ends. The future may be cancelled, and the method called
    /// again.
    pub async fn drive(&mut self, mut connection: Pin<&mut impl Future>) {
        self.for_connection.waker.wake_by_ref();
        poll_fn(|context| self.poll(connection.as_mut(), context)).await;
    }

    /// Like [`Self::drive`], but returns the output of `end` if that finishes first. `end` is
    /// polled only when it has been woken itself, and not for every message.
    pub async fn drive_until<T>(
        &mut self,
        mut connection: Pin<&mut impl Future>,
        end: impl Future<Output = T>,
    ) -> Option<T> {
        let mut end = pin!(end);
        let for_end = Signal::new();
        for_end.waker.wake_by_ref();
        self.for_connection.waker.wake_by_ref();

        poll_fn(|context| {
            if self.poll(connection.as_mut(), context).is_ready() {
                return Poll::Ready(None);
            }

            let polled = match for_end.take() {
                Some(mut context) => end.as_mut().poll(&mut context),
                None => Poll::Pending,
            };
            for_end.attach(context.waker());
            polled.map(Some)
        })
        .await
    }

    /// Polls the connection and its stream, each only if it has been woken. Ready when the
    /// connection has ended.
    fn poll(&mut self, mut connection: Pin<&mut impl Future>, context: &Context<'_>) -> Poll<()> {
        // The connection and the stream wake each other for every message, which need not
        // reschedule the task.
        self.for_connection.detach();
        self.for_stream.detach();

        for _ in 0..ROUNDS {
            if let Some(mut context) = self.for_connection.take() {
                let polled = connection.as_mut().poll(&mut context);
                if self.stream.is_none()
                    && let Some(new) = self.executor.take_new()
                {
                    self.stream = Some(new);
                    self.for_stream.waker.wake_by_ref();
                }
                if polled.is_ready() {
                    return Poll::Ready(());
                }
            }

            if let Some(mut context) = self.for_stream.take()
                && let Some(stream) = &mut self.stream
                && stream.poll_unpin(&mut context).is_ready()
            {
                self.stream = None;
                *self.executor.slot() = Slot::Free;
            }
        }

        self.for_connection.attach(context.waker());
        self.for_stream.attach(context.waker());
        Poll::Pending
    }
}

/// Tracks whether one of a task's futures has been woken.
struct Signal {
    woken: Arc<Woken>,
    waker: Waker,
}

#[derive(Default)]
struct Woken {
    is_set: AtomicBool,
    task: AtomicWaker,
}

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_set.store(true, Ordering::Release);
        self.task.wake();
    }
}

impl Signal {
    fn new() -> Self {
        let woken = Arc::<Woken>::default();
        Self { waker: woken.clone().into(), woken }
    }

    /// Returns the context to poll the future with, if it has been woken since the last call.
    fn take(&self) -> Option<Context<'_>> {
        let was_woken = self.woken.is_set.swap(false, Ordering::AcqRel);
        was_woken.then(|| Context::from_waker(&self.waker))
    }

    /// Stops passing wake-ups on to the task.
    fn detach(&self) {
        self.woken.task.take();
    }

    /// Passes wake-ups on to `task`, including one that has happened in the meantime.
    fn attach(&self, task: &Waker) {
        self.woken.task.register(task);
        if self.woken.is_set.load(Ordering::Acquire) {
            self.woken.task.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use hyper::rt::Executor as _;
    use jam_world::World;
    use tokio::sync::{mpsc, oneshot};
    use tokio::task;

    use super::super::limiter::Limiter;
    use super::super::proxies::Proxies;
    use super::super::tasks::Shares;
    use super::*;

    fn driver() -> Driver {
        let limiter = Limiter::new(None, Proxies::default());
        let from = ([192, 0, 2, 1], 1).into();
        let visit = Arc::new(limiter).register(from).expect("a slot");
        Driver::new(Arc::new(Shares::new(World::real().clock)).tasks(from, visit))
    }

    #[tokio::test]
    async fn one_stream_at_a_time_shares_the_task_of_its_connection() {
        let mut driver = driver();
        let (sender, mut task_ids) = mpsc::unbounded_channel();
        let executor = driver.executor();
        let connection = async move {
            let mut shares_task = async |until: Option<oneshot::Receiver<()>>| {
                let sender = sender.clone();
                executor.execute(async move {
                    sender.send(task::id()).expect("the connection listens");
                    if let Some(until) = until {
                        // The sender is dropped to end the stream.
                        let _ = until.await;
                    }
                });
                task_ids.recv().await == Some(task::id())
            };

            let (end_first, until) = oneshot::channel();
            assert!(shares_task(Some(until)).await);
            assert!(!shares_task(None).await, "the first one has the slot");
            drop(end_first);
            task::yield_now().await;
            assert!(shares_task(None).await, "it is free again");
        };

        tokio::spawn(async move { driver.drive(pin!(connection)).await })
            .await
            .expect("the assertions hold");
    }

    #[tokio::test]
    async fn a_busy_stream_starves_neither_its_connection_nor_other_tasks() {
        let mut driver = driver();
        let (held, dropped) = oneshot::channel::<()>();
        let executor = driver.executor();
        let connection = async move {
            executor.execute(poll_fn(move |context| {
                let _held = &held;
                context.waker().wake_by_ref();
                Poll::Pending
            }));
            tokio::spawn(async {}).await.expect("another task has its turn");
        };

        driver.drive(pin!(connection)).await;
        drop(driver);
        assert!(dropped.await.is_err(), "it ends with the connection");
    }

    #[tokio::test]
    async fn the_end_future_is_polled_while_a_connection_is_busy() {
        let mut driver = driver();
        let (end, end_signal) = oneshot::channel();
        let busy = poll_fn(|context| {
            context.waker().wake_by_ref();
            Poll::<()>::Pending
        });

        tokio::spawn(async move { end.send(7) });
        assert_eq!(driver.drive_until(pin!(busy), end_signal).await, Some(Ok(7)));
        assert_eq!(driver.drive_until(pin!(async {}), pending::<()>()).await, None);
    }

    #[tokio::test]
    async fn each_call_of_drive_polls_the_connection() {
        let mut driver = driver();
        assert!(driver.drive(pin!(pending::<()>())).now_or_never().is_none());
        assert!(driver.drive(pin!(async {})).now_or_never().is_some());
    }
}
