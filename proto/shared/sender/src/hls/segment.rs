//! Takes the audio frames out of segments. The container is detected from the bytes, because names
//! and media types are often wrong.

mod aac;
mod mp4;
#[cfg(test)]
mod tests;
mod transport;

use super::error::HlsError;

/// The size limit of a segment. It allows for video beside the sound.
pub const SEGMENT_BYTES_MAX: usize = 16 << 20;
/// The size of an ID3v2 tag's header, and of its optional footer.
const ID3_HEADER_BYTES: usize = 10;
const ID3_HAS_FOOTER: u8 = 0x10;

/// Reads the segments of one stream in their order.
#[derive(Default)]
pub struct Demuxer {
    transport: transport::Reader,
    track: Option<mp4::Track>,
}

impl Demuxer {
    /// Returns a segment's ADTS or MPEG audio frames, which take at most eight times its size. An
    /// initialisation section is read in the same way, and has none.
    ///
    /// # Errors
    /// If the segment is damaged or encrypted, or its codec is another one.
    pub fn read(&mut self, segment: &[u8]) -> Result<Vec<u8>, HlsError> {
        let bytes = without_id3_tags(segment);
        if transport::is_transport_stream(bytes) {
            self.transport.read(bytes)
        } else if mp4::is_mp4(bytes) {
            if let Some(track) = mp4::Track::find(bytes)? {
                self.track = Some(track);
            }
            self.track.as_ref().ok_or(HlsError::NoSound)?.frames(bytes)
        } else {
            Ok(bytes.to_vec())
        }
    }
}

/// The profile, rate and channels of the ADTS frame with which `sound` starts, for comparisons.
pub fn aac_format(sound: &[u8]) -> Option<[u8; 2]> {
    match *sound {
        [0xff, second, third, fourth, ..] if second & 0xf6 == 0xf0 => {
            Some([third & 0xfd, fourth & 0xc0])
        }
        _ => None,
    }
}

/// Bare audio segments start with a tag that holds their timestamp (RFC 8216, 3.4).
fn without_id3_tags(mut bytes: &[u8]) -> &[u8] {
    while bytes.len() >= ID3_HEADER_BYTES && bytes.starts_with(b"ID3") {
        let size = bytes[6..10].iter().fold(0, |size, byte| (size << 7) | usize::from(byte & 0x7f));
        let footer = if bytes[5] & ID3_HAS_FOOTER == 0 { 0 } else { ID3_HEADER_BYTES };
        bytes = bytes.get(ID3_HEADER_BYTES + size + footer..).unwrap_or_default();
    }
    bytes
}
