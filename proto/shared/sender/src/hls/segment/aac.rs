//! Gives the AAC packets of an MP4 track the ADTS headers that the decoder expects.

use crate::hls::error::HlsError;

const HEADER_BYTES: usize = 7;
/// A frame's length has 13 bits.
const FRAME_BYTES_MAX: usize = 0x1fff;
const RATE_INDEX_MAX: u8 = 12;

// Audio object types (ISO 14496-3, table 1.17).
const OBJECT_SBR: u8 = 5;
const OBJECT_PS: u8 = 29;
/// The real type follows in further bits. In HLS, that is xHE-AAC.
const OBJECT_ESCAPE: u8 = 31;

/// What an ADTS header says about the format.
#[derive(Clone, Copy)]
pub(super) struct Adts {
    profile: u8,
    rate_index: u8,
    channels: u8,
}

impl Adts {
    /// Parses an AudioSpecificConfig. ADTS describes only the core of HE-AAC, and decoders find the
    /// rest in the packets.
    pub(super) fn from_config(config: &[u8]) -> Result<Self, HlsError> {
        let mut padded = [0; 4];
        let length = config.len().min(padded.len());
        padded[..length].copy_from_slice(&config[..length]);
        let mut bits = u32::from_be_bytes(padded);
        let mut take = |count: u32| {
            let value = (bits >> (u32::BITS - count)) as u8;
            bits <<= count;
            value
        };

        let mut object = take(5);
        let rate_index = take(4);
        let channels = take(4);
        if matches!(object, OBJECT_SBR | OBJECT_PS) {
            let _extension_rate_index = take(4);
            object = take(5);
        }
        let has_short_frames = take(1) == 1;

        if object == OBJECT_ESCAPE {
            return Err(HlsError::Codec("xHE-AAC or another extension of AAC"));
        }
        let fits_header = (1..=4).contains(&object)
            && rate_index <= RATE_INDEX_MAX
            && (1..=7).contains(&channels);
        if !fits_header || has_short_frames {
            return Err(HlsError::Codec("an unusual profile of AAC"));
        }
        Ok(Self { profile: object - 1, rate_index, channels })
    }

    /// The header for a packet, without a checksum (ISO 14496-3, 1.A.2.2).
    pub(super) fn header(self, packet_bytes: usize) -> Result<[u8; HEADER_BYTES], HlsError> {
        let length = HEADER_BYTES + packet_bytes;
        if length > FRAME_BYTES_MAX {
            return Err(HlsError::Damaged);
        }

        Ok([
            0xff,
            0xf1,
            (self.profile << 6) | (self.rate_index << 2) | (self.channels >> 2),
            (self.channels << 6) | (length >> 11) as u8,
            (length >> 3) as u8,
            (length << 5) as u8 | 0x1f,
            0xfc,
        ])
    }
}
