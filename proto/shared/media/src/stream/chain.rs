//! Reads a chain of Ogg streams (RFC 3533, 4). A station starts a new link, with its own headers
//! and tags, for each song.

use std::io::ErrorKind;

use symphonia::core::errors::Error;
use symphonia::core::formats::{FormatOptions, FormatReader, TrackType};
use symphonia::core::io::{MediaSourceStream, MediaSourceStreamOptions, ReadOnlySource};
use symphonia::core::units::Duration;
use symphonia::default::formats::OggReader;

use super::{Bytes, Item, StreamError};
use crate::fields::Fields;
use crate::tags;

/// A Vorbis decoder is costly to set up, so new links are rate-limited. Each packet earns one
/// credit, and a link costs this many, which is about a second of audio.
const LINK_PACKETS: u32 = 50;
/// This many short links may follow each other.
const SHORT_LINKS_MAX: u32 = 16;
const CREDIT_PACKETS_MAX: u32 = LINK_PACKETS * SHORT_LINKS_MAX;
/// The offset of the first packet in a page with one segment.
const FIRST_PACKET_OFFSET: usize = 28;

pub(super) struct Chain {
    reader: OggReader<'static>,
    /// The audio track of the current link. `None` until its format is reported.
    track: Option<u32>,
    /// The credit for starting new links (see [`LINK_PACKETS`]).
    credit_packets: u32,
}

/// Whether Jam decodes the codec that a stream's first page names.
pub(super) fn has_decoder(page: &[u8]) -> bool {
    let packet = page.get(FIRST_PACKET_OFFSET..).unwrap_or_default();
    let is_mono_or_stereo_opus =
        packet.starts_with(b"OpusHead") && matches!(packet.get(9), Some(1 | 2));
    is_mono_or_stereo_opus || packet.starts_with(b"\x01vorbis") || packet.starts_with(b"\x7fFLAC")
}

impl Chain {
    pub(super) fn open(bytes: Bytes) -> Result<Self, StreamError> {
        let source = Box::new(ReadOnlySource::new(bytes));
        let stream = MediaSourceStream::new(source, MediaSourceStreamOptions::default());
        let reader = OggReader::try_new(stream, FormatOptions::default()).map_err(stream_error)?;
        Ok(Self { reader, track: None, credit_packets: CREDIT_PACKETS_MAX })
    }

    /// Returns the track's next packet, or the new format where the next link of the Ogg chain
    /// begins.
    pub(super) fn read(&mut self) -> Result<Item, StreamError> {
        let Some(track) = self.track else { return self.start_link() };

        loop {
            match self.reader.next_packet() {
                Ok(Some(mut packet)) if packet.track_id == track => {
                    self.credit_packets = (self.credit_packets + 1).min(CREDIT_PACKETS_MAX);
                    // Trimming follows the granule positions, which a listener that joins late
                    // can't rely on.
                    packet.trim_start = Duration::ZERO;
                    packet.trim_end = Duration::ZERO;
                    return Ok(Item::Packet(packet));
                }
                // The packet belongs to another track.
                Ok(Some(_)) => {}
                Ok(None) => return Ok(Item::End),
                Err(Error::ResetRequired) => return self.start_link(),
                Err(Error::IoError(error)) if error.kind() == ErrorKind::UnexpectedEof => {
                    return Ok(Item::End);
                }
                Err(error) => return Err(stream_error(error)),
            }
        }
    }

    /// Reports the format and the title of the link that has just begun.
    fn start_link(&mut self) -> Result<Item, StreamError> {
        self.credit_packets =
            self.credit_packets.checked_sub(LINK_PACKETS).ok_or(StreamError::Undecodable)?;

        let track = self.reader.default_track(TrackType::Audio).ok_or(StreamError::Undecodable)?;
        let params = track.codec_params.as_ref().and_then(|params| params.audio());
        let params = Box::new(params.ok_or(StreamError::Undecodable)?.clone());
        self.track = Some(track.id);

        // The reader also keeps the tags of the previous link.
        self.reader.metadata().skip_to_latest();
        let tags = tags::read(&mut self.reader, &[], Fields::default()).tags;
        let names: Vec<String> = tags.artist.into_iter().chain(tags.title).collect();
        Ok(Item::Format { params, title: Some(names.join(" - ")) })
    }
}

fn stream_error(error: Error) -> StreamError {
    match error {
        Error::IoError(error) => StreamError::Read(error),
        _ => StreamError::Undecodable,
    }
}
