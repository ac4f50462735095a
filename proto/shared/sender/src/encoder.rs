//! Encodes chunks as Opus.
//!
//! The encoder's look-ahead puts all sound 6.5 ms later in the chunks. That is part of the delay,
//! and the same for every player, so players trim nothing.

use jam_proto::live::chunk::{BYTES_MAX, PACKET_FRAMES, PACKETS};
use jam_proto::wire::v1::LiveChunk;
use opusic_c::{Application, Bitrate, Channels, SampleRate, Signal};

use crate::error::EncodeError;
use crate::sender::Sound;

/// Transparent for most music, and half of what nodes accept.
const BITS_PER_SECOND: u32 = 160_000;

/// The encoder of one stream.
pub struct Encoder {
    opus: opusic_c::Encoder,
    /// The chunk that would continue the last one.
    next: Option<ChunkId>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
struct ChunkId {
    epoch: u64,
    number: i64,
}

impl Encoder {
    /// Creates the encoder for a new stream.
    ///
    /// # Errors
    /// If libopus fails.
    pub fn new() -> Result<Self, EncodeError> {
        let mut encoder =
            opusic_c::Encoder::new(Channels::Stereo, SampleRate::Hz48000, Application::Audio)?;
        encoder.set_bitrate(Bitrate::Value(BITS_PER_SECOND))?;
        encoder.set_signal(Signal::Music)?;
        // Opus would code levels relative to the previous packet. A player that lacks that packet
        // would then play quiet sound several times too loud, which clicks.
        encoder.set_prediction_disabled(true)?;
        Ok(Self { opus: encoder, next: None })
    }

    /// Encodes one chunk, which takes several milliseconds.
    ///
    /// # Errors
    /// If libopus fails.
    pub fn encode(&mut self, sound: &Sound) -> Result<LiveChunk, EncodeError> {
        // After a gap, players start a new decoder. It would play the old sound that is left in the
        // look-ahead as a click.
        let id = ChunkId { epoch: sound.epoch, number: sound.number };
        if self.next != Some(id) {
            self.opus.reset()?;
        }
        self.next = Some(ChunkId { number: id.number + 1, ..id });

        let mut packets = Vec::with_capacity(PACKETS);
        for samples in sound.samples.as_chunks::<{ 2 * PACKET_FRAMES }>().0 {
            // libopus stays within the buffer, so the chunk stays within its limit.
            let mut packet = [0; BYTES_MAX / PACKETS];
            let length = self.opus.encode_float_to_slice(samples, &mut packet)?;
            packets.push(packet[..length].to_vec());
        }

        let title = sound.title.clone();
        Ok(LiveChunk { epoch: sound.epoch, number: sound.number, packets, title })
    }
}
