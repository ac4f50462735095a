//! Encodes a song at one bitrate, and cuts the packets into segments.

use opusic_c::{Application, Bitrate, Channels, Encoder, ErrorCode, SampleRate, Signal};
use symphonia::core::audio::layouts::CHANNEL_LAYOUT_STEREO;
use symphonia::core::codecs::audio::AudioCodecParameters;
use symphonia::core::codecs::audio::well_known::CODEC_ID_OPUS;
use symphonia::core::packet::Packet;
use symphonia::core::units::{Duration, Timestamp};

use super::RENDITION_RATE;
use crate::demux::PositionedPacket;
use crate::preroll::Preroll;
use crate::segments::{CodecConfig, Cutter, Segment, Timeline};
use crate::{Manifest, Refusal};

/// A packet lasts 20 ms, which libopus is tuned for. Longer packets are no better for music, and
/// shorter ones cost more.
pub(super) const PACKET_FRAMES: usize = 960;
/// The largest packet of 20 ms (RFC 6716, 3.2.1), including its header byte.
const PACKET_BYTES_MAX: usize = 1276;
/// The bitrates that Opus supports (RFC 6716, 2.1.1).
const KBPS: std::ops::RangeInclusive<u32> = 6..=510;
/// The encoder's effort, from 0 to 10. Half of it would be up to twice as fast and 0.6 to 1.2 dB
/// worse, but a song is rendered once and played often.
const COMPLEXITY: u8 = 10;

pub(super) struct RenditionEncoder {
    encoder: Encoder,
    timeline: Timeline,
    cutter: Cutter,
    /// The length of the rendition.
    frames: u64,
    /// The frames that have been encoded so far, including the encoder's delay.
    encoded: u64,
}

impl RenditionEncoder {
    /// Creates an encoder for a rendition that is `frames` long.
    pub(super) fn new(kbps: u32, frames: u64) -> Result<Self, Refusal> {
        assert!(KBPS.contains(&kbps), "Opus has 6 to 510 kbit/s, and not {kbps}");

        let mut encoder = new_encoder(kbps).map_err(encoder_error)?;
        let delay = encoder.get_look_ahead().map_err(encoder_error)?;
        Ok(Self {
            encoder,
            timeline: Timeline::new(u64::from(delay), frames),
            cutter: Cutter::new(Preroll::of(CODEC_ID_OPUS), RENDITION_RATE),
            frames,
            encoded: 0,
        })
    }

    /// Whether more samples are needed. Because of the encoder's delay, that includes some silence
    /// after the end of the song.
    pub(super) fn needs_input(&self) -> bool {
        !self.timeline.is_complete()
    }

    /// Encodes one packet, and returns the previous segment if that is now complete.
    pub(super) fn push(
        &mut self,
        samples: &[f32; PACKET_FRAMES * 2],
    ) -> Result<Option<Segment>, Refusal> {
        let mut data = [0; PACKET_BYTES_MAX];
        let length =
            self.encoder.encode_float_to_slice(samples, &mut data).map_err(encoder_error)?;

        let frames = PACKET_FRAMES as u64;
        let data: Box<[u8]> = data[..length].into();
        let packet = Packet::new(0, Timestamp::ZERO, Duration::new(frames), data);
        let positioned =
            PositionedPacket { packet, start: self.encoded, frames, skip: 0, decoded: frames };
        self.encoded += frames;
        self.cutter.push(self.timeline.append(positioned))
    }

    /// Returns the last segment.
    pub(super) fn finish(&mut self) -> Result<Option<Segment>, Refusal> {
        self.cutter.finish()
    }

    /// Returns the manifest of all segments.
    pub(super) fn manifest(self) -> Result<Manifest, Refusal> {
        let config = CodecConfig::of(&decoder_params(), RENDITION_RATE)?;
        Ok(self.cutter.manifest(config, self.frames))
    }
}

fn new_encoder(kbps: u32) -> Result<Encoder, ErrorCode> {
    let mut encoder = Encoder::new(Channels::Stereo, SampleRate::Hz48000, Application::Audio)?;
    encoder.set_bitrate(Bitrate::Value(kbps * 1000))?;
    encoder.set_vbr(true)?;
    encoder.set_vbr_constraint(false)?;
    encoder.set_complexity(COMPLEXITY)?;
    // For speech at 24 kbit/s, libopus would switch back and forth to its other codec, SILK, whose
    // output is 1.3 to 2 frames early. Declaring the signal as music keeps it aligned.
    encoder.set_signal(Signal::Music)?;
    Ok(encoder)
}

/// Converts an error of libopus to a refusal. The song's content can't cause one.
pub(super) fn encoder_error(error: ErrorCode) -> Refusal {
    Refusal::Unreadable(format!("libopus did not encode it: {}", error.message()))
}

/// The parameters for a rendition's decoder. The Opus header (RFC 7845, 5.1) has no pre-skip, since
/// only the manifest decides what is trimmed.
fn decoder_params() -> AudioCodecParameters {
    let mut head = b"OpusHead\x01\x02\0\0".to_vec();
    head.extend_from_slice(&RENDITION_RATE.to_le_bytes());
    head.extend_from_slice(&[0; 3]);

    let mut params = AudioCodecParameters::new();
    params
        .for_codec(CODEC_ID_OPUS)
        .with_sample_rate(RENDITION_RATE)
        .with_channels(CHANNEL_LAYOUT_STEREO)
        .with_extra_data(head.into());
    params
}
