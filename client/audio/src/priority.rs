//! Asking for a machine's attention in time, however busy it is.
//!
//! A nice value alone does not do on Linux desktops and servers that group threads by session
//! (`sched_autogroup`): it counts within the group only, and a build in another terminal then keeps a
//! player waiting for more than a second. Real-time threads are not in any group.

/// Raises the priority of the calling thread as far as the system allows: the lowest of the
/// real-time ones, since all that is needed is to go before what is not. A few system calls and no
/// more, so that a device's own thread may do it in its first callback.
///
/// # Errors
/// If neither is allowed, which is usual for people who are not in a group for sound.
pub fn raise() -> rustix::io::Result<()> {
    jam_world::system::raise_thread_priority()
}

/// Runs `work` on a thread with raised priority, which the threads that it starts inherit.
pub(super) fn run_raised<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let raised = || {
        raise_or_tell();
        work()
    };
    let done = std::thread::scope(|scope| scope.spawn(raised).join());
    done.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// As [`raise`]; says so where the system does not allow it.
pub fn raise_or_tell() {
    if let Err(error) = raise() {
        tracing::debug!("could not raise the audio thread's priority: {error}");
    }
}
