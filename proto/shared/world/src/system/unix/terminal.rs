//! The terminal and the standard streams.

use std::fs::File;
use std::io;
pub use std::os::fd::AsFd as AsStream;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::process::{Signal, getpgrp, kill_current_process_group};

/// Whether the terminal is this process's, and not that of a shell that runs it in the background.
pub fn is_in_foreground() -> bool {
    rustix::termios::tcgetpgrp(io::stdin()).is_ok_and(|group| group == getpgrp())
}

/// Whether the system opened a window for this process alone, and closes it when the process ends.
pub fn has_own_window() -> bool {
    false
}

/// Whether the terminal supports cursor positioning.
pub fn can_move_cursor() -> bool {
    std::env::var("TERM").is_ok_and(|name| !["", "dumb"].contains(&&*name))
}

/// Stops this job as Ctrl-Z does, unless no shell could continue it.
pub fn suspend_job() {
    // If the signal can't be sent, the job keeps running.
    let _ = kill_current_process_group(Signal::TSTP);
}

/// Standard output without the standard library's buffer, where that is possible.
pub fn unbuffered_stdout() -> Option<File> {
    io::stdout().as_fd().try_clone_to_owned().ok().map(File::from)
}

/// Waits until a line can be written. False: the time ran out. A stream that can't be polled counts
/// as ready.
pub fn wait_until_writable(stream: &impl AsStream, timeout_secs: u16) -> bool {
    wait_for(stream, PollFlags::OUT, timeout_secs)
}

/// Waits for input at the terminal. False: the time ran out.
pub fn wait_for_input(timeout_secs: u16) -> bool {
    wait_for(&io::stdin(), PollFlags::IN, timeout_secs)
}

fn wait_for(stream: &impl AsStream, event: PollFlags, timeout_secs: u16) -> bool {
    let timeout = Timespec { tv_sec: timeout_secs.into(), tv_nsec: 0 };
    !matches!(poll(&mut [PollFd::new(stream, event)], Some(&timeout)), Ok(0))
}
