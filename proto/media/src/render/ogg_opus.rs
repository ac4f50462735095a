//! A song as an Ogg Opus file that is encoded as it is read, from any offset.
//!
//! The bitrate is constant, so the size of the file and the offset of each page are known in
//! advance. Each block of ten seconds has an encoder of its own, so its bytes do not depend on what
//! was read before.

use opusic_c::{Application, Bitrate, Channels, Encoder, ErrorCode, SampleRate, Signal};

use super::at_48k::At48k;
use super::ogg_layout::{self as layout, HEADER_PAGES, LAST_PAGE, PAGE_PACKETS};
use super::rendition_encoder::{PACKET_FRAMES, failed};
use super::{RENDITION_RATE, rendition_frames};
use crate::header::{counted_frames, guarded};
use crate::segments::RATE_MAX;
use crate::{Decoder, Limits, Refusal, Source, identify};

const BLOCK_PACKETS: u64 = 10 * PAGE_PACKETS;
/// Encoded and discarded before each block, so that its encoder reaches the state of the previous
/// one.
const WARM_UP_PACKETS: u64 = 15;
const KBPS_MIN: u32 = 16;
const KBPS_MAX: u32 = 320;
/// Of 10. From 5 on libopus uses a pitch filter, whose state differs between two encoders and adds
/// noise at each seam.
const COMPLEXITY: u8 = 4;

/// A song as a file of Opus in Ogg. Reading it takes time in proportion to the bytes that are read.
pub struct OggOpus {
    /// For even and for odd blocks. Blocks overlap, and in most formats a step back means reading
    /// from the start.
    readers: [At48k; 2],
    headers: Vec<u8>,
    packet_bytes: u64,
    /// The song's frame, at 48 kHz, with which the file starts.
    first_frame: u64,
    /// Including the encoder's delay.
    frames: u64,
    /// The block that was read last, with its index.
    block: Option<(u64, Vec<u8>)>,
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
            let frames = counted_frames(&mut demux, limits)?;
            let reader = || Decoder::open(file.open(), frames, rate).map(|it| At48k::of(it, rate));
            let packet_bytes = layout::packet_bytes(kbps.clamp(KBPS_MIN, KBPS_MAX));
            let delay = encoder(packet_bytes).and_then(|mut it| it.get_look_ahead());
            let delay = delay.map_err(failed)?;
            let end = rendition_frames(frames, rate);
            let first_frame = end.min(u64::from(start_secs) * u64::from(RENDITION_RATE));
            Ok(Self {
                readers: [reader()?, reader()?],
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

    /// The bytes from `offset` to the end of its block; none at the end of the file.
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
            Some(block) if block.0 == index => block,
            _ => (index, self.encode_block(index)?),
        };
        Ok(&self.block.insert(block).1[(offset % block_bytes) as usize..])
    }

    fn packets(&self) -> u64 {
        self.frames.div_ceil(PACKET_FRAMES as u64)
    }

    fn encode_block(&mut self, index: u64) -> Result<Vec<u8>, Refusal> {
        let (first, total) = (index * BLOCK_PACKETS, self.packets());
        let warm_up = first.saturating_sub(WARM_UP_PACKETS);
        let reader = &mut self.readers[(index % 2) as usize];
        reader.restart_at(self.first_frame + warm_up * PACKET_FRAMES as u64)?;
        let mut encoder = encoder(self.packet_bytes).map_err(failed)?;
        let mut samples = [0.0; PACKET_FRAMES * 2];
        let (mut block, mut packets) = (Vec::new(), Vec::new());
        for number in warm_up..total.min(first + BLOCK_PACKETS) {
            reader.read(&mut samples)?;
            // The player's decoder has seen the previous block's packets, not those of the warm-up.
            encoder.set_prediction_disabled(number == first).map_err(failed)?;
            let mut packet = vec![0; self.packet_bytes as usize];
            let length = encoder.encode_float_to_slice(&samples, &mut packet).map_err(failed)?;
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

fn encoder(packet_bytes: u64) -> Result<Encoder, ErrorCode> {
    // This mode uses CELT alone, so that no two blocks choose different codecs.
    let mut encoder = Encoder::new(Channels::Stereo, SampleRate::Hz48000, Application::LowDelay)?;
    encoder.set_bitrate(Bitrate::Value((packet_bytes * 8 * PAGE_PACKETS) as u32))?;
    encoder.set_vbr(false)?;
    encoder.set_complexity(COMPLEXITY)?;
    encoder.set_signal(Signal::Music)?;
    Ok(encoder)
}
