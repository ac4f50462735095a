//! A network share on which folders can hang or be slow, and files can fail.
//!
//! A read that hangs needs a real thread. So that no result depends on that thread's speed, the
//! test's own thread waits until every other one has ended or hangs.

use std::io;
use std::mem;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_world::{Apart, Pacer, Turn, Work};
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::sleep;

use crate::machine::Inline;

/// How long work takes that reads from a slow folder.
const SLOW_READ: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub struct Share {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// Everything in and below it hangs.
    hung_folder: Option<PathBuf>,
    slow_folder: Option<PathBuf>,
    /// Whether the work that is running has read from the slow folder.
    is_work_slow: bool,
    unreadable_file: Option<PathBuf>,
    threads: usize,
    hung_threads: usize,
}

impl Share {
    pub fn hang(&self, folder: PathBuf) {
        self.state().hung_folder = Some(folder);
    }

    pub fn resume(&self) {
        let mut state = self.state();
        state.hung_folder = None;
        self.changed.notify_all();
        drop(self.changed.wait_while(state, |state| state.threads > 0));
    }

    pub fn slow_down(&self, folder: PathBuf) {
        self.state().slow_folder = Some(folder);
    }

    pub fn set_unreadable(&self, file: Option<PathBuf>) {
        self.state().unreadable_file = file;
    }

    pub fn is_unreadable(&self, path: &Path) -> bool {
        self.state().unreadable_file.as_deref() == Some(path)
    }

    pub fn wait_while_hung(&self, path: &Path) {
        let hangs =
            |state: &mut State| state.hung_folder.as_ref().is_some_and(|top| path.starts_with(top));
        let mut state = self.state();
        if state.slow_folder.as_ref().is_some_and(|top| path.starts_with(top)) {
            state.is_work_slow = true;
        }
        if hangs(&mut state) {
            state.hung_threads += 1;
            self.changed.notify_all();
            self.changed.wait_while(state, hangs).expect("no panic").hung_threads -= 1;
        }
    }

    /// The threads of the node that reads this share.
    pub fn threads(self: &Arc<Self>) -> Arc<dyn Work> {
        Arc::new(Threads(self.clone()))
    }

    /// Returns when the work has ended or hangs. The receiver closes when it has ended.
    fn run(self: Arc<Self>, work: Box<dyn FnOnce() + Send>) -> oneshot::Receiver<()> {
        let (running, ended) = oneshot::channel();
        let runtime = Handle::current();
        let share = self.clone();
        self.state().threads += 1;
        thread::spawn(move || {
            // Outside the runtime, the clock would be the real one.
            let _runtime = runtime.enter();
            work();
            drop(running);
            share.state().threads -= 1;
            share.changed.notify_all();
        });

        drop(self.changed.wait_while(self.state(), |state| state.threads > state.hung_threads));
        ended
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic")
    }
}

#[derive(Debug)]
struct Threads(Arc<Share>);

impl Work for Threads {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let share = self.0.clone();
        let task = tokio::spawn(async move {
            let ended = share.clone().run(work);
            let is_slow = mem::take(&mut share.state().is_work_slow);
            if is_slow {
                sleep(SLOW_READ).await;
            }
            ended.await
        });
        task.map(drop).boxed()
    }

    fn may_wait(&self) -> bool {
        Inline.may_wait()
    }

    fn worker(&self, name: &str, task: BoxFuture<'static, ()>) -> io::Result<()> {
        Inline.worker(name, task)
    }

    fn paced(&self, name: &str, turn: Turn) -> io::Result<Box<dyn Pacer>> {
        Inline.paced(name, turn)
    }

    fn apart(&self, name: &str) -> io::Result<Apart> {
        Inline.apart(name)
    }
}
