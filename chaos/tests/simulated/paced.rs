//! A simulated machine that runs only paced tasks, each at its due instant of simulated time.

use std::fmt::{self, Debug, Formatter};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::SystemTime;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_world::{Apart, Clock, Pacer, Turn, Work, World};

/// The simulated machine.
pub struct Stage {
    clock: Arc<Time>,
    paced: Arc<AllPaced>,
}

#[derive(Debug)]
struct Time(AtomicI64);

#[derive(Debug, Default)]
struct AllPaced(Mutex<Vec<Arc<Paced>>>);

/// A paced task.
struct Paced {
    turn: Mutex<Option<Turn>>,
    due_ns: AtomicI64,
    woken: AtomicBool,
}

/// Stops its task when dropped.
#[derive(Debug)]
struct Handle(Arc<Paced>);

impl Stage {
    pub fn new(now_ns: i64) -> Self {
        Self { clock: Arc::new(Time(AtomicI64::new(now_ns))), paced: Arc::default() }
    }

    pub fn world(&self) -> World {
        World { clock: self.clock.clone(), work: self.paced.clone(), ..World::real() }
    }

    pub fn now_ns(&self) -> i64 {
        self.clock.mono_ns()
    }

    /// Runs all tasks in the order in which they are due.
    pub fn run_until(&self, until_ns: i64) {
        loop {
            let all = self.paced.0.lock().expect("nobody panicked").clone();
            let next = all.iter().min_by_key(|paced| paced.due_ns(self.now_ns()));
            let Some(next) = next.filter(|paced| paced.due_ns(self.now_ns()) <= until_ns) else {
                break;
            };
            self.clock.0.store(next.due_ns(self.now_ns()), Ordering::Relaxed);
            next.take_turn(self.now_ns());
        }
        self.clock.0.store(until_ns, Ordering::Relaxed);
    }
}

impl Paced {
    fn due_ns(&self, now_ns: i64) -> i64 {
        if self.woken.load(Ordering::Relaxed) {
            now_ns
        } else {
            self.due_ns.load(Ordering::Relaxed).max(now_ns)
        }
    }

    fn take_turn(&self, now_ns: i64) {
        self.woken.store(false, Ordering::Relaxed);
        let mut turn = self.turn.lock().expect("nobody panicked");
        let wait = turn.as_mut().and_then(|turn| turn());
        let due_ns = wait.map_or(i64::MAX, |wait| now_ns + wait.as_nanos() as i64);
        self.due_ns.store(due_ns, Ordering::Relaxed);
    }
}

impl Debug for Paced {
    fn fmt(&self, out: &mut Formatter<'_>) -> fmt::Result {
        write!(out, "due at {:?}", self.due_ns)
    }
}

impl Pacer for Handle {
    fn wake(&self) {
        self.0.woken.store(true, Ordering::Relaxed);
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        *self.0.turn.lock().expect("nobody panicked") = None;
        self.0.due_ns.store(i64::MAX, Ordering::Relaxed);
    }
}

impl Work for AllPaced {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        async move { work() }.boxed()
    }

    fn worker(&self, _name: &str, _task: BoxFuture<'static, ()>) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn paced(&self, _name: &str, turn: Turn) -> io::Result<Box<dyn Pacer>> {
        let (turn, due_ns, woken) =
            (Mutex::new(Some(turn)), AtomicI64::new(0), AtomicBool::new(false));
        let paced = Arc::new(Paced { turn, due_ns, woken });
        self.0.lock().expect("nobody panicked").push(paced.clone());
        Ok(Box::new(Handle(paced)))
    }

    fn apart(&self, _name: &str) -> io::Result<Apart> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl Clock for Time {
    fn raw_ns(&self) -> i64 {
        self.mono_ns()
    }

    fn mono_ns(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }

    fn boottime_ns(&self) -> i64 {
        self.mono_ns()
    }

    fn wall(&self) -> SystemTime {
        SystemTime::UNIX_EPOCH
    }

    fn boot_id(&self) -> String {
        String::new()
    }
}
