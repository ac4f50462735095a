//! Runs the disk work of a backup on a thread of its own.

use std::io;

use jam_listener::error::Failure;
use tokio::sync::oneshot;

/// The work begins at once. Unlike a blocking task, the thread does not delay the exit.
pub(super) fn on_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> impl Future<Output = Result<T, Failure>> {
    let (sender, done) = oneshot::channel();
    let thread = std::thread::Builder::new().name("jam-backup".into());
    // Sending fails only if nobody waits for the result any more.
    let spawned = thread.spawn(move || drop(sender.send(work())));
    async move {
        spawned.map_err(cannot_run)?;
        done.await.map_err(|error| cannot_run(io::Error::other(error)))?
    }
}

pub(super) fn cannot_run(error: io::Error) -> Failure {
    Failure::local("can't run the backup", error)
}
