//! Windows 10 and later. `scripts/cross windows` runs this under Wine, which is more lenient about
//! syncs, locks and access rights. `docs/internals/releases.md` lists the documentation that those
//! parts follow.
#![allow(unsafe_code, reason = "the standard library has none of these calls")]

mod clocks;
mod files;
mod locks;
mod paths;
mod private;
mod process;
mod terminal;

use std::io;

pub use clocks::*;
pub use files::*;
pub use locks::*;
pub use paths::*;
pub use private::*;
pub use process::*;
pub use terminal::*;

/// cpal's name for the default audio backend.
pub const AUDIO_HOST: &str = "wasapi";

// The stack protector of the bundled libopus needs this with MinGW. The full name picks the archive
// over the DLL.
#[cfg(target_env = "gnu")]
#[link(name = "libssp.a", modifiers = "+verbatim")]
#[link(name = "advapi32")]
unsafe extern "C" {}

/// For calls that return zero on failure.
fn check(result: windows_sys::core::BOOL) -> io::Result<()> {
    if result == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

fn has_code(error: &io::Error, codes: &[u32]) -> bool {
    error.raw_os_error().is_some_and(|code| codes.contains(&code.cast_unsigned()))
}
