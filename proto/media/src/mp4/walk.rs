//! A walk over the boxes of an MP4 (ISO 14496-12, 4.2).

use std::io::{Read, Seek, SeekFrom};

use super::{Cut, Edit, Facts, TrackFacts};
use crate::patch::Patch;
use crate::refusal::unreadable;
use crate::{Refusal, foreign};

/// Boxes within boxes that are looked into. Real files need four.
const DEPTH_MAX: usize = 8;
/// Boxes in a file. A long fragmented film has tens of thousands.
const BOXES_MAX: usize = 1_000_000;
/// Fragments, of which symphonia keeps each that it passed, a kilobyte for the smallest; and the
/// bytes of their tables. Encoders make one every second or ten; six hours have some 10 MB of
/// tables.
const FRAGMENTS_MAX: u64 = 1 << 16;
const FRAGMENT_TABLES_MIB_MAX: u64 = 32;
/// Durations in a track's table, times its packets: symphonia looks for each packet from the
/// table's start. That is 70 minutes of AAC with a duration for each packet, and about a minute of
/// work; nearly all files have two or three durations.
const LOOKUPS_MAX: u64 = 1 << 35;
/// Bytes of a header box that is read whole: the ones here are small.
const HEADER_BYTES_MAX: u64 = 1 << 16;

/// Walks the boxes of a file of `length` bytes.
pub(super) fn read(file: &mut (impl Read + Seek), length: u64) -> Result<Facts, Refusal> {
    let mut walk = Walk {
        file,
        facts: Facts::default(),
        boxes: 0,
        fragments: 0,
        table_bytes: 0,
        track: 0,
        has_sound: false,
        has_items: false,
        cut_boxes: Vec::new(),
        walked_to: 0,
    };
    walk.boxes_within(0, length, 0)?;
    // A picture (HEIC, AVIF) tells of its packets elsewhere.
    if walk.has_sound && walk.facts.tracks.is_empty() && !walk.has_items {
        return Err(Refusal::lacks_table());
    }
    let no = |what: String| Err(Refusal::OutOfBounds(what));
    if walk.boxes >= BOXES_MAX {
        return no(format!("more than {BOXES_MAX} boxes"));
    }
    if walk.fragments > FRAGMENTS_MAX || walk.table_bytes > FRAGMENT_TABLES_MIB_MAX << 20 {
        let Walk { fragments, table_bytes, .. } = walk;
        return no(format!("{fragments} fragments, and {table_bytes} bytes of their tables"));
    }
    for track in &walk.facts.tracks {
        let TrackFacts { durations, packets, .. } = track;
        if u64::from(*durations) * u64::from(*packets) > LOOKUPS_MAX {
            return no(format!("{durations} durations of {packets} packets"));
        }
    }
    Ok(walk.facts)
}

struct Walk<'a, F> {
    file: &'a mut F,
    facts: Facts,
    boxes: usize,
    fragments: u64,
    table_bytes: u64,
    /// Of the part of a fragment at hand.
    track: u32,
    /// There was a box of packets.
    has_sound: bool,
    /// There was a box that tells of what is no track.
    has_items: bool,
    /// The boxes that the file ends within, as far as is known: where they begin, and the bytes of
    /// their headers.
    cut_boxes: Vec<(u64, u64)>,
    /// The end of the last whole box.
    walked_to: u64,
}

/// Boxes on the way to those that tell where packets are.
const AROUND_TABLES: [&[u8; 4]; 5] = [b"moov", b"trak", b"mdia", b"minf", b"stbl"];
/// Kinds, durations, sizes and places of packets, and how many lie together (ISO 14496-12, 8.5 to
/// 8.7).
const TABLES: usize = 5;

impl<F: Read + Seek> Walk<'_, F> {
    fn boxes_within(&mut self, from: u64, to: u64, depth: usize) -> Result<(), Refusal> {
        let mut at = from;
        while at + 8 <= to && depth < DEPTH_MAX && self.boxes < BOXES_MAX {
            self.boxes += 1;
            let head = self.bytes::<16>(at, to)?;
            let kind = [head[4], head[5], head[6], head[7]];
            let (header, size) = match u64::from(be32(&head, 0)) {
                0 => (8, to - at),
                1 => (16, be64(&head, 8)),
                size => (8, size),
            };
            // What lies behind a whole file is no box.
            let is_whole = depth == 0 && self.has_sound && !self.facts.tracks.is_empty();
            let fits = size >= header && at.checked_add(size).is_some_and(|end| end <= to);
            if !fits && is_whole {
                return Ok(());
            }
            let Some(end) = at.checked_add(size).filter(|_| size >= header) else {
                return Err(Refusal::Damaged("it has a box of an impossible size".to_owned()));
            };
            self.has_sound |= depth == 0 && &kind == b"mdat";
            self.has_items |= depth == 0 && &kind == b"meta";
            // What is there of it is played, as far as its packets are whole.
            if end > to && depth == 0 && &kind == b"mdat" && !self.facts.tracks.is_empty() {
                self.facts.cut = Some(Cut { patches: vec![patch(at, header, to - at)], end: to });
                return Ok(());
            }
            let is_cut_here = self.cut_boxes.len() == depth && (depth > 0 || self.has_sound);
            if end > to && is_cut_here && (depth > 0 || &kind == b"moov") {
                return self.cut_box(kind, at, header, to, depth);
            }
            if end > to {
                return Err(match depth {
                    0 => Refusal::Truncated(format!("{} bytes are missing at its end", end - to)),
                    _ => Refusal::Damaged(
                        "it has a box that is larger than the one around it".to_owned(),
                    ),
                });
            }
            self.one_box(kind, at + header, end, depth)?;
            at = end;
            self.walked_to = end;
        }
        Ok(())
    }

    /// A box that the file ends within, behind its sound. Tables that are whole are enough; what
    /// follows them are tags and the like.
    fn cut_box(
        &mut self,
        kind: [u8; 4],
        at: u64,
        header: u64,
        to: u64,
        depth: usize,
    ) -> Result<(), Refusal> {
        self.walked_to = at;
        if AROUND_TABLES.contains(&&kind) {
            self.cut_boxes.push((at, header));
            self.walked_to = at + header;
            self.one_box(kind, at + header, to, depth)?;
        }
        if self.facts.cut.is_some() {
            return Ok(());
        }
        let end = self.walked_to;
        if self.facts.tracks.is_empty() || self.facts.tracks.iter().any(|it| it.tables < TABLES) {
            return Err(Refusal::lacks_table());
        }
        let patches = self.cut_boxes.iter().map(|(at, header)| patch(*at, *header, end - at));
        self.facts.cut = Some(Cut { patches: patches.collect(), end });
        Ok(())
    }

    fn one_box(&mut self, kind: [u8; 4], from: u64, end: u64, depth: usize) -> Result<(), Refusal> {
        if let b"stsd" | b"stts" | b"stsc" | b"stsz" | b"stz2" | b"stco" | b"co64" = &kind
            && let Some(track) = self.facts.tracks.last_mut()
        {
            track.tables += 1;
        }
        match &kind {
            b"moov" | b"edts" | b"mdia" | b"minf" | b"stbl" => {
                self.boxes_within(from, end, depth + 1)?
            }
            b"moof" => {
                self.fragments += 1;
                self.facts.is_fragmented = true;
                self.table_bytes += end - from;
                self.boxes_within(from, end, depth + 1)?;
            }
            b"traf" => self.boxes_within(from, end, depth + 1)?,
            b"tfhd" => self.track = self.count_at(from + 4, end)?,
            b"trun" => {
                let count = self.count_at(from + 4, end)?;
                let track = self.track;
                let facts = self.facts.tracks.iter_mut().find(|facts| facts.id == track);
                if let Some(facts) = facts {
                    facts.fragment_packets += u64::from(count);
                }
            }
            b"trak" => {
                self.facts.tracks.push(TrackFacts::default());
                self.boxes_within(from, end, depth + 1)?;
            }
            _ => self.header(kind, from, end)?,
        }
        Ok(())
    }

    /// A box that says something of the movie or of the track at hand.
    fn header(&mut self, kind: [u8; 4], from: u64, end: u64) -> Result<(), Refusal> {
        match &kind {
            b"mvhd" => {
                let body = self.body(from, end)?;
                let at = if body.first() == Some(&1) { 20 } else { 12 };
                self.facts.movie_timescale = body.get(at..at + 4).map_or(0, |field| be32(field, 0));
            }
            b"tkhd" => {
                let body = self.body(from, end)?;
                let at = if body.first() == Some(&1) { 20 } else { 12 };
                let id = body.get(at..at + 4).map_or(0, |field| be32(field, 0));
                if let Some(track) = self.facts.tracks.last_mut() {
                    track.id = id;
                }
            }
            b"mdhd" => {
                let body = self.body(from, end)?;
                let duration = match body.first() {
                    Some(&1) => body.get(24..32).map(|field| be64(field, 0)),
                    _ => body.get(16..20).map(|field| u64::from(be32(field, 0))),
                };
                let unknown = [0, u64::from(u32::MAX), u64::MAX];
                if let Some(track) = self.facts.tracks.last_mut() {
                    track.duration = duration.filter(|duration| !unknown.contains(duration));
                }
            }
            b"stsd" if end - from >= 16 => {
                let kind = self.bytes::<4>(from + 12, end)?;
                self.facts.foreign = self.facts.foreign.or(foreign::in_mp4(&kind));
                self.facts.has_played |= matches!(&kind, b"mp4a" | b"alac" | b"fLaC" | b"Opus");
            }
            b"stts" => {
                let count = self.count_at(from + 4, end)?;
                if let Some(track) = self.facts.tracks.last_mut() {
                    track.durations = count;
                }
            }
            b"stsz" => {
                let count = self.count_at(from + 8, end)?;
                if let Some(track) = self.facts.tracks.last_mut() {
                    track.packets = count;
                }
            }
            b"elst" => {
                let body = self.body(from, end)?;
                if let Some(track) = self.facts.tracks.last_mut() {
                    track.edits = edits(&body);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn count_at(&mut self, at: u64, end: u64) -> Result<u32, Refusal> {
        if at + 4 > end {
            return Ok(0);
        }
        self.bytes::<4>(at, end).map(|bytes| be32(&bytes, 0))
    }

    fn body(&mut self, from: u64, end: u64) -> Result<Vec<u8>, Refusal> {
        let length = (end - from).min(HEADER_BYTES_MAX);
        let mut body = vec![0; usize::try_from(length).expect("64 KiB fit")];
        self.file.seek(SeekFrom::Start(from)).map_err(unreadable)?;
        self.file.read_exact(&mut body).map_err(unreadable)?;
        Ok(body)
    }

    /// Bytes at a place, zeros past the end.
    fn bytes<const N: usize>(&mut self, at: u64, to: u64) -> Result<[u8; N], Refusal> {
        let mut bytes = [0; N];
        let held = usize::try_from(to - at).unwrap_or(usize::MAX).min(N);
        self.file.seek(SeekFrom::Start(at)).map_err(unreadable)?;
        self.file.read_exact(&mut bytes[..held]).map_err(unreadable)?;
        Ok(bytes)
    }
}

/// Makes a box at `at`, with a header of so many bytes, end after `size`.
fn patch(at: u64, header: u64, size: u64) -> Patch {
    match header {
        16 => Patch { at: at + 8, bytes: size.to_be_bytes().to_vec() },
        _ => Patch { at, bytes: u32::try_from(size).unwrap_or(0).to_be_bytes().to_vec() },
    }
}

fn edits(body: &[u8]) -> Vec<Edit> {
    let (Some(&version), Some(count)) = (body.first(), body.get(4..8)) else { return Vec::new() };
    let size = if version == 1 { 20 } else { 12 };
    let rows = body[8..].chunks_exact(size).take(be32(count, 0) as usize);
    rows.filter_map(|row| {
        let (duration, media_time) = match version {
            1 => (be64(row, 0), be64(row, 8) as i64),
            _ => (u64::from(be32(row, 0)), i64::from(be32(row, 4) as i32)),
        };
        u64::try_from(media_time).ok().map(|media_time| Edit { duration, media_time })
    })
    .collect()
}

fn be32(bytes: &[u8], at: usize) -> u32 {
    u32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn be64(bytes: &[u8], at: usize) -> u64 {
    u64::from(be32(bytes, at)) << 32 | u64::from(be32(bytes, at + 4))
}
