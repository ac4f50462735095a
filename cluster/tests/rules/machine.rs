//! A machine whose clocks are tokio's, and which does all its work on the test's thread.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_world::{Apart, Clock, Net, Pacer, Turn, Work, World};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

/// How long machine 0 has run when the test begins. Each further one has run this much longer.
const UPTIME: Duration = Duration::from_secs(3600);
/// The resolution of tokio's timers. A shorter pause would keep time from passing.
const TICK: Duration = Duration::from_millis(1);

/// Its disk is the real one.
pub fn world(clock: Arc<PausedClock>, net: impl Net + 'static) -> World {
    World { clock, net: Arc::new(net), work: Arc::new(Inline), ..World::real() }
}

#[derive(Debug)]
pub struct PausedClock {
    uptime: Duration,
    started: Instant,
    started_wall: Mutex<SystemTime>,
}

impl PausedClock {
    pub fn new(machine: usize, date: SystemTime) -> Arc<Self> {
        let uptime = UPTIME * (machine as u32 + 1);
        Arc::new(Self { uptime, started: Instant::now(), started_wall: date.into() })
    }

    pub fn set_date(&self, date: SystemTime) {
        *self.started_wall.lock().expect("no panic") = date - self.started.elapsed();
    }

    pub fn shift_date(&self, days: i32) {
        let shift = Duration::from_secs(24 * 3600) * days.unsigned_abs();
        let mut wall = self.started_wall.lock().expect("no panic");
        *wall = if days < 0 { *wall - shift } else { *wall + shift };
    }
}

impl Clock for PausedClock {
    fn raw_ns(&self) -> i64 {
        (self.uptime + self.started.elapsed()).as_nanos() as i64
    }

    fn mono_ns(&self) -> i64 {
        self.raw_ns()
    }

    fn boottime_ns(&self) -> i64 {
        self.raw_ns()
    }

    fn wall(&self) -> SystemTime {
        *self.started_wall.lock().expect("no panic") + self.started.elapsed()
    }

    fn boot_id(&self) -> String {
        "the only boot".to_owned()
    }
}

/// Tokio would skip time while another thread works, so tasks stand in for threads.
#[derive(Debug)]
pub struct Inline;

impl Work for Inline {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        tokio::spawn(async move { work() }).map(drop).boxed()
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn worker(&self, _name: &str, task: BoxFuture<'static, ()>) -> io::Result<()> {
        tokio::spawn(task);
        Ok(())
    }

    fn paced(&self, _name: &str, mut turn: Turn) -> io::Result<Box<dyn Pacer>> {
        let wake = Arc::new(Notify::new());
        let woken = wake.clone();
        let task = tokio::spawn(async move {
            while let Some(pause) = turn() {
                let _ = timeout(pause.max(TICK), woken.notified()).await;
            }
        });
        Ok(Box::new(PacedTask { wake, task }))
    }

    fn apart(&self, _name: &str) -> io::Result<Apart> {
        Ok(Apart::here())
    }
}

#[derive(Debug)]
struct PacedTask {
    wake: Arc<Notify>,
    task: JoinHandle<()>,
}

impl Pacer for PacedTask {
    fn wake(&self) {
        self.wake.notify_one();
    }
}

impl Drop for PacedTask {
    fn drop(&mut self) {
        self.task.abort();
    }
}
