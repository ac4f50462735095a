//! Refuses Vorbis headers that would need too much memory.
//!
//! A codebook of 20 bytes can expand to 16 MB of vectors, and a header may have 256 codebooks
//! (Vorbis I, 3.2.1). Symphonia limits only each single one, so their total is checked before a
//! decoder is created.

use symphonia::core::codecs::audio::AudioCodecParameters;
use symphonia::core::codecs::audio::well_known::CODEC_ID_VORBIS;

use crate::Refusal;

/// The most values in all codebooks together, at 4 bytes each. The largest headers that libvorbis
/// writes have about 60,000.
const VALUES_MAX: u64 = 1 << 22;
/// Even without vectors, an entry takes about as much memory as this many values, for its node in
/// the Huffman tree.
const VALUES_PER_ENTRY_MIN: u64 = 8;
/// Symphonia rejects codebooks beyond these limits, so they also help to rule out chance matches.
const DIMENSIONS_MAX: u64 = 32;
const ENTRIES_MAX: u64 = 128 << 10;
/// The pattern that starts a codebook: `BCV`, with the lowest bit first.
const SYNC: u64 = 0x56_4342;

/// Checks that a decoder for these parameters would use a reasonable amount of memory.
pub(crate) fn check(params: &AudioCodecParameters) -> Result<(), Refusal> {
    let headers = params.extra_data.as_deref().unwrap_or_default();
    if params.codec == CODEC_ID_VORBIS && codebook_values(headers) > VALUES_MAX {
        return Err(Refusal::OutOfBounds("codebooks of more than 16 MiB".to_owned()));
    }
    Ok(())
}

/// Estimates the values in all codebooks. A codebook may start at any bit, so every bit is tried
/// and none is missed.
fn codebook_values(headers: &[u8]) -> u64 {
    /// A codebook starts with the sync pattern, its dimensions and its number of entries.
    const WINDOW_BITS: u64 = 24 + 16 + 24;

    // The window holds the most recent bits, with the oldest in the lowest position.
    let mut window = 0u64;
    let mut values = 0u64;
    for byte in headers {
        for bit in 0..8 {
            window = window >> 1 | u64::from(byte >> bit & 1) << (WINDOW_BITS - 1);
            if window & 0xff_ffff != SYNC {
                continue;
            }

            let dimensions = window >> 24 & 0xffff;
            let entries = window >> 40;
            if dimensions <= DIMENSIONS_MAX && entries <= ENTRIES_MAX {
                values += entries * dimensions.max(VALUES_PER_ENTRY_MIN);
            }
        }
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The start of a codebook, preceded by `shift` zero bits.
    fn codebook(shift: u32, dimensions: u128, entries: u128) -> Vec<u8> {
        let bits = u128::from(SYNC) | dimensions << 24 | entries << 40;
        (bits << shift).to_le_bytes().to_vec()
    }

    #[test]
    fn codebooks_are_found_at_any_bit() {
        for shift in 0..32 {
            assert_eq!(codebook_values(&codebook(shift, 16, 100)), 1600, "{shift}");
        }
        assert_eq!(codebook_values(&codebook(3, 1, 100)), 800);

        let many = codebook(5, 32, 128 << 10).repeat(3);
        assert_eq!(codebook_values(&many), 3 * (32 * (128 << 10)));
        assert_eq!(codebook_values(&codebook(0, 33, 100)), 0, "nobody reads that");
        assert_eq!(codebook_values(b"\x05vorbis"), 0);
    }
}
