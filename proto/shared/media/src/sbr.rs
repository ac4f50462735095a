//! Detects HE-AAC, and reads the sample rate and channels from an AAC configuration.
//!
//! HE-AAC is AAC-LC at half the sample rate, plus data from which a decoder reconstructs the upper
//! half of the spectrum (SBR, ISO 14496-3, 4.6.18). A decoder without SBR plays a dull version and
//! reports no error. SBR may be signaled in the codec's configuration. If it is not, only the
//! packets reveal it.

use symphonia::core::codecs::audio::AudioCodecParameters;
use symphonia::core::codecs::audio::well_known::CODEC_ID_AAC;

/// Sample rates by their index in an AudioSpecificConfig (ISO 14496-3, table 1.18).
const RATES: [u32; 13] = [
    96_000, 88_200, 64_000, 48_000, 44_100, 32_000, 24_000, 22_050, 16_000, 12_000, 11_025, 8_000,
    7_350,
];

/// The rate index that is followed by an explicit rate of 24 bits.
const EXPLICIT_RATE: u32 = 15;

// Audio object types, which fill the first five bits of a configuration.
const OBJECT_SBR: u32 = 5;
const OBJECT_PS: u32 = 29;
/// The real type follows in further bits, which shifts all later fields.
const OBJECT_ESCAPE: u32 = 31;

/// The 11 bits that start an extension at the end of a configuration.
const EXTENSION_SYNC: u32 = 0x2b7;

// The three-bit ids of the elements in a packet.
const ELEMENT_PROGRAM_CONFIG: u32 = 5;
const ELEMENT_FILL: u32 = 6;
const ELEMENT_END: u32 = 7;

// The payload types of a fill element that holds SBR data.
const EXT_SBR_DATA: u32 = 13;
const EXT_SBR_DATA_CRC: u32 = 14;

/// Whether an AudioSpecificConfig signals SBR or parametric stereo.
pub(crate) fn is_signaled(config: &[u8]) -> bool {
    let bits = Bits(config);
    if matches!(bits.at(0, 5), Some(OBJECT_SBR | OBJECT_PS)) {
        return true;
    }

    // The backward-compatible form is an extension, which old decoders skip: the sync word, the
    // object type, and a flag that SBR is present.
    (16..config.len() * 8).any(|offset| {
        bits.at(offset, 11) == Some(EXTENSION_SYNC)
            && bits.at(offset + 11, 5) == Some(OBJECT_SBR)
            && bits.at(offset + 16, 1) == Some(1)
    })
}

/// The sample rate in an AAC track's configuration. The container's header can't hold every rate.
pub(crate) fn configured_rate(params: &AudioCodecParameters) -> Option<u32> {
    if params.codec != CODEC_ID_AAC {
        return None;
    }

    let bits = Bits(params.extra_data.as_deref()?);
    if bits.at(0, 5)? == OBJECT_ESCAPE {
        return None;
    }
    match bits.at(5, 4)? {
        EXPLICIT_RATE => bits.at(9, 24),
        index => RATES.get(index as usize).copied(),
    }
}

/// The number of channels in an AAC track without one of the standard layouts. Its channels are
/// listed individually in a program configuration (ISO 14496-3, 4.5.1.1), which is part of the
/// track's configuration or else of its first packet.
pub(crate) fn listed_channels(config: &[u8], first_packet: &[u8]) -> Option<usize> {
    if config.is_empty() {
        let packet = Bits(first_packet);
        if packet.at(0, 3)? != ELEMENT_PROGRAM_CONFIG {
            return None;
        }
        return packet.program_channels(3);
    }

    let bits = Bits(config);
    if bits.at(0, 5)? == OBJECT_ESCAPE {
        return None;
    }

    // Layout 0 means that a program configuration follows.
    let explicit_rate_bits = if bits.at(5, 4)? == EXPLICIT_RATE { 24 } else { 0 };
    let layout_offset = 9 + explicit_rate_bits;
    if bits.at(layout_offset, 4)? != 0 {
        return None;
    }

    // It comes after three flags, the second of which announces a core coder delay.
    let flags_offset = layout_offset + 4;
    let core_delay_bits = if bits.at(flags_offset + 1, 1)? == 1 { 14 } else { 0 };
    bits.program_channels(flags_offset + core_delay_bits + 3)
}

/// Looks for SBR data in the packets of an AAC track whose configuration does not signal it.
///
/// Only a decoder knows where the elements of a packet begin, so every bit near the end is tried.
/// From that bit on, the packet must hold only fill elements, the first with SBR data, and the end
/// marker. About one in ten packets matches by chance, but every packet of HE-AAC does.
#[derive(Default)]
pub(crate) struct Detector {
    packets: u32,
    with_sbr: u32,
}

impl Detector {
    /// The most packets that are examined. With this many, chance is ruled out.
    const PACKETS_MAX: u32 = 64;
    /// The fewest packets from which HE-AAC is concluded.
    const PACKETS_MIN: u32 = 4;
    /// Smaller packets are not examined.
    const PACKET_BYTES_MIN: usize = 9;

    pub(crate) fn add_packet(&mut self, packet: &[u8]) {
        if self.packets >= Self::PACKETS_MAX || packet.len() < Self::PACKET_BYTES_MIN {
            return;
        }

        self.packets += 1;
        if has_sbr(packet) {
            self.with_sbr += 1;
        }
    }

    /// Whether so many packets had no SBR data that further ones can't change the result.
    pub(crate) fn is_ruled_out(&self) -> bool {
        (self.packets - self.with_sbr) * 10 > Self::PACKETS_MAX
    }

    /// Whether at least nine in ten packets had SBR data.
    pub(crate) fn is_he_aac(&self) -> bool {
        self.packets >= Self::PACKETS_MIN && self.with_sbr * 10 >= self.packets * 9
    }
}

/// The bytes at the end of a packet that are searched. A fill element has at most 14 + 255 bytes of
/// payload, and some padding may follow it.
const TAIL_BYTES: usize = 300;

fn has_sbr(packet: &[u8]) -> bool {
    let bits = Bits(packet);
    let end = packet.len() * 8;
    (end.saturating_sub(TAIL_BYTES * 8)..end).any(|offset| is_sbr_tail(bits, offset, end))
}

/// Whether the bits from `offset` up to `end` are a fill element with SBR data, any further fill
/// elements, and the end marker.
fn is_sbr_tail(bits: Bits<'_>, mut offset: usize, end: usize) -> bool {
    /// An encoder writes one or two fill elements there, so a longer chain is a chance match.
    const ELEMENTS_MAX: usize = 4;
    /// This byte count of a fill element is followed by eight bits that add to it.
    const EXTENDED_COUNT: u32 = 15;

    let mut has_sbr_data = false;
    for _ in 0..ELEMENTS_MAX {
        match bits.at(offset, 3) {
            Some(ELEMENT_END) => {
                // Only zeros up to the next byte boundary may follow.
                let padding_bits = end - (offset + 3);
                return has_sbr_data
                    && padding_bits < 8
                    && bits.at(offset + 3, padding_bits) == Some(0);
            }
            Some(ELEMENT_FILL) => {
                let Some(mut payload_bytes) = bits.at(offset + 3, 4) else { return false };
                offset += 7;
                if payload_bytes == EXTENDED_COUNT {
                    let Some(more) = bits.at(offset, 8) else { return false };
                    payload_bytes += more.saturating_sub(1);
                    offset += 8;
                }

                if !has_sbr_data {
                    let is_sbr =
                        matches!(bits.at(offset, 4), Some(EXT_SBR_DATA | EXT_SBR_DATA_CRC));
                    if payload_bytes == 0 || !is_sbr {
                        return false;
                    }
                    has_sbr_data = true;
                }
                offset += payload_bytes as usize * 8;
            }
            _ => return false,
        }
    }
    false
}

/// Reads bit fields, with the most significant bit of each byte first.
#[derive(Clone, Copy)]
struct Bits<'a>(&'a [u8]);

impl Bits<'_> {
    /// The number of channels in the program configuration whose fields start at bit `start`.
    fn program_channels(self, start: usize) -> Option<usize> {
        // Each front, side and back element is either a single channel or a pair.
        let field = |offset, bits| self.at(start + offset, bits);
        let elements = field(10, 4)? + field(14, 4)? + field(18, 4)?;
        let lfe_channels = field(22, 2)? as usize;

        // The mono, stereo and matrix downmix each have a flag, and a field if the flag is set.
        let mut offset = start + 31;
        for field_bits in [4, 4, 3] {
            let is_present = self.at(offset, 1)? == 1;
            offset += 1;
            if is_present {
                offset += field_bits;
            }
        }

        // Each element is described by five bits, the first of which marks a pair.
        let mut channels = lfe_channels;
        for element in 0..elements as usize {
            let is_pair = self.at(offset + element * 5, 1)? == 1;
            channels += if is_pair { 2 } else { 1 };
        }
        Some(channels)
    }

    /// Reads `count` bits, at most 32, from bit `offset` on. Returns `None` if they extend past the
    /// end.
    fn at(self, offset: usize, count: usize) -> Option<u32> {
        if offset + count > self.0.len() * 8 {
            return None;
        }
        let bit = |index: usize| u32::from(self.0[index / 8] >> (7 - index % 8) & 1);
        Some((offset..offset + count).fold(0, |value, index| value << 1 | bit(index)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sbr_is_recognized_in_a_configuration() {
        // In order: AAC-LC, HE-AAC, HE-AAC in the backward-compatible form, and HE-AAC v2.
        assert!(!is_signaled(&[0x12, 0x10]));
        assert!(is_signaled(&[0x2b, 0x92, 0x08, 0x00]));
        assert!(is_signaled(&[0x13, 0x90, 0x56, 0xe5, 0xa0]));
        assert!(is_signaled(&[0xeb, 0x8a, 0x08, 0x00]));

        // The extension is there, and says that SBR is absent.
        assert!(!is_signaled(&[0x13, 0x90, 0x56, 0xe5, 0x00]));
    }
}
