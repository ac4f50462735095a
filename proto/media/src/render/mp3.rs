//! A song as an MP3 file that is encoded as it is read, from any offset.
//!
//! At 48 kHz all packets (MPEG frames) of a constant bitrate have one size, so the offset of each
//! is known in advance. Without the bit reservoir none refers to the bytes of another, so each
//! block can come from its own run of the encoder.

use std::io;

use super::at_48k::At48k;
use super::{RENDITION_RATE, rendition_frames};
use crate::excerpt::id3_tag;
use crate::header::{counted_frames, guarded};
use crate::refusal::unreadable;
use crate::segments::RATE_MAX;
use crate::{Decoder, Details, Limits, Refusal, Source, identify};

type Encode<'a> = &'a dyn Fn(&[f32], u32) -> io::Result<Vec<u8>>;

const PACKET_FRAMES: u64 = 1152;
/// 15 s, which takes longer to encode than the encoder takes to start.
const BLOCK_PACKETS: u64 = 625;
/// Encoded and discarded on each side of a block, so that both encoders choose the same window
/// where two blocks meet.
const OVERLAP_PACKETS: u64 = 16;
/// LAME's, and that of every decoder.
const ENCODER_DELAY_FRAMES: u64 = 576;
const DECODER_DELAY_FRAMES: u64 = 529;
/// By bitrate index, from 1 (ISO/IEC 11172-3).
const LADDER_KBPS: [u32; 14] = [32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320];
/// The lowest bitrate at which a packet holds an Info tag.
const INFO_KBPS_MIN: u32 = 64;

/// A song as an MP3 file. Reading it takes time in proportion to the bytes that are read.
pub struct Mp3 {
    /// For even and for odd blocks. Blocks overlap, and in most formats a step back means reading
    /// from the start.
    readers: [At48k; 2],
    headers: Vec<u8>,
    kbps: u32,
    /// The song's frame, at 48 kHz, with which the file starts.
    first_frame: u64,
    packets: u64,
    /// The block that was read last, with its index.
    block: Option<(u64, Vec<u8>)>,
}

impl Mp3 {
    /// Opens a song from `start_secs` on. `kbps` is rounded down to a bitrate of the format, from
    /// 32 to 320.
    ///
    /// # Errors
    /// If Jam does not play the source, or if reading fails.
    pub fn open(
        source: Source,
        limits: Limits,
        kbps: u32,
        start_secs: u32,
    ) -> Result<Self, Refusal> {
        guarded(source, |file| {
            let mut demux = identify::open(file.open())?;
            let rate = demux.sample_rate();
            if !(1..=RATE_MAX).contains(&rate) {
                return Err(Refusal::Unsegmentable(format!("it has {rate} frames per second")));
            }
            let all = counted_frames(&mut demux, limits)?;
            let reader = || Decoder::open(file.open(), all, rate).map(|it| At48k::of(it, rate));
            let end = rendition_frames(all, rate);
            let first_frame = end.min(u64::from(start_secs) * u64::from(RENDITION_RATE));
            let (frames, kbps) = (end - first_frame, LADDER_KBPS[bitrate_index(kbps) - 1]);
            let packets =
                (frames + ENCODER_DELAY_FRAMES + DECODER_DELAY_FRAMES).div_ceil(PACKET_FRAMES);
            let tags = id3_tag(&Details::of(demux.tags, &demux.fields), "");
            Ok(Self {
                readers: [reader()?, reader()?],
                headers: [tags, info_packet(kbps, packets, frames)].concat(),
                kbps,
                first_frame,
                packets,
                block: None,
            })
        })
    }

    /// The size of the file.
    pub fn bytes(&self) -> u64 {
        self.headers.len() as u64 + self.packets * packet_bytes(self.kbps)
    }

    /// Whether the last run of the encoder worked.
    pub fn has_encoded(&self) -> bool {
        self.block.is_some()
    }

    /// The bytes from `offset` to the end of its block; none at the end of the file. The first
    /// block includes the headers.
    ///
    /// `encode` gets interleaved stereo at 48 kHz and a bitrate, and returns LAME's packets without
    /// a bit reservoir or tags.
    ///
    /// # Errors
    /// If the song can't be read, or the encoder fails.
    pub fn read_at(&mut self, offset: u64, encode: Encode<'_>) -> Result<&[u8], Refusal> {
        if offset >= self.bytes() {
            return Ok(&[]);
        }
        let (headers, size) = (self.headers.len() as u64, packet_bytes(self.kbps));
        let index = offset.saturating_sub(headers) / (BLOCK_PACKETS * size);
        let first = index * BLOCK_PACKETS;
        let block = match self.block.take() {
            Some(block) if block.0 == index => block,
            _ => {
                let (before, count) =
                    (first.min(OVERLAP_PACKETS), BLOCK_PACKETS.min(self.packets - first));
                let mut samples =
                    vec![0.0; (2 * PACKET_FRAMES * (before + count + OVERLAP_PACKETS)) as usize];
                let reader = &mut self.readers[(index % 2) as usize];
                reader.restart_at(self.first_frame + (first - before) * PACKET_FRAMES)?;
                samples
                    .chunks_mut(2 * PACKET_FRAMES as usize)
                    .try_for_each(|it| reader.read(it))?;
                let encoded = encode(&samples, self.kbps).map_err(unreadable)?;
                let packets =
                    encoded.get((before * size) as usize..((before + count) * size) as usize);
                let packets = packets.filter(|all| all.chunks(size as usize).all(is_independent));
                let wrong =
                    || Refusal::Unreadable("the MP3 encoder ignored its settings".to_owned());
                let headers: &[u8] = if index == 0 { &self.headers } else { &[] };
                (index, [headers, packets.ok_or_else(wrong)?].concat())
            }
        };
        let start = if index == 0 { 0 } else { headers + first * size };
        Ok(&self.block.insert(block).1[(offset - start) as usize..])
    }
}

fn bitrate_index(kbps: u32) -> usize {
    LADDER_KBPS.partition_point(|step| *step <= kbps).max(1)
}

fn packet_bytes(kbps: u32) -> u64 {
    u64::from(kbps) * 125 * PACKET_FRAMES / u64::from(RENDITION_RATE)
}

/// It starts with a header, and the nine bits of `main_data_begin` are 0.
fn is_independent(packet: &[u8]) -> bool {
    matches!(packet, [0xff, 0xfb, _, _, 0, 0..=0x7f, ..])
}

/// LAME's Info tag, from which players learn the length, and how much to trim for gapless playback.
fn info_packet(kbps: u32, packets: u64, frames: u64) -> Vec<u8> {
    let own_kbps = kbps.max(INFO_KBPS_MIN);
    let mut packet = vec![0; packet_bytes(own_kbps) as usize];
    let bytes =
        u32::try_from(packet.len() as u64 + packets * packet_bytes(kbps)).unwrap_or(u32::MAX);
    let padding = packets * PACKET_FRAMES - frames - ENCODER_DELAY_FRAMES;
    let mut put = |at: usize, field: &[u8]| packet[at..at + field.len()].copy_from_slice(field);
    // MPEG-1 layer III at 48 kHz, in joint stereo.
    put(0, &[0xff, 0xfb, ((bitrate_index(own_kbps) as u8) << 4) | 4, 0x40]);
    put(36, b"Info\0\0\0\x0f");
    put(44, &(packets as u32).to_be_bytes());
    put(48, &bytes.to_be_bytes());
    (0..100).for_each(|percent| put(52 + percent, &[(percent * 256 / 100) as u8]));
    put(156, b"LAME3.100\x01");
    put(177, &((ENCODER_DELAY_FRAMES << 12) | padding).to_be_bytes()[5..]);
    put(184, &bytes.to_be_bytes());
    let checksum = packet[..190].iter().fold(0, crc16);
    packet[190..192].copy_from_slice(&checksum.to_be_bytes());
    packet
}

/// CRC-16/ARC.
fn crc16(sum: u16, byte: &u8) -> u16 {
    (0..8).fold(sum ^ u16::from(*byte), |sum, _| (sum >> 1) ^ ((sum & 1) * 0xa001))
}
