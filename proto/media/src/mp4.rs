//! What symphonia does not tell of an MP4: its edit lists, and whether all of it is there.
//!
//! Edit lists say which part of a track is heard (ISO 14496-12, 8.6.6); encoders use them to mark
//! their own delay. Only the boxes on the way to `elst` are read.

mod walk;

use std::io::{Read, Seek, SeekFrom};

use crate::part::Part;
use crate::patch::Patch;
use crate::refusal::unreadable;
use crate::{Refusal, Source};

/// What a file's boxes say.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Facts {
    movie_timescale: u32,
    is_fragmented: bool,
    /// It ends within a box, and what there is of it can be played.
    cut: Option<Cut>,
    /// Sound that is not played, and whether there is any that is.
    foreign: Option<&'static str>,
    has_played: bool,
    tracks: Vec<TrackFacts>,
}

/// What makes a file that is cut one that was meant to end there.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Cut {
    /// True sizes for the boxes that it ends within, the outermost first.
    patches: Vec<Patch>,
    /// Where its last whole box ends.
    end: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct TrackFacts {
    id: u32,
    /// In its own units, as its `mdhd` says.
    duration: Option<u64>,
    edits: Vec<Edit>,
    /// Entries of its table of durations, and of its table of sizes.
    durations: u32,
    packets: u32,
    /// How many of its tables are there that tell where its packets are.
    tables: usize,
    /// Packets that its fragments promise.
    fragment_packets: u64,
}

/// A part of a track that is heard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Edit {
    /// How long, in the movie's units; 0: to the end.
    pub(crate) duration: u64,
    /// Where it starts, in the track's units.
    pub(crate) media_time: u64,
}

impl Facts {
    /// The one part of the track that is heard; `None`: all of it.
    pub(crate) fn edit_of(&self, track: u32) -> Option<Edit> {
        self.edits_of(track).first().copied()
    }

    /// All of them. An empty edit at the start, which shifts sound against a picture, is left out.
    pub(crate) fn edits_of(&self, track: u32) -> &[Edit] {
        self.tracks.iter().find(|facts| facts.id == track).map_or(&[], |facts| &facts.edits)
    }

    /// Its packets lie in fragments, of each of which only the fragment itself tells.
    pub(crate) fn is_fragmented(&self) -> bool {
        self.is_fragmented
    }

    /// What it holds that is not played, in the words of the people who have it.
    pub(crate) fn foreign(&self) -> Option<&'static str> {
        self.foreign.filter(|_| !self.has_played)
    }

    /// Whether its last packets are missing.
    pub(crate) fn is_cut(&self) -> bool {
        self.cut.is_some()
    }

    /// How many packets of a track its fragments promise.
    pub(crate) fn fragment_packets(&self, track: u32) -> u64 {
        let found = self.tracks.iter().find(|facts| facts.id == track);
        found.map_or(0, |facts| facts.fragment_packets)
    }

    /// How long a track says it is, in its own units.
    pub(crate) fn duration_of(&self, track: u32) -> Option<u64> {
        self.tracks.iter().find(|facts| facts.id == track)?.duration
    }

    /// The movie's units per second; 0 if it does not say.
    pub(crate) fn movie_timescale(&self) -> u32 {
        self.movie_timescale
    }
}

/// What the boxes of a file say, if it is an MP4. One that is cut is given back as if it were meant
/// to end there: symphonia reads no box that is larger than its file.
pub(crate) fn open(mut source: Source) -> Result<(Source, Option<Facts>), Refusal> {
    let length = source.seek(SeekFrom::End(0)).map_err(unreadable)?;
    source.seek(SeekFrom::Start(0)).map_err(unreadable)?;
    let mut head = [0; 8];
    if length >= 8 {
        source.read_exact(&mut head).map_err(unreadable)?;
    }
    let facts = if &head[4..] == b"ftyp" { Some(walk::read(&mut source, length)?) } else { None };
    source.seek(SeekFrom::Start(0)).map_err(unreadable)?;
    match facts.as_ref().and_then(|facts| facts.cut.clone()) {
        Some(Cut { patches, end }) => {
            let patched = patches.into_iter().fold(source, |source, patch| patch.over(source));
            Ok((Part::of(patched, 0, end), facts))
        }
        None => Ok((source, facts)),
    }
}
