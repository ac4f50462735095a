//! Loudness normalization. Gains are whole hundredths of a decibel, because the replicated state
//! holds no floating-point numbers.

use crate::wire::v1::Loudness;

/// The target loudness, in hundredths of a LUFS.
const TARGET: i32 = -1800;
/// The highest allowed true peak, in hundredths of a dBTP.
const PEAK_MAX: i32 = -100;
/// The largest gain in either direction, in hundredths of a dB.
const RANGE: i32 = 3000;

/// A gain in hundredths of a dB. A positive gain makes a song louder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Gain(pub i32);

impl Gain {
    /// The gain assumed for a song of an album that is not measured yet. It suits -12 LUFS, which
    /// is between loud and dynamic masters.
    pub const ESTIMATE: Self = Self(-600);
    /// Tags may be wrong, so an estimate from a tag is clamped to this range. The maximum leaves
    /// headroom for the peaks of a loud, lossy file.
    pub(crate) const ESTIMATE_MAX: Self = Self(-300);
    const ESTIMATE_MIN: Self = Self(-1200);

    /// The gain that brings a song of this loudness to -18 LUFS, or as near as its true peak
    /// allows.
    pub fn of(loudness: &Loudness) -> Self {
        let wanted = TARGET.saturating_sub(loudness.integrated);
        Self(wanted.min(headroom(loudness)).clamp(-RANGE, RANGE))
    }

    /// Estimates a gain from a ReplayGain tag, which has the same reference level as Jam.
    pub(crate) fn estimated_from_tag(gain: i32) -> Self {
        Self(gain).clamp(Self::ESTIMATE_MIN, Self::ESTIMATE_MAX)
    }

    /// Limits this album gain for one of the album's songs. The result exceeds the song's own gain
    /// only as far as an estimate can, and never clips.
    pub(crate) fn limited_for(self, loudness: Option<&Loudness>) -> Self {
        let limit = loudness.map_or(RANGE, |loudness| {
            let highest_estimate = headroom(loudness).min(Self::ESTIMATE_MAX.0);
            Self::of(loudness).0.max(highest_estimate)
        });
        Self(self.0.min(limit).max(-RANGE))
    }

    /// The factor that samples are multiplied by.
    pub fn factor(self) -> f32 {
        // The gain counts hundredths of a dB, and 20 dB are a factor of ten.
        10_f32.powf(self.0 as f32 / 2000.0)
    }
}

/// The gain that would raise the song's true peak to [`PEAK_MAX`].
fn headroom(loudness: &Loudness) -> i32 {
    PEAK_MAX.saturating_sub(loudness.true_peak)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn songs_are_normalized_and_their_peaks_stay_below_full_scale() {
        let gain = |integrated, true_peak| Gain::of(&Loudness { integrated, true_peak }).0;
        assert_eq!(gain(-800, 50), -1000);
        assert_eq!(gain(-2300, -900), 500);
        assert_eq!(gain(-2300, -250), 150, "as near as its peak lets it");
        assert_eq!(gain(i32::MIN, i32::MIN), 3000);
        assert_eq!(gain(i32::MAX, i32::MAX), -3000);
        assert!((Gain(-602).factor() - 0.5).abs() < 1e-4);
    }

    #[test]
    fn the_gain_of_an_album_neither_clips_a_song_nor_amplifies_a_loud_one() {
        let gain = |album, integrated, true_peak| {
            Gain(album).limited_for(Some(&Loudness { integrated, true_peak })).0
        };
        assert_eq!(gain(-600, -800, 50), -600);
        assert_eq!(gain(-600, -800, 900), -1000);
        assert_eq!(gain(400, -3000, -1200), 400);
        assert_eq!(gain(i32::MAX, -800, -200), -300);
        assert_eq!(gain(i32::MIN, -800, -200), -3000);
    }
}
