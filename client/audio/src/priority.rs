//! Raises the priority of audio threads, so that they run on time on a busy machine.
//!
//! A nice value is not enough on Linux desktops and servers that group threads by session
//! (`sched_autogroup`). It counts only within the group, so a build in another terminal can keep a
//! player waiting for more than a second. Real-time threads are not in any group.

/// Raises the priority of the calling thread as far as the system allows, up to the lowest
/// real-time priority, which is enough to run before ordinary threads. It makes only a few system
/// calls, so a device's thread may call it in its first callback.
///
/// # Errors
/// If neither real-time priority nor a lower nice value is allowed, which is usual for users
/// outside an audio group.
pub fn raise() -> rustix::io::Result<()> {
    jam_world::system::raise_thread_priority()
}

/// Runs `work` on a thread with raised priority, which the threads that it starts inherit.
pub(super) fn run_raised<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let raised = || {
        raise_or_log();
        work()
    };
    let done = std::thread::scope(|scope| scope.spawn(raised).join());
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Calls [`raise`], and logs it if the system refuses.
pub fn raise_or_log() {
    if let Err(error) = raise() {
        tracing::debug!("could not raise the audio thread's priority: {error}");
    }
}
