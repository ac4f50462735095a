//! Songs at an even loudness, in whole hundredths of a decibel: replicated state holds no floating
//! point.

use crate::wire::v1::Loudness;

/// Where songs are brought to, hundredths of a LUFS.
const TARGET: i32 = -1800;
/// No sample between the samples may come above this, hundredths of a dBTP.
const PEAK_MAX: i32 = -100;
/// Nothing is made louder or softer by more, hundredths of a dB.
const RANGE: i32 = 3000;

/// By how much a song is made louder (above 0) or softer, hundredths of a dB.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Gain(pub i32);

impl Gain {
    /// Stands for a song of an album that is not measured yet. It suits -12 LUFS, between loud and
    /// dynamic masters.
    #[doc(hidden)]
    pub const ESTIMATE: Self = Self(-600);
    /// Tags may be wrong, so they move an estimate only this far. The highest leaves space for the
    /// peaks of a loud, lossy file.
    pub(crate) const ESTIMATE_MAX: Self = Self(-300);
    const ESTIMATE_MIN: Self = Self(-1200);

    /// What brings a song of this loudness to -18 LUFS, or as near as its true peak lets it.
    pub fn of(loudness: &Loudness) -> Self {
        let wanted = TARGET.saturating_sub(loudness.integrated);
        Self(wanted.min(headroom(loudness)).clamp(-RANGE, RANGE))
    }

    /// From a ReplayGain tag, whose reference level is Jam's.
    pub(crate) fn estimated_from_tag(gain: i32) -> Self {
        Self(gain).clamp(Self::ESTIMATE_MIN, Self::ESTIMATE_MAX)
    }

    /// This gain of an album, for one of its songs. It exceeds the song's own only as far as an
    /// estimate can, and never clips.
    pub(crate) fn limited_for(self, loudness: Option<&Loudness>) -> Self {
        let limit = |it: &Loudness| Self::of(it).0.max(headroom(it).min(Self::ESTIMATE_MAX.0));
        Self(self.0.min(loudness.map_or(RANGE, limit)).max(-RANGE))
    }

    /// What samples are multiplied with.
    pub fn factor(self) -> f32 {
        10_f32.powf(self.0 as f32 / 2000.0)
    }
}

fn headroom(loudness: &Loudness) -> i32 {
    PEAK_MAX.saturating_sub(loudness.true_peak)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn songs_come_to_one_loudness_and_their_peaks_stay_below_full_scale() {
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
