//! A song's tempo and timbre in eight bytes.

/// Sounds this far apart, summed over their bytes, are half as close.
const HALF_DISTANCE: f32 = 100.0;
/// The distance that one beat per minute counts as.
const TEMPO_WEIGHT: u32 = 2;
/// Beyond this, and between a song with a beat and one without, tempos are simply different.
const TEMPO_GAP_MAX: u8 = 30;

/// Tempo and timbre, independent of volume.
///
/// The bytes are stored, so their meaning must not change: beats per minute or 0, the strength of
/// the beat, the spectral flatness, and how far each of five bands is below the whole, in thirds of
/// a decibel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sound(pub(crate) [u8; 8]);

impl Sound {
    /// Its stored form.
    pub fn to_bytes(self) -> [u8; 8] {
        self.0
    }

    /// `None`: the length is wrong.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }

    /// `None`: it has no clear beat. The estimate may be half or twice what a musician would count.
    pub fn tempo_bpm(self) -> Option<u8> {
        (self.0[0] != 0).then_some(self.0[0])
    }

    /// How close it is to the nearest of `others`, from 0 to 1.
    #[inline]
    pub(crate) fn closeness(self, others: &[Self]) -> Option<f32> {
        let distances = others.iter().map(|other| {
            let timbre: u32 = (1..8).map(|at| u32::from(self.0[at].abs_diff(other.0[at]))).sum();
            timbre + TEMPO_WEIGHT * u32::from(self.0[0].abs_diff(other.0[0]).min(TEMPO_GAP_MAX))
        });
        distances.min().map(|distance| HALF_DISTANCE / (HALF_DISTANCE + distance as f32))
    }
}
