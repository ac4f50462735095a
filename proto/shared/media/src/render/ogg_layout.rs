//! Writes the pages of an Ogg Opus file at a constant bitrate (RFC 3533, RFC 7845).
//!
//! Ogg libraries number their pages from 0, so none can produce a page from the middle of a file.

use symphonia::core::checksum::Crc32;
use symphonia::core::io::Monitor;

use super::RENDITION_RATE;
use crate::Tags;

/// A page holds one second.
pub(super) const PAGE_PACKETS: u64 = 50;
/// The pages before the audio.
pub(super) const HEADER_PAGES: u64 = 2;
/// The flags of a stream's last and first page.
pub(super) const LAST_PAGE: u8 = 4;
const FIRST_PAGE: u8 = 2;
const PAGE_HEADER_BYTES: u64 = 27;
/// The stream's serial number.
const SERIAL: u32 = 1;
/// Longer tags are left out, so that all fit into one page.
const TAG_BYTES_MAX: usize = 4096;

/// The largest packet with which the pages, including their headers, stay within a bitrate.
pub(super) fn packet_bytes(kbps: u32) -> u64 {
    let bytes_per_sec = u64::from(kbps) * 1000 / 8;
    let with_lacing = (bytes_per_sec - PAGE_HEADER_BYTES) / PAGE_PACKETS;
    with_lacing - lacing_bytes(with_lacing)
}

/// The size of the pages that hold a number of packets.
pub(super) fn paged_bytes(packets: u64, packet_bytes: u64) -> u64 {
    packets.div_ceil(PAGE_PACKETS) * PAGE_HEADER_BYTES
        + packets * (packet_bytes + lacing_bytes(packet_bytes))
}

/// The bytes that a packet's length takes in a page's segment table.
fn lacing_bytes(packet_bytes: u64) -> u64 {
    // A length is written as bytes of 255 and a last byte with the remainder, even if that is 0.
    packet_bytes / 255 + 1
}

/// Builds the identification and comment pages.
pub(super) fn headers(pre_skip: u16, tags: &Tags) -> Vec<u8> {
    let mut head = b"OpusHead\x01\x02".to_vec();
    head.extend(pre_skip.to_le_bytes());
    head.extend(RENDITION_RATE.to_le_bytes());
    // There is no output gain, and the channel mapping is the default.
    head.extend([0; 3]);

    let mut fields = Vec::new();
    for (name, value) in [("TITLE", &tags.title), ("ARTIST", &tags.artist), ("ALBUM", &tags.album)]
    {
        if let Some(value) = value
            && (1..=TAG_BYTES_MAX).contains(&value.len())
        {
            fields.push(format!("{name}={value}"));
        }
    }

    let mut comments = b"OpusTags\x03\0\0\0Jam".to_vec();
    comments.extend((fields.len() as u32).to_le_bytes());
    for field in fields {
        comments.extend((field.len() as u32).to_le_bytes());
        comments.extend(field.bytes());
    }

    [page(0, FIRST_PAGE, 0, &[head]), page(1, 0, 0, &[comments])].concat()
}

/// Builds a page. The packets must fit into 255 segments.
pub(super) fn page(number: u64, flags: u8, granule: u64, packets: &[Vec<u8>]) -> Vec<u8> {
    let mut lacing = Vec::new();
    for packet in packets {
        lacing.extend(std::iter::repeat_n(u8::MAX, packet.len() / 255));
        lacing.push((packet.len() % 255) as u8);
    }

    let mut page = b"OggS\0".to_vec();
    page.push(flags);
    page.extend(granule.to_le_bytes());
    page.extend(SERIAL.to_le_bytes());
    page.extend((number as u32).to_le_bytes());
    page.extend([0; 4]);
    page.push(u8::try_from(lacing.len()).expect("the packets fit into one page"));
    page.extend(lacing);
    page.extend(packets.concat());

    // The checksum is computed with its own field still zero.
    let mut crc = Crc32::new(0);
    crc.process_buf_bytes(&page);
    page[22..26].copy_from_slice(&crc.crc().to_le_bytes());
    page
}
