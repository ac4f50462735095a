//! The tasks of a connection, and how much of the processor's time they may take.
//!
//! Each other limit bounds one thing, and dozens of sessions within all of them can still take all the time that the thread has
//! which serves clients. So each step of a task is timed, and charged to the address that the connection comes from, with what
//! others do for it elsewhere. Who has used up its share rests between two steps, as long as anybody else has something to do
//! here. What counts is for how long a step had the processor: on a busy machine it also waits, which is no fault of its own.

mod steps;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::body::Body;
use jam_world::Clock;
use tokio::time::Instant;

use super::bucket::Bucket;
use super::visit::Visit;
use crate::charge::Payer;
use crate::ends::endable;
use crate::fair::Company;
use crate::prefix::Prefix;
use steps::{Pieces, Task};

/// An eighth of a thread: each microsecond that is used comes back in this time.
const EVERY: Duration = Duration::from_micros(8);
/// What may be used at once, µs.
const BURST_US: u32 = 10_000;

/// The time of a door's thread, by address.
#[derive(Debug)]
pub struct Shares {
    clock: Arc<dyn Clock>,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// Those in use, and those that were used up a moment ago.
    shares: BTreeMap<Prefix, Arc<Share>>,
    /// With so many shares, those that are of no use are forgotten.
    sweep_at: usize,
    company: Company<Prefix>,
}

/// What one address uses.
#[derive(Debug)]
struct Share {
    prefix: Prefix,
    state: Mutex<Used>,
}

#[derive(Debug)]
struct Used {
    bucket: Bucket,
    /// What a step takes, as far as is known before it: µs.
    step_us: u32,
}

impl Shares {
    /// Nobody has used anything. `clock`: what steps are timed by.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, inner: Mutex::default() }
    }

    /// For the tasks of a connection.
    pub fn tasks(self: &Arc<Self>, from: SocketAddr, visit: Arc<Visit>) -> Tasks {
        let share = Some(self.share(Prefix::of(from.ip())));
        Tasks(Arc::new(Account { shares: self.clone(), share, visit }))
    }

    /// For those of a proxy's connection. What they take counts for nobody: each request has tasks of its own,
    /// [`charged_to`](Tasks::charged_to) its client.
    pub fn tasks_of_proxy(self: &Arc<Self>, visit: Arc<Visit>) -> Tasks {
        Tasks(Arc::new(Account { shares: self.clone(), share: None, visit }))
    }

    fn share(&self, prefix: Prefix) -> Arc<Share> {
        let mut inner = lock(&self.inner);
        if let Some(known) = inner.shares.get(&prefix) {
            return known.clone();
        }
        let now = Instant::now();
        if inner.shares.len() >= inner.sweep_at {
            inner.shares.retain(|_, share| Arc::strong_count(share) > 1 || !share.is_whole(now));
            inner.sweep_at = 2 * inner.shares.len();
        }
        let bucket = Bucket::new(BURST_US, EVERY, now);
        let share = Arc::new(Share { prefix, state: Mutex::new(Used { bucket, step_us: 0 }) });
        inner.shares.insert(prefix, share.clone());
        share
    }
}

impl Share {
    /// Whether nothing of it is used: then another one is as good.
    fn is_whole(&self, now: Instant) -> bool {
        lock(&self.state).bucket.wait(BURST_US, now).is_zero()
    }
}

/// Whom the time of a connection is charged to.
struct Account {
    shares: Arc<Shares>,
    /// `None`: nobody.
    share: Option<Arc<Share>>,
    visit: Arc<Visit>,
}

impl Account {
    /// What time counts for now, if it counts: nodes have all that they need, and so has who is alone.
    fn counted(&self, now: Instant) -> Option<&Share> {
        let share = self.share.as_deref().filter(|_| !self.visit.is_node())?;
        let company = &mut lock(&self.shares.inner).company;
        company.note(share.prefix, now);
        company.has_others(&share.prefix, now).then_some(share)
    }

    /// A step is to come: what is reserved for it, and how long it must wait.
    fn reserve(&self) -> (u32, Duration) {
        let now = Instant::now();
        let Some(share) = self.counted(now) else { return (0, Duration::ZERO) };
        let used = &mut *lock(&share.state);
        let step_us = used.step_us.max(1);
        (step_us, used.bucket.reserve(step_us, now))
    }

    /// A step for which something was reserved took so long, or was never made.
    fn settle(&self, reserved_us: u32, took_us: Option<u32>) {
        let Some(share) = &self.share else { return };
        let (now, used) = (Instant::now(), &mut *lock(&share.state));
        used.bucket.earn(reserved_us, now);
        if let Some(took_us) = took_us {
            used.bucket.reserve(took_us, now);
            // The mean of the last dozen or so.
            used.step_us = used.step_us - used.step_us / 16 + took_us / 16;
        }
    }
}

impl Payer for Account {
    fn clock(&self) -> &dyn Clock {
        self.shares.clock.as_ref()
    }

    fn charge(&self, used_us: u32) {
        let now = Instant::now();
        if used_us > 0
            && let Some(share) = self.counted(now)
        {
            lock(&share.state).bucket.reserve(used_us, now);
        }
    }
}

/// Runs the tasks of one connection. Clones run those of the same one. Also an extension of each request that asks for an upgrade, for what
/// follows on its connection.
#[derive(Clone)]
pub struct Tasks(Arc<Account>);

impl Tasks {
    /// A task that keeps to its share, and can be ended.
    pub fn task(&self, work: impl Future<Output = ()> + Send + 'static) -> Task {
        self.part(endable(work))
    }

    /// A part of a task that keeps to its own share.
    pub fn part<T: 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> Task<T> {
        Task::new(self.0.clone(), work)
    }

    /// This body, whose pieces are made within this share, whichever task takes them.
    pub fn body(&self, body: Body) -> Body {
        Body::new(Pieces::new(self.0.clone(), body))
    }

    /// Runs tasks of the same connection that count for another address.
    pub fn charged_to(&self, from: SocketAddr) -> Self {
        self.0.shares.tasks(from, self.0.visit.clone())
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Nothing that holds one can panic half-way through a change that matters.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::sync::atomic::{AtomicI64, Ordering};
    use std::time::SystemTime;

    use axum::body::to_bytes;
    use futures_util::{FutureExt, StreamExt, stream};
    use tokio::task::yield_now;

    use super::super::door::Door;
    use super::super::proxies::Proxies;
    use super::super::slots::Who;
    use super::*;
    use crate::charge;

    const STEP: Duration = Duration::from_millis(1);
    const BURST_NS: i64 = BURST_US as i64 * 1000;

    /// A clock that goes on while somebody works, and not while anybody rests.
    #[derive(Debug, Default)]
    struct Worked(AtomicI64);

    impl Clock for Worked {
        fn raw_ns(&self) -> i64 {
            self.0.load(Ordering::Relaxed)
        }

        fn mono_ns(&self) -> i64 {
            self.raw_ns()
        }

        fn boottime_ns(&self) -> i64 {
            self.raw_ns()
        }

        fn wall(&self) -> SystemTime {
            SystemTime::UNIX_EPOCH
        }

        fn boot_id(&self) -> String {
            String::new()
        }
    }

    /// How long a hundred steps of a millisecond take, besides the work itself.
    async fn rested(tasks: &Tasks, clock: &Arc<Worked>) -> Duration {
        let (began, clock) = (Instant::now(), clock.clone());
        let work = async move {
            for _ in 0..100 {
                clock.0.fetch_add(STEP.as_nanos() as i64, Ordering::Relaxed);
                yield_now().await;
            }
        };
        tasks.task(work).await;
        began.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn who_has_used_up_its_share_rests_while_others_are_there() {
        let (clock, door) =
            (Arc::<Worked>::default(), Arc::new(Door::new(None, Proxies::default())));
        let shares = Arc::new(Shares::new(clock.clone()));
        let come = |last| {
            let from = ([192, 0, 2, last], 1).into();
            let visit = door.arrive(from).expect("a place");
            (shares.tasks(from, visit.clone()), visit)
        };
        let ((busy, visit), (other, _other)) = (come(1), come(2));
        assert_eq!(rested(&busy, &clock).await, Duration::ZERO, "it is alone");
        other.task(async {}).await;
        let rest = rested(&busy, &clock).await;
        // 10 of the 100 steps are free, and each other one comes back in eight times its length.
        assert!((STEP * 700..STEP * 740).contains(&rest), "{rest:?}");
        other.task(async {}).await;
        let _open = visit.enter(Who::Node, 1).expect("a place");
        assert_eq!(rested(&busy, &clock).await, Duration::ZERO, "nodes have no share");
    }

    #[tokio::test(start_paused = true)]
    async fn those_behind_one_proxy_have_a_share_each() {
        let (clock, door) =
            (Arc::<Worked>::default(), Arc::new(Door::new(None, Proxies::default())));
        let shares = Arc::new(Shares::new(clock.clone()));
        let visit = door.arrive(([10, 0, 0, 1], 1).into()).expect("a place");
        let proxy = shares.tasks_of_proxy(visit);
        let request = async |last, steps| {
            let (began, clock) = (Instant::now(), clock.clone());
            let client = proxy.charged_to(([192, 0, 2, last], 1).into());
            let work = client.part(async move {
                for _ in 0..steps {
                    clock.0.fetch_add(STEP.as_nanos() as i64, Ordering::Relaxed);
                    yield_now().await;
                }
            });
            // As a part of the task that the proxy's connection has.
            proxy.task(work).await;
            began.elapsed()
        };
        assert_eq!(request(1, 1).await, Duration::ZERO);
        assert_eq!(request(2, 9).await, Duration::ZERO, "that is free");
        assert!(request(2, 1).await > Duration::ZERO, "it is remembered from request to request");
        assert_eq!(request(1, 1).await, Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn the_pieces_of_an_answer_count_for_whom_it_is() {
        let (clock, door) =
            (Arc::<Worked>::default(), Arc::new(Door::new(None, Proxies::default())));
        let shares = Arc::new(Shares::new(clock.clone()));
        let visit = door.arrive(([10, 0, 0, 1], 1).into()).expect("a place");
        let proxy = shares.tasks_of_proxy(visit);
        let client = |last| proxy.charged_to(([192, 0, 2, last], 1).into());
        client(1).part(async {}).await;
        let piece = move |_| {
            clock.0.fetch_add(STEP.as_nanos() as i64, Ordering::Relaxed);
            Ok::<_, Infallible>("a piece")
        };
        let answer = client(2).body(Body::from_stream(stream::iter(0..100).map(piece)));
        let began = Instant::now();
        let sends = async { drop(to_bytes(answer, usize::MAX).await.expect("an answer")) };
        proxy.task(sends).await;
        let rest = began.elapsed();
        assert!((STEP * 700..STEP * 740).contains(&rest), "{rest:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn what_others_do_for_a_connection_is_charged_to_it() {
        let (clock, door) =
            (Arc::<Worked>::default(), Arc::new(Door::new(None, Proxies::default())));
        let shares = Arc::new(Shares::new(clock.clone()));
        let come = |last| {
            let from = ([192, 0, 2, last], 1).into();
            shares.tasks(from, door.arrive(from).expect("a place"))
        };
        let (busy, other) = (come(1), come(2));
        other.task(async {}).await;
        let began = Instant::now();
        let asks = async move {
            let works = async move { clock.0.fetch_add(2 * BURST_NS, Ordering::Relaxed) };
            tokio::spawn(charge::passed_on(works)).await.expect("it worked");
        };
        busy.task(asks).await;
        // Half of it was free.
        let rest = began.elapsed();
        assert!((STEP * 80..STEP * 88).contains(&rest), "{rest:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn what_was_reserved_for_a_task_that_is_called_off_comes_back() {
        let (clock, door) =
            (Arc::<Worked>::default(), Arc::new(Door::new(None, Proxies::default())));
        let shares = Arc::new(Shares::new(clock));
        let from = ([192, 0, 2, 1], 1).into();
        let tasks = shares.tasks(from, door.arrive(from).expect("a place"));
        let full = Duration::from_micros(BURST_US.into()) * 8;
        lock(&tasks.0.share.as_ref().expect("its own").state).step_us = BURST_US;
        let other = Prefix::of([192, 0, 2, 2].into());
        lock(&shares.inner).company.note(other, Instant::now());
        assert!(tasks.0.reserve().1.is_zero());
        let mut waits = tasks.task(async {});
        assert!((&mut waits).now_or_never().is_none(), "it has used up its share");
        drop(waits);
        assert_eq!(tasks.0.reserve().1, full, "only what the first one took");
    }
}
