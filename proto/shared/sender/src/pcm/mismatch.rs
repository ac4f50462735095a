//! Finds proof that bytes are not raw samples of the stated format, and so would play as noise.
//!
//! Loudness proves nothing, because music may be as loud as noise. Only the signature of a
//! container and the pattern of padding count.

use crate::error::SourceError;

/// How the files of a container start. A `?` is any byte.
pub(super) struct Signature {
    pub name: &'static str,
    pub pattern: &'static [u8],
}

/// These have at least eight fixed bytes, which do not occur in sound by chance.
static ANYWHERE: [Signature; 4] = [
    Signature { name: "Ogg", pattern: b"OggS\0\x02\0\0\0\0\0\0\0\0" },
    Signature { name: "FLAC", pattern: b"fLaC\0\0\0\x22" },
    Signature { name: "FLAC", pattern: b"fLaC\x80\0\0\x22" },
    Signature { name: "WMA", pattern: b"\x30\x26\xb2\x75\x8e\x66\xcf\x11" },
];

/// These count only as the first bytes of a pipe.
static AT_START: &[Signature] = &[
    Signature { name: "Ogg", pattern: b"OggS\0" },
    Signature { name: "MP3 or another format with ID3 tags", pattern: b"ID3?\0" },
    Signature { name: "WebM or Matroska", pattern: b"\x1a\x45\xdf\xa3" },
    // The box's length depends on its number of brands. Any length would match silence too.
    Signature { name: "MP4", pattern: b"\0\0\0\x14ftyp" },
    Signature { name: "MP4", pattern: b"\0\0\0\x18ftyp" },
    Signature { name: "MP4", pattern: b"\0\0\0\x1cftyp" },
    Signature { name: "MP4", pattern: b"\0\0\0\x20ftyp" },
    Signature { name: "MP4", pattern: b"\0\0\0\x24ftyp" },
    Signature { name: "AIFF", pattern: b"FORM????AIF" },
    Signature { name: "CAF", pattern: b"caff\0\x01" },
    Signature { name: "AU", pattern: b".snd\0\0" },
    Signature { name: "RF64", pattern: b"RF64????WAVE" },
    Signature { name: "WavPack", pattern: b"wvpk" },
    Signature { name: "FLV", pattern: b"FLV\x01" },
    // The first packet holds the table of programs, or that of services.
    Signature { name: "MPEG-TS", pattern: b"\x47\x40\x00?\0\0" },
    Signature { name: "MPEG-TS", pattern: b"\x47\x40\x11?\0\x42" },
];

/// Samples of three bytes and samples of four both repeat after this many bytes.
const PERIOD: usize = 12;
const WORD_BYTES: usize = 4;
/// The padding is judged anew after this many bytes, since another writer may have taken over.
const WINDOW_BYTES: usize = 256 * PERIOD;
/// This many bytes at one position, none of which could be padding, show that it carries sound.
const SOUND_BYTES_MIN: usize = 16;

impl Signature {
    /// The signature that the bytes match as far as they go.
    pub fn matching(bytes: &[u8], is_start: bool) -> Option<&'static Self> {
        let more: &'static [Self] = if is_start { AT_START } else { &[] };
        ANYWHERE.iter().chain(more).find(|known| may_match(bytes, known.pattern))
    }
}

/// Whether the bytes match the pattern as far as they go.
pub(super) fn may_match(bytes: &[u8], pattern: &[u8]) -> bool {
    bytes.iter().zip(pattern).all(|(byte, wanted)| byte == wanted || *wanted == b'?')
}

/// Checks that 24-bit samples are padded, or are not, as stated. Writers pad with zeros or with the
/// sign, so a padding byte is 0x00 or 0xff.
pub(super) struct Padding {
    is_stated: bool,
    /// For each position in the period, how many bytes of this window cannot be padding.
    sound_bytes: [usize; PERIOD],
    window_bytes: usize,
}

impl Padding {
    pub fn new(is_stated: bool) -> Self {
        Self { is_stated, sound_bytes: [0; PERIOD], window_bytes: 0 }
    }

    /// Takes the next samples.
    pub fn check(&mut self, bytes: &[u8]) -> Result<(), SourceError> {
        for byte in bytes {
            if !matches!(byte, 0x00 | 0xff) {
                self.sound_bytes[self.window_bytes % PERIOD] += 1;
            }
            self.window_bytes += 1;
            if self.window_bytes == WINDOW_BYTES {
                self.check_window()?;
                *self = Self::new(self.is_stated);
            }
        }
        self.check_window()
    }

    fn check_window(&self) -> Result<(), SourceError> {
        // A column is one byte of every word of four.
        let column = |first: usize| self.sound_bytes.into_iter().skip(first).step_by(WORD_BYTES);
        let is_sound = |first: usize| column(first).all(|count| count >= SOUND_BYTES_MIN);
        let is_padding = |first: usize| column(first).all(|count| count == 0);

        if self.is_stated {
            return if is_sound(WORD_BYTES - 1) { Err(SourceError::NotPadded) } else { Ok(()) };
        }

        // In samples of three bytes, each column runs through a low, a middle and a high byte. If
        // one column is all sound, a channel is loud, and that channel has bytes in every column.
        if (0..WORD_BYTES).any(is_sound) && (0..WORD_BYTES).any(is_padding) {
            return Err(SourceError::Padded);
        }
        Ok(())
    }
}
