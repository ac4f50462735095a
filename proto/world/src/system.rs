//! What differs between operating systems: clocks, priorities, signals and files.
//!
//! Each system has one module with the same items. A port to another system adds a module here.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(target_os = "macos")]
mod macos;

#[cfg(target_os = "linux")]
pub use linux::*;
#[cfg(target_os = "macos")]
pub use macos::*;

#[cfg(not(any(target_os = "linux", target_os = "macos")))]
compile_error!("Jam's programs build on Linux and macOS; on other systems, use the web page");
