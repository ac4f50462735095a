//! Recognizes "foreign" formats: those that other programs play but Jam does not. Their refusals
//! name the format, because "not a song" would confuse somebody who is adding a song.

use std::fmt;

use crate::Refusal;

/// The value of the layer bits in the header of an MPEG layer I frame.
const MPEG_LAYER_1: u8 = 3;

/// A container or codec that Jam does not play.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ForeignFormat {
    /// In words that users know.
    name: &'static str,
    convertible: Option<Convertible>,
}

impl ForeignFormat {
    /// A format that Jam does not convert either.
    pub(crate) fn named(name: &'static str) -> Self {
        Self { name, convertible: None }
    }

    /// Recognizes a file's format by its first bytes.
    pub(crate) fn of(head: &[u8; 12]) -> Option<Self> {
        let (name, convertible) = match head {
            [0x30, 0x26, 0xb2, 0x75, ..] => ("a Windows Media file (WMA)", Convertible::Wma),
            [b'M', b'A', b'C', b' ', ..] => ("a Monkey's Audio file (APE)", Convertible::Ape),
            [b'w', b'v', b'p', b'k', ..] => ("a WavPack file", Convertible::WavPack),
            [b'D', b'S', b'D', b' ', ..] => ("a DSD file", Convertible::Dsf),
            _ => return name(head).map(Self::named),
        };
        Some(Self { name, convertible: Some(convertible) })
    }
}

impl fmt::Display for ForeignFormat {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name)
    }
}

/// A format that Jam does not decode, but converts where ffmpeg is installed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Convertible {
    /// Windows Media Audio.
    Wma,
    /// Monkey's Audio.
    Ape,
    /// WavPack.
    WavPack,
    /// DSD in a DSF file.
    Dsf,
    /// HE-AAC, in MP4 or as a raw stream.
    HeAac,
}

impl Convertible {
    /// The format of a file that was refused, if it is one of these.
    pub fn of(refusal: &Refusal) -> Option<Self> {
        match refusal {
            Refusal::Foreign(format) => format.convertible,
            Refusal::HeAac => Some(Self::HeAac),
            _ => None,
        }
    }
}

/// Like [`ForeignFormat::of`], but only if the first kilobyte proves that Jam does not play the
/// file.
pub(crate) fn by_signature(head: &[u8]) -> Option<ForeignFormat> {
    let start = head.first_chunk::<12>()?;
    // Two bytes alone prove nothing: FF FE also starts UTF-16 text. A real stream repeats them at
    // the start of its next frame.
    let repeats = |step| head.chunks_exact(step).skip(1).any(|next| next[..2] == start[..2]);

    match start {
        // The first packet follows the page's header of 27 bytes and one lacing byte.
        [b'O', b'g', b'g', b'S', ..] => {
            (head.get(28..33)? == b"Speex").then_some(ForeignFormat::named("a Speex file"))
        }
        // Whether a Matroska or CAF file is played depends on its codec.
        [0x1a, ..] | [b'c', ..] => None,
        // These may be MPEG layer I and AC-3.
        [0xff, second, ..] if mpeg_layer(*second) == MPEG_LAYER_1 && repeats(4) => {
            ForeignFormat::of(start)
        }
        [0x0b, ..] if repeats(2) => ForeignFormat::of(start),
        [0xff | 0x0b, ..] => None,
        _ => ForeignFormat::of(start),
    }
}

/// Names a format that Jam does not convert, from a file's first bytes.
fn name(head: &[u8; 12]) -> Option<&'static str> {
    Some(match head {
        [0x1a, 0x45, 0xdf, 0xa3, ..] => "a WebM or Matroska file",
        [b'c', b'a', b'f', b'f', ..] => "a Core Audio file (CAF)",
        [b'M', b'P', b'C', b'K', ..] | [b'M', b'P', b'+', ..] => "a Musepack file",
        [b'T', b'T', b'A', b'1', ..] => "a True Audio file (TTA)",
        [b'F', b'R', b'M', b'8', ..] => "a DSD file (DSDIFF)",
        [b't', b'B', b'a', b'K', ..] => "a TAK file",
        [b'O', b'F', b'R', b' ', ..] => "an OptimFROG file",
        [b'a', b'j', b'k', b'g', ..] => "a Shorten file",
        [b'F', b'L', b'V', 1, ..] => "a Flash video file (FLV)",
        [0x7f, 0xfe, 0x80, 1, ..] => "DTS sound",
        [b'M', b'T', b'h', b'd', ..] => "a MIDI file, which holds notes and no sound",
        [b'.', b'r', b'a', 0xfd, ..] | [b'.', b'R', b'M', b'F', ..] => "a RealAudio file",
        [b'#', b'!', b'A', b'M', b'R', ..] => "an AMR file",
        [0x0b, 0x77, ..] => "AC-3 sound",
        [b'R', b'I', b'F', b'F', _, _, _, _, b'A', b'V', b'I', b' '] => "an AVI file",
        [b'r', b'i', b'f', b'f', 0x2e, 0x91, ..] => "a Wave64 file (W64)",
        [b'.', b's', b'n', b'd', ..] => "a Sun or NeXT sound file (AU)",
        // MPEG audio has no signature, only the sync bits of its first frame.
        [0xff, second, third, ..] => return name_mpeg(*second, *third),
        _ => return None,
    })
}

/// Names the kinds of MPEG audio that Jam does not play, from bytes 2 and 3 of a frame header.
fn name_mpeg(second: u8, third: u8) -> Option<&'static str> {
    let has_sync = second & 0xe0 == 0xe0;
    let version = second >> 3 & 3;
    let layer = mpeg_layer(second);
    let bitrate_index = third >> 4;
    let rate_index = third >> 2 & 3;

    // Each of these fields has one value that is reserved.
    let is_valid = version != 1 && layer != 0 && bitrate_index != 15 && rate_index != 3;
    if !has_sync || !is_valid {
        None
    } else if layer == MPEG_LAYER_1 {
        Some("MPEG layer I sound (MP1)")
    } else if bitrate_index == 0 {
        Some("free-format MPEG sound")
    } else {
        None
    }
}

/// The layer bits in the second byte of an MPEG frame header.
fn mpeg_layer(second: u8) -> u8 {
    second >> 1 & 3
}

/// Names a codec that Jam does not play in a WAV file, from its format tag (RFC 2361).
pub(crate) fn in_wave(format: u16) -> Option<&'static str> {
    Some(match format {
        0x0002 | 0x0011 | 0x0064 => "ADPCM in a RIFF file",
        0x0031 => "GSM sound in a RIFF file",
        0x00ff | 0x1600 | 0x1610 => "AAC in a RIFF file",
        0x0160..=0x0163 => "Windows Media sound in a RIFF file",
        0x2000 => "AC-3 in a RIFF file",
        _ => return None,
    })
}

/// Names a codec that Jam does not play in an MP4 file, from the type of its first sample entry
/// (<https://mp4ra.org/registered-types/sampleentries>).
pub(crate) fn in_mp4(kind: &[u8; 4]) -> Option<&'static str> {
    Some(match kind {
        b"drms" | b"enca" => "a song with copy protection",
        b"ac-3" | b"ec-3" | b"ac-4" => "AC-3 sound in an MP4 file",
        b"dtsc" | b"dtse" | b"dtsh" | b"dtsl" | b"dtsx" => "DTS sound in an MP4 file",
        b"samr" | b"sawb" => "AMR sound in an MP4 file",
        b"mha1" | b"mhm1" => "MPEG-H sound in an MP4 file",
        b"QDM2" | b"QDMC" | b"ima4" | b"MAC3" | b"MAC6" => "old QuickTime sound",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(bytes: &[u8]) -> Option<&'static str> {
        let mut head = [0; 12];
        head[..bytes.len()].copy_from_slice(bytes);
        name(&head)
    }

    #[test]
    fn files_are_named_by_their_first_bytes() {
        assert_eq!(named(b"\x1a\x45\xdf\xa3\x9f"), Some("a WebM or Matroska file"));
        assert_eq!(named(b"caff\0\x01"), Some("a Core Audio file (CAF)"));
        assert_eq!(named(b"RIFF\0\0\0\0AVI "), Some("an AVI file"));
        assert_eq!(named(b"\xff\xff\xa4\0"), Some("MPEG layer I sound (MP1)"));
        assert_eq!(named(b"\xff\xfb\x04\0"), Some("free-format MPEG sound"));
        for known in [&b"\xff\xfb\x90\0"[..], b"fLaC", b"OggS", b"RIFF\0\0\0\0WAVE", b"Dear all"] {
            assert_eq!(named(known), None, "{known:?}");
        }
    }
}
