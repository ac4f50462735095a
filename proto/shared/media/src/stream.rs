//! Decodes an endless stream, as a radio station sends it: MP3, MP2, AAC in ADTS, or a chain of Ogg
//! streams.
//!
//! Unlike a song, a stream may begin within a frame and change its sample rate, and its frames need
//! no exact positions. A packet that does not decode is left out.

mod chain;
mod frames;
mod sniff;

use std::io::{self, Cursor, Read};

use symphonia::core::codecs::audio::{AudioCodecParameters, AudioDecoder};
use symphonia::core::packet::Packet;

use crate::codec;
use crate::downmix::Downmix;
use chain::Chain;
use frames::Frames;
pub use sniff::{Content, sniff};

/// The bytes of a stream. Reads may block.
pub type Bytes = Box<dyn Read + Send + Sync>;

/// The bytes that are read to detect the format: an Ogg page's header with one segment, and enough
/// of that segment to name the codec and its channels.
const HEAD_BYTES: u64 = 38;

/// Why a stream is not decoded any further.
#[derive(Debug, thiserror::Error)]
pub enum StreamError {
    /// No frames of a known kind were found.
    #[error("it is not an MP3, AAC or Ogg stream")]
    NotAudio,
    /// The container is known, but its content is unusable.
    #[error("its sound can't be decoded")]
    Undecodable,
    /// Reading failed.
    #[error("it could not be read: {0}")]
    Read(#[from] io::Error),
}

/// The container of a stream whose codec only ffmpeg decodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Foreign {
    /// The codec is HE-AAC or another profile than AAC-LC, or there are more than two channels.
    Adts,
    /// The codec is Speex, or Opus with more than two channels.
    Ogg,
}

/// A stream whose format is known.
pub enum Opened {
    /// Jam decodes it.
    Decoder(Box<StreamDecoder>),
    /// It needs ffmpeg. The bytes start with a frame or a page.
    Foreign(Foreign, Bytes),
}

/// Finds the stream's format from its bytes. Stations often state a wrong media type.
///
/// # Errors
/// If the format is unknown, or reading fails.
pub fn open(mut bytes: Bytes) -> Result<Opened, StreamError> {
    let mut head = Vec::new();
    bytes.by_ref().take(HEAD_BYTES).read_to_end(&mut head)?;
    let is_ogg = head.starts_with(b"OggS\0");
    let has_decoder = chain::has_decoder(&head);

    // The bytes that were examined are put back in front.
    let bytes: Bytes = Box::new(Cursor::new(head).chain(bytes));
    let packets = if is_ogg {
        if !has_decoder {
            return Ok(Opened::Foreign(Foreign::Ogg, bytes));
        }
        Packets::Chain(Box::new(Chain::open(bytes)?))
    } else {
        let frames = Frames::open(bytes)?;
        if frames.is_foreign() {
            return Ok(Opened::Foreign(Foreign::Adts, frames.into_bytes()));
        }
        Packets::Frames(frames)
    };

    let decoder = StreamDecoder { packets, codec: None, title: None, samples: Vec::new() };
    Ok(Opened::Decoder(Box::new(decoder)))
}

/// Turns a stream into stereo samples.
pub struct StreamDecoder {
    packets: Packets,
    codec: Option<Codec>,
    title: Option<String>,
    /// A reused buffer for the samples before the downmix.
    samples: Vec<f32>,
}

/// The reader for the stream's container.
enum Packets {
    Chain(Box<Chain>),
    Frames(Frames),
}

/// What the reader of a container returns next.
enum Item {
    /// The following packets need a new decoder.
    Format {
        params: Box<AudioCodecParameters>,
        title: Option<String>,
    },
    Packet(Packet),
    End,
}

struct Codec {
    decoder: Box<dyn AudioDecoder>,
    gain: f32,
}

impl StreamDecoder {
    /// Replaces `stereo` with the next packet's interleaved samples, and returns their rate.
    /// Returns `None` at the end of the stream.
    ///
    /// # Errors
    /// If the stream turns into something else, or reading fails.
    pub fn read(&mut self, stereo: &mut Vec<f32>) -> Result<Option<u32>, StreamError> {
        stereo.clear();

        loop {
            let item = match &mut self.packets {
                Packets::Chain(chain) => chain.read()?,
                Packets::Frames(frames) => frames.read()?,
            };

            match item {
                Item::End => return Ok(None),
                Item::Format { params, title } => {
                    let decoder = codec::decoder(&params).map_err(|_| StreamError::Undecodable)?;
                    self.codec = Some(Codec { decoder, gain: codec::gain(&params) });
                    self.title = title;
                }
                Item::Packet(packet) => {
                    if let Some(rate) = self.decode(&packet, stereo) {
                        return Ok(Some(rate));
                    }
                }
            }
        }
    }

    /// The title of an Ogg stream that has begun since the last call. It is empty if that stream
    /// has none.
    pub fn take_title(&mut self) -> Option<String> {
        self.title.take()
    }

    /// Decodes a packet into `stereo`, and returns its rate. Returns `None` if the packet is
    /// damaged or has no frames, so that the stream plays on without it.
    fn decode(&mut self, packet: &Packet, stereo: &mut Vec<f32>) -> Option<u32> {
        let codec = self.codec.as_mut()?;
        let audio = codec.decoder.decode(packet).ok()?;
        if audio.frames() == 0 {
            return None;
        }

        audio.copy_to_vec_interleaved(&mut self.samples);
        Downmix::new(audio.spec().channels(), codec.gain).mix(&self.samples, stereo);
        Some(audio.spec().rate())
    }
}
