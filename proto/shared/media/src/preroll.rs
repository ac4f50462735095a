//! The preroll: the packets that a decoder must be given before a packet, for that packet to decode
//! correctly.

use std::borrow::Borrow;
use std::collections::VecDeque;

use symphonia::core::codecs::audio::AudioCodecId;
use symphonia::core::codecs::audio::well_known::{
    CODEC_ID_AAC, CODEC_ID_MP2, CODEC_ID_MP3, CODEC_ID_OPUS, CODEC_ID_VORBIS,
};

use crate::demux::PositionedPacket;

/// How many bytes before an MP3 frame its data may start, in MPEG-1 (ISO 11172-3, 2.4.2.7).
const MPEG_1_RESERVOIR_BYTES: usize = 511;
/// The same for the low sample rates of MPEG-2 (ISO 13818-3, 2.4.2.7).
const MPEG_2_RESERVOIR_BYTES: usize = 255;
const MP3_HEADER_BYTES: usize = 4;

/// The preroll that a codec needs, because of the state that it carries from packet to packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Preroll {
    /// Packets are independent.
    None,
    /// This many packets.
    Packets(usize),
    /// Two MP3 packets, and the earlier ones that hold their bit reservoir.
    Reservoir,
    /// Enough packets for this many frames.
    Frames(u64),
}

impl Preroll {
    pub(crate) fn of(codec: AudioCodecId) -> Self {
        match codec {
            CODEC_ID_MP3 => Self::Reservoir,
            // A packet needs only the overlap with the previous one to be bit-exact.
            CODEC_ID_AAC | CODEC_ID_VORBIS => Self::Packets(1),
            // The filter bank holds 512 samples, and a packet has 1152.
            CODEC_ID_MP2 => Self::Packets(1),
            // RFC 7845, 4.6, asks for at least 80 ms. But the error in the predicted band energies
            // only halves every 20 ms. With noise, samples are off by a third of full scale after
            // 80 ms, and by 0.0015 after 240 ms.
            CODEC_ID_OPUS => Self::Frames(48 * 240),
            _ => Self::None,
        }
    }

    /// Drops the oldest of the `recent` packets that are not needed as preroll for the next one.
    pub(crate) fn trim(self, recent: &mut VecDeque<impl Borrow<PositionedPacket>>) {
        while recent.len() > 1 && self.is_enough(recent.iter().skip(1).map(Borrow::borrow)) {
            recent.pop_front();
        }
        if self == Self::None {
            recent.clear();
        }
    }

    /// Whether decoding these packets, oldest first, prepares a decoder for the packet that follows
    /// them.
    fn is_enough<'a>(
        self,
        packets: impl DoubleEndedIterator<Item = &'a PositionedPacket> + Clone,
    ) -> bool {
        match self {
            Self::None => true,
            Self::Packets(needed) => packets.count() >= needed,
            Self::Reservoir => {
                // The two newest packets fill the overlap and the filter bank, so the older ones
                // must hold the bit reservoir of both.
                let mut older = packets.rev().skip(2).map(Reservoir::of).peekable();
                let needed = older.peek().map_or(0, |reservoir| reservoir.reach_bytes);
                let available: usize = older.map(|reservoir| reservoir.data_bytes).sum();
                available >= needed.max(1)
            }
            Self::Frames(needed) => packets.map(|packet| packet.frames).sum::<u64>() >= needed,
        }
    }
}

/// An MP3 frame's part in the bit reservoir.
struct Reservoir {
    /// How far back the data of a frame of this kind may start.
    reach_bytes: usize,
    /// The bytes in which later frames may store data: all but the header, the checksum and the
    /// side information.
    data_bytes: usize,
}

impl Reservoir {
    /// Reads from an MP3 frame's header how far back its bit reservoir may reach, and how many
    /// bytes it adds to the reservoir.
    fn of(positioned: &PositionedPacket) -> Self {
        let frame = &positioned.packet.data;
        let Some(&[_, version, _, mode]) = frame.first_chunk::<MP3_HEADER_BYTES>() else {
            return Self { reach_bytes: MPEG_1_RESERVOIR_BYTES, data_bytes: 0 };
        };

        let is_mpeg_1 = version & 0x08 != 0;
        let is_mono = mode >> 6 == 3;
        let has_checksum = version & 1 == 0;
        let side_info_bytes = match (is_mpeg_1, is_mono) {
            (true, false) => 32,
            (true, true) | (false, false) => 17,
            (false, true) => 9,
        };
        let checksum_bytes = if has_checksum { 2 } else { 0 };

        Self {
            reach_bytes: if is_mpeg_1 { MPEG_1_RESERVOIR_BYTES } else { MPEG_2_RESERVOIR_BYTES },
            data_bytes: frame
                .len()
                .saturating_sub(MP3_HEADER_BYTES + checksum_bytes + side_info_bytes),
        }
    }
}
