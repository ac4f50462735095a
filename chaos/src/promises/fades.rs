//! Checks that listeners sound the same fades, without a gap or a click.
//!
//! It knows only the songs and what the devices have played. It reads neither the room nor the
//! leader's plans, and shares no code with the player.

#[cfg(test)]
mod tests;

use std::f64::consts::{FRAC_PI_2, PI, TAU};

use anyhow::{Context, Result, ensure};

use crate::sound::tones::{Block, Tone, hertz};

const MS: i64 = 1_000_000;
/// The largest skew between listeners that Jam allows.
const SKEW_NS_MAX: i64 = MS;
/// The same for a listener that has only just begun to measure the time.
const JOINER_SKEW_NS_MAX: i64 = 5 * MS;
/// How far a fade may be from its nominal course in true time. Shared time drifts, a new leader may
/// step it, and a song's ramps blur its audible ends.
const COURSE_NS_MAX: i64 = 15 * MS;
/// A song's position may move by this much within a block, while the player corrects its clock.
const JUMP_NS_MAX: f64 = 100_000.0;
/// A fade with straight lines would be 0.29 too low in its middle.
const LEVEL_ERROR_MAX: f64 = 0.01;
/// The two highest tones together move by 0.24 from frame to frame.
const STEP_MAX: f64 = 0.3;
/// A song sounds from this gain on. The start of a song leaks less into the other tones.
const SOUNDING: f64 = 0.2;
/// A fade counts as heard if both songs sound in this many blocks.
const MIXED_BLOCKS_MIN: usize = 10;
const BLOCK_NS: i64 = 20 * MS;

/// The length of the fade-out before a skip.
const SKIP_FADE_NS: i64 = 400 * MS;
/// The time of a skip is known only to half a block, in which the level falls by up to 0.04.
const SKIP_LEVEL_ERROR_MAX: f64 = 0.1;

/// What a room was told to play.
pub(crate) struct Programme {
    /// Each of these fades into the next one, and the last one is skipped.
    pub faded: Vec<Tone>,
    /// The song that the skip starts. It does not begin with silence.
    pub after_skip: Tone,
    pub fade_ns: i64,
}

/// A block in which both songs of a fade sound.
#[derive(Clone, Copy)]
struct Mixed {
    at_ns: i64,
    /// When a fade along quarter sine waves must have begun to have these gains.
    began_ns: i64,
    level: f64,
}

impl Programme {
    /// Checks the output of a listener. The blocks must begin before the fade out of the song with
    /// the index `first`.
    pub fn check(&self, blocks: &[Block], first: usize) -> Result<()> {
        let mut began_before_ns: Option<i64> = None;
        for index in first..self.faded.len() - 1 {
            let began_ns = self.check_curves(blocks, index)?;

            // Any other distance means that silence was played, or that music was left out.
            if let Some(before_ns) = began_before_ns {
                let due_ns = (self.faded[index].audible_secs * 1e9) as i64 - self.fade_ns;
                let late_ns = began_ns - before_ns - due_ns;
                ensure!(late_ns.abs() <= COURSE_NS_MAX, "fade {index} was {late_ns} ns late");
            }
            began_before_ns = Some(began_ns);
        }

        self.check_levels(blocks)?;
        for pair in blocks.windows(2) {
            check_continuity(&pair[0], &pair[1])?;
        }
        Ok(())
    }

    /// Checks that two listeners were at the same point of each fade from `first` on. Returns how
    /// far apart they were at most.
    pub fn check_skew(&self, one: &[Block], other: &[Block], first: usize) -> Result<i64> {
        let mut worst_ns = 0;
        for index in first..self.faded.len() - 1 {
            let counterparts = self.mixed(other, index)?;
            for mixed in self.mixed(one, index)? {
                let counterpart = nearest(&counterparts, mixed.at_ns);
                let skew_ns = (mixed.began_ns - counterpart.began_ns).abs();
                ensure!(skew_ns <= SKEW_NS_MAX, "listeners are {skew_ns} ns apart in fade {index}");
                worst_ns = worst_ns.max(skew_ns);
            }
        }
        Ok(worst_ns)
    }

    /// Checks that a listener that has joined during the first fade has sounded its mix. Such a
    /// listener may still step its clock, so most of its blocks must match, and not all.
    pub fn check_joiner(&self, steady: &[Block], joiner: &[Block]) -> Result<()> {
        let expected = self.mixed(steady, 0)?;
        let heard = self.mixed(joiner, 0).context("the listener that joined")?;
        let is_same = |mixed: &&Mixed| {
            let skew_ns = mixed.began_ns - nearest(&expected, mixed.at_ns).began_ns;
            skew_ns.abs() <= JOINER_SKEW_NS_MAX && (mixed.level - 1.0).abs() <= LEVEL_ERROR_MAX
        };

        let same = heard.iter().filter(is_same).count();
        let all = heard.len();
        ensure!(4 * same >= 3 * all, "the joiner sounded the mix in {same} of {all} blocks");
        Ok(())
    }

    /// Checks the shape and the length of one fade, and returns when it began.
    fn check_curves(&self, blocks: &[Block], index: usize) -> Result<i64> {
        let all = self.mixed(blocks, index)?;
        let began_ns = all[0].began_ns;
        for mixed in all {
            let off_ns = mixed.began_ns - began_ns;
            ensure!(off_ns.abs() <= COURSE_NS_MAX, "fade {index} is {off_ns} ns off its curves");
        }
        Ok(began_ns)
    }

    /// Checks that the power is constant, apart from the fade-out before the skip.
    fn check_levels(&self, blocks: &[Block]) -> Result<()> {
        let next = blocks.iter().find(|block| block.gains[self.after_skip.number] > 0.5);
        let skip_ns = next.context("the skip was not heard")?.at_ns - BLOCK_NS / 2;

        for block in blocks {
            let left_ns = skip_ns - block.at_ns;
            let level = self.level(block);
            let is_right = if left_ns.abs() <= 3 * BLOCK_NS / 2 {
                level <= 1.0 + LEVEL_ERROR_MAX
            } else if (0..SKIP_FADE_NS + BLOCK_NS).contains(&left_ns) {
                let share_left = (left_ns as f64 / SKIP_FADE_NS as f64).min(1.0);
                (level - (share_left * FRAC_PI_2).sin()).abs() <= SKIP_LEVEL_ERROR_MAX
            } else {
                (level - 1.0).abs() <= LEVEL_ERROR_MAX
            };
            ensure!(is_right, "the level is {level:.3}, {left_ns} ns before the skip: {block:?}");
        }
        Ok(())
    }

    /// The root of the power of the programme's songs. Any other song counts as silence.
    fn level(&self, block: &Block) -> f64 {
        let songs = self.faded.iter().chain([&self.after_skip]);
        songs.map(|song| block.gains[song.number].powi(2)).sum::<f64>().sqrt()
    }

    /// The blocks of the fade out of the song with this index. The result is not empty.
    fn mixed(&self, blocks: &[Block], index: usize) -> Result<Vec<Mixed>> {
        let mut mixed = Vec::new();
        for block in blocks {
            let outgoing = block.gains[self.faded[index].number];
            let incoming = block.gains[self.faded[index + 1].number];
            if outgoing.min(incoming) >= SOUNDING {
                let elapsed_ns = incoming.atan2(outgoing) / FRAC_PI_2 * self.fade_ns as f64;
                let began_ns = block.at_ns - elapsed_ns.round() as i64;
                mixed.push(Mixed { at_ns: block.at_ns, began_ns, level: self.level(block) });
            }
        }

        ensure!(mixed.len() >= MIXED_BLOCKS_MIN, "fade {index} was not heard");
        Ok(mixed)
    }
}

fn nearest(blocks: &[Mixed], at_ns: i64) -> Mixed {
    let nearest = blocks.iter().min_by_key(|mixed| (mixed.at_ns - at_ns).abs());
    *nearest.expect("a fade that was heard has blocks")
}

/// Checks that `next` has no click, and that each song continues where it was.
fn check_continuity(previous: &Block, next: &Block) -> Result<()> {
    ensure!(next.steepest <= STEP_MAX, "a click: {next:?}");

    for (number, gain) in next.gains.iter().enumerate() {
        if gain.min(previous.gains[number]) >= SOUNDING {
            let turned = (next.phases[number] - previous.phases[number] + PI).rem_euclid(TAU) - PI;
            let jump_ns = turned / TAU / hertz(number) * 1e9;
            ensure!(jump_ns.abs() <= JUMP_NS_MAX, "song {number} jumped {jump_ns:.0} ns: {next:?}");
        }
    }
    Ok(())
}
