//! What can be known of a song without decoding it.

use std::panic::{AssertUnwindSafe, catch_unwind};

use symphonia::core::codecs::audio::well_known::{CODEC_ID_AAC, CODEC_ID_FLAC};
use symphonia::core::formats::well_known::{
    FORMAT_ID_ADTS, FORMAT_ID_FLAC, FORMAT_ID_ISOMP4, FORMAT_ID_MKV, FORMAT_ID_MP2, FORMAT_ID_MP3,
    FORMAT_ID_WAVE,
};

use crate::cached::Cached;
use crate::demux::Demux;
use crate::fields::Fields;
use crate::frame_headers::{self, FrameKind};
use crate::identify::{self, Head};
use crate::inspect::{check_elementary, check_headers, codec_name, over_limit, trimmed};
use crate::refusal::{cut_short, unreadable};
use crate::{Cover, Details, Limits, MoreDetails, Refusal, Source, codec, sbr};

/// Bytes of packets in a fingerprint.
const FINGERPRINT_BYTES: usize = 64 << 10;
/// Bytes that are checked of a stream that starts with junk: four times what the demuxer searches.
const JUNK_CHECK_BYTES: u64 = 4 << 20;

/// What a song's headers say. Only [`inspect`](crate::inspect()) finds damage further on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Header {
    /// Its tags.
    pub details: Details,
    /// Its length. For MP3 without a Xing tag and for raw AAC this is an estimate.
    pub length_ms: u32,
    /// Short name of the codec.
    pub codec: String,
    /// A picture is embedded.
    pub has_cover: bool,
    /// A hash of the codec, the length and the first packets, which a retag leaves the same.
    /// Different songs can share one.
    pub fingerprint: u64,
}

/// Reads a song's headers and first packets.
///
/// # Errors
/// If they show that Jam does not play the file, or if reading fails.
pub fn read_header(source: Source, limits: Limits) -> Result<Header, Refusal> {
    read_header_and_more(source, limits).map(|(header, _)| header)
}

/// As [`read_header`], with the further tags.
///
/// # Errors
/// As [`read_header`].
pub fn read_header_and_more(
    source: Source,
    limits: Limits,
) -> Result<(Header, MoreDetails), Refusal> {
    guarded(source, |file| {
        let mut demux = identify::open(file.open())?;
        check_stream(&demux, file)?;
        check_headers(&demux, limits)?;
        if codec::info(demux.params.codec).is_none() {
            codec::decoder(&demux.params)?;
        }
        if demux.format == FORMAT_ID_ISOMP4 {
            demux.fields.insert(0, Fields::of_mp4(&mut file.open()));
        }
        let mut hasher = hash_packets(&mut demux)?;
        let frames = frames(&mut demux, limits)?;
        let length_ms = frames.saturating_mul(1000).div_ceil(u64::from(demux.sample_rate()));
        let codec = codec_name(demux.params.codec);
        hasher.update(codec.as_bytes());
        // The estimate for raw AAC depends on the size of the tags.
        if demux.format != FORMAT_ID_ADTS {
            hasher.update(&length_ms.to_le_bytes());
        }
        let mut fingerprint = [0; 8];
        hasher.finalize_xof().fill(&mut fingerprint);
        let header = Header {
            has_cover: !demux.pictures.is_empty(),
            details: Details::of(demux.tags, &demux.fields),
            length_ms: u32::try_from(length_ms).unwrap_or(u32::MAX),
            codec,
            fingerprint: u64::from_le_bytes(fingerprint),
        };
        Ok((header, MoreDetails::of(&demux.fields)))
    })
}

/// Hashes all audio packets of a song, which a retag leaves the same and any edit changes. Reads
/// the whole file.
///
/// # Errors
/// If it is not a song, if it is damaged, or if reading fails.
pub fn hash_sound(source: Source) -> Result<[u8; 32], Refusal> {
    guarded(source, |file| {
        let (mut demux, mut hasher) = (identify::open(file.open())?, blake3::Hasher::new());
        while let Some(placed) = demux.next().map_err(cut_short)? {
            hasher.update(&placed.packet.data);
        }
        hasher.update(&demux.sample_rate().to_le_bytes()).update(&demux.delay.to_le_bytes());
        Ok(hasher.finalize().into())
    })
}

/// Reads a song's embedded cover.
///
/// # Errors
/// If it is not a song, or if reading fails.
pub fn read_cover(source: Source) -> Result<Option<Cover>, Refusal> {
    guarded(source, |file| Ok(Demux::open(file.open())?.pictures.cover()))
}

/// Runs parsers on a file. Their panics become refusals, and an I/O error overrides what they made
/// of it.
pub(crate) fn guarded<T>(
    source: Source,
    read: impl FnOnce(&Cached) -> Result<T, Refusal>,
) -> Result<T, Refusal> {
    let file = Cached::new(source).map_err(unreadable)?;
    let result = catch_unwind(AssertUnwindSafe(|| read(&file)))
        .unwrap_or_else(|_| Err(Refusal::Damaged("its contents are invalid".to_owned())));
    file.failure().map_or(result, |why| Err(Refusal::Unreadable(why)))
}

/// Any large file has bytes that look like an MPEG frame. If it does not start with one, most of it
/// must be frames.
fn check_stream(demux: &Demux, file: &Cached) -> Result<(), Refusal> {
    let kind = match demux.format {
        FORMAT_ID_MP3 => FrameKind::Mp3,
        FORMAT_ID_MP2 => FrameKind::Mp2,
        FORMAT_ID_ADTS => FrameKind::Adts,
        _ => return Ok(()),
    };
    let mut source = file.open();
    let head = Head::read(&mut source).map_err(unreadable)?;
    if matches!(head.bytes, [0xff, 0xe0..=0xfd, ..]) {
        return Ok(());
    }
    let end = file.length.min(head.at + JUNK_CHECK_BYTES);
    check_elementary(&frame_headers::walk(&mut source, end, kind)?)
}

fn hash_packets(demux: &mut Demux) -> Result<blake3::Hasher, Refusal> {
    let mut bytes = Vec::with_capacity(FINGERPRINT_BYTES);
    let mut watch = sbr::Watch::default();
    while bytes.len() < FINGERPRINT_BYTES
        && let Some(placed) = demux.next().map_err(cut_short)?
    {
        let data = &placed.packet.data;
        if demux.params.codec == CODEC_ID_AAC && !watch.is_ruled_out() {
            watch.see(data);
            if watch.found() {
                return Err(Refusal::HeAac);
            }
        }
        bytes.extend_from_slice(&data[..data.len().min(FINGERPRINT_BYTES - bytes.len())]);
    }
    let mut hasher = blake3::Hasher::new();
    hasher.update(&bytes);
    if demux.params.codec == CODEC_ID_FLAC {
        // STREAMINFO ends with the MD5 of all samples.
        let info = demux.params.extra_data.as_deref().unwrap_or_default();
        hasher.update(info.get(18..).unwrap_or_default());
    }
    Ok(hasher)
}

/// The length without the encoder's delay and padding. Packets are counted unless the format states
/// it exactly.
pub(crate) fn counted_frames(demux: &mut Demux, limits: Limits) -> Result<u64, Refusal> {
    if matches!(demux.format, FORMAT_ID_FLAC | FORMAT_ID_WAVE) {
        return frames(demux, limits);
    }
    while let Ok(Some(_)) = demux.next() {
        over_limit(demux.next_frame(), demux.sample_rate(), limits)?;
    }
    Ok(trimmed(demux, demux.next_frame(), None))
}

/// The stated length. Packets are counted if there is none, or if it is over the limit, since it
/// may be an estimate.
fn frames(demux: &mut Demux, limits: Limits) -> Result<u64, Refusal> {
    let rate = demux.sample_rate();
    let stated = match demux.format {
        FORMAT_ID_MKV => demux.duration,
        _ if demux.mp4.as_ref().is_some_and(|facts| facts.is_fragmented()) => None,
        _ => {
            demux.track.duration.map(|time| demux.in_frames(time.get())).or(demux.track.num_frames)
        }
    };
    if let Some(frames) =
        stated.filter(|frames| *frames > 0 && over_limit(*frames, rate, limits).is_ok())
    {
        return Ok(frames);
    }
    loop {
        over_limit(demux.next_frame(), rate, limits)?;
        if demux.next().map_err(cut_short)?.is_none() {
            let frames = demux.next_frame().saturating_sub(demux.delay);
            return if frames > 0 { Ok(frames) } else { Err(Refusal::NoSound) };
        }
    }
}
