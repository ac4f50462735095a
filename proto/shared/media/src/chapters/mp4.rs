//! Chapters in MP4, which neither symphonia nor lofty reads: a QuickTime text track, or Nero's
//! `chpl` box.

use std::io::{Read, Seek, SeekFrom};
use std::ops::Range;

use super::{CHAPTERS_MAX, Chapter};
use crate::{Source, TextDecoder};

/// The most boxes that are examined within one parent.
const SIBLINGS_MAX: usize = 64;
/// The most bytes that are read from one table.
const TABLE_BYTES_MAX: u64 = 128 << 10;
const TITLE_BYTES_MAX: u64 = 1024;
/// A `chpl` box counts time in units of 100 ns.
const NERO_TICKS_PER_MS: u64 = 10_000;

struct Mp4Box {
    kind: [u8; 4],
    /// The position of its contents in the file.
    body: Range<u64>,
}

/// A chapter whose title is not decoded yet.
struct RawChapter {
    start_ms: u64,
    title: Vec<u8>,
}

/// Reads the chapters of a file of `length` bytes. Returns `None` if it is not an MP4 or has none.
pub(super) fn chapters(file: &mut Source, length: u64) -> Option<Vec<Chapter>> {
    find(file, &(0..length), &[b"ftyp"])?;
    let movie = find(file, &(0..length), &[b"moov"])?;

    // A text track is preferred, since `chpl` holds 255 chapters at most.
    for track in children(file, &movie, b"trak") {
        if let Some(chapters) = read_text_track(file, &track) {
            return Some(chapters);
        }
    }

    let list = contents(file, &movie, &[b"udta", b"chpl"])?;
    parse_nero_list(&list)
}

/// Parses a `chpl` box. Each entry is an 8-byte start time, a 1-byte length, and the title.
fn parse_nero_list(list: &[u8]) -> Option<Vec<Chapter>> {
    let version = *list.first()?;
    let header_bytes = if version == 0 { 4 } else { 8 };
    let (count, mut rest) = list.get(header_bytes..)?.split_first()?;

    let mut chapters = Vec::new();
    for _ in 0..*count {
        let Some((entry, tail)) = rest.split_at_checked(9) else { break };
        let Some((title, tail)) = tail.split_at_checked(entry[8].into()) else { break };
        let start_ms = big_endian(&entry[..8]) / NERO_TICKS_PER_MS;
        chapters.push(RawChapter { start_ms, title: title.to_vec() });
        rest = tail;
    }
    Some(decoded(&chapters))
}

/// Reads a QuickTime text track. Each sample is a chapter: a 2-byte length and the title.
fn read_text_track(file: &mut Source, track: &Range<u64>) -> Option<Vec<Chapter>> {
    let media = find(file, track, &[b"mdia"])?;
    let handler = contents(file, &media, &[b"hdlr"])?;
    // The handler's type follows the version, the flags and a reserved word.
    if handler.get(8..12)? != b"text" {
        return None;
    }

    let header = contents(file, &media, &[b"mdhd"])?;
    let version = *header.first()?;
    // The timescale follows two dates, which have 64 bits each in version 1 and 32 bits otherwise.
    let timescale_field = if version == 1 { 20..24 } else { 12..16 };
    let ticks_per_sec = big_endian(header.get(timescale_field)?);

    // Each entry of `stts` is a number of samples and the duration that they share.
    let tables = find(file, &media, &[b"minf", b"stbl"])?;
    let duration_table = contents(file, &tables, &[b"stts"])?;
    let durations = duration_table.get(8..)?.as_chunks::<8>().0.iter().flat_map(|entry| {
        std::iter::repeat_n(big_endian(&entry[4..]), big_endian(&entry[..4]) as usize)
    });

    let mut chapters = Vec::new();
    let mut ticks = 0u64;
    for (offset, duration) in sample_offsets(file, &tables)?.into_iter().zip(durations) {
        let sample = read(file, offset, TITLE_BYTES_MAX)?;
        let (length, text) = sample.split_at_checked(2)?;
        let title = text.get(..big_endian(length) as usize).unwrap_or(text).to_vec();
        let start_ms = (ticks * 1000).checked_div(ticks_per_sec)?;
        chapters.push(RawChapter { start_ms, title });
        ticks += duration;
    }

    if chapters.is_empty() { None } else { Some(decoded(&chapters)) }
}

fn decoded(chapters: &[RawChapter]) -> Vec<Chapter> {
    let decoder = TextDecoder::of(chapters.iter().map(|chapter| chapter.title.as_slice()));
    chapters.iter().map(|raw| Chapter::new(raw.start_ms, &decoder.decode(&raw.title))).collect()
}

/// Computes the file offset of each sample. The samples of one chunk are stored back to back.
fn sample_offsets(file: &mut Source, tables: &Range<u64>) -> Option<Vec<u64>> {
    let size_table = contents(file, tables, &[b"stsz"])?;
    let run_table = contents(file, tables, &[b"stsc"])?;
    let (chunk_table, offset_bytes) = match contents(file, tables, &[b"stco"]) {
        Some(table) => (table, 4),
        None => (contents(file, tables, &[b"co64"])?, 8),
    };

    // `stsz` either lists each sample's size or gives one size for all.
    let common_size = big_endian(size_table.get(4..8)?);
    let listed_sizes = size_table.get(12..)?.as_chunks::<4>().0.iter().map(|size| big_endian(size));
    let mut sizes = listed_sizes.chain(std::iter::repeat(common_size)).take(CHAPTERS_MAX);
    // Each entry of `stsc` gives the samples per chunk, from a certain chunk on.
    let mut runs = run_table.get(8..)?.as_chunks::<12>().0.iter().peekable();
    let chunk_offsets = chunk_table.get(8..)?.chunks_exact(offset_bytes).map(big_endian);

    let mut offsets = Vec::new();
    let mut samples_per_chunk = 0;
    for (mut offset, chunk_number) in chunk_offsets.zip(1..) {
        if let Some(run) = runs.next_if(|run| big_endian(&run[..4]) <= chunk_number) {
            samples_per_chunk = big_endian(&run[4..8]) as usize;
        }
        for size in sizes.by_ref().take(samples_per_chunk) {
            offsets.push(offset);
            offset = offset.checked_add(size)?;
        }
    }
    Some(offsets)
}

/// Reads the body of the box at `path` below `parent`, up to [`TABLE_BYTES_MAX`].
fn contents(file: &mut Source, parent: &Range<u64>, path: &[&[u8; 4]]) -> Option<Vec<u8>> {
    let body = find(file, parent, path)?;
    read(file, body.start, TABLE_BYTES_MAX.min(body.end - body.start))
}

/// Finds the body of the box at `path` below `parent`, taking the first match on each level.
fn find(file: &mut Source, parent: &Range<u64>, path: &[&[u8; 4]]) -> Option<Range<u64>> {
    let mut body = parent.clone();
    for kind in path {
        body = children(file, &body, kind).into_iter().next()?;
    }
    Some(body)
}

/// Finds the bodies of the boxes of one kind that are directly within `parent`.
fn children(file: &mut Source, parent: &Range<u64>, kind: &[u8; 4]) -> Vec<Range<u64>> {
    let mut bodies = Vec::new();
    let mut offset = parent.start;
    for _ in 0..SIBLINGS_MAX {
        let Some(child) = read_box(file, offset, parent.end) else { break };
        offset = child.body.end;
        if child.kind == *kind {
            bodies.push(child.body);
        }
    }
    bodies
}

/// Reads the header of the box at `offset`. Returns `None` unless the box ends within its parent.
fn read_box(file: &mut Source, offset: u64, parent_end: u64) -> Option<Mp4Box> {
    let header = read(file, offset, 16)?;
    // Size 0 extends to the end of the parent, and size 1 announces a 64-bit size.
    let (header_bytes, size) = match big_endian(header.get(..4)?) {
        0 => (8, parent_end - offset),
        1 => (16, big_endian(header.get(8..16)?)),
        size => (8, size),
    };

    let start = offset + header_bytes;
    let end = offset.checked_add(size).filter(|end| (start..=parent_end).contains(end))?;
    let kind: [u8; 4] = header.get(4..8)?.try_into().ok()?;
    Some(Mp4Box { kind, body: start..end })
}

/// Reads up to `bytes_max` bytes. An I/O error can be dropped here, because the cached file records
/// it for [`guarded`](crate::header::guarded).
fn read(file: &mut Source, offset: u64, bytes_max: u64) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(offset)).ok()?;
    file.take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |value, byte| value << 8 | u64::from(*byte))
}
