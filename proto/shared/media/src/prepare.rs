//! Prepares a file for the demuxer: removes the tags around its container, and repairs its headers.

use std::io::{self, Read, Seek, SeekFrom};

use symphonia::core::meta::MetadataRevision;

use crate::aiff::{self, Aiff};
use crate::caf::{self, Caf};
use crate::matroska::{self, Sequential};
use crate::part::Part;
use crate::riff::{self, Wave};
use crate::{Source, flac, id3, ogg, trailer};

/// A prepared file, with the information that the demuxer will not find in it.
pub(crate) struct Prepared {
    /// The bytes for the demuxer.
    pub(crate) source: Source,
    /// The tags that were removed.
    pub(crate) tags: Vec<MetadataRevision>,
    /// Frames that the header declares but the file lacks.
    pub(crate) missing_frames: u64,
    /// The length of a WAV file of 4 GiB or more, which the repaired header can't hold.
    pub(crate) frames: Option<u64>,
    /// A description of the codec in a WAV or AIFF file, if Jam does not play it.
    pub(crate) unsupported: Option<&'static str>,
    /// The file ends before the table that locates its packets.
    pub(crate) lacks_packet_table: bool,
    /// The last page of an Ogg file, if it is truncated.
    pub(crate) truncated_page: ogg::TruncatedPage,
    pub(crate) matroska: Option<matroska::Facts>,
    /// The demuxer will report wrong timestamps for this FLAC file, so its frames must be counted.
    pub(crate) has_wrong_timestamps: bool,
}

/// Removes trailing tags and huge leading ones, and repairs the container's headers.
pub(crate) fn prepare(source: Source) -> io::Result<Prepared> {
    let mut source = id3::without_huge_tags(source)?;
    let length = source.seek(SeekFrom::End(0))?;

    // The end of an unseekable source has not arrived yet (see `early.rs`).
    let (end, tags) = match source.is_seekable() {
        true => trailer::read(&mut source, length)?,
        false => (length, Vec::new()),
    };

    let mut head = [0; 12];
    source.seek(SeekFrom::Start(0))?;
    if end >= head.len() as u64 {
        source.read_exact(&mut head)?;
    }

    let file = Prepared {
        source,
        tags,
        missing_frames: 0,
        frames: None,
        unsupported: None,
        lacks_packet_table: false,
        truncated_page: ogg::TruncatedPage::default(),
        matroska: None,
        has_wrong_timestamps: false,
    };
    repair_container(file, &head, end, length)
}

/// Applies the repairs for the format that starts with `head`. The container ends at `end`, and
/// trailing tags fill the rest of the file's `length`.
fn repair_container(
    mut file: Prepared,
    head: &[u8; 12],
    end: u64,
    length: u64,
) -> io::Result<Prepared> {
    // For WAV and CAF, the repair itself selects the range that holds the audio.
    if riff::is_wave(head) {
        let Wave { source, tags, missing_frames, frames, unsupported } =
            riff::open(file.source, end)?;
        file.tags.extend(tags);
        return Ok(Prepared { source, missing_frames, frames, unsupported, ..file });
    }
    if caf::is_caf(head) {
        let Caf { source, tags, missing_frames, lacks_packet_table } = caf::open(file.source, end)?;
        file.tags.extend(tags);
        return Ok(Prepared { source, missing_frames, lacks_packet_table, ..file });
    }

    if end < length {
        file.source = Part::of(file.source, 0, end);
    }

    if aiff::is_aiff(head) {
        let Aiff { source, missing_frames, unsupported } = aiff::open(file.source, end)?;
        file = Prepared { source, missing_frames, unsupported, ..file };
    } else if ogg::is_ogg(head) {
        let (source, truncated_page) = ogg::open(file.source, end)?;
        file = Prepared { source, truncated_page, ..file };
    } else if matroska::is_matroska(head) {
        let facts = matroska::read(&mut file.source, end)?;
        file.source.seek(SeekFrom::Start(0))?;
        file.source = facts.without_chapters(file.source);
        if facts.is_truncated {
            file.source = Box::new(Sequential(file.source));
        }
        file.matroska = Some(facts);
    } else if let Some(patch) = flac::legacy_block_size_patch(&mut file.source, end)? {
        file.source.rewind()?;
        file = Prepared { source: patch.apply(file.source), has_wrong_timestamps: true, ..file };
    }
    Ok(file)
}
