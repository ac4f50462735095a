//! Cuts a song into segments, in one walk along its line.

use std::collections::VecDeque;

use super::timeline::{PacketWalker, SongPacket, decoded};
use super::framing::Writer;
use super::codec_config::Sound;
use super::{Manifest, SEGMENT_BYTES_MAX, SEGMENTS_MAX, SegmentInfo, frames_max, segmenter_of};
use crate::demux::{Demux, PositionedPacket};
use crate::preroll::Preroll;
use crate::{Refusal, Source};

/// Cuts a song that [`inspect`](crate::inspect()) took, of the length and rate that it found, and
/// gives each segment and its bytes to `take`, in order. Decodes nothing: reads the song once.
///
/// Holds one segment (at most 1 MiB) and the preroll of the next one, 64 bytes for each that was
/// cut, and what symphonia keeps of the container, such as an MP4's tables. A process that does
/// nothing else took at most 6.1 MB for two hours of MP3, AAC and Opus, and 4.9 for 70 s.
///
/// # Errors
/// Those of `take`. [`Refusal::Unsegmentable`] if a packet, with what its decoder needs before it,
/// is larger or longer than a segment may be, or if there are too many of them; others if the bytes
/// are not such a song.
pub fn cut<E: From<Refusal>>(
    source: Source,
    committed_frames: u64,
    sample_rate: u32,
    mut take: impl FnMut(&SegmentInfo, Vec<u8>) -> Result<(), E>,
) -> Result<Manifest, E> {
    let demux = Demux::open(source)?;
    let found = demux.sample_rate();
    if found != sample_rate {
        return Err(Refusal::OtherRate { found, committed: sample_rate }.into());
    }
    let sound = Sound::of(&demux.params, sample_rate)?;
    if committed_frames == 0 {
        return Err(Refusal::NoSound.into());
    }
    let mut cutter = Cutter::new(Preroll::of(demux.params.codec), sample_rate);
    let mut line = PacketWalker::of(demux, committed_frames);
    while let Some(piece) = line.next()? {
        if let Some((segment, bytes)) = cutter.push(piece)? {
            take(&segment, bytes)?;
        }
    }
    if let Some((segment, bytes)) = cutter.finish()? {
        take(&segment, bytes)?;
    }
    Ok(cutter.manifest(sound, committed_frames))
}

/// Makes segments of packets, wherever they come from.
pub(crate) struct Cutter {
    preroll: Preroll,
    frames_max: u64,
    /// What the packet to come needs before it.
    recent: VecDeque<PositionedPacket>,
    draft: Option<Draft>,
    done: Vec<SegmentInfo>,
}

/// A segment and its bytes.
pub(crate) type Segment = (SegmentInfo, Vec<u8>);

/// A segment that more packets may be added to.
struct Draft {
    writer: Writer,
    preroll_frames: u64,
    frames: u64,
}

impl Cutter {
    pub(crate) fn new(preroll: Preroll, sample_rate: u32) -> Self {
        Self {
            preroll,
            frames_max: frames_max(sample_rate),
            recent: VecDeque::new(),
            draft: None,
            done: Vec::new(),
        }
    }

    /// Takes the line's next packet, and gives the segment before it if that is whole.
    pub(crate) fn push(&mut self, piece: SongPacket) -> Result<Option<Segment>, Refusal> {
        let whole = self.draft.take_if(|draft| !draft.fits(&piece, self.frames_max));
        self.add(piece)?;
        whole.map(|whole| self.close(whole)).transpose()
    }

    /// The last segment, behind the last packet.
    pub(crate) fn finish(&mut self) -> Result<Option<Segment>, Refusal> {
        self.draft.take().map(|last| self.close(last)).transpose()
    }

    /// The list of all that were cut.
    pub(crate) fn manifest(self, sound: Sound, frames: u64) -> Manifest {
        Manifest { segmenter: segmenter_of(&sound), sound, frames, segments: self.done }
    }

    fn add(&mut self, piece: SongPacket) -> Result<(), Refusal> {
        let frames = decoded(&piece.placed);
        if frames == 0 && piece.placed.packet.data.is_empty() {
            return Ok(());
        }
        self.preroll.trim(&mut self.recent);
        if let Some(draft) = &mut self.draft {
            draft.writer.push(&piece.placed.packet.data, frames);
            draft.frames += piece.own;
        } else if piece.own > 0 {
            self.draft = Some(self.begin(&piece)?);
        }
        self.recent.push_back(piece.placed);
        Ok(())
    }

    fn begin(&self, piece: &SongPacket) -> Result<Draft, Refusal> {
        let mut writer = Writer::new();
        let mut preroll_frames = piece.lead;
        for placed in &self.recent {
            writer.push(&placed.packet.data, decoded(placed));
            preroll_frames += decoded(placed);
        }
        let (data, frames) = (&piece.placed.packet.data, decoded(&piece.placed));
        let bytes = writer.bytes_with(data, frames);
        let no = |why: String| Err(Refusal::Unsegmentable(why));
        if bytes > SEGMENT_BYTES_MAX {
            return no(format!("a packet and what must be decoded before it have {bytes} bytes"));
        }
        if frames > self.frames_max || preroll_frames > self.frames_max {
            return no(format!("a packet has {frames} frames, behind {preroll_frames}"));
        }
        writer.push(data, frames);
        Ok(Draft { writer, preroll_frames, frames: piece.own })
    }

    fn close(&mut self, draft: Draft) -> Result<Segment, Refusal> {
        if self.done.len() == SEGMENTS_MAX {
            return Err(Refusal::Unsegmentable(format!("it has more than {SEGMENTS_MAX} of them")));
        }
        let bytes = draft.writer.finish();
        let segment = SegmentInfo {
            hash: blake3::hash(&bytes).into(),
            bytes: u32::try_from(bytes.len()).expect("a segment has at most 1 MiB"),
            first_frame: self.done.last().map_or(0, SegmentInfo::end),
            frames: draft.frames,
            preroll_frames: draft.preroll_frames,
        };
        self.done.push(segment);
        Ok((segment, bytes))
    }
}

impl Draft {
    /// Only frames that follow its own without a gap are added: where some in between are not
    /// heard, the next segment has them as preroll.
    fn fits(&self, piece: &SongPacket, frames_max: u64) -> bool {
        let (data, frames) = (&piece.placed.packet.data, decoded(&piece.placed));
        let follows = piece.lead == 0 && (piece.own > 0 || frames == 0);
        follows
            && frames <= frames_max - self.frames
            && self.writer.bytes_with(data, frames) <= SEGMENT_BYTES_MAX
    }
}
