//! Measures a song's loudness according to EBU R128, on the stereo mix that is played.

use crate::k_weighted::KWeighted;
use crate::true_peak::TruePeak;

/// A song's loudness and true peak.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Loudness {
    /// The integrated loudness, in hundredths of a LUFS.
    pub integrated: i32,
    /// The highest true peak of either channel, in hundredths of a dBTP.
    pub true_peak: i32,
}

/// Measures a song whose samples are added in order. It stores 8 bytes per tenth of a second.
pub(crate) struct Meter {
    /// This is `None` if the sample rate is too low for the K filter.
    weighted: Option<KWeighted>,
    true_peak: TruePeak,
    /// The samples of encoder delay that have yet to be skipped.
    samples_to_skip: u64,
}

impl Meter {
    /// Creates a meter that ignores the first `delay` frames.
    pub(crate) fn new(sample_rate: u32, delay: u64) -> Self {
        Self {
            weighted: KWeighted::new(sample_rate),
            true_peak: TruePeak::new(sample_rate),
            samples_to_skip: delay.saturating_mul(2),
        }
    }

    /// Adds interleaved stereo samples.
    pub(crate) fn add_samples(&mut self, samples: &[f32]) {
        let skipped =
            usize::try_from(self.samples_to_skip).unwrap_or(usize::MAX).min(samples.len());
        self.samples_to_skip -= skipped as u64;

        self.true_peak.add_samples(&samples[skipped..]);
        if let Some(weighted) = &mut self.weighted {
            weighted.add_samples(&samples[skipped..]);
        }
    }

    /// Returns `None` if the audio is silent, or shorter than one gating block of 0.4 s.
    pub(crate) fn loudness(self) -> Option<Loudness> {
        let integrated = hundredths(self.weighted?.loudness()?)?;
        let peak = f64::from(self.true_peak.peak());
        let true_peak = hundredths(20.0 * peak.log10())?;
        Some(Loudness { integrated, true_peak })
    }
}

/// Converts to hundredths of a dB. Returns `None` if the value is not finite.
fn hundredths(decibels: f64) -> Option<i32> {
    decibels.is_finite().then(|| (decibels * 100.0).round() as i32)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A second and a half of 997 Hz at this level of full scale, in both channels.
    fn tone(level: f32) -> Vec<f32> {
        let at = |frame: u32| (frame as f32 * 997.0 / 48_000.0 * std::f32::consts::TAU).sin();
        (0..72_000).flat_map(|frame| [at(frame) * level; 2]).collect()
    }

    fn measure(skip: u64, parts: &[&[f32]]) -> Option<Loudness> {
        let mut meter = Meter::new(48_000, skip);
        for samples in parts.iter().flat_map(|part| part.chunks(1000)) {
            meter.add_samples(samples);
        }
        meter.loudness()
    }

    #[test]
    fn a_tone_is_as_loud_as_the_standard_says() {
        // ITU-R BS.1770: 0 dBFS of 997 Hz in one channel is -3.01 LKFS, so in both 0.
        for (level, decibels) in [(1.0, 0), (0.1, -2000)] {
            let loudness = measure(0, &[&tone(level)]).expect("it sounds");
            assert!((loudness.integrated - decibels).abs() <= 3, "{loudness:?}");
            assert!((loudness.true_peak - decibels).abs() <= 10, "{loudness:?}");
        }
    }

    #[test]
    fn silence_and_skipped_frames_are_not_measured() {
        let measure_with = |tail: &[f32]| measure(72_000, &[&tone(1.0), &vec![0.0; 96_000], tail]);
        assert_eq!(measure_with(&[]), None);

        let loudness = measure_with(&tone(0.1)).expect("it sounds");
        assert!((loudness.integrated + 2000).abs() <= 60, "{loudness:?}");
    }
}
