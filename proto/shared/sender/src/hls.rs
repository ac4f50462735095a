//! The formats and rules of HTTP Live Streaming (RFC 8216), without any I/O.
//!
//! The caller fetches a playlist and gives it to [`parse`]. A [`Position`] says which segment to
//! fetch next, and a [`Demuxer`] turns that into the ADTS or MP3 frames that any station sends.

mod error;
mod playlist;
mod position;
mod segment;

pub use error::HlsError;
pub use playlist::{
    ByteRange, Media, PLAYLIST_BYTES_MAX, Playlist, Resource, Segment, Variant, parse,
};
#[cfg(test)]
pub(crate) use position::tests::window;
pub use position::{Numbering, Position};
pub use segment::{Demuxer, SEGMENT_BYTES_MAX, aac_format};
