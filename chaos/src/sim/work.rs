//! Replaces the threads of a simulated process with tasks on the process's own runtime.

use std::io;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_world::{Apart, Pacer, Turn};
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use super::disk::{Disk, Incarnation};
use super::time::STEP;

/// Runs the background work of one incarnation. Blocking work first waits for the disk's latency,
/// and then runs without interruption.
#[derive(Debug)]
pub(super) struct InlineWork {
    pub(super) disk: Arc<Disk>,
    pub(super) incarnation: Incarnation,
}

impl jam_world::Work for InlineWork {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let disk = self.disk.clone();
        // As on a thread, the work is done even if the caller stops waiting for it.
        let task = tokio::spawn(async move {
            disk.pace().await;
            work();
        });
        task.map(drop).boxed()
    }

    fn may_wait(&self) -> bool {
        false
    }

    fn worker(&self, _name: &str, task: BoxFuture<'static, ()>) -> io::Result<()> {
        self.disk.check_alive(self.incarnation)?;
        tokio::spawn(task);
        Ok(())
    }

    fn apart(&self, _name: &str) -> io::Result<Apart> {
        self.disk.check_alive(self.incarnation)?;
        Ok(Apart::here())
    }

    fn paced(&self, _name: &str, mut turn: Turn) -> io::Result<Box<dyn Pacer>> {
        self.disk.check_alive(self.incarnation)?;
        let disk = self.disk.clone();
        let incarnation = self.incarnation;
        let woken = Arc::new(Notify::new());
        let wake = woken.clone();

        let task = tokio::spawn(async move {
            while disk.is_running(incarnation) {
                let Some(wait) = turn() else { return };
                // No time passes within a step, so a shorter wait would never end. A timeout and a
                // wake-up both lead to the next turn.
                let _ = timeout(wait.max(STEP), woken.notified()).await;
            }
        });
        Ok(Box::new(PacedTask { wake, task }))
    }
}

/// The handle of a task that calls a function repeatedly. Dropping it ends the task.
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
        // There is only one thread, so this never interrupts a turn.
        self.task.abort();
    }
}
