//! A listener's phase: song position against time. A change of the leader must not move it.

use serde::Serialize;

use crate::Heard;

/// The window before the instant, from which the phase's trend is estimated. This machine's clock
/// and the cluster's shared time may differ in rate by some ppm.
const BEFORE_NS: i64 = 4_000_000_000;
/// The window after the instant.
const AFTER_NS: i64 = 5_000_000_000;
const STEP_NS: i64 = 25_000_000;
/// Fewer samples than this are inconclusive.
const SAMPLES_MIN: usize = 20;

/// How the phase moved at an instant.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct PhaseChange {
    /// The largest deviation from the earlier trend, in the five seconds after the instant.
    pub max_ns: i64,
    /// The deviation at the end of those seconds.
    pub last_ns: i64,
}

/// The change of a listener's phase after `at_ns`; none if it did not play one song before and
/// after.
pub fn phase_change(heard: &Heard, at_ns: i64) -> Option<PhaseChange> {
    let before = phases(heard, at_ns - BEFORE_NS, at_ns);
    let after = phases(heard, at_ns, at_ns + AFTER_NS);
    if before.len() < SAMPLES_MIN || after.len() < SAMPLES_MIN {
        return None;
    }

    // Positions start again from 0 in the next song, so only samples of one song are compared.
    let song = before.last()?.song;
    let line = LinearFit::through(before.iter().filter(|sample| sample.song == song))?;

    let mut change = None;
    for sample in after.iter().filter(|sample| sample.song == song) {
        let off = sample.phase_ns - line.at(sample.at_ns);
        let max_ns = change.map_or(0, |change: PhaseChange| change.max_ns).max(off.abs() as i64);
        change = Some(PhaseChange { max_ns, last_ns: off as i64 });
    }
    change
}

struct Sample {
    at_ns: f64,
    phase_ns: f64,
    song: usize,
}

fn phases(heard: &Heard, from_ns: i64, to_ns: i64) -> Vec<Sample> {
    (from_ns..to_ns)
        .step_by(STEP_NS as usize)
        .filter_map(|at| {
            let (song, position) = heard.position_at(at)?;
            // Counted from an instant nearby, to keep the digits that matter.
            let at_ns = (at - from_ns) as f64;
            Some(Sample {
                at_ns: at as f64,
                phase_ns: position * 1e9 - at_ns - from_ns as f64,
                song,
            })
        })
        .collect()
}

/// A straight line through points, least squares, about their middle.
/// A least-squares line, given by the mean of its points and its slope.
struct LinearFit {
    mean_at_ns: f64,
    mean_phase_ns: f64,
    slope: f64,
}

impl LinearFit {
    /// Fits a line through the phases by least squares. Returns `None` if there are too few
    /// samples.
    fn through<'a>(samples: impl Iterator<Item = &'a Sample> + Clone) -> Option<Self> {
        let count = samples.clone().count() as f64;
        if count < SAMPLES_MIN as f64 {
            return None;
        }

        let mean = |value: fn(&Sample) -> f64| samples.clone().map(value).sum::<f64>() / count;
        let mean_at_ns = mean(|sample| sample.at_ns);
        let mean_phase_ns = mean(|sample| sample.phase_ns);

        let mut covariance = 0.0;
        let mut variance = 0.0;
        for sample in samples {
            covariance += (sample.at_ns - mean_at_ns) * (sample.phase_ns - mean_phase_ns);
            variance += (sample.at_ns - mean_at_ns).powi(2);
        }
        Some(Self { mean_at_ns, mean_phase_ns, slope: covariance / variance })
    }

    fn at(&self, at_ns: f64) -> f64 {
        self.mean_phase_ns + (at_ns - self.mean_at_ns) * self.slope
    }
}
