//! Reads the output of a listener's virtual device: the sound, and when each frame sounded.

use std::fs;
use std::path::{Path, PathBuf};

/// A listener's sound, with an index that maps its frames to this machine's clock.
pub struct Recording {
    /// The device's nominal sample rate.
    pub sample_rate: u32,
    /// Mono mix, in steps of the 16-bit output.
    pub samples: Vec<f32>,
    pub(super) index: Index,
}

/// Why a recording can't be opened.
#[derive(Debug, thiserror::Error)]
pub enum RecordingError {
    /// A file can't be read.
    #[error("can't read {path}: {source}")]
    Read {
        /// Which file.
        path: PathBuf,
        /// The operating system's error.
        source: std::io::Error,
    },
    /// Not the kind of WAV that the virtual device writes.
    #[error("{path} is not a 16-bit WAV recording: {what}")]
    NotWav {
        /// Which file.
        path: PathBuf,
        /// What is wrong with it.
        what: &'static str,
    },
    /// The index is invalid. It needs at least two entries to map frames to instants.
    #[error("{path} is not a recording's index: {what}")]
    NotIndex {
        /// Which file.
        path: PathBuf,
        /// What is wrong with it.
        what: &'static str,
    },
}

/// What is wrong with the bytes of a recording.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unreadable {
    /// The sound is invalid.
    Wav(&'static str),
    /// The index is invalid.
    Index(&'static str),
}

impl Recording {
    /// Reads `wav` and the index beside it (`wav` with `.idx` appended).
    pub fn open(wav: &Path) -> Result<Self, RecordingError> {
        let read = |path: &Path| {
            fs::read(path).map_err(|source| RecordingError::Read { path: path.to_owned(), source })
        };
        let bytes = read(wav)?;

        let mut idx = wav.as_os_str().to_owned();
        idx.push(".idx");
        let idx = PathBuf::from(idx);
        let index = read(&idx)?;

        Self::parse(&bytes, &index).map_err(|error| match error {
            Unreadable::Wav(what) => RecordingError::NotWav { path: wav.to_owned(), what },
            Unreadable::Index(what) => RecordingError::NotIndex { path: idx, what },
        })
    }

    /// Parses the contents of the two files.
    pub fn parse(wav: &[u8], index: &[u8]) -> Result<Self, Unreadable> {
        let (sample_rate, samples) = parse_wav(wav).map_err(Unreadable::Wav)?;
        let index = Index::parse(index).map_err(Unreadable::Index)?;
        Ok(Self { sample_rate, samples, index })
    }

    /// The frame that began to sound at a CLOCK_MONOTONIC nanosecond.
    pub fn frame_at(&self, instant_ns: f64) -> f64 {
        self.index.frame_at(instant_ns)
    }

    /// The CLOCK_MONOTONIC nanosecond at which the first frame that is not silent sounded, if any
    /// is.
    pub fn first_sound_ns(&self) -> Option<i64> {
        let first = self.samples.iter().position(|sample| *sample != 0.0)?;
        Some(self.index.instant_ns(first as f64) as i64)
    }

    /// Builds a recording in memory. `index` holds pairs of frame and CLOCK_MONOTONIC nanosecond.
    ///
    /// # Panics
    /// If `index` has fewer than two pairs or does not rise.
    pub fn from_parts(sample_rate: u32, samples: Vec<f32>, index: Vec<(u64, u64)>) -> Self {
        let index = Index::new(index).expect("the caller's index is a rising clock");
        Self { sample_rate, samples, index }
    }
}

/// Returns the sample rate and the mono mix. It reads everything after the header of the `data`
/// chunk, whatever length that claims, because a killed listener never updates the length.
fn parse_wav(bytes: &[u8]) -> Result<(u32, Vec<f32>), &'static str> {
    if bytes.len() < 12 || &bytes[..4] != b"RIFF" || &bytes[8..12] != b"WAVE" {
        return Err("it does not begin with a RIFF header");
    }

    let mut rest = &bytes[12..];
    let mut format = None;
    while let Some((header, body)) = rest.split_first_chunk::<8>() {
        let (id, len) = header.split_at(4);
        let len = u32::from_le_bytes([len[0], len[1], len[2], len[3]]) as usize;

        match id {
            b"fmt " => {
                let fmt = body.get(..16).ok_or("its format chunk is cut off")?;
                let channels = usize::from(u16::from_le_bytes([fmt[2], fmt[3]]));
                let rate = u32::from_le_bytes([fmt[4], fmt[5], fmt[6], fmt[7]]);
                let bits = u16::from_le_bytes([fmt[14], fmt[15]]);
                if bits != 16 || channels == 0 || rate == 0 {
                    return Err("it is not 16-bit sound");
                }
                format = Some((rate, channels));
            }
            b"data" => {
                let (rate, channels) = format.ok_or("its sound comes before its format")?;
                let frames = body.chunks_exact(2 * channels).map(|frame| {
                    let (samples, _) = frame.as_chunks();
                    let sum: i32 = samples.iter().map(|s| i32::from(i16::from_le_bytes(*s))).sum();
                    sum as f32 / channels as f32
                });
                return Ok((rate, frames.collect()));
            }
            _ => {}
        }

        // Chunks are padded to an even length.
        rest = body.get(len + len % 2..).ok_or("it has no sound")?;
    }
    Err("it has no sound")
}

/// The device's clock: when some frames sounded, with linear interpolation between them.
pub(super) struct Index(Vec<Stamp>);

#[derive(Clone, Copy)]
struct Stamp {
    frame: f64,
    at_ns: f64,
}

impl Index {
    fn parse(bytes: &[u8]) -> Result<Self, &'static str> {
        // A kill may leave half a pair at the end, which is ignored.
        let pairs = bytes.as_chunks::<16>().0.iter().map(|pair| {
            let (frame, instant) = pair.split_at(8);
            let number =
                |b: &[u8]| u64::from_le_bytes([b[0], b[1], b[2], b[3], b[4], b[5], b[6], b[7]]);
            (number(frame), number(instant))
        });
        Self::new(pairs.collect())
    }

    fn new(mut pairs: Vec<(u64, u64)>) -> Result<Self, &'static str> {
        pairs.dedup();
        if pairs.len() < 2 {
            return Err("it needs two entries at least");
        }
        let rises = |pair: &[(u64, u64)]| {
            let (frame, at_ns) = pair[0];
            let (next_frame, next_at_ns) = pair[1];
            next_frame > frame && next_at_ns > at_ns
        };
        if !pairs.windows(2).all(rises) {
            return Err("its frames and instants must rise");
        }

        let stamps = pairs
            .into_iter()
            .map(|(frame, at_ns)| Stamp { frame: frame as f64, at_ns: at_ns as f64 });
        Ok(Self(stamps.collect()))
    }

    /// The CLOCK_MONOTONIC nanosecond at which `frame` began to sound.
    pub fn instant_ns(&self, frame: f64) -> f64 {
        let at = self.0.partition_point(|stamp| stamp.frame <= frame).clamp(1, self.0.len() - 1);
        let from = self.0[at - 1];
        let to = self.0[at];
        from.at_ns + (frame - from.frame) * (to.at_ns - from.at_ns) / (to.frame - from.frame)
    }

    /// The frame that began to sound at a CLOCK_MONOTONIC nanosecond.
    pub fn frame_at(&self, instant_ns: f64) -> f64 {
        let at =
            self.0.partition_point(|stamp| stamp.at_ns <= instant_ns).clamp(1, self.0.len() - 1);
        let from = self.0[at - 1];
        let to = self.0[at];
        from.frame + (instant_ns - from.at_ns) * (to.frame - from.frame) / (to.at_ns - from.at_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recording_cut_off_by_a_kill_is_still_read() {
        let dir = tempfile::tempdir().expect("a temporary folder");
        let path = dir.path().join("a.wav");
        let mut bytes = b"RIFF\0\0\0\0WAVEfmt \x10\0\0\0\x01\0\x02\0".to_vec();
        bytes.extend(48_000u32.to_le_bytes());
        bytes.extend([0, 0, 0, 0, 4, 0, 16, 0]);
        bytes.extend(b"data\0\0\0\0");
        for sample in [100i16, 300, -5, -7, 9] {
            bytes.extend(sample.to_le_bytes());
        }
        std::fs::write(&path, bytes).expect("written");

        let mut idx = Vec::new();
        for number in [0u64, 1_000, 48_000, 1_000_001_000, 96_000] {
            idx.extend(number.to_le_bytes());
        }
        std::fs::write(dir.path().join("a.wav.idx"), idx).expect("written");

        let recording = Recording::open(&path).expect("readable");
        assert_eq!(recording.sample_rate, 48_000);
        assert_eq!(recording.samples, [200.0, -6.0]);
        assert_eq!(recording.index.instant_ns(24_000.0), 500_001_000.0);
        assert_eq!(recording.index.frame_at(2_000_001_000.0), 96_000.0);
    }

    #[test]
    fn malformed_files_are_refused() {
        for bytes in [
            &b""[..],
            b"RIFF",
            b"RIFF\0\0\0\0WAVE",
            b"RIFF\0\0\0\0WAVEdata\0\0\0\0ab",
            b"hello, this is text",
        ] {
            assert!(parse_wav(bytes).is_err());
        }
        assert!(Index::parse(&[0; 40]).is_err());
    }
}
