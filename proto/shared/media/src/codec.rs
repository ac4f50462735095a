//! Creates decoders from codec parameters, which come from a container or from a manifest.

use std::sync::LazyLock;

use symphonia::core::codecs::CodecInfo;
use symphonia::core::codecs::audio::well_known::CODEC_ID_OPUS;
use symphonia::core::codecs::audio::{
    AudioCodecId, AudioCodecParameters, AudioDecoder, AudioDecoderOptions,
};
use symphonia::core::codecs::registry::CodecRegistry;
use symphonia_adapter_libopus::OpusDecoder;

use crate::{Refusal, vorbis};

/// Creates a decoder in its initial state.
pub(crate) fn decoder(params: &AudioCodecParameters) -> Result<Box<dyn AudioDecoder>, Refusal> {
    vorbis::check(params)?;

    let mut params = params.clone();
    clear_pre_skip(&mut params);
    let options = AudioDecoderOptions::default().gapless(false);

    // Symphonia's messages are meant for programmers, so the user is given the codec's name.
    registry().make_audio_decoder(&params, &options).map_err(|_| {
        Refusal::UnsupportedCodec(match info(params.codec) {
            Some(info) => format!("a kind of {}", info.long_name),
            None => "its codec is not known".to_owned(),
        })
    })
}

/// The names of a codec, if Jam has a decoder for it.
pub(crate) fn info(codec: AudioCodecId) -> Option<&'static CodecInfo> {
    registry().get_audio_decoder(codec).map(|decoder| &decoder.codec.info)
}

/// Zeroes the pre-skip in an Opus header. Jam drops the encoder delay itself. If the decoder did,
/// it would be dropped twice or not at all after a seek.
pub(crate) fn clear_pre_skip(params: &mut AudioCodecParameters) {
    if params.codec == CODEC_ID_OPUS
        && let Some(bytes) = params.extra_data.as_mut().and_then(|head| head.get_mut(10..12))
    {
        bytes.fill(0);
    }
}

/// The encoder delay that an Opus header declares (RFC 7845, 5.1), in frames. Other codecs give 0.
pub(crate) fn pre_skip(params: &AudioCodecParameters) -> u64 {
    let head = params.extra_data.as_deref().unwrap_or_default();
    match (params.codec, head.get(10..12)) {
        (CODEC_ID_OPUS, Some(&[low, high])) if head.starts_with(b"OpusHead") => {
            u64::from(u16::from_le_bytes([low, high]))
        }
        _ => 0,
    }
}

/// The output gain in an Opus header (RFC 7845, 5.1), which a player must apply, as a linear
/// factor. Other codecs give 1.
pub(crate) fn gain(params: &AudioCodecParameters) -> f32 {
    let head = params.extra_data.as_deref().unwrap_or_default();
    match (params.codec, head.get(16..18)) {
        (CODEC_ID_OPUS, Some(&[low, high])) if head.starts_with(b"OpusHead") => {
            let decibels_q8 = i16::from_le_bytes([low, high]);
            // The field counts in 1/256 dB.
            10f32.powf(f32::from(decibels_q8) / (20.0 * 256.0))
        }
        _ => 1.0,
    }
}

fn registry() -> &'static CodecRegistry {
    static REGISTRY: LazyLock<CodecRegistry> = LazyLock::new(|| {
        let mut registry = CodecRegistry::new();
        symphonia::default::register_enabled_codecs(&mut registry);
        registry.register_audio_decoder::<OpusDecoder>();
        registry
    });
    &REGISTRY
}
