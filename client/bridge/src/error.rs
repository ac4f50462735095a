//! Why a bridge did not start, or refused a change.

use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;

/// Why a bridge did not start, or refused a change.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A setting or change is out of range, or does not suit the device.
    #[error("{0}")]
    Invalid(String),
    /// No device has this name or id.
    #[error("no device is called {0:?}; list the devices to see their names")]
    UnknownDevice(String),
    /// The devices with these ids have the same name.
    #[error("several devices have that name; use one of these ids: {}", .0.join(", "))]
    AmbiguousDevice(Vec<String>),
    /// A port is taken, or the address is not this machine's.
    #[error("can't listen on {0}; stop the program that uses it, or choose another port")]
    Listen(SocketAddr, #[source] io::Error),
    /// Another bridge holds this state file.
    #[error("another bridge is using {0}; stop it, or give this one its own --bridge-state")]
    AlreadyRunning(PathBuf),
    /// The state file can't be read or written.
    #[error("can't use the bridge's settings in {0}; repair or delete the file")]
    State(PathBuf, #[source] io::Error),
    /// The pipe can't be created, or is another kind of file.
    #[error("can't use {0} as a pipe; name a FIFO, or a new file in a writable folder")]
    Pipe(PathBuf, #[source] io::Error),
    /// The system refused a thread or socket.
    #[error("can't start the bridge")]
    System(#[from] io::Error),
}
