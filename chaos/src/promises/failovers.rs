//! Checks that during a failover each listener plays the queue without a gap, and that all
//! listeners stay in sync.
//!
//! No fault is excused here, because the room just keeps playing and the simulated machines are
//! never overloaded.

use std::ops::Range;

use anyhow::{Context, Result, bail, ensure};

use crate::history::{Sound, Stretch};

/// The largest skew between listeners that Jam allows during a failover.
const SKEW_NS_MAX: i64 = 1_000_000;
/// Less than one frame at 48 kHz, so that a lost or repeated frame counts.
const JUMP_NS_MAX: i64 = 15_000;
/// The longest time for which the resampler mixes two songs at their boundary (the seam).
const SEAM_NS_MAX: i64 = 2_000_000;
/// Two listeners must be in the same song for at least this share of the pieces.
const COMPARED_PERCENT_MIN: usize = 90;

/// A song of the queue.
pub(crate) struct Queued {
    pub track: [u8; 32],
    pub length_ns: i64,
}

/// What one listener has played, in order.
#[derive(Debug)]
pub(crate) struct Playback(Vec<Piece>);

/// A part of a song that played without a discontinuity.
#[derive(Debug)]
struct Piece {
    /// True time, ns.
    heard: Range<i64>,
    /// The song's index in the queue.
    song: usize,
    /// The position in the song, ns.
    played: Range<i64>,
}

impl Piece {
    /// The position at a true time, extrapolated if need be.
    fn position_ns(&self, at_ns: i64) -> i64 {
        self.played.start + (at_ns - self.heard.start)
    }

    /// How much of the song this piece holds if it plays at the rate of `neighbour`.
    fn played_ns_at_rate_of(&self, neighbour: &Self) -> i64 {
        let length = |range: &Range<i64>| (range.end - range.start) as f64;
        let rate = length(&neighbour.played) / length(&neighbour.heard);
        (rate * length(&self.heard)).round() as i64
    }
}

impl Playback {
    /// Checks that a listener has played `queue` over and over without a gap, throughout `span`.
    pub fn check(heard: &[Stretch], queue: &[Queued], span: Range<i64>) -> Result<Self> {
        let mut pieces = Vec::new();
        for stretch in heard {
            if stretch.until_ns <= span.start || stretch.from_ns >= span.end {
                continue;
            }
            match &stretch.sound {
                Sound::Silence => bail!("a gap: {stretch:?}"),
                // The pieces on both sides show whether this was a seam.
                Sound::Other => {}
                Sound::Song { track, from_ns, until_ns } => pieces.push(Piece {
                    heard: stretch.from_ns..stretch.until_ns,
                    song: queue.iter().position(|song| track.0 == song.track).context("a song")?,
                    played: *from_ns..*until_ns,
                }),
            }
        }

        let first = pieces.first().context("nothing was heard")?;
        let last = pieces.last().context("nothing was heard")?;
        ensure!(first.heard.start <= span.start + SEAM_NS_MAX, "the sound began late: {first:?}");
        ensure!(last.heard.end >= span.end - SEAM_NS_MAX, "the sound ended early: {last:?}");

        extrapolate_to_seams(&mut pieces);
        for pair in pieces.windows(2) {
            check_continuity(&pair[0], &pair[1], queue)
                .with_context(|| format!("between {:?} and {:?}", pair[0], pair[1]))?;
        }
        Ok(Self(pieces))
    }

    /// Checks that two listeners have played together. Returns how far apart they were at most.
    pub fn check_skew(&self, other: &Self) -> Result<i64> {
        let mut worst_ns = 0;
        let mut compared = 0;
        for piece in &self.0 {
            let at_ns = piece.heard.start.midpoint(piece.heard.end);
            let is_simultaneous = |candidate: &&Piece| {
                candidate.heard.contains(&at_ns) && candidate.song == piece.song
            };
            // Near a seam, the other listener may be in the neighbouring song.
            let Some(counterpart) = other.0.iter().find(is_simultaneous) else { continue };

            let skew_ns = (piece.position_ns(at_ns) - counterpart.position_ns(at_ns)).abs();
            ensure!(skew_ns <= SKEW_NS_MAX, "listeners are {skew_ns} ns apart at {at_ns} ns");
            worst_ns = worst_ns.max(skew_ns);
            compared += 1;
        }

        ensure!(
            100 * compared >= COMPARED_PERCENT_MIN * self.0.len(),
            "the listeners did not play the same songs"
        );
        Ok(worst_ns)
    }
}

/// A position is read from one frame's samples, and beside a seam the resampler's ringing shifts
/// that reading by up to half a frame on each side. So those two positions are derived from the
/// pieces' other ends. A lost or repeated frame cannot hide in a piece, because it would end it.
fn extrapolate_to_seams(pieces: &mut [Piece]) {
    for index in 0..pieces.len().saturating_sub(3) {
        let [before, last, first, after] = &mut pieces[index..index + 4] else { continue };
        if before.song == last.song && last.song != first.song && first.song == after.song {
            last.played.end = last.played.start + last.played_ns_at_rate_of(before);
            first.played.start = first.played.end - first.played_ns_at_rate_of(after);
        }
    }
}

/// Checks that `next` continues exactly where `previous` has ended.
fn check_continuity(previous: &Piece, next: &Piece, queue: &[Queued]) -> Result<()> {
    let between_ns = next.heard.start - previous.heard.end;
    let mut expected_ns = previous.played.end + between_ns;

    if next.song == previous.song {
        ensure!(between_ns < JUMP_NS_MAX, "the song was disturbed for {between_ns} ns");
    } else {
        ensure!(next.song == (previous.song + 1) % queue.len(), "a song was left out");
        ensure!(between_ns <= SEAM_NS_MAX, "the seam took {between_ns} ns");
        expected_ns -= queue[previous.song].length_ns;
    }

    let jump_ns = next.played.start - expected_ns;
    ensure!(jump_ns.abs() < JUMP_NS_MAX, "the sound jumped by {jump_ns} ns");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::Hex;

    const MS: i64 = 1_000_000;
    const FRAME_NS: i64 = 20_833;
    const SPAN: Range<i64> = 10 * MS..1990 * MS;
    /// The index of the second song's first stretch.
    const SEAM: usize = 10;

    fn queue() -> [Queued; 2] {
        [0, 1].map(|number| Queued { track: [number; 32], length_ns: 1000 * MS })
    }

    /// Both songs in stretches of 100 ms, from `start_ns` on.
    fn flawless(start_ns: i64) -> Vec<Stretch> {
        let stretch = |index: i64| {
            let position_ns = index % 10 * 100 * MS;
            let track = Hex(vec![(index / 10) as u8; 32]);
            Stretch {
                listener: "ann".to_owned(),
                life: 1,
                from_ns: start_ns + index * 100 * MS,
                until_ns: start_ns + (index + 1) * 100 * MS,
                sound: Sound::Song {
                    track,
                    from_ns: position_ns,
                    until_ns: position_ns + 100 * MS,
                },
            }
        };
        (0..20).map(stretch).collect()
    }

    fn fault(heard: &[Stretch]) -> String {
        format!("{:#}", Playback::check(heard, &queue(), SPAN).expect_err("a fault"))
    }

    #[test]
    fn silence_noise_and_an_early_end_are_faults() {
        for (sound, expected) in [(Sound::Silence, "a gap"), (Sound::Other, "disturbed")] {
            let mut heard = flawless(0);
            heard[4].sound = sound;
            assert!(fault(&heard).contains(expected), "{}", fault(&heard));
        }
        assert!(fault(&flawless(0)[..19]).contains("ended early"));
    }

    #[test]
    fn one_frame_too_many_between_two_songs_is_a_fault() {
        let mut heard = flawless(0);
        heard[SEAM..].clone_from_slice(&flawless(FRAME_NS)[SEAM..]);
        assert!(fault(&heard).contains("jumped"), "{}", fault(&heard));
    }

    #[test]
    fn readings_that_ring_on_both_sides_of_a_seam_are_no_jump() {
        let mut heard = flawless(0);
        if let Sound::Song { until_ns, .. } = &mut heard[SEAM - 1].sound {
            *until_ns -= FRAME_NS / 2;
        }
        if let Sound::Song { from_ns, .. } = &mut heard[SEAM].sound {
            *from_ns += FRAME_NS / 2;
        }
        Playback::check(&heard, &queue(), SPAN).expect("no jump");
    }

    #[test]
    fn listeners_may_be_a_millisecond_apart() {
        let playback =
            |start_ns| Playback::check(&flawless(start_ns), &queue(), SPAN).expect("no gap");
        assert_eq!(playback(0).check_skew(&playback(MS)).expect("together"), MS);
        assert!(playback(0).check_skew(&playback(MS + 1)).is_err());
    }
}
