//! Threads for blocking and long-running work.

use std::fmt::Debug;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

/// Real threads, or a simulation of them.
pub trait Work: Debug + Send + Sync {
    /// Runs `work`. The future is ready once it has finished or panicked.
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()>;

    /// As [`Work::blocking`], at low priority: for long computations.
    fn heavy(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.blocking(work)
    }

    /// As [`Work::heavy`], for work that a person waits for. Real threads run it at normal
    /// priority.
    fn awaited(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.heavy(work)
    }

    /// Whether blocking work may wait for other tasks. It may not if everything runs on one thread.
    fn may_wait(&self) -> bool {
        true
    }

    /// Runs `task` on its own thread, where it may block and can use tokio's timers and network.
    ///
    /// # Errors
    /// If there is no thread.
    fn worker(&self, name: &str, task: BoxFuture<'static, ()>) -> io::Result<()>;

    /// Calls `turn` repeatedly on its own thread, the first time at once, until it returns `None`
    /// or panics.
    ///
    /// # Errors
    /// If there is no thread.
    fn paced(&self, name: &str, turn: Turn) -> io::Result<Box<dyn Pacer>>;

    /// Starts a dedicated runtime with tokio's timers and network, which other tasks can't delay.
    ///
    /// # Errors
    /// If there is no thread.
    fn apart(&self, name: &str) -> io::Result<Apart>;
}

/// A dedicated runtime for tasks that nothing else may delay. They end when this is dropped.
#[derive(Debug)]
pub struct Apart {
    handle: Handle,
    /// Dropping this ends the runtime's thread, if it has its own.
    _ends: Option<oneshot::Sender<()>>,
}

impl Apart {
    /// Uses the caller's runtime instead of a dedicated one.
    pub fn here() -> Self {
        Self { handle: Handle::current(), _ends: None }
    }

    /// The handle for spawning tasks.
    pub fn handle(&self) -> &Handle {
        &self.handle
    }
}

/// A function that is called repeatedly. Each call returns the time until the next one, or `None`
/// to stop.
pub type Turn = Box<dyn FnMut() -> Option<Duration> + Send>;

/// The handle of a running [`Turn`]. Dropping it stops the calls, and waits until a real thread has
/// dropped the function.
pub trait Pacer: Debug + Send + Sync {
    /// Runs the next call now. During a call, this skips the wait that follows it.
    fn wake(&self);
}

/// The operating system's threads. They need a tokio runtime.
#[derive(Debug)]
pub(crate) struct Threads;

impl Work for Threads {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        // The panic hook has reported any panic, and the caller finds no result.
        tokio::task::spawn_blocking(work).map(drop).boxed()
    }

    fn heavy(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let (done, finished) = oneshot::channel::<()>();
        // This needs a new thread, because a thread can't raise its priority again.
        let thread = std::thread::Builder::new().name("jam-heavy".to_owned());
        let started = thread.spawn(move || {
            crate::system::lower_thread_priority();
            work();
            drop(done);
        });

        match started {
            Ok(_) => finished.map(drop).boxed(),
            // The work was dropped, so the caller finds no result.
            Err(_) => futures_util::future::ready(()).boxed(),
        }
    }

    fn awaited(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.blocking(work)
    }

    fn worker(&self, name: &str, task: BoxFuture<'static, ()>) -> io::Result<()> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let thread = std::thread::Builder::new().name(name.to_owned());
        thread.spawn(move || runtime.block_on(task)).map(drop)
    }

    fn apart(&self, name: &str) -> io::Result<Apart> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        let (ends, ended) = oneshot::channel();

        let thread = std::thread::Builder::new().name(name.to_owned());
        thread.spawn(move || {
            // The sender is only ever dropped, so the error is the signal to end.
            let _ = runtime.block_on(ended);
        })?;
        Ok(Apart { handle, _ends: Some(ends) })
    }

    fn paced(&self, name: &str, mut turn: Turn) -> io::Result<Box<dyn Pacer>> {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = stop.clone();
        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            while !stopped.load(Ordering::Acquire) {
                let Some(wait) = turn() else { return };
                std::thread::park_timeout(wait);
            }
        })?;
        Ok(Box::new(PacedThread { stop, thread: Some(thread) }))
    }
}

#[derive(Debug)]
struct PacedThread {
    stop: Arc<AtomicBool>,
    /// This is `None` only during the drop.
    thread: Option<JoinHandle<()>>,
}

impl Pacer for PacedThread {
    fn wake(&self) {
        if let Some(thread) = &self.thread {
            thread.thread().unpark();
        }
    }
}

impl Drop for PacedThread {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Release);
        self.wake();
        if let Some(thread) = self.thread.take() {
            // A panic was reported by its hook.
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[tokio::test]
    async fn a_dedicated_runtime_runs_while_the_main_one_is_blocked() {
        let apart = Threads.apart("apart").expect("a thread");
        let (sender, receiver) = mpsc::channel();
        let running = apart.handle().spawn(async move {
            tokio::time::sleep(Duration::from_millis(1)).await;
            // The test fails by itself if the receiver is gone.
            let _ = sender.send(());
            std::future::pending::<()>().await;
        });
        // This blocks the only thread of the test's own runtime.
        receiver.recv().expect("it went on");
        drop(apart);
        assert!(running.await.expect_err("it ended").is_cancelled());
    }

    #[test]
    fn turns_are_taken_when_they_are_woken_and_end_with_the_pacer() {
        let (sender, receiver) = mpsc::channel();
        let turn = move || sender.send(()).ok().map(|()| Duration::from_secs(3600));
        let pacer = Threads.paced("turns", Box::new(turn)).expect("a thread");
        for _ in 0..3 {
            receiver.recv().expect("a turn");
            pacer.wake();
        }
        receiver.recv().expect("a turn");
        drop(pacer);
        assert!(receiver.recv().is_err(), "what took the turns is gone, and none came after");
    }
}
