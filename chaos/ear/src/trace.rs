//! Checks that the lines of a player's trace agree with its recorded sound.

use serde::{Deserialize, Serialize};

use super::quantile;
use super::unreported::unreported_ns;
use crate::Heard;

/// Players render at most this far ahead, so a change may take this long to become audible.
const RENDERED_NS: i64 = 500_000_000;
/// How far a line may be from the sound.
pub const OFF_MAX_NS: i64 = 100_000;
/// This close to a change of songs, one fades into the other, so a line may name either.
const SEAM_NS: i64 = 20_000_000;

/// The fields of a trace line that can be checked against the sound.
#[derive(Deserialize)]
struct TraceLine {
    mono_ns: i64,
    #[serde(default)]
    track: Option<String>,
    #[serde(default)]
    frame: Option<i64>,
    #[serde(default)]
    sample_rate: Option<u32>,
    #[serde(default)]
    revision: Option<u64>,
    state: String,
    #[serde(default)]
    underruns: u64,
}

/// How a trace agrees with the sound.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Agreement {
    /// Lines that could be compared: playing, while known sound was heard.
    pub compared: usize,
    /// Lines that name another song than the one that sounded.
    pub other_song: usize,
    /// The median error of the compared lines.
    pub p50_ns: i64,
    /// Their largest error.
    pub max_ns: i64,
    /// The instant of the line that was furthest off, CLOCK_MONOTONIC.
    pub max_at_ns: i64,
    /// The longest part of one gap that the trace does not report.
    #[serde(rename = "untold_ns")]
    pub unreported_ns: i64,
    /// Underruns, by the trace.
    pub underruns: u64,
}

/// The room revisions that a listener had over time.
#[derive(Clone, Debug, Default)]
pub struct Knowledge(Vec<KnownRevision>);

#[derive(Clone, Debug)]
struct KnownRevision {
    /// CLOCK_MONOTONIC of the first line that has it.
    since_ns: i64,
    revision: u64,
}

impl Knowledge {
    /// Reads a trace. Invalid lines are skipped, since [`agreement`] reports them.
    pub fn of(trace: &str) -> Self {
        let mut known: Vec<KnownRevision> = Vec::new();
        for line in trace.lines().filter_map(|text| serde_json::from_str::<TraceLine>(text).ok()) {
            if let Some(revision) = line.revision
                && known.last().is_none_or(|last| last.revision != revision)
            {
                known.push(KnownRevision { since_ns: line.mono_ns, revision });
            }
        }
        Self(known)
    }

    /// The revision that was known at an instant.
    fn at(&self, instant_ns: i64) -> Option<u64> {
        let after = self.0.partition_point(|known| known.since_ns <= instant_ns);
        after.checked_sub(1).map(|last| self.0[last].revision)
    }

    /// Whether two listeners had the same revision, for long enough to play it. It is true if
    /// either has no trace.
    pub fn same(&self, other: &Self, instant_ns: i64) -> bool {
        if self.0.is_empty() || other.0.is_empty() {
            return true;
        }
        [0, RENDERED_NS].iter().all(|ago| self.at(instant_ns - ago) == other.at(instant_ns - ago))
    }
}

/// A trace that can't be read.
#[derive(Debug, thiserror::Error)]
#[error("line {line} of the trace is not what `jam join --trace` writes: {source}")]
pub struct TraceError {
    line: usize,
    source: serde_json::Error,
}

/// Compares a trace with the sound.
pub fn agreement(heard: &Heard, trace: &str) -> Result<Agreement, TraceError> {
    let mut found =
        Agreement { unreported_ns: unreported_ns(heard, trace), ..Agreement::default() };
    let mut off = Vec::new();
    let count = trace.lines().count();
    for (number, text) in trace.lines().enumerate().filter(|(_, text)| !text.is_empty()) {
        let line: TraceLine = match serde_json::from_str(text) {
            Ok(line) => line,
            // A kill may cut the last line short.
            Err(_) if number + 1 == count && !trace.ends_with('\n') => break,
            Err(source) => return Err(TraceError { line: number + 1, source }),
        };
        found.underruns = found.underruns.max(line.underruns);

        let (Some(track), Some(frame), Some(rate)) = (line.track, line.frame, line.sample_rate)
        else {
            continue;
        };
        if line.state != "playing" || rate == 0 {
            continue;
        }
        let near = sounding_near(heard, line.mono_ns);
        if near.is_empty() {
            continue;
        }

        let claimed_secs = frame as f64 / f64::from(rate);
        // Where a song follows itself, two positions are right.
        let off_ns = near
            .into_iter()
            .filter(|(song, _)| heard.songs[*song].1 == track)
            .map(|(_, position)| ((position - claimed_secs) * 1e9).abs() as i64)
            .min();
        let Some(off_ns) = off_ns else {
            found.other_song += 1;
            continue;
        };
        if off_ns > found.max_ns {
            found.max_ns = off_ns;
            found.max_at_ns = line.mono_ns;
        }
        off.push(off_ns);
    }

    off.sort_unstable();
    if !off.is_empty() {
        found.compared = off.len();
        found.p50_ns = quantile(&off, 0.5);
    }
    Ok(found)
}

/// The songs that are heard at an instant, and shortly after and before it, with their positions at
/// that instant in seconds.
fn sounding_near(heard: &Heard, instant_ns: i64) -> Vec<(usize, f64)> {
    let position = |off_ns: i64| {
        let (song, position) = heard.position_at(instant_ns + off_ns)?;
        Some((song, position - off_ns as f64 / 1e9))
    };
    [0, SEAM_NS, -SEAM_NS].into_iter().filter_map(position).collect()
}
