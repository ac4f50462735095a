//! Replaces the tags and the cover of an MP3, for tests of how songs are displayed.

/// The header of an ID3v2 tag, and of each of its frames.
const HEADER_BYTES: usize = 10;
/// The encoding of texts, as ID3v2.4 numbers it.
const UTF8: u8 = 3;
/// The kind of a picture.
const FRONT_COVER: u8 = 3;

/// Returns the MP3 with a new ID3v2.4 tag, which replaces any tag at its start. `cover` is a PNG.
pub fn tagged(mp3: &[u8], [title, artist, album]: [&str; 3], cover: &[u8]) -> Vec<u8> {
    let frame = |name: &[u8; 4], body: Vec<u8>| [&name[..], &size(&body), &[0; 2], &body].concat();
    let text = |name, text: &str| frame(name, [&[UTF8], text.as_bytes()].concat());
    let picture = frame(b"APIC", [&[UTF8][..], b"image/png\0", &[FRONT_COVER, 0], cover].concat());
    let frames =
        [text(b"TIT2", title), text(b"TPE1", artist), text(b"TALB", album), picture].concat();

    let old_tag_bytes = match mp3.get(..HEADER_BYTES) {
        Some(header) if header.starts_with(b"ID3") => {
            HEADER_BYTES + header[6..].iter().fold(0, |size, byte| size << 7 | usize::from(*byte))
        }
        _ => 0,
    };
    let audio = mp3.get(old_tag_bytes..).unwrap_or_default();
    [&b"ID3\x04\0\0"[..], &size(&frames), &frames, audio].concat()
}

/// The length of `bytes` as an ID3v2 synchsafe integer, with seven bits in each byte.
fn size(bytes: &[u8]) -> [u8; 4] {
    [21, 14, 7, 0].map(|shift| (bytes.len() >> shift & 0x7f) as u8)
}
