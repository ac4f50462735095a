//! A simulated process, which is a tokio runtime with a paused clock that runs only when stepped.

use std::future::Future;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::runtime::{Builder, Runtime};
use tokio::task::{JoinHandle, LocalSet};

use super::time::STEP;

/// A running process. Dropping it kills it, and drops all its tasks.
pub(super) struct Process {
    runtime: Runtime,
    tasks: LocalSet,
    /// `None` once the main task has finished.
    main: Option<JoinHandle<()>>,
}

impl Process {
    /// Creates a process. None of its code runs before the first step.
    ///
    /// # Errors
    /// If no tokio runtime can be created.
    pub(super) fn start(main: impl Future<Output = ()> + 'static) -> std::io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build()?;
        let tasks = LocalSet::new();
        let main = tasks.spawn_local(main);
        Ok(Self { runtime, tasks, main: Some(main) })
    }

    /// Runs the process for one [`STEP`] of its own time. A panic of its main task is propagated.
    pub(super) fn step(&mut self) {
        self.runtime.block_on(self.tasks.run_until(async { tokio::time::sleep(STEP).await }));

        if self.main.as_ref().is_some_and(JoinHandle::is_finished)
            && let Some(Err(join_error)) = self.main.take().and_then(FutureExt::now_or_never)
        {
            std::panic::resume_unwind(join_error.into_panic());
        }
    }

    /// Advances tokio's clock by the time for which the process was stopped. All timers of that
    /// period are then due at once.
    pub(super) fn advance_clock(&mut self, by: Duration) {
        // tokio rounds timers up to whole milliseconds. After advancing by a fraction, every step
        // would take two of them.
        let by = Duration::from_millis(by.as_millis() as u64);

        self.runtime.block_on(async {
            // The first poll advances the clock, so the rest of the future is dropped. Waiting for
            // it to yield would let time run on to the next timer.
            let _ = tokio::time::advance(by).now_or_never();
        });
    }

    /// Whether the main task has not finished yet.
    pub(super) fn is_running(&self) -> bool {
        self.main.is_some()
    }
}
