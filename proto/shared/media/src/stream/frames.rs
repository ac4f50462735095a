//! Finds the frames of an MP3, MP2 or ADTS stream.
//!
//! Icecast starts a listener at any byte, and a station's advertisements may have another sample
//! rate. Symphonia's readers keep the format of the first header that they find, which in ADTS may
//! be a chance match.

use std::io::{self, Cursor, Read};

use symphonia::core::audio::layouts::{CHANNEL_LAYOUT_MONO, CHANNEL_LAYOUT_STEREO};
use symphonia::core::codecs::audio::AudioCodecParameters;
use symphonia::core::codecs::audio::well_known::{CODEC_ID_AAC, CODEC_ID_MP2, CODEC_ID_MP3};
use symphonia::core::packet::Packet;
use symphonia::core::units::{Duration, Timestamp};

use super::{Bytes, Item, StreamError};
use crate::frame_headers::{FrameKind, HEADER_BYTES, Header, parse};
use crate::sbr;

/// This many matching frames in a row are not a coincidence, and are enough to detect HE-AAC.
const RUN_FRAMES: usize = 10;
/// The most bytes between two runs. This allows for an ID3 tag with a cover.
const JUNK_BYTES_MAX: usize = 1 << 20;
const READ_BYTES: usize = 4096;

pub(super) struct Frames {
    bytes: Bytes,
    buffer: Vec<u8>,
    /// Where the next frame starts in `buffer`.
    offset: usize,
    run: Run,
    /// Whether the format of `run` is still to be reported.
    is_new: bool,
}

/// Frames of one format that follow each other without a gap.
#[derive(Clone, Copy)]
struct Run {
    kind: FrameKind,
    first: Option<Header>,
}

impl Frames {
    /// Skips to the first run.
    pub(super) fn open(bytes: Bytes) -> Result<Self, StreamError> {
        let run = Run { kind: FrameKind::Mp3, first: None };
        let mut frames = Self { bytes, buffer: Vec::new(), offset: 0, run, is_new: true };
        if frames.find_run()? { Ok(frames) } else { Err(StreamError::NotAudio) }
    }

    /// Whether the run that was just found is AAC that Jam would decode wrongly, or not at all.
    pub(super) fn is_foreign(&self) -> bool {
        if self.run.kind != FrameKind::Adts {
            return false;
        }

        let mut detector = sbr::Detector::default();
        let mut rest = &self.buffer[self.offset..];
        for _ in 0..RUN_FRAMES {
            let Some(header) = parse(FrameKind::Adts, rest) else { break };
            let (frame, after) = rest.split_at(header.length);
            // ISO 14496-3, 1.A.2.2.
            let is_low_complexity = frame[2] >> 6 == 1;
            let has_one_block = frame[6] & 3 == 0;
            if !is_low_complexity || !has_one_block || !matches!(header.channels, 1 | 2) {
                return true;
            }
            detector.add_packet(adts_payload(frame));
            rest = after;
        }
        detector.is_he_aac()
    }

    /// Returns the rest of the stream, from the next frame on.
    pub(super) fn into_bytes(mut self) -> Bytes {
        let rest = self.buffer.split_off(self.offset);
        Box::new(Cursor::new(rest).chain(self.bytes))
    }

    /// Returns the next frame as a packet, after the format if a new run of frames has begun. Where
    /// the bytes stop being frames, it searches for the next run.
    pub(super) fn read(&mut self) -> Result<Item, StreamError> {
        loop {
            let Some(header) = self.frame_at(0, self.run)? else {
                if self.find_run()? {
                    continue;
                }
                return Ok(Item::End);
            };

            if std::mem::take(&mut self.is_new) {
                let params = Box::new(params(self.run.kind, header));
                return Ok(Item::Format { params, title: None });
            }

            let frame = &self.buffer[self.offset..][..header.length];
            let data = if self.run.kind == FrameKind::Adts { adts_payload(frame) } else { frame };
            let packet = Packet::new(0, Timestamp::ZERO, Duration::ZERO, data);
            self.offset += header.length;
            return Ok(Item::Packet(packet));
        }
    }

    /// Skips to the next run. Returns `false` if the stream ends first.
    fn find_run(&mut self) -> Result<bool, StreamError> {
        for _ in 0..JUNK_BYTES_MAX {
            if !self.fill(HEADER_BYTES)? {
                return Ok(false);
            }
            for kind in [FrameKind::Mp3, FrameKind::Adts, FrameKind::Mp2] {
                if let Some(run) = self.run_here(kind)? {
                    self.run = run;
                    self.is_new = true;
                    return Ok(true);
                }
            }
            self.offset += 1;
        }
        Err(StreamError::NotAudio)
    }

    /// Returns the run of this kind that starts at the current position, if there is one.
    fn run_here(&mut self, kind: FrameKind) -> io::Result<Option<Run>> {
        let mut run = Run { kind, first: None };
        let mut offset = 0;
        for _ in 0..RUN_FRAMES {
            let Some(header) = self.frame_at(offset, run)? else { return Ok(None) };
            run.first = run.first.or(Some(header));
            offset += header.length;
        }
        Ok(Some(run))
    }

    /// The header of a complete frame at `offset` from the current position, if it belongs to
    /// `run`.
    fn frame_at(&mut self, offset: usize, run: Run) -> io::Result<Option<Header>> {
        if !self.fill(offset + HEADER_BYTES)? {
            return Ok(None);
        }

        let Some(header) = parse(run.kind, &self.buffer[self.offset + offset..]) else {
            return Ok(None);
        };
        if run.first.is_some_and(|first| !first.has_same_format(header)) {
            return Ok(None);
        }

        let is_complete = self.fill(offset + header.length)?;
        Ok(is_complete.then_some(header))
    }

    /// Reads until `length` bytes follow the current position. Returns `false` if the stream ends
    /// first.
    fn fill(&mut self, length: usize) -> io::Result<bool> {
        while self.buffer.len() - self.offset < length {
            let mut block = [0; READ_BYTES];
            let count = self.bytes.read(&mut block)?;
            if count == 0 {
                return Ok(false);
            }

            self.buffer.drain(..self.offset);
            self.offset = 0;
            self.buffer.extend_from_slice(&block[..count]);
        }
        Ok(true)
    }
}

/// The AAC packet in an ADTS frame, without the header and the optional checksum.
fn adts_payload(frame: &[u8]) -> &[u8] {
    let checksum_bytes = if frame[1] & 1 == 0 { 2 } else { 0 };
    frame.get(HEADER_BYTES + checksum_bytes..).unwrap_or_default()
}

fn params(kind: FrameKind, header: Header) -> AudioCodecParameters {
    let codec = match kind {
        FrameKind::Mp3 => CODEC_ID_MP3,
        FrameKind::Mp2 => CODEC_ID_MP2,
        FrameKind::Adts => CODEC_ID_AAC,
    };
    let channels = if header.channels == 1 { CHANNEL_LAYOUT_MONO } else { CHANNEL_LAYOUT_STEREO };

    let mut params = AudioCodecParameters::new();
    params.for_codec(codec).with_sample_rate(header.rate).with_channels(channels);
    params
}
