use std::convert::Infallible;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, SystemTime};

use axum::body::to_bytes;
use futures_util::{FutureExt, StreamExt, stream};
use jam_engine::task::cpu_share;
use jam_proto::ids::InviteId;
use jam_world::Clock;
use tokio::task::yield_now;
use tokio::time::Instant;

use super::super::limiter::Limiter;
use super::super::proxies::Proxies;
use super::super::slots::Who;
use super::shares::BURST_US;
use super::*;

const STEP: Duration = Duration::from_millis(1);
const BURST_NS: i64 = BURST_US as i64 * 1000;

/// A clock that advances only with simulated work, and not during delays.
#[derive(Debug, Default)]
struct WorkClock(AtomicI64);

impl Clock for WorkClock {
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

/// Runs a hundred steps of one millisecond, and returns how long they were delayed.
async fn delay_of_steps(tasks: &Tasks, clock: &Arc<WorkClock>) -> Duration {
    let began = Instant::now();
    let clock = clock.clone();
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
async fn a_client_over_its_share_is_delayed_while_others_are_active() {
    let clock = Arc::<WorkClock>::default();
    let limiter = Arc::new(Limiter::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock.clone()));
    let connect = |last| {
        let from = ([192, 0, 2, last], 1).into();
        let visit = limiter.register(from).expect("a slot");
        (shares.tasks(from, visit.clone()), visit)
    };
    let (busy, visit) = connect(1);
    let (other, _other) = connect(2);

    assert_eq!(delay_of_steps(&busy, &clock).await, Duration::ZERO, "no other client is active");

    other.task(async {}).await;
    let delay = delay_of_steps(&busy, &clock).await;
    // 10 of the 100 steps are free, and each further one takes eight times its length to refill.
    assert!((STEP * 700..STEP * 740).contains(&delay), "{delay:?}");

    other.task(async {}).await;
    let _open = visit.enter(Who::Node, 1).expect("a slot");
    assert_eq!(delay_of_steps(&busy, &clock).await, Duration::ZERO, "nodes have no share");
}

#[tokio::test(start_paused = true)]
async fn clients_behind_one_proxy_have_a_share_each() {
    let clock = Arc::<WorkClock>::default();
    let limiter = Arc::new(Limiter::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock.clone()));
    let visit = limiter.register(([10, 0, 0, 1], 1).into()).expect("a slot");
    let proxy = shares.tasks_of_proxy(visit);
    let request = async |last, steps| {
        let began = Instant::now();
        let clock = clock.clone();
        let client = proxy.charged_to(([192, 0, 2, last], 1).into());
        let work = client.part(async move {
            for _ in 0..steps {
                clock.0.fetch_add(STEP.as_nanos() as i64, Ordering::Relaxed);
                yield_now().await;
            }
        });
        // It runs inside the task of the proxy's connection.
        proxy.task(work).await;
        began.elapsed()
    };

    assert_eq!(request(1, 1).await, Duration::ZERO);
    assert_eq!(request(2, 9).await, Duration::ZERO, "that is free");
    assert!(request(2, 1).await > Duration::ZERO, "it is remembered from request to request");
    assert_eq!(request(1, 1).await, Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_response_body_is_charged_to_its_client() {
    let clock = Arc::<WorkClock>::default();
    let limiter = Arc::new(Limiter::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock.clone()));
    let visit = limiter.register(([10, 0, 0, 1], 1).into()).expect("a slot");
    let proxy = shares.tasks_of_proxy(visit);
    let client = |last| proxy.charged_to(([192, 0, 2, last], 1).into());
    client(1).part(async {}).await;

    let piece = move |_| {
        clock.0.fetch_add(STEP.as_nanos() as i64, Ordering::Relaxed);
        Ok::<_, Infallible>("a piece")
    };
    let response = client(2).body(Body::from_stream(stream::iter(0..100).map(piece)));

    let began = Instant::now();
    let send = async { drop(to_bytes(response, usize::MAX).await.expect("a response")) };
    proxy.task(send).await;
    let delay = began.elapsed();
    assert!((STEP * 700..STEP * 740).contains(&delay), "{delay:?}");
}

#[tokio::test(start_paused = true)]
async fn work_in_other_tasks_is_charged_to_the_connection() {
    let clock = Arc::<WorkClock>::default();
    let limiter = Arc::new(Limiter::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock.clone()));
    let connect = |last| {
        let from = ([192, 0, 2, last], 1).into();
        shares.tasks(from, limiter.register(from).expect("a slot"))
    };
    let busy = connect(1);
    let other = connect(2);
    other.task(async {}).await;

    let began = Instant::now();
    let handler = async move {
        let work = async move { clock.0.fetch_add(2 * BURST_NS, Ordering::Relaxed) };
        tokio::spawn(cpu_share::delegated(work)).await.expect("it worked");
    };
    busy.task(handler).await;

    // The burst covered half of the work.
    let delay = began.elapsed();
    assert!((STEP * 80..STEP * 88).contains(&delay), "{delay:?}");
}

#[tokio::test(start_paused = true)]
async fn the_reservation_of_a_cancelled_task_is_refunded() {
    let clock = Arc::<WorkClock>::default();
    let limiter = Arc::new(Limiter::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock));
    let from = ([192, 0, 2, 1], 1).into();
    let tasks = shares.tasks(from, limiter.register(from).expect("a slot"));
    let full = Duration::from_micros(BURST_US.into()) * 8;
    tasks.0.own.load()[0].usage().step_us = BURST_US;
    tasks.charged_to(([192, 0, 2, 2], 1).into()).task(async {}).await;

    assert!(tasks.0.reserve().expect("the step is charged").wait.is_zero());

    let mut waiting = tasks.task(async {});
    assert!((&mut waiting).now_or_never().is_none(), "it has used up its share");
    drop(waiting);
    assert_eq!(
        tasks.0.reserve().expect("the step is charged").wait,
        full,
        "only what the first one took"
    );
}

/// Connections from one address.
struct Party {
    clock: Arc<WorkClock>,
    anonymous: Tasks,
}

impl Party {
    const ADDRESS: ([u8; 4], u16) = ([192, 0, 2, 1], 1);

    async fn new() -> Self {
        let clock = Arc::<WorkClock>::default();
        let limiter = Arc::new(Limiter::new(None, Proxies::default()));
        let visit = limiter.register(Self::ADDRESS.into()).expect("a slot");
        let anonymous = Arc::new(Shares::new(clock.clone())).tasks(Self::ADDRESS.into(), visit);
        anonymous.task(async {}).await;
        Self { clock, anonymous }
    }

    fn guest(&self, device: u8, link: u8) -> Tasks {
        let tasks = self.anonymous.charged_to(Self::ADDRESS.into());
        tasks.log_in(DeviceId([device; 16]), || ShareOwner::Invite(InviteId([link; 16])));
        tasks
    }

    /// How long a client waits before it may work for `steps` milliseconds in one piece.
    async fn wait_of(&self, tasks: &Tasks, steps: u32) -> Duration {
        let began = Instant::now();
        let clock = self.clock.clone();
        let nanos = (STEP * steps).as_nanos();
        tasks.part(async move { clock.0.fetch_add(nanos as i64, Ordering::Relaxed) }).await;
        began.elapsed()
    }
}

#[tokio::test(start_paused = true)]
async fn devices_behind_one_address_have_a_share_each() {
    let party = Party::new().await;
    party.wait_of(&party.guest(1, 1), 50).await;
    party.wait_of(&party.anonymous, 50).await;
    assert_eq!(party.wait_of(&party.guest(2, 1), 1).await, Duration::ZERO);
    assert!(party.wait_of(&party.guest(1, 1), 1).await >= STEP * 320, "also on a new connection");
}

#[tokio::test(start_paused = true)]
async fn all_guests_of_one_link_get_half_of_the_thread() {
    let party = Party::new().await;
    let began = Instant::now();
    for device in 0..100 {
        party.wait_of(&party.guest(device, 1), 5).await;
    }
    // 100 of the 500 ms are free, and the rest takes twice its length to refill.
    assert!((STEP * 780..STEP * 810).contains(&began.elapsed()), "{:?}", began.elapsed());
    assert_eq!(party.wait_of(&party.guest(200, 2), 5).await, Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_client_over_its_share_waits_only_between_the_stamps_of_a_probe() {
    let party = Party::new().await;
    let probes = party.guest(1, 1);
    let busy = party.guest(1, 1);
    probes.task(async { cpu_share::expect_first_probe() }).await;

    for _ in 0..20 {
        party.wait_of(&party.anonymous, 0).await;
        party.wait_of(&busy, 50).await;
        let sent = Instant::now();
        let stamps = async move {
            let received = sent.elapsed();
            cpu_share::wait_between_stamps().await;
            (received, sent.elapsed())
        };
        let (received, replied) = probes.part(stamps).await;
        assert!(received.is_zero() && replied >= STEP * 320, "{received:?} {replied:?}");
    }

    // A client is limited only while another one was active within the last second.
    party.wait_of(&party.anonymous, 0).await;
    assert!(
        delay_of_steps(&probes, &party.clock).await > STEP * 400,
        "other work is still limited"
    );
}

#[tokio::test(start_paused = true)]
async fn the_page_loads_of_invited_guests_do_not_use_up_their_address() {
    let party = Party::new().await;
    let began = Instant::now();
    for device in 0..100 {
        let phone = party.anonymous.charged_to(Party::ADDRESS.into());
        party.wait_of(&phone, 5).await;
        phone
            .task(async move { cpu_share::admit_guest(DeviceId([device; 16]), InviteId([1; 16])) })
            .await;
        party.wait_of(&phone, 0).await;
    }
    assert_eq!(began.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn signed_requests_are_charged_to_their_track_and_not_to_the_cache() {
    let party = Party::new().await;
    let signed = |track| {
        let tasks = party.anonymous.charged_to(Party::ADDRESS.into());
        tasks.charge_to_track(TrackId([track; 32]));
        tasks
    };
    let wait = |tasks: &Tasks| tasks.0.reserve().expect("the step is charged").wait;

    party.anonymous.task(async {}).await;
    let busy = signed(1);
    for tasks in [&busy, &party.anonymous] {
        cpu_share::CpuAccount::charge(tasks.0.as_ref(), 2 * BURST_US);
        assert!(!wait(tasks).is_zero());
    }

    assert!(wait(&signed(2)).is_zero());
}
