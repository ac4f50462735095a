//! Decodes a song once, to find its exact length and to make sure that it can be played.

use std::io::{Seek, SeekFrom};
use std::panic::{AssertUnwindSafe, catch_unwind};

use symphonia::core::codecs::audio::AudioCodecId;
use symphonia::core::codecs::audio::well_known::{CODEC_ID_AAC, CODEC_ID_OPUS, CODEC_ID_VORBIS};
use symphonia::core::formats::well_known::{
    FORMAT_ID_AIFF, FORMAT_ID_CAF, FORMAT_ID_FLAC, FORMAT_ID_ISOMP4, FORMAT_ID_WAVE,
};

use crate::demux::Demux;
use crate::frame_headers::{self, FrameKind};
use crate::loudness::Loudness;
use crate::packet_decoder::AudioFormat;
use crate::refusal::{from_packet_error, unreadable};
use crate::runs::{self, Analysis, Runs};
use crate::sampling::Sampling;
use crate::song_length::{PacketStats, checked_frames, ending};
use crate::{Cover, Refusal, Source, Tags, codec, identify, sbr};

/// The limits beyond which a song is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The longest song, in seconds.
    pub secs_max: u64,
}

/// The result of inspecting a song.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SongInfo {
    /// The exact length in frames, without the encoder's delay and padding.
    pub frames: u64,
    /// Frames per second.
    pub sample_rate: u32,
    /// The frames that are missing at the end. A song that lacks more than a second is refused.
    pub missing_frames: u64,
    /// The number of channels in the original.
    pub channels: u32,
    /// The short name of the codec: `mp3`, `flac`, `aac`, …
    pub codec: String,
    /// The file's tags.
    pub tags: Tags,
    /// The loudness, or `None` if the song is silent or very short.
    pub loudness: Option<Loudness>,
    /// The waveform. It has at most 1,000 points, and at least 500 if the song has that many
    /// frames.
    ///
    /// Each point is the peak of both channels over the same number of frames, which is the
    /// smallest power of two that keeps the points within that limit. Values are rounded up, and
    /// range from 0 for silence to 255 for full scale and above. The scale is linear, as is usual
    /// for waveforms. It has enough resolution for a display in decibels down to -48 dB.
    pub waveform: Vec<u8>,
    /// The front cover, or else the file's first picture.
    pub cover: Option<Cover>,
}

/// The accepted sample rates. Telephones use 8 kHz, and no converter exceeds 768 kHz.
const RATE_MIN: u32 = 1_000;
const RATE_MAX: u32 = 768_000;
/// The longest gap in a container's timestamps, in seconds. A longer one means a broken file rather
/// than a scratched disc.
const GAP_SECS_MAX: u64 = 10;
/// At most one in this many packets may fail to decode.
const PACKETS_PER_FAILURE: u64 = 20;

/// Decodes a whole song and returns its properties, or the reason why it is refused. An hour of
/// music takes a few seconds.
pub fn inspect(source: Source, limits: Limits) -> Result<SongInfo, Refusal> {
    inspect_sampled(source, limits, None)
}

/// Like [`inspect`]. With `sampling`, all packets are counted, but only those in its excerpts are
/// decoded and measured.
pub(crate) fn inspect_sampled(
    source: Source,
    limits: Limits,
    sampling: Option<Sampling>,
) -> Result<SongInfo, Refusal> {
    // The parsers read untrusted input. If a bug makes one of them panic, the file is refused.
    catch_unwind(AssertUnwindSafe(|| inspect_unguarded(source, limits, sampling)))
        .unwrap_or_else(|_| Err(Refusal::Damaged("its contents are invalid".to_owned())))
}

/// Reads and decodes a file to check that it is playable, and measures its length, loudness and
/// waveform. Panics of the decoders are left to the caller.
fn inspect_unguarded(
    source: Source,
    limits: Limits,
    sampling: Option<Sampling>,
) -> Result<SongInfo, Refusal> {
    let mut demux = identify::open(source)?;

    // In formats without a container, only the frame headers show whether the file is intact.
    let mut facts = None;
    if let Some(kind) = FrameKind::of(demux.format)
        && let Some(mut stream) = demux.take_stream()
    {
        let length = stream.seek(SeekFrom::End(0)).map_err(unreadable)?;
        facts = Some(frame_headers::walk(&mut stream, length, kind)?);
        demux = demux.reopen(stream)?;
    }

    check_headers(&demux, limits)?;
    if let Some(facts) = &facts {
        check_frames(facts)?;
    }

    let params = demux.params.clone();
    let rate = demux.sample_rate();
    let delay = demux.delay;
    let (stats, analysis) = runs::analyze(&params, rate, delay, sampling, |runs| {
        read_packets(&mut demux, limits, runs)
    })?;
    let stats = stats?;

    // If the frame headers were walked, the format is known to be constant. Any change that the
    // decoder saw came from junk that looked like a frame.
    if facts.is_none()
        && let Some(change) = &analysis.outcomes.first_change
    {
        return Err(Refusal::FormatChanges(change.clone()));
    }
    let format = check_decoding(&analysis, rate)?;

    let missing_frames = ending(&demux, &stats, facts.as_ref()).missing()?;
    let frames = checked_frames(&demux, stats.end, facts.as_ref());
    if frames == 0 {
        return Err(Refusal::NoSound);
    }

    Ok(SongInfo {
        frames,
        sample_rate: format.rate,
        channels: u32::try_from(format.channels).unwrap_or(u32::MAX),
        missing_frames,
        codec: codec_name(params.codec),
        tags: std::mem::take(&mut demux.tags),
        loudness: analysis.loudness,
        waveform: analysis.waveform.points(frames),
        cover: std::mem::take(&mut demux.pictures).into_cover(),
    })
}

/// Reads all packets, checks and counts them, and passes them to the decoders.
fn read_packets(
    demux: &mut Demux,
    limits: Limits,
    runs: &mut Runs<'_>,
) -> Result<PacketStats, Refusal> {
    let rate = demux.sample_rate();
    let mut stats = PacketStats::default();
    let mut detector = sbr::Detector::default();

    while let Some(positioned) = demux.next().map_err(from_packet_error)? {
        if positioned.start > stats.end + GAP_SECS_MAX * u64::from(rate) {
            return Err(Refusal::Damaged(format!(
                "more than {GAP_SECS_MAX} seconds of it are missing"
            )));
        }
        if demux.params.codec == CODEC_ID_AAC {
            detector.add_packet(&positioned.packet.data);
            if detector.is_he_aac() {
                return Err(Refusal::HeAac);
            }
        }

        stats.add(&positioned);
        check_length(stats.end, rate, limits)?;
        runs.push(positioned);
    }
    Ok(stats)
}

/// Checks that enough packets decoded, and at the rate that the headers declare. Returns the format
/// of the decoded audio.
fn check_decoding(analysis: &Analysis, declared_rate: u32) -> Result<AudioFormat, Refusal> {
    let packets = analysis.outcomes.packets;
    let failed = analysis.outcomes.failed + analysis.outcomes.changed;
    let damaged = || Refusal::Damaged(format!("{failed} of its {packets} packets do not decode"));

    let Some(format) = analysis.format else {
        return Err(if failed > 0 { damaged() } else { Refusal::NoSound });
    };

    check_rate(format.rate)?;
    if format.rate != declared_rate {
        let change = format!("{declared_rate} Hz by its headers, then {} Hz", format.rate);
        return Err(Refusal::FormatChanges(change));
    }

    if failed * PACKETS_PER_FAILURE > packets {
        return Err(damaged());
    }
    Ok(format)
}

/// Refuses songs that the headers alone rule out, before any time is spent on decoding.
pub(crate) fn check_headers(demux: &Demux, limits: Limits) -> Result<(), Refusal> {
    let config = demux.params.extra_data.as_deref().unwrap_or_default();
    if demux.params.codec == CODEC_ID_AAC && sbr::is_signaled(config) {
        return Err(Refusal::HeAac);
    }
    check_channels(demux, config)?;
    if demux.mp4.as_ref().is_some_and(|facts| facts.edits_of(demux.track.id).len() > 1) {
        return Err(Refusal::EditList);
    }
    check_rate(demux.sample_rate())?;

    // In the other formats, the length may be a guess from the size of the file.
    let declares_length =
        matches!(demux.format, FORMAT_ID_WAVE | FORMAT_ID_AIFF | FORMAT_ID_FLAC | FORMAT_ID_ISOMP4);
    if declares_length && let Some(duration) = demux.track.duration {
        check_length(demux.time_to_frames(duration.get()), demux.sample_rate(), limits)?;
    }
    Ok(())
}

/// Refuses more than two channels where they would not be played correctly. `config` is the codec's
/// extra data.
fn check_channels(demux: &Demux, config: &[u8]) -> Result<(), Refusal> {
    let codec = match demux.params.codec {
        // Symphonia's Vorbis decoder undoes channel coupling from the first pair on, but the
        // specification (Vorbis I, 4.3.5) says to start with the last.
        CODEC_ID_VORBIS => "Vorbis",
        // These two decoders support only mono and stereo.
        CODEC_ID_AAC => "AAC",
        CODEC_ID_OPUS => "Opus",
        // The channel layout would be guessed from the number of channels.
        _ if demux.format == FORMAT_ID_CAF => "sound in a Core Audio file (CAF)",
        _ => return Ok(()),
    };

    let mut channels = demux.params.channels.as_ref().map_or(0, |channels| channels.count());
    if demux.params.codec == CODEC_ID_AAC
        && let Some(listed) = sbr::listed_channels(config, demux.first_packet())
    {
        channels = listed;
    }

    if channels > 2 {
        return Err(Refusal::Channels { codec, channels });
    }
    Ok(())
}

/// Refuses a sample rate that no converter has. Such a header is corrupt or malicious.
fn check_rate(rate: u32) -> Result<(), Refusal> {
    if !(RATE_MIN..=RATE_MAX).contains(&rate) {
        return Err(Refusal::SampleRate { rate, min: RATE_MIN, max: RATE_MAX });
    }
    Ok(())
}

/// Refuses a song that is longer than the limit.
pub(crate) fn check_length(frames: u64, sample_rate: u32, limits: Limits) -> Result<(), Refusal> {
    if frames > limits.secs_max.saturating_mul(u64::from(sample_rate)) {
        return Err(Refusal::TooLong { limit_secs: limits.secs_max });
    }
    Ok(())
}

/// Refuses an MP3, MP2 or ADTS file that is mostly junk, or whose format changes.
pub(crate) fn check_frames(facts: &frame_headers::Facts) -> Result<(), Refusal> {
    // Random bytes look like a frame now and then, so at least half of the file must be frames.
    if facts.frame_bytes * 2 < facts.total_bytes {
        return Err(Refusal::NotAudio);
    }
    if let Some(change) = &facts.format_change {
        return Err(Refusal::FormatChanges(change.clone()));
    }
    Ok(())
}

/// The short name of a codec. All kinds of PCM are called `pcm`.
pub(crate) fn codec_name(codec: AudioCodecId) -> String {
    match codec::info(codec).map_or("", |info| info.short_name) {
        name if name.starts_with("pcm") => "pcm".to_owned(),
        name => name.to_owned(),
    }
}
