//! Repairs Ogg files whose last page is truncated (RFC 3533, 6). The complete packets of that page
//! are kept, and its granule position shows how much is missing.

use std::io::{self, Read, Seek, SeekFrom};
use std::ops::Range;

use symphonia::core::checksum::Crc32;
use symphonia::core::io::Monitor;

use crate::Source;
use crate::part::Part;
use crate::patch::Patch;

/// The bytes that are searched for the last two pages. A page has at most 65,307.
const TAIL_BYTES: u64 = 3 << 16;
/// The signature and version with which every page starts.
const PAGE_START: &[u8] = b"OggS\0";

/// The fixed part of a page's header. The table of segment lengths follows it.
const HEADER_BYTES: usize = 27;
// The positions of the fields in that header.
const FLAGS: usize = 5;
const GRANULE: Range<usize> = 6..14;
const SERIAL: Range<usize> = 14..18;
const CHECKSUM: Range<usize> = 22..26;
const SEGMENT_COUNT: usize = 26;

/// The flag of a stream's last page, whose granule position says where the stream ends.
const LAST_PAGE: u8 = 4;

/// A truncated last page. All fields are 0 if there is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TruncatedPage {
    /// The frames that the complete page would have held.
    pub(crate) frames: u64,
    /// The number of its packets that are complete.
    pub(crate) whole_packets: usize,
}

/// Whether these are the first bytes of an Ogg file.
pub(crate) fn is_ogg(head: &[u8; 12]) -> bool {
    head.starts_with(PAGE_START)
}

/// Makes a file of `length` bytes end after its last complete packet, and describes the page that
/// was truncated.
pub(crate) fn open(mut source: Source, length: u64) -> io::Result<(Source, TruncatedPage)> {
    let tail_offset = length.saturating_sub(TAIL_BYTES);
    let mut tail = Vec::new();
    source.seek(SeekFrom::Start(tail_offset))?;
    source.by_ref().take(length - tail_offset).read_to_end(&mut tail)?;
    source.seek(SeekFrom::Start(0))?;

    let Some((page, frames)) = find_truncated_page(&tail) else {
        return Ok((source, TruncatedPage::default()));
    };
    let (rebuilt, whole_packets) = rebuild_page(&tail[page.start..]);
    let truncated = TruncatedPage { frames, whole_packets };
    if whole_packets == 0 {
        return Ok((source, truncated));
    }

    let offset = tail_offset + page.start as u64;
    let end = offset + rebuilt.len() as u64;
    let patched = Patch { offset, bytes: rebuilt }.apply(source);
    Ok((Part::of(patched, 0, end), truncated))
}

/// A page in the tail of a file. Its offsets are relative to the tail.
struct Page {
    start: usize,
    granule: i64,
    serial: u32,
    /// The offset after its last byte, according to its header.
    end: usize,
}

/// If the last page is truncated, returns it with the number of frames that it should hold.
fn find_truncated_page(tail: &[u8]) -> Option<(Page, u64)> {
    let starts = (0..tail.len()).filter(|start| tail[*start..].starts_with(PAGE_START));
    let mut pages: Vec<Page> = starts.filter_map(|start| parse_page(tail, start)).collect();
    let last = pages.pop().filter(|last| last.end > tail.len())?;

    // A page on which no packet ends has a negative granule position.
    let previous = pages.iter().rfind(|page| page.serial == last.serial && page.granule >= 0)?;
    let frames = u64::try_from(last.granule.saturating_sub(previous.granule)).unwrap_or(0);
    Some((last, frames))
}

/// Parses a page's header and segment table. Returns `None` if these are truncated.
fn parse_page(tail: &[u8], start: usize) -> Option<Page> {
    let header = tail.get(start..start + HEADER_BYTES)?;
    let granule = i64::from_le_bytes(header[GRANULE].try_into().ok()?);
    let serial = u32::from_le_bytes(header[SERIAL].try_into().ok()?);

    let body_start = start + HEADER_BYTES + usize::from(header[SEGMENT_COUNT]);
    let table = tail.get(start + HEADER_BYTES..body_start)?;
    let body_bytes: usize = table.iter().map(|length| usize::from(*length)).sum();
    Some(Page { start, granule, serial, end: body_start + body_bytes })
}

/// Builds a valid page from the complete packets of a truncated one, and returns it with their
/// number. The granule position is kept. It is beyond these packets, so none of their audio is
/// taken for padding.
fn rebuild_page(truncated: &[u8]) -> (Vec<u8>, usize) {
    let segments = usize::from(truncated[SEGMENT_COUNT]);
    let (head, body) = truncated.split_at(HEADER_BYTES + segments);

    let mut packets = 0;
    let mut kept_segments = 0;
    let mut kept_bytes = 0;
    let mut bytes = 0;
    for (index, length) in head[HEADER_BYTES..].iter().enumerate() {
        bytes += usize::from(*length);
        if bytes > body.len() {
            break;
        }
        // A packet ends with a segment of less than 255 bytes.
        if *length < u8::MAX {
            packets += 1;
            kept_segments = index + 1;
            kept_bytes = bytes;
        }
    }

    let mut page = [&head[..HEADER_BYTES + kept_segments], &body[..kept_bytes]].concat();
    page[FLAGS] &= !LAST_PAGE;
    page[SEGMENT_COUNT] = kept_segments as u8;

    // The checksum is computed with its own field set to zero.
    page[CHECKSUM].fill(0);
    let mut crc = Crc32::new(0);
    crc.process_buf_bytes(&page);
    page[CHECKSUM].copy_from_slice(&crc.crc().to_le_bytes());
    (page, packets)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page_of(granule: i64, serial: u32, body: usize) -> Vec<u8> {
        let mut page = b"OggS\0\0".to_vec();
        page.extend(granule.to_le_bytes());
        page.extend(serial.to_le_bytes());
        page.extend([0; 8]);
        page.extend([1, body as u8]);
        page.resize(page.len() + body, 7);
        page
    }

    #[test]
    fn a_truncated_page_declares_its_frames() {
        let missing_in = |tail: &[u8]| find_truncated_page(tail).map_or(0, |(_, frames)| frames);
        let whole = [page_of(1000, 1, 90), page_of(5, 2, 10), page_of(1900, 1, 200)].concat();

        assert_eq!(missing_in(&whole), 0);
        assert_eq!(missing_in(&whole[..whole.len() - 1]), 900);
        assert_eq!(missing_in(&whole[..whole.len() - 200]), 900, "no byte of its body is there");
        assert_eq!(missing_in(&whole[..whole.len() - 210]), 0, "its header is cut too");
        assert_eq!(missing_in(&page_of(1900, 1, 200)[..100]), 0, "nothing to compare with");
        assert_eq!(missing_in(b""), 0);
    }

    #[test]
    fn complete_packets_of_a_truncated_page_are_kept() {
        // The packets have 3, 300 and 4 bytes. A fourth continues on a page that is missing.
        let mut page = page_of(1900, 1, 0);
        page.truncate(26);
        page[5] = LAST_PAGE;
        page.extend([5, 3, 255, 45, 4, 255]);
        page.extend([7; 562]);

        let kept = |bytes: usize| {
            let (kept, packets) = rebuild_page(&page[..32 + bytes]);
            assert_eq!(kept[5], 0);
            (kept[26], kept.len() - HEADER_BYTES - usize::from(kept[26]), packets)
        };

        assert_eq!(kept(561), (4, 307, 3));
        assert_eq!(kept(306), (3, 303, 2));
        assert_eq!(kept(302), (1, 3, 1));
        assert_eq!(kept(2), (0, 0, 0));
    }
}
