//! How a process starts and is told to stop, and its limits. Listening for a signal needs a Tokio
//! runtime.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

use rustix::process::{Resource, Rlimit, getpid, getrlimit, kill_process, setrlimit};
pub use tokio::signal::unix::Signal;
use tokio::signal::unix::{SignalKind, signal};

use crate::system::{OPEN_FILES_MAX, is_signal_ignored};

/// Runs a program's `main`, with whatever set-up the system needs.
pub fn run_main(main: fn() -> ExitCode) -> ExitCode {
    main()
}

/// Listens for Ctrl-C.
pub fn interrupts() -> io::Result<Signal> {
    signal(SignalKind::interrupt())
}

/// Listens for the system's requests to stop.
pub fn terminations() -> io::Result<Signal> {
    signal(SignalKind::terminate())
}

/// Listens for SIGHUP, if the system has it.
pub fn hangups() -> io::Result<Option<Signal>> {
    signal(SignalKind::hangup()).map(Some)
}

/// Listens for all three, except those that this process was started to ignore.
pub fn end_signals() -> io::Result<Vec<Signal>> {
    let ends = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
    ends.into_iter().filter(|kind| !is_signal_ignored(kind.as_raw_value())).map(signal).collect()
}

/// Signals [`terminations`], or ends this process if it has never listened for them.
pub fn terminate_self() {
    // A process may always signal itself.
    let _ = kill_process(getpid(), rustix::process::Signal::TERM);
}

/// Keeps the terminal's signals, such as Ctrl-C and Ctrl-Z, from a child.
pub fn detach(child: &mut Command) -> &mut Command {
    child.process_group(0)
}

/// How many files and sockets this process may have open. `None`: there is no limit.
pub fn open_files_limit() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}

/// Raises that limit as far as the system allows.
pub fn raise_open_files_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = maximum.into_iter().chain(OPEN_FILES_MAX).min();
    // If the system refuses, the previous limit stays, and `open_files_limit` reports it.
    let _ = setrlimit(Resource::Nofile, Rlimit { current, maximum });
}

/// Enlarges the kernel's table of open files, by briefly opening a descriptor with a high number.
pub fn reserve_open_files(count: u64) {
    // If this fails, the table grows on demand.
    let _ = rustix::io::fcntl_dupfd_cloexec(io::stderr(), count as i32 - 1);
}
