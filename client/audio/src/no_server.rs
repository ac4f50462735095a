//! Replaces `server.rs` on systems without PulseAudio and PipeWire.

use std::sync::Arc;

use jam_world::Clock;

use super::AudioError;
use super::pulse::Wanted;
use super::ring::RingWriter;

pub(super) enum ServerStream {}

impl ServerStream {
    pub fn start(
        _machine: Arc<dyn Clock>,
        _wanted: &Wanted<'_>,
        _gain: f32,
    ) -> Result<Option<(Self, RingWriter)>, AudioError> {
        Ok(None)
    }

    pub fn rate(&self) -> u32 {
        match *self {}
    }

    pub fn lost(&self) -> Option<&'static str> {
        match *self {}
    }
}
