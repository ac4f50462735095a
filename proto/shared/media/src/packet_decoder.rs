//! Decodes packets to stereo. Each packet gives exactly the frames that it occupies on the
//! timeline.

use symphonia::core::audio::Channels;
use symphonia::core::codecs::audio::{AudioCodecParameters, AudioDecoder};

use crate::demux::PositionedPacket;
use crate::downmix::Downmix;
use crate::{Refusal, codec};

/// A codec's decoder, followed by a downmix to stereo.
pub(crate) struct PacketDecoder {
    decoder: Box<dyn AudioDecoder>,
    gain: f32,
    /// This is set by the first packet that decodes to any frames.
    spec: Option<Spec>,
    /// A reused buffer for the samples before the downmix.
    samples: Vec<f32>,
}

/// The rate and channel layout that all packets of a song must decode to.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Spec {
    rate: u32,
    channels: Channels,
    downmix: Downmix,
}

/// The sample rate and the number of channels before the downmix.
#[derive(Clone, Copy)]
pub(crate) struct AudioFormat {
    pub(crate) rate: u32,
    pub(crate) channels: usize,
}

/// The result of decoding a packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// It gave the expected number of frames.
    Complete,
    /// It did not decode, or gave a wrong number of frames. Silence fills the rest.
    Failed,
    /// Its rate or channels differ from the song's, as described. Silence replaces it.
    FormatChanged(String),
}

impl PacketDecoder {
    /// Creates a decoder in its initial state.
    pub(crate) fn new(params: &AudioCodecParameters) -> Result<Self, Refusal> {
        let decoder = codec::decoder(params)?;
        Ok(Self { decoder, gain: codec::gain(params), spec: None, samples: Vec::new() })
    }

    /// Sets the spec that another decoder found for the same song.
    pub(crate) fn with_spec(self, spec: Option<Spec>) -> Self {
        Self { spec, ..self }
    }

    /// The song's spec, once a packet has been decoded.
    pub(crate) fn spec(&self) -> Option<Spec> {
        self.spec.clone()
    }

    /// The song's format, once a packet has been decoded.
    pub(crate) fn format(&self) -> Option<AudioFormat> {
        let spec = self.spec.as_ref()?;
        Some(AudioFormat { rate: spec.rate, channels: spec.channels.count() })
    }

    /// Discards the state that the codec carries over from earlier packets.
    pub(crate) fn reset(&mut self) {
        self.decoder.reset();
    }

    /// Decodes a packet and appends exactly `positioned.frames` stereo frames to `out`.
    pub(crate) fn decode(&mut self, positioned: &PositionedPacket, out: &mut Vec<f32>) -> Outcome {
        let frames = usize::try_from(positioned.frames).expect("a packet fits into memory");
        let end = out.len() + frames * 2;
        let outcome = self.decode_unpadded(positioned, frames, out);
        out.resize(end, 0.0);
        outcome
    }

    /// Decodes a packet and appends at most `frames` stereo frames to `out`.
    fn decode_unpadded(
        &mut self,
        positioned: &PositionedPacket,
        frames: usize,
        out: &mut Vec<f32>,
    ) -> Outcome {
        // A decoder would treat an empty packet as lost, and guess its audio.
        if positioned.packet.data.is_empty() {
            return Outcome::Failed;
        }

        let Ok(audio) = self.decoder.decode(&positioned.packet) else { return Outcome::Failed };
        let rate = audio.spec().rate();
        let channels = audio.spec().channels();
        let produced = audio.frames();

        // The format of a result without frames is not reliable.
        if produced > 0 {
            let spec = self.spec.get_or_insert_with(|| Spec {
                rate,
                channels: channels.clone(),
                downmix: Downmix::new(channels, self.gain),
            });
            if spec.rate != rate || spec.channels != *channels {
                return Outcome::FormatChanged(format!(
                    "{} Hz, {} channels, then {rate} Hz, {}",
                    spec.rate,
                    spec.channels.count(),
                    channels.count()
                ));
            }

            audio.copy_to_vec_interleaved(&mut self.samples);
            let from = usize::try_from(positioned.skip).map_or(produced, |skip| skip.min(produced));
            let to = produced.min(from + frames);
            let frame_samples = channels.count();
            spec.downmix.mix(&self.samples[from * frame_samples..to * frame_samples], out);
        }

        if produced as u64 == positioned.decoded || positioned.frames == 0 {
            Outcome::Complete
        } else {
            Outcome::Failed
        }
    }
}
