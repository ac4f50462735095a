//! Chapters in MP4, which neither symphonia nor lofty reads: a QuickTime text track, or Nero's
//! `chpl` box.

use std::io::{Read, Seek, SeekFrom};
use std::ops::Range;

use super::{CHAPTERS_MAX, Chapter};
use crate::{Source, decode_text};

/// Boxes that are looked at within one parent.
const SIBLINGS_MAX: usize = 64;
/// Bytes that are read of one table.
const TABLE_BYTES_MAX: u64 = 128 << 10;
const TITLE_BYTES_MAX: u64 = 1024;

/// `None`: it is no MP4, or has no chapters.
pub(super) fn chapters(file: &mut Source, length: u64) -> Option<Vec<Chapter>> {
    find(file, &(0..length), &[b"ftyp"])?;
    let movie = find(file, &(0..length), &[b"moov"])?;
    // The track comes first, since `chpl` holds 255 chapters at most.
    let of_track = children(file, &movie, b"trak").iter().find_map(|it| of_text_track(file, it));
    of_track.or_else(|| of_list(&contents(file, &movie, &[b"udta", b"chpl"])?))
}

fn of_list(list: &[u8]) -> Option<Vec<Chapter>> {
    let (count, mut rest) = list.get(if *list.first()? == 0 { 4 } else { 8 }..)?.split_first()?;
    let mut next = || {
        let (head, tail) = rest.split_at_checked(9)?;
        let (title, tail) = tail.split_at_checked(head[8].into())?;
        rest = tail;
        // In units of 100 ns.
        Some(Chapter::new(number(&head[..8]) / 10_000, &decode_text(title)))
    };
    Some((0..*count).map_while(|_| next()).collect())
}

/// Each sample is a chapter: a length of two bytes, and the title.
fn of_text_track(file: &mut Source, track: &Range<u64>) -> Option<Vec<Chapter>> {
    let media = find(file, track, &[b"mdia"])?;
    contents(file, &media, &[b"hdlr"])?.get(8..12).filter(|kind| kind == b"text")?;
    let header = contents(file, &media, &[b"mdhd"])?;
    let ticks_per_sec = number(header.get(if *header.first()? == 1 { 20..24 } else { 12..16 })?);
    let tables = find(file, &media, &[b"minf", b"stbl"])?;
    let durations = contents(file, &tables, &[b"stts"])?;
    let durations = durations.get(8..)?.chunks_exact(8);
    let durations = durations
        .flat_map(|run| std::iter::repeat_n(number(&run[4..]), number(&run[..4]) as usize));
    let (mut chapters, mut ticks) = (Vec::new(), 0u64);
    for (offset, duration) in sample_offsets(file, &tables)?.into_iter().zip(durations) {
        let sample = read(file, offset, TITLE_BYTES_MAX)?;
        let (length, text) = sample.split_at_checked(2)?;
        let title = decode_text(text.get(..number(length) as usize).unwrap_or(text));
        chapters.push(Chapter::new((ticks * 1000).checked_div(ticks_per_sec)?, &title));
        ticks += duration;
    }
    Some(chapters).filter(|chapters| !chapters.is_empty())
}

fn sample_offsets(file: &mut Source, tables: &Range<u64>) -> Option<Vec<u64>> {
    let (sizes, runs) = (contents(file, tables, &[b"stsz"])?, contents(file, tables, &[b"stsc"])?);
    let (chunks, width) = match contents(file, tables, &[b"stco"]) {
        Some(chunks) => (chunks, 4),
        None => (contents(file, tables, &[b"co64"])?, 8),
    };
    let common_size = std::iter::repeat(number(sizes.get(4..8)?));
    let mut sizes =
        sizes.get(12..)?.chunks_exact(4).map(number).chain(common_size).take(CHAPTERS_MAX);
    let mut runs = runs.get(8..)?.chunks_exact(12).peekable();
    let (mut offsets, mut per_chunk) = (Vec::new(), 0);
    for (mut offset, chunk) in chunks.get(8..)?.chunks_exact(width).map(number).zip(1..) {
        if let Some(run) = runs.next_if(|run| number(&run[..4]) <= chunk) {
            per_chunk = number(&run[4..8]) as usize;
        }
        for size in sizes.by_ref().take(per_chunk) {
            offsets.push(offset);
            offset = offset.checked_add(size)?;
        }
    }
    Some(offsets)
}

fn contents(file: &mut Source, parent: &Range<u64>, path: &[&[u8; 4]]) -> Option<Vec<u8>> {
    let body = find(file, parent, path)?;
    read(file, body.start, TABLE_BYTES_MAX.min(body.end - body.start))
}

fn find(file: &mut Source, parent: &Range<u64>, path: &[&[u8; 4]]) -> Option<Range<u64>> {
    path.iter().try_fold(parent.clone(), |at, kind| children(file, &at, kind).into_iter().next())
}

/// The bodies of the boxes of one kind.
fn children(file: &mut Source, parent: &Range<u64>, kind: &[u8; 4]) -> Vec<Range<u64>> {
    let mut at = parent.start;
    let boxes = std::iter::from_fn(|| {
        let head = read(file, at, 16)?;
        let (header, size) = match number(head.get(..4)?) {
            0 => (8, parent.end - at),
            1 => (16, number(head.get(8..16)?)),
            size => (8, size),
        };
        let start = at + header;
        at = at.checked_add(size).filter(|end| (start..=parent.end).contains(end))?;
        Some((head.get(4..8)? == kind).then_some(start..at))
    });
    boxes.take(SIBLINGS_MAX).flatten().collect()
}

fn read(file: &mut Source, offset: u64, bytes_max: u64) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(offset)).ok()?;
    file.take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

fn number(big_endian: &[u8]) -> u64 {
    big_endian.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte))
}
