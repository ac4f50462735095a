//! Finds out what a long song is in a fraction of the time that decoding it takes.
//!
//! Every packet is counted, so the length is exact. Only a sample is decoded, which gives the
//! waveform and an estimate of the loudness. This module is public only for the node's crates.

use crate::header::guarded;
use crate::inspect::inspect_sample;
use crate::sampling::Sample;
use crate::{Limits, Loudness, SongInfo, Source, identify, read_header};

/// A song is long if it has both. A shorter one is decoded within seconds, and is often part of an
/// album, whose gain should not rest on an estimate.
const LONG_MS: u32 = 30 * 60_000;
const LONG_FRAMES: u64 = 1 << 26;
/// How far the rest of the song may exceed full scale, or a sample that exceeds it too, in
/// hundredths of a dB. With the 1 dB that every gain leaves, this covers what lossy codecs add to a
/// limited master.
const OVERSHOOT: i32 = 200;
/// For a sample that is silent: the level that songs are brought to, in hundredths of a LUFS.
const USUAL_LOUDNESS: i32 = -1800;

/// As [`inspect`](crate::inspect()) for a long song, whose true peak it overstates, so that no gain
/// makes it clip. `None`: the song is short, or only all of it tells what it is or why it is
/// refused.
pub fn estimate(open: impl Fn() -> Source, limits: Limits) -> Option<SongInfo> {
    let stated_ms = read_header(open(), limits).ok()?.length_ms;
    if stated_ms < LONG_MS {
        return None;
    }
    let rate = guarded(open(), |file| Ok(identify::open(file.open())?.sample_rate())).ok()?;
    let sampled = |frames: u64| {
        let is_long =
            frames >= LONG_FRAMES && frames * 1000 >= u64::from(LONG_MS) * u64::from(rate);
        is_long.then(|| inspect_sample(open(), limits, Some(Sample::of(frames))).ok())?
    };
    let stated = u64::from(stated_ms) * u64::from(rate) / 1000;
    let mut song = sampled(stated)?;
    // The length of an MP3 without a Xing tag is a guess, and too few excerpts leave holes in the
    // waveform.
    if Sample::of(song.frames).period < Sample::of(stated).period {
        song = sampled(song.frames)?;
    }
    song.loudness = Some(with_headroom(song.loudness));
    Some(song)
}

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
    const TUNE: &[u8] = include_bytes!("../../../docs/tunes/lantern-street.mp3");

    fn open(bytes: &[u8]) -> Source {
        source(Cursor::new(bytes.to_vec()), bytes.len() as u64)
    }

    #[test]
    fn a_sample_gives_the_exact_length_and_about_the_loudness() {
        let whole = inspect(open(TUNE), LIMITS).expect("a song");
        let sample = Some(Sample { period: 1 << 15 });
        let sampled = inspect_sample(open(TUNE), LIMITS, sample).expect("every excerpt decodes");
        assert_eq!((sampled.frames, &sampled.tags), (whole.frames, &whole.tags));
        let exact = whole.loudness.expect("it sounds");
        let estimated = with_headroom(sampled.loudness);
        assert!((estimated.integrated - exact.integrated).abs() < 150, "{estimated:?} {exact:?}");
        assert!(estimated.true_peak > exact.true_peak.max(0), "{estimated:?} {exact:?}");
        assert_eq!(estimate(|| open(TUNE), LIMITS), None, "it is short");
    }

    #[test]
    fn a_long_song_is_estimated_unless_its_sample_is_damaged() {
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
