//! Computes a song's waveform: its peak level over time, for a display a few hundred pixels wide.

use crate::true_peak::highest;

/// The most points in a waveform.
pub(crate) const POINTS_MAX: usize = 1000;
/// The value of a point at full scale.
const FULL_SCALE: f32 = 255.0;

/// Collects the peaks of a song whose samples are added in order. It keeps at most 1,000 points,
/// however long the song is. When they are used up, each pair is merged into one point that covers
/// twice as many frames.
pub(crate) struct Waveform {
    /// The frames on the raw timeline that precede the song.
    delay: u64,
    /// The frames that each point covers, a power of two.
    point_frames: u64,
    peaks: Vec<f32>,
}

impl Waveform {
    /// Creates the waveform of a song that starts at frame `delay` of the raw timeline.
    pub(crate) fn new(delay: u64) -> Self {
        Self { delay, point_frames: 1, peaks: Vec::with_capacity(POINTS_MAX) }
    }

    /// Adds stereo samples that start at frame `start` of the raw timeline. Frames that are never
    /// added count as silence.
    pub(crate) fn add_samples(&mut self, start: u64, samples: &[f32]) {
        let mut frames = samples.as_chunks::<2>().0;
        let before_song = usize::try_from(self.delay.saturating_sub(start)).unwrap_or(usize::MAX);
        frames = &frames[before_song.min(frames.len())..];

        let mut position = start.saturating_sub(self.delay);
        while !frames.is_empty() {
            let point = self.point_of(position);
            let left_in_point = self.point_frames - position % self.point_frames;
            let left_in_point = usize::try_from(left_in_point).unwrap_or(usize::MAX);
            let (now, later) = frames.split_at(left_in_point.min(frames.len()));

            self.peaks[point] = self.peaks[point].max(highest(now.as_flattened()));
            position += now.len() as u64;
            frames = later;
        }
    }

    /// Returns the points for a song that is `frames` long.
    pub(crate) fn points(mut self, frames: u64) -> Vec<u8> {
        if let Some(last) = frames.checked_sub(1) {
            let last = self.point_of(last);
            self.peaks.truncate(last + 1);
        }

        // Values are rounded up, so that only true silence is 0, and clipped at full scale.
        self.peaks.iter().map(|peak| (peak * FULL_SCALE).ceil().min(FULL_SCALE) as u8).collect()
    }

    /// Returns the index of the point that covers a frame of the song. Points are merged and added
    /// as needed.
    fn point_of(&mut self, frame: u64) -> usize {
        while frame / self.point_frames >= POINTS_MAX as u64 {
            let merged = self.peaks.chunks(2).map(|two| two.iter().copied().fold(0.0, f32::max));
            self.peaks = merged.collect();
            self.point_frames *= 2;
        }

        let point = usize::try_from(frame / self.point_frames).expect("it is less than 1,000");
        self.peaks.resize(self.peaks.len().max(point + 1), 0.0);
        point
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A ramp from silence to negative full scale, in the right channel only.
    fn slope(frames: u64) -> Vec<f32> {
        (1..=frames).flat_map(|n| [0.0, -(n as f32 / frames as f32)]).collect()
    }

    /// A simple reference implementation, which chooses the size of a point first.
    fn expected(samples: &[f32], frames: u64) -> Vec<u8> {
        let sizes = std::iter::successors(Some(1u64), |size| Some(size * 2));
        let mut fitting = sizes.filter(|size| frames.div_ceil(*size) <= 1000);
        let size = fitting.next().expect("some size fits") as usize;
        let peak = |chunk: &[f32]| chunk.iter().map(|sample| sample.abs()).fold(0.0, f32::max);
        samples.chunks(size * 2).map(|chunk| (peak(chunk) * 255.0).ceil() as u8).collect()
    }

    #[test]
    fn any_length_has_at_most_1000_points() {
        for frames in [1, 2, 999, 1000, 1001, 2000, 2001, 48_000, 300_007] {
            let samples = slope(frames);
            let mut waveform = Waveform::new(100);
            waveform.add_samples(0, &[1.0; 200]);
            let mut start = 100;
            for part in samples.chunks(2 * 1009) {
                waveform.add_samples(start, part);
                start += part.len() as u64 / 2;
            }

            let points = waveform.points(frames);
            assert_eq!(points, expected(&samples, frames), "{frames} frames");
            assert!(points.len() <= 1000 && (frames < 1000 || points.len() >= 500));
        }
    }

    #[test]
    fn gaps_and_nan_are_silence_and_overs_are_clipped() {
        let mut waveform = Waveform::new(0);
        waveform.add_samples(0, &[0.5; 2]);
        waveform.add_samples(3, &[f32::NAN, 2.0, f32::INFINITY, 0.0, -0.0001, 0.0]);
        assert_eq!(waveform.points(8), [128, 0, 0, 255, 255, 1, 0, 0]);
        assert_eq!(Waveform::new(0).points(0), []);
    }

    #[test]
    fn frames_after_the_end_of_the_song_are_dropped() {
        let mut waveform = Waveform::new(0);
        waveform.add_samples(0, &[0.5; 8]);
        assert_eq!(waveform.points(3), [128, 128, 128]);
    }
}
