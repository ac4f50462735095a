//! What a song's bytes mean: its exact length, its tags and picture, and its samples, the same on
//! every node and in every player.
//!
//! Symphonia demuxes and decodes. What it leaves open is decided here, once, since a node that
//! counts a song's frames and a player that plays them must agree to the frame:
//!
//! * **One line of frames.** The packets of a song, in order, each of a length that is known
//!   without decoding it, make the *raw line*. The encoder's delay is dropped at its start, and the
//!   committed length ends it. A packet that does not decode is silence of its length.
//! * **One reading.** [`inspect()`] counts by walking that line to its end; [`Decoder`] walks the
//!   very same line. So a length can't disagree with what is played.
//! * **One cut.** [`cut`] takes segments from that line, and [`SegmentDecoder`] decodes each by
//!   itself.
//! * **Any rendition of it.** [`render`] makes Opus of it, which lies on the same line.
//! * **The bytes alone decide.** File names and extensions are never looked at, since a player
//!   knows a song by its hash only.
//!
//! Nothing here touches the network or a clock. Bytes come from a [`Source`], which is a file
//! today; whatever can read and seek may take its place.

mod aiff;
mod allowance;
mod cached;
mod caf;
mod chapters;
mod codec;
mod codec_names;
mod cover;
mod decoder;
mod demux;
mod details;
mod downmix;
mod early;
mod ending;
#[doc(hidden)]
pub mod estimate;
mod excerpt;
mod fields;
mod filter;
mod flac;
mod foreign;
mod frame_headers;
mod header;
mod id3;
mod identify;
mod inspect;
mod k_weighted;
mod length;
mod loudness;
mod lyrics;
mod matroska;
mod mp4;
mod ogg;
mod packet_decoder;
mod part;
mod patch;
mod picture;
mod preroll;
mod probe;
mod refusal;
mod render;
mod riff;
mod runs;
mod sampling;
mod sbr;
mod segments;
#[doc(hidden)]
pub mod stream;
mod tags;
mod text;
mod trailer;
mod true_peak;
mod types;
mod prepare;
mod vorbis;
mod waveform;

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

pub use chapters::{Chapter, read_chapters};
pub use cover::{COVER_BYTES_MAX, Cover};
pub use decoder::Decoder;
pub use details::{Artist, Details, MoreDetails};
pub use early::inspect_early;
pub use excerpt::{SECTORS_PER_SEC, Wav, write_excerpt};
pub use filter::Filter;
pub use foreign::Convertible;
pub use header::{Header, hash_sound, read_cover, read_header, read_header_and_more};
pub use identify::archive_type;
pub use inspect::{Limits, SongInfo, inspect};
pub use loudness::Loudness;
pub use lyrics::read_lyrics;
pub use picture::{square_pixels, thumbnail};
pub use refusal::Refusal;
pub use render::{LADDER_KBPS, Mp3, OggOpus, RENDITION_RATE, render, rendition_frames};
pub use segments::{
    Manifest, ManifestError, SEGMENT_BYTES_MAX, SEGMENT_SECS_MAX, SEGMENTER, SegmentDecoder,
    SegmentError, SegmentInfo, cut,
};
pub use symphonia::core::io::MediaSource;
pub use tags::{Tags, clean, title_from_file_name};
pub use text::decode_text;
pub use types::{HEAD_BYTES, picture_type, song_type};

/// Where a song's bytes come from.
pub type Source = Box<dyn MediaSource>;

/// So many bytes of whatever can be read and sought in.
pub fn source(bytes: impl Read + Seek + Send + Sync + 'static, length: u64) -> Source {
    Box::new(Sized { bytes, length })
}

struct Sized<B> {
    bytes: B,
    length: u64,
}

impl<B: Read> Read for Sized<B> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.bytes.read(buffer)
    }
}

impl<B: Seek> Seek for Sized<B> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.bytes.seek(to)
    }
}

impl<B: Read + Seek + Send + Sync> MediaSource for Sized<B> {
    fn is_seekable(&self) -> bool {
        true
    }

    fn byte_len(&self) -> Option<u64> {
        Some(self.length)
    }
}

/// The bytes of a file.
pub fn file(path: &Path) -> io::Result<Source> {
    Ok(Box::new(File::open(path)?))
}

/// Reads the tags of a file, without decoding it: cheap enough to sort a folder by them.
pub fn tags(path: &Path) -> Result<Tags, Refusal> {
    let source = file(path).map_err(refusal::unreadable)?;
    Ok(identify::open(source)?.tags)
}

/// Reads the cover of a file, without decoding its sound.
///
/// # Errors
/// If it is no song.
pub fn cover(path: &Path) -> Result<Option<Cover>, Refusal> {
    let source = file(path).map_err(refusal::unreadable)?;
    Ok(demux::Demux::open(source)?.pictures.cover())
}
