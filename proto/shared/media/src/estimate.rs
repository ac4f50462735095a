//! Inspects a long song in a fraction of the time that decoding all of it takes.
//!
//! Every packet is counted, so the length is exact. Only short excerpts are decoded, which give the
//! waveform and an estimate of the loudness. A preview reads nothing but its excerpts.

use crate::demux::Demux;
use crate::header::guarded;
use crate::inspect::inspect_sampled;
use crate::loudness::Meter;
use crate::packet_decoder::{Outcome, PacketDecoder};
use crate::sampling::Sampling;
use crate::{Limits, Loudness, SongInfo, Source, identify, read_header};

/// A song is long if it reaches both of these. A shorter one is decoded within seconds, and is
/// often part of an album, whose gain should not rest on an estimate.
const LONG_MS: u32 = 30 * 60_000;
const LONG_FRAMES: u64 = 1 << 26;
/// The margin for peaks outside the excerpts, in hundredths of a dB. It is added to full scale, or
/// to the measured peak if that is higher. Together with the 1 dB of headroom that every gain
/// leaves, it covers what lossy codecs add to a limited master.
const OVERSHOOT: i32 = 200;
/// The loudness that is assumed if all excerpts are silent. It is the level that songs are
/// normalized to, in hundredths of a LUFS.
const USUAL_LOUDNESS: i32 = -1800;

/// A preview decodes this many excerpts. Each costs a seek, which takes a hard disk 10 ms or more.
const PREVIEW_EXCERPTS: u64 = 12;
/// One gating block of EBU R128.
const PREVIEW_EXCERPT_MS: u64 = 400;
/// After a seek, this many packets may lack the ones that they depend on.
const PREROLL_PACKETS_MAX: usize = 8;

/// What a few excerpts and the headers say about a song.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Preview {
    /// The length that the headers declare, to the millisecond.
    pub frames: u64,
    /// Frames per second.
    pub sample_rate: u32,
    /// The number of channels in the original.
    pub channels: u32,
    /// The short name of the codec.
    pub codec: String,
    /// The true peak is overstated, so that no gain makes the song clip.
    pub loudness: Loudness,
}

/// Looks at a song in a time that does not depend on its length. Returns `None` if that shows any
/// damage, or if its format has no quick seeks.
pub fn preview(open: impl Fn() -> Source, limits: Limits) -> Option<Preview> {
    let header = read_header(open(), limits).ok()?;
    let length_ms = u64::from(header.length_ms);

    let look = |mut demux: Demux| {
        let sample_rate = demux.sample_rate();
        let mut decoder = PacketDecoder::new(&demux.params).ok()?;
        let mut meter = Meter::new(sample_rate, 0);
        for excerpt in 0..PREVIEW_EXCERPTS {
            let middle_ms = length_ms * (2 * excerpt + 1) / (2 * PREVIEW_EXCERPTS);
            meter.add_samples(&decode_excerpt(&mut demux, &mut decoder, middle_ms)?);
        }

        let format = decoder.format().filter(|format| format.rate == sample_rate)?;
        Some(Preview {
            frames: length_ms * u64::from(sample_rate) / 1000,
            sample_rate,
            channels: u32::try_from(format.channels).ok()?,
            codec: header.codec,
            loudness: with_headroom(meter.loudness()),
        })
    };
    guarded(open(), |file| Ok(look(identify::open(file.open())?))).ok()?
}

/// Decodes an excerpt that begins near `from_ms`, as interleaved stereo.
fn decode_excerpt(
    demux: &mut Demux,
    decoder: &mut PacketDecoder,
    from_ms: u64,
) -> Option<Vec<f32>> {
    if !demux.jump_roughly(from_ms) {
        return None;
    }
    decoder.reset();

    let wanted = 2 * PREVIEW_EXCERPT_MS * u64::from(demux.sample_rate()) / 1000;
    let mut samples = Vec::new();
    let mut failures = 0;
    while (samples.len() as u64) < wanted {
        let packet = demux.next().ok()??;
        if decoder.decode(&packet, &mut samples) != Outcome::Complete {
            samples.clear();
            failures += 1;
        }
        if failures > PREROLL_PACKETS_MAX {
            return None;
        }
    }
    Some(samples)
}

/// Like [`inspect`](crate::inspect()), for a long song. The true peak is overstated, so that no
/// gain makes the song clip.
///
/// Returns `None` if the song is short, or if only a full inspection can accept or refuse it.
pub fn estimate(open: impl Fn() -> Source, limits: Limits) -> Option<SongInfo> {
    // Refusals are dropped throughout, since the full inspection reports them.
    let declared_ms = read_header(open(), limits).ok()?.length_ms;
    if declared_ms < LONG_MS {
        return None;
    }

    let rate = guarded(open(), |file| Ok(identify::open(file.open())?.sample_rate())).ok()?;
    let inspect_if_long = |frames: u64| {
        let is_long =
            frames >= LONG_FRAMES && frames * 1000 >= u64::from(LONG_MS) * u64::from(rate);
        if !is_long {
            return None;
        }
        inspect_sampled(open(), limits, Some(Sampling::for_length(frames))).ok()
    };

    let declared_frames = u64::from(declared_ms) * u64::from(rate) / 1000;
    let mut song = inspect_if_long(declared_frames)?;

    // The length of an MP3 without a Xing tag is a guess. If it was too high, the excerpts are too
    // far apart and leave holes in the waveform.
    if Sampling::for_length(song.frames).period < Sampling::for_length(declared_frames).period {
        song = inspect_if_long(song.frames)?;
    }

    song.loudness = Some(with_headroom(song.loudness));
    Some(song)
}

/// Raises the true peak by a margin for the parts of the song that were not decoded.
fn with_headroom(sampled: Option<Loudness>) -> Loudness {
    let sampled = sampled.unwrap_or(Loudness { integrated: USUAL_LOUDNESS, true_peak: 0 });
    Loudness { true_peak: sampled.true_peak.max(0) + OVERSHOOT, ..sampled }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use crate::{inspect, source};

    const LIMITS: Limits = Limits { secs_max: 6 * 3600 };
    const TUNE: &[u8] = include_bytes!("../../../../docs/tunes/lantern-street.mp3");

    fn open(bytes: &[u8]) -> Source {
        source(Cursor::new(bytes.to_vec()), bytes.len() as u64)
    }

    #[test]
    fn excerpts_give_the_exact_length_and_an_approximate_loudness() {
        let whole = inspect(open(TUNE), LIMITS).expect("a song");
        let sampling = Some(Sampling { period: 1 << 15 });
        let sampled = inspect_sampled(open(TUNE), LIMITS, sampling).expect("every excerpt decodes");
        assert_eq!((sampled.frames, &sampled.tags), (whole.frames, &whole.tags));

        let exact = whole.loudness.expect("it sounds");
        let estimated = with_headroom(sampled.loudness);
        assert!((estimated.integrated - exact.integrated).abs() < 150, "{estimated:?} {exact:?}");
        assert!(estimated.true_peak > exact.true_peak.max(0), "{estimated:?} {exact:?}");
        assert_eq!(estimate(|| open(TUNE), LIMITS), None, "it is short");
    }

    #[test]
    fn a_preview_is_near_the_measurement_and_never_allows_clipping() {
        for tune in [TUNE, include_bytes!("../../../../docs/tunes/slow-tide.opus")] {
            let whole = inspect(open(tune), LIMITS).expect("a song");
            let seen = preview(|| open(tune), LIMITS).expect("it can be previewed");
            assert_eq!((seen.sample_rate, &seen.codec), (whole.sample_rate, &whole.codec));
            assert!(seen.frames.abs_diff(whole.frames) < u64::from(whole.sample_rate) / 10);

            let exact = whole.loudness.expect("it sounds");
            assert!(
                (seen.loudness.integrated - exact.integrated).abs() < 250,
                "{seen:?} {exact:?}"
            );
            assert!(seen.loudness.true_peak > exact.true_peak.max(0), "{seen:?} {exact:?}");
        }
    }

    #[test]
    fn a_song_whose_second_half_was_never_written_has_no_preview() {
        let mut file = TUNE.to_vec();
        file[TUNE.len() / 2..].fill(0);
        assert_eq!(preview(|| open(&file), LIMITS), None);
    }

    #[test]
    fn a_long_song_is_estimated_unless_its_excerpts_are_damaged() {
        // Half an hour of MPEG-1 layer III at 32 kbit/s in mono, with this byte as all side
        // information and data.
        let mp3 =
            |byte: u8| [&[0xff_u8, 0xfb, 0x10, 0xc0][..], &[byte; 100][..]].concat().repeat(70_000);
        let silent = mp3(0);
        let song = estimate(|| open(&silent), LIMITS).expect("it is long");
        assert_eq!(song.frames, 70_000 * 1152);
        assert_eq!(song.loudness, Some(Loudness { integrated: -1800, true_peak: 200 }));

        // Each frame claims more coefficients than a granule has.
        let damaged = mp3(0xfe);
        assert_eq!(estimate(|| open(&damaged), LIMITS), None);
    }
}
