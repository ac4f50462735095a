//! Cuts a song into segments, in one pass over its packets.

use std::collections::VecDeque;

use super::codec_config::CodecConfig;
use super::framing::Writer;
use super::timeline::{PacketWalker, SongPacket, stored_frames};
use super::{Manifest, SEGMENT_BYTES_MAX, SEGMENTS_MAX, SegmentInfo, frames_max, segmenter_of};
use crate::demux::{Demux, PositionedPacket};
use crate::preroll::Preroll;
use crate::{Refusal, Source};

/// Cuts a song into segments and returns its manifest. The length and rate must be those that
/// [`inspect`](crate::inspect()) found. `take` is called with each segment's description and bytes,
/// in order. The song is read once, and nothing is decoded.
///
/// Memory holds one segment of at most 1 MiB, the preroll of the next one, 64 bytes per finished
/// segment, and whatever symphonia keeps of the container, such as an MP4's tables. A process that
/// does nothing else was measured at up to 6.1 MB for two hours of MP3, AAC or Opus, and 4.9 MB for
/// 70 s.
///
/// # Errors
/// Any error of `take`. [`Refusal::Unsegmentable`] if a packet with its preroll is larger or longer
/// than a segment may be, or if there are too many segments. Other refusals if the bytes are not
/// such a song.
pub fn cut<E: From<Refusal>>(
    source: Source,
    committed_frames: u64,
    sample_rate: u32,
    mut take: impl FnMut(&SegmentInfo, Vec<u8>) -> Result<(), E>,
) -> Result<Manifest, E> {
    let mut cut = GradualCut::new(source, committed_frames, sample_rate)?;
    while let Some(Segment { info, bytes }) = cut.next()? {
        take(&info, bytes)?;
    }
    Ok(cut.manifest())
}

/// Cuts a song as [`cut`] does, but one segment at a time.
pub struct GradualCut {
    packets: PacketWalker,
    cutter: Cutter,
    config: CodecConfig,
    frames: u64,
}

impl GradualCut {
    /// # Errors
    /// If the bytes are not a song with this sample rate.
    pub fn new(source: Source, frames: u64, sample_rate: u32) -> Result<Self, Refusal> {
        let demux = Demux::open(source)?;
        let found = demux.sample_rate();
        if found != sample_rate {
            return Err(Refusal::OtherRate { found, committed: sample_rate });
        }
        let config = CodecConfig::of(&demux.params, sample_rate)?;
        if frames == 0 {
            return Err(Refusal::NoSound);
        }

        let cutter = Cutter::new(Preroll::of(demux.params.codec), sample_rate);
        Ok(Self { packets: PacketWalker::new(demux, frames), cutter, config, frames })
    }

    /// Returns the bytes of the next segment, or `None` after the last one.
    ///
    /// # Errors
    /// As [`cut`].
    pub fn next_segment(&mut self) -> Result<Option<Vec<u8>>, Refusal> {
        Ok(self.next()?.map(|segment| segment.bytes))
    }

    fn next(&mut self) -> Result<Option<Segment>, Refusal> {
        while let Some(packet) = self.packets.next()? {
            if let Some(segment) = self.cutter.push(packet)? {
                return Ok(Some(segment));
            }
        }
        self.cutter.finish()
    }

    /// The segments that have been cut so far.
    pub fn segments(&self) -> &[SegmentInfo] {
        &self.cutter.finished
    }

    /// The manifest of the whole song, with placeholders for what has not been cut yet.
    pub fn manifest(&self) -> Manifest {
        let mut manifest = Manifest {
            segmenter: segmenter_of(&self.config),
            config: self.config.clone(),
            frames: self.frames,
            segments: self.segments().to_vec(),
        };
        manifest.fill_with_placeholders();
        manifest
    }
}

/// Groups packets into segments. The packets come from a container or from an encoder.
pub(crate) struct Cutter {
    preroll: Preroll,
    frames_max: u64,
    /// The latest packets, as many as the next one needs as preroll.
    recent: VecDeque<PositionedPacket>,
    draft: Option<Draft>,
    finished: Vec<SegmentInfo>,
}

/// A finished segment.
pub(crate) struct Segment {
    pub(crate) info: SegmentInfo,
    pub(crate) bytes: Vec<u8>,
}

/// A segment to which more packets may be added.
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
            finished: Vec::new(),
        }
    }

    /// Adds the next packet. If it does not fit into the current segment, that segment is finished
    /// and returned.
    pub(crate) fn push(&mut self, packet: SongPacket) -> Result<Option<Segment>, Refusal> {
        let full = self.draft.take_if(|draft| !draft.fits(&packet, self.frames_max));
        self.add(packet)?;

        let Some(full) = full else { return Ok(None) };
        self.close(full).map(Some)
    }

    /// Returns the last segment, once all packets have been pushed.
    pub(crate) fn finish(&mut self) -> Result<Option<Segment>, Refusal> {
        let Some(last) = self.draft.take() else { return Ok(None) };
        self.close(last).map(Some)
    }

    /// Returns the manifest of all finished segments.
    pub(crate) fn manifest(self, config: CodecConfig, frames: u64) -> Manifest {
        Manifest { segmenter: segmenter_of(&config), config, frames, segments: self.finished }
    }

    /// Appends a packet to the open segment, or begins a segment if the packet has frames of the
    /// song. It also keeps the packet as possible preroll for the next segment.
    fn add(&mut self, packet: SongPacket) -> Result<(), Refusal> {
        let frames = stored_frames(&packet.positioned);
        if frames == 0 && packet.data().is_empty() {
            return Ok(());
        }

        self.preroll.trim(&mut self.recent);
        if let Some(draft) = &mut self.draft {
            draft.writer.push(packet.data(), frames);
            draft.frames += packet.song_frames;
        } else if packet.song_frames > 0 {
            self.draft = Some(self.begin(&packet)?);
        }
        self.recent.push_back(packet.positioned);
        Ok(())
    }

    /// Starts a segment with the preroll and the first packet.
    fn begin(&self, first: &SongPacket) -> Result<Draft, Refusal> {
        let mut writer = Writer::new();
        let mut preroll_frames = first.leading_frames;
        for positioned in &self.recent {
            writer.push(&positioned.packet.data, stored_frames(positioned));
            preroll_frames += stored_frames(positioned);
        }

        let frames = stored_frames(&first.positioned);
        let bytes = writer.bytes_with(first.data(), frames);
        if bytes > SEGMENT_BYTES_MAX {
            let reason = format!("a packet and what must be decoded before it have {bytes} bytes");
            return Err(Refusal::Unsegmentable(reason));
        }
        if frames > self.frames_max || preroll_frames > self.frames_max {
            let reason = format!("a packet has {frames} frames, behind {preroll_frames}");
            return Err(Refusal::Unsegmentable(reason));
        }

        writer.push(first.data(), frames);
        Ok(Draft { writer, preroll_frames, frames: first.song_frames })
    }

    /// Finishes a segment, and records it for the manifest directly after the previous one.
    fn close(&mut self, draft: Draft) -> Result<Segment, Refusal> {
        if self.finished.len() == SEGMENTS_MAX {
            return Err(Refusal::Unsegmentable(format!("it has more than {SEGMENTS_MAX} of them")));
        }

        let bytes = draft.writer.finish();
        let info = SegmentInfo {
            hash: blake3::hash(&bytes).into(),
            bytes: u32::try_from(bytes.len()).expect("a segment has at most 1 MiB"),
            first_frame: self.finished.last().map_or(0, SegmentInfo::end),
            frames: draft.frames,
            preroll_frames: draft.preroll_frames,
        };
        self.finished.push(info);
        Ok(Segment { info, bytes })
    }
}

impl Draft {
    /// Whether a packet can be added. A segment's frames must be contiguous, so a packet with
    /// frames that are dropped starts a new segment, where they become preroll.
    fn fits(&self, packet: &SongPacket, frames_max: u64) -> bool {
        let frames = stored_frames(&packet.positioned);
        let is_contiguous = packet.leading_frames == 0 && (packet.song_frames > 0 || frames == 0);
        is_contiguous
            && frames <= frames_max - self.frames
            && self.writer.bytes_with(packet.data(), frames) <= SEGMENT_BYTES_MAX
    }
}
