//! A stream to PulseAudio or PipeWire, in the PulseAudio protocol.
//!
//! ALSA's `pulse` plugin and cpal reach the same servers, but neither can keep a stream on its
//! sink, and neither passes on the server's own measurements. The plugin's delay is a smoothed
//! estimate that starts milliseconds off. cpal's is one callback old, and its buffer settings drive
//! PulseAudio's sink down to 0.5 ms of latency.

mod connection;
mod feeder;
mod origin;
mod route;

use std::ffi::CString;
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use jam_world::Clock;
use pulseaudio::protocol::{ProtocolError, PulseError};

use super::AudioError;
use super::pulse::Wanted;
use super::ring::{RingWriter, ring};
use connection::Connection;
use feeder::{Feeder, RATE};
use route::Route;

/// Plays from a ring, and stamps the frames with the raw clock. Stops when dropped.
pub(super) struct ServerStream {
    socket: UnixStream,
    has_ended: Arc<AtomicBool>,
}

impl ServerStream {
    /// Starts a stream if the output leads to a sound server on this machine. `None` leaves the
    /// output to cpal.
    pub fn start(
        machine: Arc<dyn Clock>,
        wanted: &Wanted<'_>,
        gain: f32,
    ) -> Result<Option<(Self, RingWriter)>, AudioError> {
        let Some(route) = Route::of(wanted) else { return Ok(None) };
        let failed = |error| explain(error, wanted.name, route.sink.as_deref());
        let connection = match Connection::open(&route.socket) {
            Ok(connection) => connection,
            // libpulse knows more ways to find a server and to authenticate.
            Err(error) if route.has_plugin => {
                tracing::debug!(%error, "can't reach the sound server directly");
                return Ok(None);
            }
            Err(error) => return Err(failed(error)),
        };

        let socket = connection.socket().map_err(|error| failed(error.into()))?;
        let sink = route.sink.as_deref().map(CString::new).transpose();
        let sink = sink.map_err(|_| failed(ProtocolError::ServerError(PulseError::NoEntity)))?;
        let (writer, reader) = ring(RATE, gain);
        let mut feeder = Feeder::start(machine, connection, sink, reader).map_err(failed)?;

        let stream = Self { socket, has_ended: Arc::default() };
        let has_ended = stream.has_ended.clone();
        let feed = move || {
            let result = feeder.run();
            tracing::debug!(?result, "the stream to the sound server has ended");
            has_ended.store(true, Ordering::Relaxed);
        };
        // The thread inherits the caller's priority.
        let thread = std::thread::Builder::new().name("jam-device".to_owned());
        thread.spawn(feed).map_err(AudioError::Thread)?;
        Ok(Some((stream, writer)))
    }

    pub fn rate(&self) -> u32 {
        RATE
    }

    /// Why the stream is gone.
    pub fn lost(&self) -> Option<&'static str> {
        self.has_ended.load(Ordering::Relaxed).then_some("the device was disconnected")
    }
}

impl Drop for ServerStream {
    fn drop(&mut self) {
        // This ends the thread and the stream, even if the server hangs. It fails only if the
        // connection is gone already.
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

/// Converts an error from the server into one for the user.
fn explain(error: ProtocolError, device: &str, sink: Option<&str>) -> AudioError {
    match error {
        ProtocolError::ServerError(PulseError::NoEntity) => {
            sink.map_or(AudioError::NoDevice, |sink| AudioError::UnknownDevice(sink.to_owned()))
        }
        error => AudioError::Open {
            device: device.to_owned(),
            source: cpal::Error::with_message(cpal::ErrorKind::BackendError, error.to_string()),
        },
    }
}
