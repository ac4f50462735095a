//! How a process starts, is scheduled and is told to stop.

use std::os::windows::process::CommandExt;
use std::process::{Command, ExitCode};
use std::sync::{OnceLock, mpsc};
use std::task::{Context, Poll};
use std::{io, thread};

use futures_util::stream::{self, BoxStream, StreamExt};
use rustix::io::Errno;
use tokio::signal::windows::{ctrl_break, ctrl_c, ctrl_close, ctrl_shutdown};
use tokio::sync::Notify;
use windows_sys::Win32::System::Power::{
    ES_CONTINUOUS, ES_SYSTEM_REQUIRED, SetThreadExecutionState,
};
use windows_sys::Win32::System::SystemInformation::{ComputerNameDnsHostname, GetComputerNameExW};
use windows_sys::Win32::System::Threading::{
    CREATE_NO_WINDOW, GetCurrentThread, SetThreadPriority, THREAD_PRIORITY_LOWEST,
    THREAD_PRIORITY_TIME_CRITICAL,
};

use super::check;

/// As on Linux and macOS. Windows gives the first thread 1 or 2 MiB.
const MAIN_STACK_BYTES: usize = 8 << 20;

/// Set once the process listens for terminations.
static TERMINATED: OnceLock<Notify> = OnceLock::new();

#[link(name = "winmm")]
unsafe extern "system" {
    safe fn timeBeginPeriod(period_ms: u32) -> u32;
}

/// Runs a program's `main` with a large stack, timers of 1 ms instead of 16, and a console that
/// takes escape sequences.
pub fn run_main(main: fn() -> ExitCode) -> ExitCode {
    timeBeginPeriod(1);
    super::terminal::enable_escape_sequences();
    match thread::Builder::new().name("main".into()).stack_size(MAIN_STACK_BYTES).spawn(main) {
        Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
        // Without a new thread, the program runs on the default stack.
        Err(_) => main(),
    }
}

/// Console control events of one kind.
pub struct Signal(BoxStream<'static, ()>);

impl Signal {
    /// Waits for the next one. Cancel safe.
    pub async fn recv(&mut self) -> Option<()> {
        self.0.next().await
    }

    /// Polls for the next one.
    pub fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Option<()>> {
        self.0.poll_next_unpin(context)
    }
}

/// Listens for Ctrl-C.
pub fn interrupts() -> io::Result<Signal> {
    let mut events = ctrl_c()?;
    Ok(Signal(stream::poll_fn(move |context| events.poll_recv(context)).boxed()))
}

/// Listens for Ctrl-Break, the closing of the window and a shutdown. The last two leave the process
/// about five seconds.
pub fn terminations() -> io::Result<Signal> {
    let mut breaks = ctrl_break()?;
    let mut closes = ctrl_close()?;
    let mut shutdowns = ctrl_shutdown()?;

    let events = stream::select_all([
        stream::poll_fn(move |context| breaks.poll_recv(context)).boxed(),
        stream::poll_fn(move |context| closes.poll_recv(context)).boxed(),
        stream::poll_fn(move |context| shutdowns.poll_recv(context)).boxed(),
        stream::once(TERMINATED.get_or_init(Notify::new).notified()).boxed(),
    ]);
    Ok(Signal(events.boxed()))
}

/// Windows has no SIGHUP.
pub fn hangups() -> io::Result<Option<Signal>> {
    Ok(None)
}

/// Listens for interrupts and terminations.
pub fn end_signals() -> io::Result<Vec<Signal>> {
    Ok(vec![interrupts()?, terminations()?])
}

/// Signals [`terminations`], or ends this process if it has never listened for them.
pub fn terminate_self() {
    const EXIT_FAILURE: i32 = 1;

    match TERMINATED.get() {
        Some(listener) => listener.notify_one(),
        None => std::process::exit(EXIT_FAILURE),
    }
}

/// Keeps a child off this console, so that it outlasts Ctrl-C and the closing of the window, and
/// has time to stop.
pub fn detach(child: &mut Command) -> &mut Command {
    child.creation_flags(CREATE_NO_WINDOW)
}

/// Windows has no practical limit on handles.
pub fn open_files_limit() -> Option<u64> {
    None
}

/// There is no limit to raise.
pub fn raise_open_files_limit() {}

/// The table of handles grows on demand.
pub fn reserve_open_files(_count: u64) {}

/// The machine's name.
pub fn host_name() -> Option<String> {
    let mut name = [0; 256];
    let buffer = name.as_mut_ptr();
    let mut length = name.len() as u32;
    // SAFETY: `buffer` has room for `length` units.
    check(unsafe { GetComputerNameExW(ComputerNameDnsHostname, buffer, &raw mut length) }).ok()?;
    String::from_utf16(&name[..length as usize]).ok()
}

/// Lowers the calling thread's priority for the rest of its life, if the system allows it.
pub fn lower_thread_priority() {
    // If this fails, the thread keeps its priority.
    let _ = set_thread_priority(THREAD_PRIORITY_LOWEST);
}

/// Gives the calling thread the highest priority that needs no privilege.
///
/// # Errors
/// The system refuses.
pub fn raise_thread_priority() -> rustix::io::Result<()> {
    set_thread_priority(THREAD_PRIORITY_TIME_CRITICAL)
        .map_err(|error| Errno::from_io_error(&error).unwrap_or(Errno::ACCESS))
}

fn set_thread_priority(priority: i32) -> io::Result<()> {
    // SAFETY: the handle of the current thread is always valid.
    check(unsafe { SetThreadPriority(GetCurrentThread(), priority) })
}

/// Keeps the machine from idle sleep until this is dropped.
#[derive(Debug)]
pub struct Awake {
    _release: mpsc::Sender<()>,
}

impl Awake {
    /// Does nothing if the system refuses.
    pub fn keep() -> Self {
        let (release, released) = mpsc::channel();
        // The request belongs to a thread, and ends with it. If no thread starts, the machine may
        // sleep.
        let _ = thread::Builder::new().name("jam-awake".into()).spawn(move || {
            // SAFETY: the call takes no pointers.
            unsafe { SetThreadExecutionState(ES_CONTINUOUS | ES_SYSTEM_REQUIRED) };
            released.recv()
        });
        Self { _release: release }
    }
}
