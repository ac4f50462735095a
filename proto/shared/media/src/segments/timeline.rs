//! Determines which frames of each packet belong to the song, and fills gaps between packets.

use std::ops::Range;

use symphonia::core::packet::Packet;
use symphonia::core::units::{Duration, Timestamp};

use crate::Refusal;
use crate::demux::{Demux, PositionedPacket};
use crate::refusal::from_packet_error;

/// A packet, with the part of it that belongs to the song.
pub(crate) struct SongPacket {
    pub(super) positioned: PositionedPacket,
    /// The decoded frames that precede that part.
    pub(super) leading_frames: u64,
    /// The frames in that part.
    pub(super) song_frames: u64,
}

impl SongPacket {
    pub(super) fn data(&self) -> &[u8] {
        &self.positioned.packet.data
    }
}

/// The frame count that a segment stores for a packet: the decoder's output up to the last frame
/// that may be played.
pub(super) fn stored_frames(positioned: &PositionedPacket) -> u64 {
    positioned.skip + positioned.frames
}

/// The song's range on the raw timeline, and how far packets have covered it.
pub(crate) struct Timeline {
    song: Range<u64>,
    covered_to: u64,
}

impl Timeline {
    /// Creates the timeline of a song that is `frames` long and starts after `delay` frames.
    pub(crate) fn new(delay: u64, frames: u64) -> Self {
        Self { song: delay..delay.saturating_add(frames), covered_to: 0 }
    }

    /// Whether the packets so far reach the end of the song.
    pub(crate) fn is_complete(&self) -> bool {
        self.covered_to >= self.song.end
    }

    /// Appends a packet, which must not leave a gap. Where two overlap, the first one is played.
    pub(crate) fn append(&mut self, positioned: PositionedPacket) -> SongPacket {
        let packet_end = positioned.start + positioned.frames;
        let first_played = self.covered_to.max(self.song.start);
        let song_frames = packet_end.min(self.song.end).saturating_sub(first_played);
        let leading_frames =
            if song_frames > 0 { positioned.skip + (first_played - positioned.start) } else { 0 };

        self.covered_to = self.covered_to.max(packet_end);
        SongPacket { positioned, leading_frames, song_frames }
    }
}

/// Reads a container's packets up to the committed length. Where the container has lost packets or
/// ends too early, it inserts packets without bytes, to match the silence that
/// [`Decoder`](crate::Decoder) produces there.
pub(super) struct PacketWalker {
    demux: Demux,
    timeline: Timeline,
    /// A packet that is held back until the gap before it is filled.
    pending: Option<PositionedPacket>,
    /// The longest packet of silence, which is one second.
    silence_frames_max: u64,
}

impl PacketWalker {
    pub(super) fn new(demux: Demux, frames: u64) -> Self {
        let timeline = Timeline::new(demux.delay, frames);
        let silence_frames_max = u64::from(demux.sample_rate());
        Self { demux, timeline, pending: None, silence_frames_max }
    }

    /// Returns the next packet of a timeline without gaps. Silence fills any gap between packets,
    /// and between the last packet and the song's end.
    pub(super) fn next(&mut self) -> Result<Option<SongPacket>, Refusal> {
        if self.timeline.is_complete() {
            return Ok(None);
        }

        let upcoming = match self.pending.take() {
            Some(packet) => Some(packet),
            None => self.demux.next().map_err(from_packet_error)?,
        };
        let song_end = self.timeline.song.end;
        let packet = match upcoming {
            Some(packet) if packet.start <= self.timeline.covered_to => packet,
            Some(after_gap) => {
                let silence = self.silence_up_to(after_gap.start.min(song_end));
                self.pending = Some(after_gap);
                silence
            }
            None => self.silence_up_to(song_end),
        };
        Ok(Some(self.timeline.append(packet)))
    }

    /// A packet without bytes that covers as much as it may of the timeline up to `end`.
    fn silence_up_to(&self, end: u64) -> PositionedPacket {
        let start = self.timeline.covered_to;
        let frames = (end - start).min(self.silence_frames_max);

        let data: Box<[u8]> = Box::default();
        let packet = Packet::new(self.demux.track.id, Timestamp::ZERO, Duration::new(frames), data);
        PositionedPacket { packet, start, frames, skip: 0, decoded: frames }
    }
}
