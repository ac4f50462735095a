//! Passes a room's sound on to network speakers: Snapcast clients, an HTTP stream, UPnP renderers,
//! Chromecast devices and a pipe.
//!
//! This crate knows nothing of nodes. Its caller runs a player [`Config::buffer`] ahead of the
//! room, and gives the player's output to the [`Input`]. The sound is encoded once for each codec
//! in use. Every device reads it at its own pace, and one that falls behind is disconnected, so no
//! device waits for another.
//!
//! The bridge runs on threads of its own, and needs no runtime of the caller's.

mod access;
mod audio;
mod cast;
mod config;
mod device;
mod error;
pub mod fuzz;
mod input;
#[cfg(unix)]
mod pipe;
mod protocol;
mod registry;
mod renderer;
mod snapcast;
mod state;
mod stream;
#[cfg(test)]
mod tests;
mod upnp;

use std::net::SocketAddr;
use std::sync::Arc;

use tokio::sync::watch;

pub use config::{Config, Format, Length, SnapcastCodec};
pub use device::{Change, Device, Kind, Problem, State, Status};
pub use error::Error;
pub use input::Input;
use protocol::{Context, Threads};

/// A running bridge. Share it in an `Arc`. Dropping it closes every connection.
pub struct Bridge {
    context: Arc<Context>,
    threads: Threads,
}

impl Bridge {
    /// Reads the state file, binds the ports, and starts the protocols that `config` names. Blocks
    /// briefly.
    ///
    /// # Errors
    /// If a setting is invalid, a port is taken, or the state file or the pipe is unusable.
    pub fn start(config: Config) -> Result<(Self, Input), Error> {
        let context = Arc::new(Context::new(config)?);

        let mut threads = Threads::new(context.clone());
        threads.start::<snapcast::Snapcast>()?;
        threads.start::<stream::Stream>()?;
        #[cfg(unix)]
        threads.start::<pipe::Pipe>()?;
        threads.start::<upnp::Upnp>()?;
        threads.start::<cast::Cast>()?;

        let input = Input::new(
            context.audio.clone(),
            context.public_audio.clone(),
            context.clock.offset_ns,
        );
        Ok((Self { context, threads }, input))
    }

    /// The devices, and how many receive sound.
    pub fn status(&self) -> watch::Receiver<Status> {
        self.context.registry.status()
    }

    /// Changes the device with this id or name, in any letter case, and returns it. The change is
    /// on disk on return, so this blocks briefly. The device follows soon after, or when it is next
    /// online.
    ///
    /// # Errors
    /// If no device or several match, the change does not suit the device, or it can't be saved.
    /// Nothing changes then.
    pub fn change(&self, device: &str, change: Change) -> Result<Device, Error> {
        self.context.registry.change(device, change)
    }

    /// Starts the renderers that are on in Jam, but were stopped or switched off at the device. One
    /// that plays another source is left alone. Blocks briefly.
    ///
    /// Repeat the call while an alarm rings, for renderers that come online late. Each is started
    /// only once for the same `due_unix`, so that its stop button works.
    pub fn wake(&self, due_unix: i64) {
        self.context.registry.wake(due_unix);
    }

    /// The names in [`Config::to`] that have turned no device on yet.
    pub fn awaited(&self) -> Vec<String> {
        self.context.registry.table().awaited.clone()
    }

    /// Sets what players of the MP3 stream show, such as `Artist - Title`.
    pub fn set_title(&self, title: &str) {
        self.context.title.send_replace(device::printable(title, stream::TITLE_CHARS_MAX));
    }

    /// The stream's URL in each available format; none without [`Config::stream`]. They hold the
    /// secret: never log them.
    pub fn stream_urls(&self) -> Vec<(Format, String)> {
        stream::urls(&self.context)
    }

    /// Replaces the secret of this room's stream and disconnects its players. Renderers that are
    /// playing get the new URL.
    ///
    /// # Errors
    /// If the new secret can't be saved. The old one stays valid then.
    pub fn revoke_secret(&self) -> Result<(), Error> {
        self.context.registry.replace_secret()
    }

    /// Where Snapcast clients connect, with [`Config::snapcast`].
    pub fn snapcast_address(&self) -> Option<SocketAddr> {
        let port = *self.context.snapcast_port.get()?;
        Some(SocketAddr::new(access::own_address(&self.context.config), port))
    }

    /// Closes every connection and port, and waits for that. Devices that are on play again after
    /// the next start.
    pub async fn shutdown(&self) {
        self.threads.stop().await;
    }
}
