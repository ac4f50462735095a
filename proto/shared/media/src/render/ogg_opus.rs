//! Presents a song as an Ogg Opus file that is encoded on demand and can be read from any offset.
//!
//! The bitrate is constant, so the size of the file and the offset of each page are known in
//! advance. Each block of ten seconds has an encoder of its own, so its bytes do not depend on what
//! was read before.

use opusic_c::{Application, Bitrate, Channels, Encoder, ErrorCode, SampleRate, Signal};

use super::at_48k::At48k;
use super::ogg_layout::{self as layout, HEADER_PAGES, LAST_PAGE, PAGE_PACKETS};
use super::rendition_encoder::{PACKET_FRAMES, encoder_error};
use super::{RENDITION_RATE, rendition_frames};
use crate::block::Block;
use crate::header::{counted_frames, guarded};
use crate::segments::RATE_MAX;
use crate::{Decoder, Limits, Refusal, Source, identify};

const BLOCK_PACKETS: u64 = 10 * PAGE_PACKETS;
/// Encoded and discarded before each block, so that its encoder reaches the state of the previous
/// one.
const WARM_UP_PACKETS: u64 = 15;
const KBPS_MIN: u32 = 16;
const KBPS_MAX: u32 = 320;
/// The encoder's effort, from 0 to 10. From 5 on libopus uses a pitch filter, whose state differs
/// between two encoders and adds noise where their blocks meet.
const COMPLEXITY: u8 = 4;

/// A song as a file of Opus in Ogg. Reading it takes time in proportion to the bytes that are read.
pub struct OggOpus {
    /// One reader for even blocks and one for odd blocks. Blocks overlap, so a single reader would
    /// have to seek backwards, which in most formats means reading from the start.
    readers: [At48k; 2],
    headers: Vec<u8>,
    packet_bytes: u64,
    /// The song's frame, at 48 kHz, with which the file starts.
    first_frame: u64,
    /// The length of the file's audio, including the encoder's delay.
    frames: u64,
    block: Option<Block>,
}

impl OggOpus {
    /// Opens a song from `start_secs` on. `kbps` includes the container, and is clamped to 16 to
    /// 320.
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

            let packet_bytes = layout::packet_bytes(kbps.clamp(KBPS_MIN, KBPS_MAX));
            let delay = new_encoder(packet_bytes).and_then(|mut encoder| encoder.get_look_ahead());
            let delay = delay.map_err(encoder_error)?;

            let open_reader = || {
                Decoder::open(file.open(), song_frames, rate)
                    .map(|decoder| At48k::of(decoder, rate))
            };
            Ok(Self {
                readers: [open_reader()?, open_reader()?],
                headers: layout::headers(delay as u16, &demux.tags),
                packet_bytes,
                first_frame,
                frames: end - first_frame + u64::from(delay),
                block: None,
            })
        })
    }

    /// The size of the file.
    pub fn bytes(&self) -> u64 {
        self.headers.len() as u64 + layout::paged_bytes(self.packets(), self.packet_bytes)
    }

    /// Returns the bytes from `offset` to the end of its block, or nothing at the end of the file.
    ///
    /// # Errors
    /// If the song can't be read.
    pub fn read_at(&mut self, offset: u64) -> Result<&[u8], Refusal> {
        if offset >= self.bytes() {
            return Ok(&[]);
        }
        let Some(offset) = offset.checked_sub(self.headers.len() as u64) else {
            return Ok(&self.headers[offset as usize..]);
        };

        let block_bytes = layout::paged_bytes(BLOCK_PACKETS, self.packet_bytes);
        let index = offset / block_bytes;
        let block = match self.block.take() {
            Some(block) if block.index == index => block,
            _ => Block { index, bytes: self.encode_block(index)? },
        };

        let block = self.block.insert(block);
        Ok(&block.bytes[(offset % block_bytes) as usize..])
    }

    fn packets(&self) -> u64 {
        self.frames.div_ceil(PACKET_FRAMES as u64)
    }

    /// Encodes the pages of one block, with an encoder that was warmed up on the audio before it.
    fn encode_block(&mut self, index: u64) -> Result<Vec<u8>, Refusal> {
        let first = index * BLOCK_PACKETS;
        let total = self.packets();
        let warm_up_start = first.saturating_sub(WARM_UP_PACKETS);

        let reader = &mut self.readers[(index % 2) as usize];
        reader.restart_at(self.first_frame + warm_up_start * PACKET_FRAMES as u64)?;
        let mut encoder = new_encoder(self.packet_bytes).map_err(encoder_error)?;

        let mut samples = [0.0; PACKET_FRAMES * 2];
        let mut block = Vec::new();
        let mut packets = Vec::new();
        for number in warm_up_start..total.min(first + BLOCK_PACKETS) {
            reader.read(&mut samples)?;

            // The player's decoder has seen the previous block's packets, not those of the warm-up.
            encoder.set_prediction_disabled(number == first).map_err(encoder_error)?;
            let mut packet = vec![0; self.packet_bytes as usize];
            let length =
                encoder.encode_float_to_slice(&samples, &mut packet).map_err(encoder_error)?;
            if length != packet.len() {
                return Err(Refusal::Unreadable("libopus did not keep its bitrate".to_owned()));
            }
            if number >= first {
                packets.push(packet);
            }

            let is_last = number + 1 == total;
            if is_last || packets.len() as u64 == PAGE_PACKETS {
                let granule = self.frames.min((number + 1) * PACKET_FRAMES as u64);
                let flags = if is_last { LAST_PAGE } else { 0 };
                let page = HEADER_PAGES + number / PAGE_PACKETS;
                block.extend(layout::page(page, flags, granule, &packets));
                packets.clear();
            }
        }
        Ok(block)
    }
}

fn new_encoder(packet_bytes: u64) -> Result<Encoder, ErrorCode> {
    // This mode uses CELT alone, so that no two blocks choose different codecs.
    let mut encoder = Encoder::new(Channels::Stereo, SampleRate::Hz48000, Application::LowDelay)?;
    encoder.set_bitrate(Bitrate::Value((packet_bytes * 8 * PAGE_PACKETS) as u32))?;
    encoder.set_vbr(false)?;
    encoder.set_complexity(COMPLEXITY)?;
    encoder.set_signal(Signal::Music)?;
    Ok(encoder)
}
