//! Finds the extent of ID3v2 tags, hides huge ones, and repairs their UTF-16 text.
//!
//! Symphonia 0.6 reads each leading tag into memory as a whole, and each of its pictures twice.
//! None of its readers honours the options for limits. A tag may have 256 MiB, and there may be
//! several.

use std::collections::BTreeSet;
use std::io::{self, Read, Seek, SeekFrom};

use crate::Source;
use crate::part::Part;

/// Larger tags are not read. A title and a cover need far less, and reading a tag takes twice its
/// size in memory.
pub(crate) const TAG_BYTES_MAX: u64 = 16 << 20;
const HEADER_BYTES: u64 = 10;
/// Fewer letters than this may be the swapped bytes of a Chinese word.
const CONVINCING_LETTERS_MIN: usize = 3;

/// Hides the file's leading ID3v2 tags if together they exceed [`TAG_BYTES_MAX`].
pub(crate) fn without_huge_tags(mut source: Source) -> io::Result<Source> {
    let length = source.seek(SeekFrom::End(0))?;
    let end = end_of_tags(&mut source, length)?;
    source.seek(SeekFrom::Start(0))?;

    if end <= TAG_BYTES_MAX || end >= length {
        return Ok(source);
    }
    Ok(Part::of(source, end, length - end))
}

/// The offset after the tags at the start of a file. It exceeds `length` if their sizes claim so.
pub(crate) fn end_of_tags(source: &mut Source, length: u64) -> io::Result<u64> {
    let mut end = 0;
    while end + HEADER_BYTES <= length {
        source.seek(SeekFrom::Start(end))?;
        let mut head = [0; HEADER_BYTES as usize];
        source.read_exact(&mut head)?;
        let Some(bytes) = tag_bytes(&head) else { break };
        end += bytes;
    }
    Ok(end)
}

/// The total size of the tag with this header, or `None` if it is not an ID3v2 header. The size
/// field has four bytes of seven bits each, and excludes the header and the optional footer
/// (<https://id3.org/id3v2.4.0-structure>, 3.1).
pub(crate) fn tag_bytes(head: &[u8; 10]) -> Option<u64> {
    let [b'I', b'D', b'3', version, _, flags, size @ ..] = head else { return None };
    if *version == 0xff || size.iter().any(|byte| *byte >= 0x80) {
        return None;
    }

    let size = size.iter().fold(0, |size, byte| size << 7 | u64::from(*byte));
    let has_footer = flags & 0x10 != 0;
    let footer_bytes = if has_footer { HEADER_BYTES } else { 0 };
    Some(HEADER_BYTES + size + footer_bytes)
}

/// Repairs little-endian UTF-16 that lacked a byte order mark and was therefore read as big-endian.
/// The bytes are swapped if that gives more letters of common scripts.
pub(crate) fn fix_byte_order(text: &str) -> String {
    if text.is_ascii() {
        return text.to_owned();
    }

    let units: Vec<u16> = text.encode_utf16().map(u16::swap_bytes).collect();
    let Ok(swapped) = String::from_utf16(&units) else { return text.to_owned() };

    // Correct text in a rarer script becomes Han or Hangul when it is swapped. It then loses its
    // Latin letters, or is scattered over more blocks.
    let latin = |text: &str| text.chars().filter(|c| (' '..='\u{17f}').contains(c)).count();
    if latin(&swapped) < latin(text) || block_count(&swapped) > block_count(text) {
        return text.to_owned();
    }

    // Byte-swapped Latin looks like Han, which is common too. So a Latin word wins a tie.
    let common = |text: &str| text.chars().filter(|c| is_common(*c)).count();
    let plausibility = |text: &str| (common(text), latin(text) == text.chars().count());
    if plausibility(&swapped) > plausibility(text) { swapped } else { text.to_owned() }
}

/// Like [`fix_byte_order`], for text whose frame declares its encoding properly. That is rarely
/// wrong, so the swap must give words of an alphabet.
pub(crate) fn fix_declared_byte_order(text: &str) -> String {
    let fixed = fix_byte_order(text);
    let letters = fixed.chars().filter(|c| *c < '\u{1000}' && is_common(*c)).count();
    let is_convincing = letters >= CONVINCING_LETTERS_MIN && 2 * letters > fixed.chars().count();
    if is_convincing { fixed } else { text.to_owned() }
}

/// How many blocks of 256 code units a text uses. An alphabet fits into one or two.
fn block_count(text: &str) -> usize {
    text.encode_utf16().map(|unit| unit >> 8).collect::<BTreeSet<_>>().len()
}

/// Whether a character belongs to a widely used script.
fn is_common(c: char) -> bool {
    matches!(
        c,
        ' '..='\u{17f}' // Latin
            | '\u{370}'..='\u{52f}' // Greek and Cyrillic
            | '\u{590}'..='\u{6ff}' // Hebrew and Arabic
            | '\u{900}'..='\u{97f}' // Devanagari
            | '\u{e00}'..='\u{e7f}' // Thai
            | '\u{2600}'..='\u{27bf}' // Symbols and dingbats
            | '\u{3040}'..='\u{30ff}' // Kana
            | '\u{4e00}'..='\u{9fff}' // Han
            | '\u{ac00}'..='\u{d7a3}' // Hangul
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Cursor;

    fn tag(size: u32, footer: bool) -> Vec<u8> {
        let mut tag = vec![b'I', b'D', b'3', 4, 0, if footer { 0x10 } else { 0 }];
        tag.extend([21, 14, 7, 0].map(|shift| (size >> shift & 0x7f) as u8));
        tag.resize(tag.len() + size as usize + if footer { 10 } else { 0 }, 1);
        tag
    }

    fn visible_bytes(bytes: Vec<u8>) -> Vec<u8> {
        let length = bytes.len() as u64;
        let source = crate::source(Cursor::new(bytes), length);
        let mut source = without_huge_tags(source).expect("memory can be read");
        let mut left = Vec::new();
        source.read_to_end(&mut left).expect("memory can be read");

        assert_eq!(source.byte_len(), Some(left.len() as u64));
        assert_eq!(source.seek(SeekFrom::End(-2)).ok(), (left.len() as u64).checked_sub(2));
        assert_eq!(source.seek(SeekFrom::Start(1)).ok(), Some(1));
        left
    }

    #[test]
    fn only_huge_tags_are_hidden() {
        let half = (TAG_BYTES_MAX / 2) as u32;
        let small = [tag(1000, false), b"sound".to_vec()].concat();
        assert_eq!(visible_bytes(small.clone()), small);
        let exact = [tag(half * 2 - 10, false), b"sound".to_vec()].concat();
        assert_eq!(visible_bytes(exact.clone()), exact);

        let huge = [tag(half * 2 - 10, true), b"sound".to_vec()].concat();
        assert_eq!(visible_bytes(huge), b"sound");
        let two = [tag(half, false), tag(half, false), b"sound".to_vec()].concat();
        assert_eq!(visible_bytes(two), b"sound");

        // A tag that claims more than the file has is kept, or nothing would be left of the song.
        let overlong = tag(half * 2, false)[..half as usize].to_vec();
        assert_eq!(visible_bytes(overlong.clone()), overlong);
    }
}
