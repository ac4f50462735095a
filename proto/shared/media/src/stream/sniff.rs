//! Tells from a stream's first bytes whether it can be played, without decoding it.

use std::io::Cursor;

use super::chain;
use super::frames::Frames;

/// How the first packet of each audio codec in Ogg starts.
const OGG_CODECS: [&[u8]; 4] = [b"OpusHead", b"\x01vorbis", b"\x7fFLAC", b"Speex   "];
const TS_PACKET_BYTES: usize = 188;
/// This many sync bytes in their places are not a coincidence.
const TS_PACKETS: usize = 5;

/// What the start of a stream holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Sound that Jam decodes.
    Sound,
    /// Sound that only ffmpeg decodes.
    ForeignSound,
    /// A container that is not played as a stream, with its name.
    Unsupported(&'static str),
    /// Nothing that is known. More bytes may change that.
    Unknown,
}

/// Examines the first bytes of a stream, which must be free of ICY titles.
pub fn sniff(start: &[u8]) -> Content {
    if let Some(name) = unsupported_container(start) {
        return Content::Unsupported(name);
    }
    if start.starts_with(b"OggS\0") {
        return sniff_ogg(start);
    }

    match Frames::open(Box::new(Cursor::new(start.to_vec()))) {
        Ok(frames) if frames.is_foreign() => Content::ForeignSound,
        Ok(_) => Content::Sound,
        Err(_) => Content::Unknown,
    }
}

fn sniff_ogg(start: &[u8]) -> Content {
    let contains = |codec: &[u8]| start.windows(codec.len()).any(|bytes| bytes == codec);
    if chain::has_decoder(start) {
        Content::Sound
    } else if OGG_CODECS.into_iter().any(contains) {
        Content::ForeignSound
    } else {
        Content::Unknown
    }
}

/// A stream may start within a frame, so a signature of less than four bytes would prove nothing.
fn unsupported_container(start: &[u8]) -> Option<&'static str> {
    Some(match start {
        [0x1a, 0x45, 0xdf, 0xa3, ..] => "WebM or Matroska",
        [0x30, 0x26, 0xb2, 0x75, ..] => "Windows Media (WMA)",
        [b'R', b'I', b'F', b'F', ..] | [b'R', b'F', b'6', b'4', ..] => "WAV",
        [b'F', b'O', b'R', b'M', ..] => "AIFF",
        [b'f', b'L', b'a', b'C', ..] => "FLAC without Ogg",
        [b'F', b'L', b'V', 1, ..] => "Flash video (FLV)",
        [_, _, _, _, b'f', b't', b'y', b'p', ..] => "MP4",
        _ if is_transport_stream(start) => "MPEG-TS",
        _ => return None,
    })
}

fn is_transport_stream(start: &[u8]) -> bool {
    (0..TS_PACKETS).all(|packet| start.get(packet * TS_PACKET_BYTES) == Some(&0x47))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_count_as_sound_once_there_is_a_run_of_them() {
        let frames = [&[0xff_u8, 0xfb, 0x18, 0xc0][..], &[0; 140]].concat().repeat(12);
        assert_eq!(sniff(&frames[50..]), Content::Sound);
        assert_eq!(sniff(&frames[..500]), Content::Unknown);
    }

    #[test]
    fn a_container_is_judged_by_its_signature_and_its_codec() {
        let ogg = |packet: &[u8]| sniff(&[&b"OggS"[..], &[0; 24], packet].concat());
        assert_eq!(ogg(b"\x01vorbis"), Content::Sound);
        assert_eq!(ogg(b"Speex   "), Content::ForeignSound);
        assert_eq!(ogg(b"\x80theora"), Content::Unknown);
        assert_eq!(sniff(b"RIFF\0\0\0\0WAVE"), Content::Unsupported("WAV"));
        assert_eq!(sniff(b""), Content::Unknown);
    }
}
