//! Loops over samples for the client's other crates, which debug builds do not optimise.

use crate::ring::CHANNELS;

/// Fades linearly from `out` to `next`, both interleaved stereo. The fade lasts `frames` frames, of
/// which `passed` are over.
pub fn cross_fade(out: &mut [f32], next: &[f32], passed: u64, frames: u64) {
    let pairs = out.as_chunks_mut::<CHANNELS>().0.iter_mut().zip(next.as_chunks::<CHANNELS>().0);
    for (n, (frame, other)) in pairs.enumerate() {
        let share = (passed + n as u64 + 1) as f32 / frames as f32;
        for (sample, other) in frame.iter_mut().zip(other) {
            *sample += (other - *sample) * share;
        }
    }
}

/// The cross-correlation at each offset at which `template` fits into `samples`.
///
/// # Panics
/// If `template` is empty.
pub fn correlate(samples: &[f32], template: &[f32]) -> Vec<f32> {
    let product = |window: &[f32]| window.iter().zip(template).map(|(a, b)| a * b).sum::<f32>();
    samples.windows(template.len()).map(product).collect()
}
