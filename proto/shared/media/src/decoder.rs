//! Decodes any part of a song, with frame-accurate seeking.

use std::collections::VecDeque;

use symphonia::core::errors::Error;

use crate::cover::Pictures;
use crate::demux::{Demux, PositionedPacket};
use crate::packet_decoder::PacketDecoder;
use crate::preroll::Preroll;
use crate::{Refusal, Source};

/// Decodes a committed song. The output is always stereo and has exactly the committed length.
///
/// ```no_run
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let source = jam_media::file("song.mp3".as_ref())?;
/// let mut song = jam_media::Decoder::open(source, 441_000, 44_100)?;
/// song.seek(220_500);
/// let mut samples = [0.0; 2 * 1024];
/// let frames = song.read(&mut samples);
/// assert_eq!(song.position(), 220_500 + frames as u64);
/// # Ok(())
/// # }
/// ```
pub struct Decoder {
    demux: Demux,
    packet_decoder: PacketDecoder,
    preroll: Preroll,
    committed_frames: u64,
    position: u64,
    /// The interleaved samples of the packet that was decoded last.
    buffer: Vec<f32>,
    /// The position of `buffer` on the raw timeline.
    buffer_start: u64,
    /// The demuxer has no more packets, or it has failed.
    ended: bool,
    failure: Option<String>,
}

/// A forward seek by fewer frames than this decodes the packets in between instead of skipping
/// them.
const NEAR_FRAMES: u64 = 8192;

impl Decoder {
    /// Opens a song that was committed with this length and rate.
    ///
    /// # Errors
    /// If the bytes are not such a song. Files that ingest refuses because of their headers are
    /// refused here too. Damage later in the file is decoded as silence.
    pub fn open(source: Source, committed_frames: u64, sample_rate: u32) -> Result<Self, Refusal> {
        let mut demux = Demux::open(source)?;
        // Pictures can take megabytes, and playback does not need them.
        demux.pictures = Pictures::default();

        let found = demux.sample_rate();
        if found != sample_rate {
            return Err(Refusal::OtherRate { found, committed: sample_rate });
        }

        let packet_decoder = PacketDecoder::new(&demux.params)?;
        Ok(Self {
            preroll: Preroll::of(demux.params.codec),
            demux,
            packet_decoder,
            committed_frames,
            position: 0,
            buffer: Vec::new(),
            buffer_start: 0,
            ended: false,
            failure: None,
        })
    }

    /// The frame of the song that [`Decoder::read`] returns next.
    pub fn position(&self) -> u64 {
        self.position
    }

    /// The committed length, in frames.
    pub fn frames(&self) -> u64 {
        self.committed_frames
    }

    /// Why the rest of the song is silence, if reading it failed.
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Whether a read went past the last packet and was filled with silence.
    pub(crate) fn is_exhausted(&self) -> bool {
        self.ended
    }

    /// Fills `out` with interleaved stereo frames and returns their number. It is less than `out`
    /// holds only at the end of the song. Audio that can't be read or decoded becomes silence.
    pub fn read(&mut self, out: &mut [f32]) -> usize {
        let left = usize::try_from(self.committed_frames - self.position).unwrap_or(usize::MAX);
        let wanted = left.min(out.len() / 2);

        let mut done = 0;
        while done < wanted {
            let written = self.read_buffered(&mut out[done * 2..wanted * 2]);
            if written == 0 {
                self.decode_next();
            }
            done += written;
            self.position += written as u64;
        }
        wanted
    }

    /// Writes the frames at the current position that need no further decoding, and returns their
    /// number.
    fn read_buffered(&self, out: &mut [f32]) -> usize {
        let raw_frame = self.demux.delay + self.position;

        if raw_frame < self.buffer_start {
            // The container has lost packets here. The gap is filled with silence.
            let gap = usize::try_from(self.buffer_start - raw_frame).unwrap_or(usize::MAX);
            let gap = gap.min(out.len() / 2);
            out[..gap * 2].fill(0.0);
            gap
        } else if let Some(buffered) = self.buffered_from(raw_frame) {
            let count = buffered.len().min(out.len());
            out[..count].copy_from_slice(&buffered[..count]);
            count / 2
        } else if self.ended {
            out.fill(0.0);
            out.len() / 2
        } else {
            0
        }
    }

    /// Seeks to a frame, or to the end if the song is shorter. Reading from there gives the same
    /// samples as reading from the start would.
    pub fn seek(&mut self, frame: u64) {
        self.position = frame.min(self.committed_frames);
        let target = self.demux.delay + self.position;

        let next_frame = self.demux.next_frame();
        let is_near = (next_frame..next_frame + NEAR_FRAMES).contains(&target) && !self.ended;
        if self.buffered_from(target).is_some() || is_near {
            return;
        }

        if let Err(refusal) = self.seek_raw(target) {
            self.failure = Some(refusal.to_string());
            self.ended = true;
        }
    }

    /// Like [`Decoder::seek`], but with a new codec instance, so that no state from earlier reads
    /// survives, not even that of a noise generator.
    pub(crate) fn restart_at(&mut self, frame: u64) -> Result<(), Refusal> {
        self.packet_decoder = PacketDecoder::new(&self.demux.params)?;
        self.position = frame.min(self.committed_frames);
        self.seek_raw(self.demux.delay + self.position)
    }

    /// Decodes the packet that holds frame `target` of the raw timeline, after its preroll.
    fn seek_raw(&mut self, target: u64) -> Result<(), Refusal> {
        let jumped = self.preroll == Preroll::None && self.demux.jump(target);
        if !jumped && (self.ended || target < self.demux.next_frame()) {
            self.demux.rewind()?;
        }

        let mut packets = self.packets_up_to(target);
        if jumped && packets.front().is_none_or(|first| first.start > target) {
            // The container's seek overshot. Counting packets from the start is always exact.
            self.demux.rewind()?;
            packets = self.packets_up_to(target);
        }

        self.packet_decoder.reset();
        self.buffer.clear();
        self.buffer_start = 0;
        for packet in &packets {
            self.decode(packet);
        }
        Ok(())
    }

    /// Reads on to the packet that holds `target`, and returns it preceded by its preroll.
    fn packets_up_to(&mut self, target: u64) -> VecDeque<PositionedPacket> {
        let mut packets = VecDeque::new();
        self.ended = false;

        while let Some(packet) = self.next_packet() {
            let is_reached = packet.start + packet.frames > target;
            if !is_reached || packet.start <= target {
                self.preroll.trim(&mut packets);
            }
            packets.push_back(packet);
            if is_reached {
                break;
            }
        }
        packets
    }

    fn decode_next(&mut self) {
        if let Some(packet) = self.next_packet() {
            self.decode(&packet);
        }
    }

    fn decode(&mut self, packet: &PositionedPacket) {
        self.buffer.clear();
        self.buffer_start = packet.start;
        self.packet_decoder.decode(packet, &mut self.buffer);
    }

    /// Reads a packet. At the end of the file, or on an error, it sets `ended` and returns `None`.
    fn next_packet(&mut self) -> Option<PositionedPacket> {
        match self.demux.next() {
            Ok(Some(packet)) => return Some(packet),
            Ok(None) => {}
            // A truncated last packet is an ordinary end of the song.
            Err(Error::IoError(error)) if error.kind() == std::io::ErrorKind::UnexpectedEof => {}
            Err(error) => self.failure = Some(error.to_string()),
        }
        self.ended = true;
        None
    }

    /// The buffered samples from a frame of the raw timeline on, if the buffer holds that frame.
    fn buffered_from(&self, raw_frame: u64) -> Option<&[f32]> {
        let frames_into_buffer = usize::try_from(raw_frame.checked_sub(self.buffer_start)?).ok()?;
        let first_sample = frames_into_buffer.checked_mul(2)?;
        self.buffer.get(first_sample..).filter(|samples| !samples.is_empty())
    }
}
