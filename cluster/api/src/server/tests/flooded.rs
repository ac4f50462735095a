//! One address opens connections faster than its CPU share can serve them.

use std::sync::atomic::{AtomicI64, Ordering};
use std::time::SystemTime;

use super::super::visit::EVICTION_TIMEOUT;
use super::*;

/// A machine on which each step takes a millisecond.
#[derive(Debug, Default)]
struct SlowClock(AtomicI64);

impl Clock for SlowClock {
    fn raw_ns(&self) -> i64 {
        self.0.fetch_add(1_000_000, Ordering::Relaxed)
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

#[tokio::test(start_paused = true)]
async fn evicted_connections_do_not_pile_up() {
    let limiter = Arc::new(Limiter::new(None, Proxies::default()));
    let server = Arc::new(Server {
        handler: guarded(Router::new(), &Access::default()),
        budgets: Arc::default(),
        rules: Rules::default(),
        shares: Arc::new(Shares::new(Arc::<SlowClock>::default())),
        refusals: LogLimit::default(),
    });

    let flood = ([192, 0, 2, 66], 1).into();
    let other = ([192, 0, 2, 1], 1).into();
    let bystander = server.shares.tasks(other, limiter.register(other).expect("a slot"));
    let (_stop, stopped) = watch::channel(false);

    let mut held = Vec::new();
    let mut open = JoinSet::new();
    let mut most = 0;
    for number in 0..5 * UNAUTHENTICATED_MAX {
        // Shares apply only while another client is active.
        if number % 100 == 0 {
            bystander.task(async {}).await;
        }

        limiter.wait_for_capacity().await;
        let (mut client_end, server_end) = duplex(1024);
        client_end.write_all(PREFACE).await.expect("sent");
        held.push(client_end);
        let visit = limiter.register(flood).expect("a slot");
        let connection = Connection::new(Box::new(server_end), flood, visit.clone());
        open.spawn(server.clone().serve_connection(connection, visit, stopped.clone()));

        while open.try_join_next().is_some() {}
        most = most.max(open.len());
    }

    // One connection is accepted per millisecond, after a small burst.
    let bound = UNAUTHENTICATED_MAX + EVICTION_TIMEOUT.as_millis() as usize;
    assert!(most <= bound + 64, "{most} were open");
    assert!(most >= bound - 256, "the flood must outrun its share, but only {most} were open");
}
