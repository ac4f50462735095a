//! The names by which Jam's own formats refer to codecs.

use symphonia::core::codecs::audio::{AudioCodecId, well_known as id};

/// Each codec's name in manifests. Symphonia's numeric ids are not stored, since they may change.
pub(crate) const CODECS: &[(&str, AudioCodecId)] = &[
    ("mp3", id::CODEC_ID_MP3),
    ("mp2", id::CODEC_ID_MP2),
    ("aac", id::CODEC_ID_AAC),
    ("vorbis", id::CODEC_ID_VORBIS),
    ("opus", id::CODEC_ID_OPUS),
    ("flac", id::CODEC_ID_FLAC),
    ("alac", id::CODEC_ID_ALAC),
    // Uncompressed formats.
    ("pcm_s8", id::CODEC_ID_PCM_S8),
    ("pcm_s16le", id::CODEC_ID_PCM_S16LE),
    ("pcm_s16be", id::CODEC_ID_PCM_S16BE),
    ("pcm_s24le", id::CODEC_ID_PCM_S24LE),
    ("pcm_s24be", id::CODEC_ID_PCM_S24BE),
    ("pcm_s32le", id::CODEC_ID_PCM_S32LE),
    ("pcm_s32be", id::CODEC_ID_PCM_S32BE),
    ("pcm_u8", id::CODEC_ID_PCM_U8),
    ("pcm_u16le", id::CODEC_ID_PCM_U16LE),
    ("pcm_u16be", id::CODEC_ID_PCM_U16BE),
    ("pcm_u24le", id::CODEC_ID_PCM_U24LE),
    ("pcm_u24be", id::CODEC_ID_PCM_U24BE),
    ("pcm_u32le", id::CODEC_ID_PCM_U32LE),
    ("pcm_u32be", id::CODEC_ID_PCM_U32BE),
    ("pcm_f32le", id::CODEC_ID_PCM_F32LE),
    ("pcm_f32be", id::CODEC_ID_PCM_F32BE),
    ("pcm_f64le", id::CODEC_ID_PCM_F64LE),
    ("pcm_f64be", id::CODEC_ID_PCM_F64BE),
    ("pcm_alaw", id::CODEC_ID_PCM_ALAW),
    ("pcm_mulaw", id::CODEC_ID_PCM_MULAW),
];

/// Whether a codec is one of the uncompressed formats that manifests have a name for.
pub(crate) fn is_pcm(codec: AudioCodecId) -> bool {
    CODECS.iter().any(|(name, known)| *known == codec && name.starts_with("pcm"))
}
