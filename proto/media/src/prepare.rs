//! What lies around the sound and is no part of its container.

use std::io::{self, Read, Seek, SeekFrom};

use symphonia::core::meta::MetadataRevision;

use crate::aiff::{self, Aiff};
use crate::caf::{self, Caf};
use crate::matroska::{self, InOrder};
use crate::part::Part;
use crate::riff::{self, Wave};
use crate::{Source, flac, id3, ogg, trailer};

/// A file without that.
pub(crate) struct Unwrapped {
    /// What the demuxer gets.
    pub(crate) source: Source,
    /// The tags that were found, which the demuxer does not see.
    pub(crate) tags: Vec<MetadataRevision>,
    /// Frames that sizes promise and that are not there.
    pub(crate) missing_frames: u64,
    /// The length of a WAV of 4 GiB or more, which the demuxer does not learn.
    pub(crate) frames: Option<u64>,
    /// What a WAV or AIFF holds that is not played.
    pub(crate) foreign: Option<&'static str>,
    /// What tells where the sound's packets are is missing.
    pub(crate) lacks_table: bool,
    /// The last page of an Ogg file, if it is cut.
    pub(crate) cut_page: ogg::Cut,
    /// What the elements of a Matroska file say.
    pub(crate) matroska: Option<matroska::Facts>,
    /// It is FLAC whose frames must be counted.
    pub(crate) miscounts: bool,
}

/// Takes off tags at both ends, and puts headers right that are not.
pub(crate) fn unwrap(source: Source) -> io::Result<Unwrapped> {
    let mut source = id3::without_huge_tags(source)?;
    let length = source.seek(SeekFrom::End(0))?;
    // What can't be sought in has no end yet (`early.rs`).
    let (end, tags) = match source.is_seekable() {
        true => trailer::read(&mut source, length)?,
        false => (length, Vec::new()),
    };
    let mut head = [0; 12];
    source.seek(SeekFrom::Start(0))?;
    if end >= head.len() as u64 {
        source.read_exact(&mut head)?;
    }
    let mut found = Unwrapped {
        source,
        tags,
        missing_frames: 0,
        frames: None,
        foreign: None,
        lacks_table: false,
        cut_page: ogg::Cut::default(),
        matroska: None,
        miscounts: false,
    };
    if riff::is_wave(&head) {
        let Wave { source, tags, missing_frames, frames, foreign } = riff::open(found.source, end)?;
        found.tags.extend(tags);
        return Ok(Unwrapped { source, missing_frames, frames, foreign, ..found });
    }
    if caf::is_caf(&head) {
        let Caf { source, tags, missing_frames, lacks_table } = caf::open(found.source, end)?;
        found.tags.extend(tags);
        return Ok(Unwrapped { source, missing_frames, lacks_table, ..found });
    }
    if end < length {
        found.source = Part::of(found.source, 0, end);
    }
    if aiff::is_aiff(&head) {
        let Aiff { source, missing_frames, foreign } = aiff::open(found.source, end)?;
        found = Unwrapped { source, missing_frames, foreign, ..found };
    } else if ogg::is_ogg(&head) {
        let (source, cut_page) = ogg::open(found.source, end)?;
        found = Unwrapped { source, cut_page, ..found };
    } else if matroska::is_matroska(&head) {
        let facts = matroska::read(&mut found.source, end)?;
        found.source.seek(SeekFrom::Start(0))?;
        found.source = facts.without_chapters(found.source);
        if facts.is_cut {
            found.source = Box::new(InOrder(found.source));
        }
        found.matroska = Some(facts);
    } else if let Some(patch) = flac::old_blocking(&mut found.source, end)? {
        found.source.rewind()?;
        found = Unwrapped { source: patch.over(found.source), miscounts: true, ..found };
    }
    Ok(found)
}
