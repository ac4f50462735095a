//! The console and the standard streams.

use std::fs::File;
use std::io::{self, IsTerminal};
pub use std::os::windows::io::AsHandle as AsStream;
use std::os::windows::io::{AsRawHandle, RawHandle};
use std::time::{Duration, Instant};

use windows_sys::Win32::Foundation::WAIT_OBJECT_0;
use windows_sys::Win32::System::Console::{
    ENABLE_VIRTUAL_TERMINAL_PROCESSING, GetConsoleMode, GetConsoleProcessList, INPUT_RECORD,
    KEY_EVENT, PeekConsoleInputW, ReadConsoleInputW, SetConsoleMode,
};
use windows_sys::Win32::System::Threading::WaitForSingleObject;

use super::check;

pub(super) fn enable_escape_sequences() {
    for stream in [io::stdout().as_raw_handle(), io::stderr().as_raw_handle()] {
        if let Some(mode) = console_mode(stream) {
            // SAFETY: the handle is a console's.
            unsafe { SetConsoleMode(stream, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING) };
        }
    }
}

fn console_mode(stream: RawHandle) -> Option<u32> {
    let mut mode = 0;
    // SAFETY: `mode` is valid for writing. The call fails for any handle but a console's.
    check(unsafe { GetConsoleMode(stream, &raw mut mode) }).ok().map(|()| mode)
}

/// Whether standard input is a console. Windows has no background jobs.
pub fn is_in_foreground() -> bool {
    console_mode(io::stdin().as_raw_handle()).is_some()
}

/// Whether no other process, such as a shell, shares the console. Then its window closes when this
/// process ends.
pub fn has_own_window() -> bool {
    let mut ids = [0; 2];
    // SAFETY: `ids` has the stated length.
    is_in_foreground() && unsafe { GetConsoleProcessList(ids.as_mut_ptr(), 2) } == 1
}

/// Whether the console takes escape sequences.
pub fn can_move_cursor() -> bool {
    let mode = console_mode(io::stdout().as_raw_handle());
    mode.is_some_and(|mode| mode & ENABLE_VIRTUAL_TERMINAL_PROCESSING != 0)
}

/// No shell could continue the job, so it is not stopped.
pub fn suspend_job() {}

/// Standard output without the standard library's buffer. A console needs that library's conversion
/// to UTF-16.
pub fn unbuffered_stdout() -> Option<File> {
    let out = io::stdout();
    if out.is_terminal() {
        return None;
    }
    out.as_handle().try_clone_to_owned().ok().map(File::from)
}

/// Windows can't poll an anonymous pipe, so every stream counts as ready.
pub fn wait_until_writable(_stream: &impl AsStream, _timeout_secs: u16) -> bool {
    true
}

/// Waits for a key press, and leaves it unread. False: the time ran out.
pub fn wait_for_input(timeout_secs: u16) -> bool {
    let deadline = Instant::now() + Duration::from_secs(timeout_secs.into());
    let input = io::stdin().as_raw_handle();
    let mut event = INPUT_RECORD::default();
    let mut count = 0;

    loop {
        let left_ms = deadline.saturating_duration_since(Instant::now()).as_millis() as u32;
        // SAFETY: `event` and `count` are valid for writing, and the event's type says which field
        // of its union is set.
        unsafe {
            if WaitForSingleObject(input, left_ms) != WAIT_OBJECT_0
                || PeekConsoleInputW(input, &raw mut event, 1, &raw mut count) == 0
            {
                return false;
            }
            if u32::from(event.EventType) == KEY_EVENT && event.Event.KeyEvent.bKeyDown != 0 {
                return true;
            }
            // A change of focus, or the release of the key that started this program.
            ReadConsoleInputW(input, &raw mut event, count, &raw mut count);
        }
    }
}
