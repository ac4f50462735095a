//! Core Audio files as they are found ([Apple's
//! specification](https://developer.apple.com/library/archive/documentation/MusicAudio/Reference/CAFSpec/)):
//! with a size that was left open, cut off, and with tags.
//!
//! Symphonia's reader wants every size to be right and passes over the tags. So the chunks are
//! walked here, and it gets those that it needs in front of the sound.

use std::io::{self, Read, Seek, SeekFrom};
use std::sync::Arc;

use symphonia::core::audio::Channels;
use symphonia::core::codecs::audio::well_known::{
    CODEC_ID_AAC, CODEC_ID_ALAC, CODEC_ID_FLAC, CODEC_ID_MP1, CODEC_ID_MP2, CODEC_ID_MP3,
    CODEC_ID_OPUS,
};
use symphonia::core::codecs::audio::{AudioCodecId, AudioCodecParameters};
use symphonia::core::common::FourCc;
use symphonia::core::meta::{
    MetadataBuilder, MetadataId, MetadataInfo, MetadataRevision, RawTag, StandardTag, Tag,
};
use symphonia::core::packet::Packet;

use crate::codec_names::is_pcm;
use crate::part::Part;
use crate::{Source, length};

const INFO: MetadataInfo = MetadataInfo {
    metadata: MetadataId::new(FourCc::new(*b"CAFI")),
    short_name: "caf",
    long_name: "Core Audio information",
};
/// Chunks in a file. Real ones have a few.
const CHUNKS_MAX: usize = 1000;
/// A larger chunk than that is passed over. The table of six hours of the shortest packets has some
/// 20 MB.
const CHUNK_BYTES_MAX: u64 = 32 << 20;
/// A chunk's name and size, and the version of the sound, which its size counts.
const CHUNK_HEAD_BYTES: u64 = 12;
const EDIT_COUNT_BYTES: u64 = 4;

/// A Core Audio file, put right.
pub(crate) struct Caf {
    /// What the demuxer gets.
    pub(crate) source: Source,
    pub(crate) tags: Vec<MetadataRevision>,
    /// Frames that its sizes promise and that are not there.
    pub(crate) missing_frames: u64,
    /// The table of its packets stands behind the sound, and is missing.
    pub(crate) lacks_table: bool,
}

/// What the chunks say.
#[derive(Default)]
struct Chunks {
    /// Those that a reader needs, as they are.
    head: Vec<u8>,
    /// Bytes and frames of each packet; 0: they differ.
    packet: (u64, u64),
    has_table: bool,
    /// The sound's first byte, and its length as stated; none: to the end.
    data: Option<(u64, Option<u64>)>,
    tags: Vec<MetadataRevision>,
}

/// Whether a file begins so.
pub(crate) fn is_caf(head: &[u8; 12]) -> bool {
    head.starts_with(b"caff")
}

/// Puts a file of `length` bytes right. Whatever is not one that can be is given back as it is.
pub(crate) fn open(mut source: Source, length: u64) -> io::Result<Caf> {
    let Chunks { mut head, packet: (bytes, frames), has_table, data, tags } =
        walk(&mut source, length)?;
    let Some((first, stated)) = data.filter(|(first, _)| first + EDIT_COUNT_BYTES <= length) else {
        source.seek(SeekFrom::Start(0))?;
        return Ok(Caf { source, tags, missing_frames: 0, lacks_table: false });
    };
    let there = length - first;
    let stated = stated.unwrap_or(there);
    let missing = stated.saturating_sub(there);
    let mut held = stated.min(there);
    if let Some(rest) = held.saturating_sub(EDIT_COUNT_BYTES).checked_rem(bytes) {
        held -= rest;
    }
    head.extend(b"data");
    head.extend(held.to_be_bytes());
    Ok(Caf {
        source: Part::behind(head, source, first, held),
        tags,
        missing_frames: match bytes {
            0 => 0,
            bytes => missing.div_ceil(bytes).saturating_mul(frames),
        },
        lacks_table: bytes == 0 && !has_table && missing > 0,
    })
}

fn walk(source: &mut Source, length: u64) -> io::Result<Chunks> {
    let mut chunks = Chunks { head: b"caff\0\x01\0\0".to_vec(), ..Chunks::default() };
    let mut at = 8;
    for _ in 0..CHUNKS_MAX {
        if length.checked_sub(CHUNK_HEAD_BYTES).is_none_or(|last| at > last) {
            break;
        }
        let mut head = [0; CHUNK_HEAD_BYTES as usize];
        source.seek(SeekFrom::Start(at))?;
        source.read_exact(&mut head)?;
        let (name, size) = head.split_at(4);
        let size = i64::from_be_bytes(size.try_into().expect("it was split at 4"));
        let (body, size) = (at + CHUNK_HEAD_BYTES, u64::try_from(size).ok());
        if name == b"data" && chunks.data.is_none() {
            chunks.data = Some((body, size));
        } else if let Some(size) = size.filter(|size| *size <= CHUNK_BYTES_MAX.min(length - body)) {
            let mut bytes = vec![0; size as usize];
            source.read_exact(&mut bytes)?;
            chunks.take(&head, &bytes);
        }
        let Some(next) = size.and_then(|size| body.checked_add(size)) else { break };
        at = next;
    }
    Ok(chunks)
}

impl Chunks {
    fn take(&mut self, head: &[u8], body: &[u8]) {
        match &head[..4] {
            b"desc" if body.len() >= 24 => {
                let word =
                    |at: usize| body[at..at + 4].iter().fold(0, |all, b| all << 8 | u64::from(*b));
                self.packet = (word(16), word(20));
            }
            b"pakt" => self.has_table = true,
            b"chan" | b"kuki" => {}
            b"info" => return self.tags.extend(info(body)),
            _ => return,
        }
        self.head.extend(head);
        self.head.extend(body);
    }
}

/// Names and values, each with a zero behind it.
fn info(body: &[u8]) -> Option<MetadataRevision> {
    let mut texts = body.get(4..)?.split(|byte| *byte == 0).map(String::from_utf8_lossy);
    let mut builder = MetadataBuilder::new(INFO);
    while let (Some(name), Some(text)) = (texts.next(), texts.next()) {
        let value = Arc::new(text.clone().into_owned());
        let number = text.split('/').next().and_then(|text| text.trim().parse().ok());
        let tag = match name.to_ascii_lowercase().as_str() {
            "title" => Some(StandardTag::TrackTitle(value)),
            "artist" => Some(StandardTag::Artist(value)),
            "album" => Some(StandardTag::Album(value)),
            "album artist" | "album_artist" => Some(StandardTag::AlbumArtist(value)),
            "track number" | "track" => number.map(StandardTag::TrackNumber),
            _ => None,
        };
        if let Some(tag) = tag {
            builder.add_tag(Tag::new_std(RawTag::new(name.into_owned(), text.into_owned()), tag));
        }
    }
    Some(builder.build())
}

/// What a file of this kind holds if that is not played.
pub(crate) fn foreign(codec: AudioCodecId) -> Option<&'static str> {
    Some(match codec {
        CODEC_ID_AAC | CODEC_ID_ALAC | CODEC_ID_OPUS => return None,
        codec if is_pcm(codec) => return None,
        CODEC_ID_FLAC => "FLAC in a Core Audio file (CAF)",
        CODEC_ID_MP1 | CODEC_ID_MP2 | CODEC_ID_MP3 => "MPEG sound in a Core Audio file (CAF)",
        _ => "a Core Audio file (CAF) whose sound is neither PCM, AAC, ALAC nor Opus",
    })
}

/// The frames of a packet. The packet table is not believed: encoders say there that the last one
/// is as long as the others.
pub(crate) fn frames(params: &AudioCodecParameters, packet: &Packet) -> u64 {
    match params.codec {
        CODEC_ID_OPUS => length::opus(&packet.data),
        CODEC_ID_AAC => length::AAC,
        CODEC_ID_ALAC => {
            let headers = params.extra_data.as_deref().unwrap_or_default();
            length::alac(&packet.data, headers).unwrap_or(packet.dur.get())
        }
        _ => {
            let channels = params.channels.as_ref().map_or(0, Channels::count) as u64;
            let bits = u64::from(params.bits_per_coded_sample.unwrap_or(0)) * channels;
            (packet.data.len() as u64 * 8).checked_div(bits).unwrap_or(0)
        }
    }
}
