//! Reads what symphonia does not report about an MP4: its edit lists, and whether it is complete.
//!
//! An edit list says which part of a track is played (ISO 14496-12, 8.6.6). Encoders use it to mark
//! their own delay. Only the headers that are needed for these two questions are read.

mod walk;

use std::io::{Read, Seek, SeekFrom};

use crate::part::Part;
use crate::patch::Patch;
use crate::refusal::unreadable;
use crate::{Refusal, Source};

/// What a walk over a file's boxes found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Facts {
    movie_timescale: u32,
    is_fragmented: bool,
    /// This is set if the file ends in the middle of a box but can still be played.
    truncation: Option<Truncation>,
    /// A description of the first track in a codec that Jam does not play.
    unsupported: Option<&'static str>,
    has_playable_track: bool,
    tracks: Vec<TrackFacts>,
}

/// The changes that make a truncated file look complete.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Truncation {
    /// The true sizes of the truncated boxes, the outermost first.
    patches: Vec<Patch>,
    /// The offset at which the repaired file ends.
    end: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct TrackFacts {
    id: u32,
    /// The duration in its `mdhd` box, in the track's time base.
    duration: Option<u64>,
    edits: Vec<Edit>,
    /// The number of entries in its table of durations.
    duration_entries: u32,
    /// The number of entries in its table of sizes.
    packets: u32,
    /// How many of the tables that locate its packets were found.
    tables: usize,
    /// The number of packets that its fragments declare.
    fragment_packets: u64,
}

/// An entry of an edit list: a part of a track that is played.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Edit {
    /// Its length in the movie's time base. 0 means up to the end.
    pub(crate) duration: u64,
    /// Its start in the track's time base.
    pub(crate) media_time: u64,
}

impl Facts {
    /// The first edit of a track. `None` means that the whole track is played.
    pub(crate) fn edit_of(&self, track: u32) -> Option<Edit> {
        self.edits_of(track).first().copied()
    }

    /// All edits of a track, except for empty ones, which only shift the audio against a video.
    pub(crate) fn edits_of(&self, track: u32) -> &[Edit] {
        self.track(track).map_or(&[], |facts| &facts.edits)
    }

    /// Whether the packets are stored in fragments, each of which has its own tables.
    pub(crate) fn is_fragmented(&self) -> bool {
        self.is_fragmented
    }

    /// Describes the file's codec in words that users know, if Jam can play none of its tracks.
    pub(crate) fn unsupported(&self) -> Option<&'static str> {
        if self.has_playable_track { None } else { self.unsupported }
    }

    /// Whether the end of the file is missing.
    pub(crate) fn is_truncated(&self) -> bool {
        self.truncation.is_some()
    }

    /// The number of packets that a track's fragments declare.
    pub(crate) fn fragment_packets(&self, track: u32) -> u64 {
        self.track(track).map_or(0, |facts| facts.fragment_packets)
    }

    /// The duration that a track declares, in its own time base.
    pub(crate) fn duration_of(&self, track: u32) -> Option<u64> {
        self.track(track)?.duration
    }

    /// The ticks per second of the movie's time base, or 0 if the file does not say.
    pub(crate) fn movie_timescale(&self) -> u32 {
        self.movie_timescale
    }

    fn track(&self, id: u32) -> Option<&TrackFacts> {
        self.tracks.iter().find(|facts| facts.id == id)
    }
}

/// Reads the boxes of a file, if it is an MP4. A truncated one is returned with corrected sizes,
/// because symphonia rejects a box that extends past the end of the file.
pub(crate) fn open(mut source: Source) -> Result<(Source, Option<Facts>), Refusal> {
    let length = source.seek(SeekFrom::End(0)).map_err(unreadable)?;
    source.seek(SeekFrom::Start(0)).map_err(unreadable)?;
    let mut head = [0; 8];
    if length >= head.len() as u64 {
        source.read_exact(&mut head).map_err(unreadable)?;
    }

    let is_mp4 = &head[4..] == b"ftyp";
    let facts = if is_mp4 { Some(walk::read(&mut source, length)?) } else { None };
    source.seek(SeekFrom::Start(0)).map_err(unreadable)?;

    if let Some(truncation) = facts.as_ref().and_then(|facts| facts.truncation.clone()) {
        for patch in truncation.patches {
            source = patch.apply(source);
        }
        source = Part::of(source, 0, truncation.end);
    }
    Ok((source, facts))
}
