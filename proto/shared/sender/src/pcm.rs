//! Reads uncompressed sound from a pipe: WAV, or raw samples of a stated [`Format`].
//!
//! A pipe has no boundaries between its writers. A WAV header is therefore recognised at any byte,
//! so that files which follow each other play without noise. A WAV library would not do, because it
//! needs one header with a true length.

mod mismatch;

use std::io::{self, ErrorKind, Read};
use std::str::FromStr;

use self::mismatch::{Padding, Signature, may_match};
use crate::error::SourceError;
use crate::feed::{Feed, RATES};

/// How a WAV file starts. A `?` is any byte.
const SIGNATURE: &[u8; 12] = b"RIFF????WAVE";
/// This allows for tags with a cover.
const HEADER_BYTES_MAX: usize = 1 << 20;
/// Programs that write to a pipe don't know the length. They state 0, or about 2 or 4 GiB.
const STATED_BYTES_MAX: u32 = 0x7fff_0000;
const READ_BYTES: usize = 4096;
/// How many frames of a muted pipe are discarded at once.
const MUTED_FRAMES: u64 = 1024;
/// A RIFF chunk starts with a name and a length, of four bytes each.
const CHUNK_HEADER_BYTES: usize = 8;

/// The layout of interleaved little-endian samples. As text it is `RATE:BITS:CHANNELS`. The bits
/// `24` take three bytes, and `24in32` take four, which is what MPD and Snapcast mean by 24.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Format {
    rate: u32,
    sample: Sample,
    channels: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sample {
    U8,
    I16,
    I24,
    /// The low three bytes of four.
    I24In32,
    I32,
    F32,
}

impl FromStr for Format {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parts: Vec<&str> = text.split(':').collect();
        let [rate, bits, channels] = parts[..] else {
            return Err("write RATE:BITS:CHANNELS, such as 44100:16:2");
        };

        let rate = rate.parse::<u32>().ok().filter(|rate| RATES.contains(rate));
        let rate = rate.ok_or("the rate must be between 8000 and 384000")?;
        let sample = match bits {
            "16" => Sample::I16,
            "24" => Sample::I24,
            "24in32" => Sample::I24In32,
            "32" => Sample::I32,
            "f32" => Sample::F32,
            _ => return Err("the bits must be 16, 24, 24in32, 32 or f32"),
        };

        let channels = channels.parse::<usize>().ok().filter(|count| matches!(count, 1 | 2));
        let channels = channels.ok_or("there must be 1 or 2 channels")?;
        Ok(Self { rate, sample, channels })
    }
}

impl Format {
    /// Discards everything up to the reader's end, and writes as much silence to `feed`. So a
    /// writer that is as fast as its reader keeps its pace.
    ///
    /// # Errors
    /// As [`Feed::write`], or if reading fails.
    pub fn copy_muted(self, mut reader: impl Read, feed: &mut Feed) -> Result<(), SourceError> {
        let frame_bytes = self.frame_bytes() as u64;
        loop {
            let mut piece = reader.by_ref().take(MUTED_FRAMES * frame_bytes);
            let count = io::copy(&mut piece, &mut io::sink())?;
            if count == 0 {
                return Ok(());
            }
            let frames = (count / frame_bytes) as usize;
            feed.write(self.rate, &vec![0.0; 2 * frames])?;
        }
    }

    /// Parses the body of a `fmt ` chunk.
    fn of_wav(body: &[u8]) -> Result<Self, SourceError> {
        const INTEGER: u16 = 1;
        const FLOAT: u16 = 3;
        const EXTENSIBLE: u16 = 0xfffe;

        // The offsets of the fields.
        const ENCODING_AT: usize = 0;
        const CHANNELS_AT: usize = 2;
        const RATE_AT: usize = 4;
        const FRAME_BYTES_AT: usize = 12;
        const BITS_AT: usize = 14;
        const EXTENSIBLE_ENCODING_AT: usize = 24;

        let read_u16 = |at: usize| match body.get(at..at + 2) {
            Some(&[low, high]) => Ok(u16::from_le_bytes([low, high])),
            _ => Err(SourceError::Header("is damaged")),
        };

        let encoding = match read_u16(ENCODING_AT)? {
            EXTENSIBLE => read_u16(EXTENSIBLE_ENCODING_AT)?,
            encoding => encoding,
        };
        let sample = match (encoding, read_u16(BITS_AT)?) {
            (INTEGER, 8) => Sample::U8,
            (INTEGER, 16) => Sample::I16,
            (INTEGER, 24) => Sample::I24,
            (INTEGER, 32) => Sample::I32,
            (FLOAT, 32) => Sample::F32,
            _ => return Err(SourceError::Header("states a kind of samples that Jam can't read")),
        };

        let channels = usize::from(read_u16(CHANNELS_AT)?);
        if !matches!(channels, 1 | 2) {
            return Err(SourceError::Header("states neither mono nor stereo"));
        }

        let rate = u32::from(read_u16(RATE_AT)?) | (u32::from(read_u16(RATE_AT + 2)?) << 16);
        if !RATES.contains(&rate) {
            return Err(SourceError::Rate(rate));
        }

        let format = Self { rate, sample, channels };
        if usize::from(read_u16(FRAME_BYTES_AT)?) != format.frame_bytes() {
            return Err(SourceError::Header("states padded samples"));
        }
        Ok(format)
    }

    fn frame_bytes(self) -> usize {
        self.channels * self.sample.bytes()
    }

    /// Converts whole frames to interleaved stereo. A mono sample is used for both channels.
    fn to_stereo(self, frames: &[u8]) -> Vec<f32> {
        let width = self.sample.bytes();
        let sides = |frame: &[u8]| {
            [self.sample.value(&frame[..width]), self.sample.value(&frame[frame.len() - width..])]
        };
        frames.chunks_exact(self.frame_bytes()).flat_map(sides).collect()
    }
}

impl Sample {
    fn bytes(self) -> usize {
        match self {
            Self::U8 => 1,
            Self::I16 => 2,
            Self::I24 => 3,
            Self::I24In32 | Self::I32 | Self::F32 => 4,
        }
    }

    fn value(self, bytes: &[u8]) -> f32 {
        // The sample fills the high bytes, so that all integer widths have the same scale.
        let mut word = [0; 4];
        word[4 - bytes.len()..].copy_from_slice(bytes);
        match self {
            Self::F32 => f32::from_le_bytes(word),
            Self::I24In32 => (i32::from_le_bytes(word) << 8) as f32 / 2_147_483_648.0,
            Self::U8 => f32::from(word[3]) / 128.0 - 1.0,
            _ => i32::from_le_bytes(word) as f32 / 2_147_483_648.0,
        }
    }
}

/// Interleaved stereo at a sample rate.
#[derive(Clone, Debug, PartialEq)]
pub struct Block {
    /// Frames per second.
    pub rate: u32,
    /// The samples.
    pub stereo: Vec<f32>,
}

/// Parses a pipe's bytes in pieces of any size.
pub struct Pcm {
    pending: Vec<u8>,
    format: Option<Format>,
    /// The bytes of sound that the header still promises, if it states a length. Tags may follow
    /// them.
    left: Option<usize>,
    /// Whether the format is the user's, which may be wrong, and not that of a header.
    is_raw: bool,
    /// Whether any sound has been taken.
    has_begun: bool,
    /// It is set for raw samples of 24 bits.
    padding: Option<Padding>,
}

impl Pcm {
    /// `raw` is the format of the samples before the first WAV header.
    pub fn new(raw: Option<Format>) -> Self {
        let padding = match raw.map(|format| format.sample) {
            Some(Sample::I24) => Some(Padding::new(false)),
            Some(Sample::I24In32) => Some(Padding::new(true)),
            _ => None,
        };
        Self {
            pending: Vec::new(),
            format: raw,
            left: None,
            is_raw: raw.is_some(),
            has_begun: false,
            padding,
        }
    }

    /// Writes everything up to the reader's end to `feed`.
    ///
    /// # Errors
    /// As [`Self::push`] and [`Feed::write`], or if reading fails.
    pub fn copy(mut self, mut reader: impl Read, feed: &mut Feed) -> Result<(), SourceError> {
        let mut bytes = [0; READ_BYTES];
        loop {
            match reader.read(&mut bytes) {
                Ok(0) => return Ok(()),
                Ok(count) => self.write(&bytes[..count], feed)?,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    pub(crate) fn write(&mut self, bytes: &[u8], feed: &mut Feed) -> Result<(), SourceError> {
        for block in self.push(bytes)? {
            feed.write(block.rate, &block.stereo)?;
        }
        Ok(())
    }

    /// Returns the sound that these bytes complete.
    ///
    /// # Errors
    /// If the format is unknown or provably wrong, or a header is unusable.
    pub fn push(&mut self, bytes: &[u8]) -> Result<Vec<Block>, SourceError> {
        self.pending.extend_from_slice(bytes);
        let mut blocks = Vec::new();
        loop {
            // Bytes at the end that may be the start of a header stay pending until more arrive.
            let sound_bytes = self.bytes_before_header()?;
            let rest = &self.pending[sound_bytes..];
            let is_header = rest.len() >= SIGNATURE.len() && may_match(rest, SIGNATURE);

            if sound_bytes > 0 {
                blocks.extend(self.take_sound(sound_bytes, is_header)?);
            }
            if !is_header || !self.take_header()? {
                return Ok(blocks);
            }
        }
    }

    /// Counts the pending bytes up to the first that may start a header. Fails if it is the header
    /// of another container than WAV, where raw samples were stated.
    fn bytes_before_header(&self) -> Result<usize, SourceError> {
        for at in 0..self.pending.len() {
            let rest = &self.pending[at..];
            if may_match(rest, SIGNATURE) {
                return Ok(at);
            }

            let is_start = at == 0 && !self.has_begun;
            if self.is_raw
                && let Some(signature) = Signature::matching(rest, is_start)
            {
                let is_whole = rest.len() >= signature.pattern.len();
                return if is_whole { Err(SourceError::NotRaw(signature.name)) } else { Ok(at) };
            }
        }
        Ok(self.pending.len())
    }

    /// Takes the whole frames among the first `count` pending bytes. The rest of a frame is dropped
    /// if a header follows.
    fn take_sound(&mut self, count: usize, is_last: bool) -> Result<Option<Block>, SourceError> {
        let format = self.format.ok_or(SourceError::NoHeader)?;
        let whole = count - count % format.frame_bytes();
        let sound = self.left.map_or(whole, |left| left.min(whole));
        if let Some(padding) = &mut self.padding {
            padding.check(&self.pending[..sound])?;
        }
        let stereo = format.to_stereo(&self.pending[..sound]);

        self.has_begun |= sound > 0;
        self.left = self.left.map(|left| left - sound);
        self.pending.drain(..if is_last { count } else { whole });
        Ok((!stereo.is_empty()).then_some(Block { rate: format.rate, stereo }))
    }

    /// Takes the header that the pending bytes start with. Returns `false` if it is incomplete.
    fn take_header(&mut self) -> Result<bool, SourceError> {
        let mut format = None;
        let mut at = SIGNATURE.len();
        while let Some(chunk) = self.pending.get(at..at + CHUNK_HEADER_BYTES) {
            let length = u32::from_le_bytes([chunk[4], chunk[5], chunk[6], chunk[7]]);
            let body = at + CHUNK_HEADER_BYTES;
            if chunk.starts_with(b"data") {
                self.format = Some(format.ok_or(SourceError::Header("states no format"))?);
                self.left = (1..STATED_BYTES_MAX).contains(&length).then_some(length as usize);
                self.is_raw = false;
                self.padding = None;
                self.pending.drain(..body);
                return Ok(true);
            }

            let end = body.saturating_add(length as usize);
            if end > HEADER_BYTES_MAX {
                return Err(SourceError::Header("is larger than 1 MiB"));
            }
            if chunk.starts_with(b"fmt ") {
                let Some(fields) = self.pending.get(body..end) else { break };
                format = Some(Format::of_wav(fields)?);
            }
            // RIFF pads chunks to an even length.
            at = end.next_multiple_of(2);
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests;
