//! Presents a song as an MP3 file that is encoded on demand and can be read from any offset.
//!
//! At 48 kHz all packets (MPEG frames) of a constant bitrate have one size, so the offset of each
//! is known in advance. Without the bit reservoir none refers to the bytes of another, so each
//! block can come from its own run of the encoder.

use std::io;

use super::at_48k::At48k;
use super::{RENDITION_RATE, rendition_frames};
use crate::block::Block;
use crate::excerpt::id3_tag;
use crate::header::{counted_frames, guarded};
use crate::refusal::unreadable;
use crate::segments::RATE_MAX;
use crate::{Decoder, Details, Limits, Refusal, Source, identify};

type Encode<'a> = &'a dyn Fn(&[f32], u32) -> io::Result<Vec<u8>>;

const PACKET_FRAMES: u64 = 1152;
/// A block lasts 15 s, so that encoding it takes longer than starting the encoder.
const BLOCK_PACKETS: u64 = 625;
/// Encoded and discarded on each side of a block, so that both encoders choose the same window
/// where two blocks meet.
const OVERLAP_PACKETS: u64 = 16;
/// LAME's delay.
const ENCODER_DELAY_FRAMES: u64 = 576;
/// The delay of every MP3 decoder.
const DECODER_DELAY_FRAMES: u64 = 529;
/// The bitrates of MPEG-1 layer III, in the order of their index, which starts at 1 (ISO/IEC
/// 11172-3).
const BITRATES_KBPS: [u32; 14] = [32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320];
/// The lowest bitrate at which a packet holds an Info tag.
const INFO_KBPS_MIN: u32 = 64;

/// A song as an MP3 file. Reading it takes time in proportion to the bytes that are read.
pub struct Mp3 {
    /// One reader for even blocks and one for odd blocks. Blocks overlap, so a single reader would
    /// have to seek backwards, which in most formats means reading from the start.
    readers: [At48k; 2],
    headers: Vec<u8>,
    kbps: u32,
    /// The song's frame, at 48 kHz, with which the file starts.
    first_frame: u64,
    packets: u64,
    /// The block that was encoded last. Block 0 includes the headers.
    block: Option<Block>,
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

            let song_frames = counted_frames(&mut demux, limits)?;
            let end = rendition_frames(song_frames, rate);
            let first_frame = end.min(u64::from(start_secs) * u64::from(RENDITION_RATE));
            let frames = end - first_frame;
            let packets =
                (frames + ENCODER_DELAY_FRAMES + DECODER_DELAY_FRAMES).div_ceil(PACKET_FRAMES);

            let kbps = BITRATES_KBPS[bitrate_index(kbps) - 1];
            let unknown_number = "";
            let tags = id3_tag(&Details::of(demux.tags, &demux.fields), unknown_number);
            let open_reader = || {
                Decoder::open(file.open(), song_frames, rate)
                    .map(|decoder| At48k::of(decoder, rate))
            };
            Ok(Self {
                readers: [open_reader()?, open_reader()?],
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

    /// Whether the last run of the encoder succeeded.
    pub fn has_encoded(&self) -> bool {
        self.block.is_some()
    }

    /// Returns the bytes from `offset` to the end of its block, or nothing at the end of the file.
    /// The first block includes the headers.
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

        let header_bytes = self.headers.len() as u64;
        let block_bytes = BLOCK_PACKETS * packet_bytes(self.kbps);
        let index = offset.saturating_sub(header_bytes) / block_bytes;
        let block = match self.block.take() {
            Some(block) if block.index == index => block,
            _ => Block { index, bytes: self.encode_block(index, encode)? },
        };

        let block_offset = if index == 0 { 0 } else { header_bytes + index * block_bytes };
        let block = self.block.insert(block);
        Ok(&block.bytes[(offset - block_offset) as usize..])
    }

    /// Encodes a block together with its overlap, and keeps only the block's own packets.
    fn encode_block(&mut self, index: u64, encode: Encode<'_>) -> Result<Vec<u8>, Refusal> {
        let first_packet = index * BLOCK_PACKETS;
        let leading_packets = first_packet.min(OVERLAP_PACKETS);
        let own_packets = BLOCK_PACKETS.min(self.packets - first_packet);

        let frames = PACKET_FRAMES * (leading_packets + own_packets + OVERLAP_PACKETS);
        let mut samples = vec![0.0; 2 * frames as usize];
        let reader = &mut self.readers[(index % 2) as usize];
        reader.restart_at(self.first_frame + (first_packet - leading_packets) * PACKET_FRAMES)?;
        for packet_samples in samples.chunks_mut(2 * PACKET_FRAMES as usize) {
            reader.read(packet_samples)?;
        }
        let encoded = encode(&samples, self.kbps).map_err(unreadable)?;

        let size = packet_bytes(self.kbps) as usize;
        let start = leading_packets as usize * size;
        let end = start + own_packets as usize * size;
        let packets = match encoded.get(start..end) {
            Some(packets) if packets.chunks(size).all(is_independent) => packets,
            _ => {
                return Err(Refusal::Unreadable("the MP3 encoder ignored its settings".to_owned()));
            }
        };

        let headers: &[u8] = if index == 0 { &self.headers } else { &[] };
        Ok([headers, packets].concat())
    }
}

/// The header's index for the highest bitrate that does not exceed `kbps`, or for the lowest one.
fn bitrate_index(kbps: u32) -> usize {
    BITRATES_KBPS.partition_point(|step| *step <= kbps).max(1)
}

fn packet_bytes(kbps: u32) -> u64 {
    let bytes_per_sec = u64::from(kbps) * 1000 / 8;
    bytes_per_sec * PACKET_FRAMES / u64::from(RENDITION_RATE)
}

/// Whether a packet starts with a header and does not use the bit reservoir, which means that the
/// nine bits of `main_data_begin` are 0.
fn is_independent(packet: &[u8]) -> bool {
    matches!(packet, [0xff, 0xfb, _, _, 0, 0..=0x7f, ..])
}

/// Builds LAME's Info tag, from which players learn the length, and how much to trim for gapless
/// playback.
fn info_packet(kbps: u32, packets: u64, frames: u64) -> Vec<u8> {
    let info_kbps = kbps.max(INFO_KBPS_MIN);
    let mut packet = vec![0; packet_bytes(info_kbps) as usize];
    let stream_bytes = packet.len() as u64 + packets * packet_bytes(kbps);
    let stream_bytes = u32::try_from(stream_bytes).unwrap_or(u32::MAX);
    let padding = packets * PACKET_FRAMES - frames - ENCODER_DELAY_FRAMES;
    let mut put = |at: usize, field: &[u8]| packet[at..at + field.len()].copy_from_slice(field);

    // The frame header: MPEG-1 layer III at 48 kHz, in joint stereo.
    put(0, &[0xff, 0xfb, ((bitrate_index(info_kbps) as u8) << 4) | 4, 0x40]);

    // The Xing fields: the flags, the packets, the bytes, and a seek table, which is linear at a
    // constant bitrate.
    put(36, b"Info\0\0\0\x0f");
    put(44, &(packets as u32).to_be_bytes());
    put(48, &stream_bytes.to_be_bytes());
    for percent in 0..100 {
        put(52 + percent, &[(percent * 256 / 100) as u8]);
    }

    // LAME's fields: its version, the delay and padding in 12 bits each, the bytes, and a checksum.
    put(156, b"LAME3.100\x01");
    put(177, &((ENCODER_DELAY_FRAMES << 12) | padding).to_be_bytes()[5..]);
    put(184, &stream_bytes.to_be_bytes());
    let checksum = crc16(&packet[..190]);
    packet[190..192].copy_from_slice(&checksum.to_be_bytes());
    packet
}

/// Computes CRC-16/ARC.
fn crc16(bytes: &[u8]) -> u16 {
    const POLYNOMIAL: u16 = 0xa001;

    let mut crc = 0;
    for byte in bytes {
        crc ^= u16::from(*byte);
        for _ in 0..8 {
            crc = if crc & 1 == 1 { (crc >> 1) ^ POLYNOMIAL } else { crc >> 1 };
        }
    }
    crc
}
