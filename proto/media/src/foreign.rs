//! Files that other programs play and Jam does not: each is told by its name, since "not a song"
//! about a song is a riddle.

use crate::Refusal;

const WMA: &str = "a Windows Media file (WMA)";
const APE: &str = "a Monkey's Audio file (APE)";
const WAVPACK: &str = "a WavPack file";
const DSF: &str = "a DSD file";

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
        Some(match refusal {
            Refusal::Foreign(WMA) => Self::Wma,
            Refusal::Foreign(APE) => Self::Ape,
            Refusal::Foreign(WAVPACK) => Self::WavPack,
            Refusal::Foreign(DSF) => Self::Dsf,
            Refusal::HeAac => Self::HeAac,
            _ => return None,
        })
    }
}

/// As [`name`], but only where the first kilobyte leaves no doubt that Jam does not play the file.
pub(crate) fn by_signature(head: &[u8]) -> Option<&'static str> {
    let start = head.first_chunk::<12>()?;
    // Two bytes prove nothing alone: FF FE also starts UTF-16 text. A stream repeats them with its
    // next frame.
    let repeats = |step| head.chunks_exact(step).skip(1).any(|next| next[..2] == start[..2]);
    match start {
        [b'O', b'g', b'g', b'S', ..] => (head.get(28..33)? == b"Speex").then_some("a Speex file"),
        [0x1a, ..] | [b'c', ..] => None,
        [0xff, second, ..] => name(start).filter(|_| second >> 1 & 3 == 3 && repeats(4)),
        [0x0b, ..] => name(start).filter(|_| repeats(2)),
        _ => name(start),
    }
}

/// What a file is by its first bytes, in the words of the people who have it.
pub(crate) fn name(head: &[u8; 12]) -> Option<&'static str> {
    let [first, second, third, ..] = *head;
    Some(match head {
        [0x1a, 0x45, 0xdf, 0xa3, ..] => "a WebM or Matroska file",
        [b'c', b'a', b'f', b'f', ..] => "a Core Audio file (CAF)",
        [0x30, 0x26, 0xb2, 0x75, ..] => WMA,
        [b'M', b'A', b'C', b' ', ..] => APE,
        [b'w', b'v', b'p', b'k', ..] => WAVPACK,
        [b'M', b'P', b'C', b'K', ..] | [b'M', b'P', b'+', ..] => "a Musepack file",
        [b'T', b'T', b'A', b'1', ..] => "a True Audio file (TTA)",
        [b'D', b'S', b'D', b' ', ..] => DSF,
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
        _ if first == 0xff && second & 0xe0 == 0xe0 && is_mpeg(second, third) => {
            match second >> 1 & 3 {
                3 => "MPEG layer I sound (MP1)",
                _ if third >> 4 == 0 => "free-format MPEG sound",
                _ => return None,
            }
        }
        _ => return None,
    })
}

/// Whether a frame's header may go on so: a version, a layer and a sample rate that exist.
fn is_mpeg(second: u8, third: u8) -> bool {
    second >> 3 & 3 != 1 && second >> 1 & 3 != 0 && third >> 4 != 15 && third >> 2 & 3 != 3
}

/// What a WAV holds if that is no PCM, by the number in its format chunk (RFC 2361).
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

/// What an MP4 holds if that is no sound that is played, by the kind of its first packets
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
