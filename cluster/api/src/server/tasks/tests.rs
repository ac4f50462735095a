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

use super::super::door::Door;
use super::super::proxies::Proxies;
use super::super::slots::Who;
use super::shares::BURST_US;
use super::*;

const STEP: Duration = Duration::from_millis(1);
const BURST_NS: i64 = BURST_US as i64 * 1000;

/// A clock that advances only with simulated work, and not during delays.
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

/// Runs a hundred steps of one millisecond, and returns how long they were delayed.
async fn rested(tasks: &Tasks, clock: &Arc<Worked>) -> Duration {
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
async fn who_has_used_up_its_share_rests_while_others_are_there() {
    let clock = Arc::<Worked>::default();
    let door = Arc::new(Door::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock.clone()));
    let come = |last| {
        let from = ([192, 0, 2, last], 1).into();
        let visit = door.arrive(from).expect("a place");
        (shares.tasks(from, visit.clone()), visit)
    };
    let (busy, visit) = come(1);
    let (other, _other) = come(2);
    assert_eq!(rested(&busy, &clock).await, Duration::ZERO, "it is alone");
    other.task(async {}).await;
    let rest = rested(&busy, &clock).await;
    // 10 of the 100 steps are free, and each further one takes eight times its length to refill.
    assert!((STEP * 700..STEP * 740).contains(&rest), "{rest:?}");
    other.task(async {}).await;
    let _open = visit.enter(Who::Node, 1).expect("a place");
    assert_eq!(rested(&busy, &clock).await, Duration::ZERO, "nodes have no share");
}

#[tokio::test(start_paused = true)]
async fn those_behind_one_proxy_have_a_share_each() {
    let clock = Arc::<Worked>::default();
    let door = Arc::new(Door::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock.clone()));
    let visit = door.arrive(([10, 0, 0, 1], 1).into()).expect("a place");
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
async fn the_pieces_of_an_answer_count_for_whom_it_is() {
    let clock = Arc::<Worked>::default();
    let door = Arc::new(Door::new(None, Proxies::default()));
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
    let clock = Arc::<Worked>::default();
    let door = Arc::new(Door::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock.clone()));
    let come = |last| {
        let from = ([192, 0, 2, last], 1).into();
        shares.tasks(from, door.arrive(from).expect("a place"))
    };
    let busy = come(1);
    let other = come(2);
    other.task(async {}).await;
    let began = Instant::now();
    let asks = async move {
        let works = async move { clock.0.fetch_add(2 * BURST_NS, Ordering::Relaxed) };
        tokio::spawn(cpu_share::passed_on(works)).await.expect("it worked");
    };
    busy.task(asks).await;
    // The burst covered half of the work.
    let rest = began.elapsed();
    assert!((STEP * 80..STEP * 88).contains(&rest), "{rest:?}");
}

#[tokio::test(start_paused = true)]
async fn what_was_reserved_for_a_task_that_is_called_off_comes_back() {
    let clock = Arc::<Worked>::default();
    let door = Arc::new(Door::new(None, Proxies::default()));
    let shares = Arc::new(Shares::new(clock));
    let from = ([192, 0, 2, 1], 1).into();
    let tasks = shares.tasks(from, door.arrive(from).expect("a place"));
    let full = Duration::from_micros(BURST_US.into()) * 8;
    tasks.0.own.load()[0].used().step_us = BURST_US;
    tasks.charged_to(([192, 0, 2, 2], 1).into()).task(async {}).await;
    assert!(tasks.0.reserve().expect("it counts").wait.is_zero());
    let mut waits = tasks.task(async {});
    assert!((&mut waits).now_or_never().is_none(), "it has used up its share");
    drop(waits);
    assert_eq!(tasks.0.reserve().expect("it counts").wait, full, "only what the first one took");
}

/// Connections from one address.
struct Party {
    clock: Arc<Worked>,
    stranger: Tasks,
}

impl Party {
    const ADDRESS: ([u8; 4], u16) = ([192, 0, 2, 1], 1);

    async fn new() -> Self {
        let clock = Arc::<Worked>::default();
        let door = Arc::new(Door::new(None, Proxies::default()));
        let visit = door.arrive(Self::ADDRESS.into()).expect("a slot");
        let stranger = Arc::new(Shares::new(clock.clone())).tasks(Self::ADDRESS.into(), visit);
        stranger.task(async {}).await;
        Self { clock, stranger }
    }

    fn guest(&self, device: u8, link: u8) -> Tasks {
        let tasks = self.stranger.charged_to(Self::ADDRESS.into());
        tasks.log_in(DeviceId([device; 16]), || Holder::Invite(InviteId([link; 16])));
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
    party.wait_of(&party.stranger, 50).await;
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
        party.wait_of(&party.stranger, 0).await;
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
    party.wait_of(&party.stranger, 0).await;
    assert!(rested(&probes, &party.clock).await > STEP * 400, "other work is still limited");
}

#[tokio::test(start_paused = true)]
async fn the_page_loads_of_invited_guests_do_not_use_up_their_address() {
    let party = Party::new().await;
    let began = Instant::now();
    for device in 0..100 {
        let phone = party.stranger.charged_to(Party::ADDRESS.into());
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
        let tasks = party.stranger.charged_to(Party::ADDRESS.into());
        tasks.charge_to_track(TrackId([track; 32]));
        tasks
    };
    let wait = |tasks: &Tasks| tasks.0.reserve().expect("it counts").wait;
    party.stranger.task(async {}).await;
    let busy = signed(1);
    for tasks in [&busy, &party.stranger] {
        cpu_share::Payer::charge(tasks.0.as_ref(), 2 * BURST_US);
        assert!(!wait(tasks).is_zero());
    }
    assert!(wait(&signed(2)).is_zero());
}
