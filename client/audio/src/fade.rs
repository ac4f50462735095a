//! Short cross-fades at discontinuities: the old audio fades out while the new audio fades in.

use super::ring::CHANNELS;

/// The tail of the old audio, which fades out, and the progress of the fade-in.
pub struct Fade {
    tail: Vec<f32>,
    tail_at: usize,
    frames: usize,
    fade_in_at: usize,
}

/// Too short to be heard as a fade, long enough not to click.
const FADE_MS: usize = 5;

impl Fade {
    /// Creates the fades for a device with this sample rate.
    pub fn new(rate: u32) -> Self {
        let frames = rate as usize * FADE_MS / 1000;
        Self { tail: vec![0.0; frames * CHANNELS], tail_at: frames, frames, fade_in_at: frames }
    }

    /// Cancels both fades.
    pub fn clear(&mut self) {
        self.tail_at = self.frames;
        self.fade_in_at = self.frames;
    }

    /// The length of a fade in samples.
    pub fn samples(&self) -> usize {
        self.tail.len()
    }

    /// Fades out the current audio, from the level that its fade-in had reached. `render` supplies
    /// how that audio would have continued.
    pub fn fade_out(&mut self, render: impl FnOnce(&mut [f32])) {
        let level = self.fade_in_at as f32 / self.frames as f32;
        let mut rest = std::mem::take(&mut self.tail);

        // The rest of an earlier fade-out is added to the new tail, so it needs no state of its
        // own.
        let fading = self.frames - self.tail_at;
        rest.copy_within(self.tail_at * CHANNELS.., 0);
        let (old, _) = rest.split_at(fading * CHANNELS);
        let old: Vec<f32> = old.to_vec();

        render(&mut rest);
        for (n, frame) in rest.as_chunks_mut::<CHANNELS>().0.iter_mut().enumerate() {
            let gain = level * (1.0 - (n as f32 + 0.5) / self.frames as f32);
            for sample in frame {
                *sample *= gain;
            }
        }
        for (sample, old) in rest.iter_mut().zip(&old) {
            *sample += old;
        }

        self.tail = rest;
        self.tail_at = 0;
    }

    /// Fades in the following audio from silence, because it starts in the middle of a song.
    pub fn fade_in(&mut self) {
        self.fade_in_at = 0;
    }

    /// Starts the following audio at full level.
    pub fn skip_fade_in(&mut self) {
        self.fade_in_at = self.frames;
    }

    /// Applies the fade-in to `out`, if one is running, and adds the tail that is fading out.
    pub fn apply(&mut self, out: &mut [f32]) {
        let frames = out.len() / CHANNELS;
        if self.fade_in_at < self.frames {
            for frame in
                out.as_chunks_mut::<CHANNELS>().0.iter_mut().take(self.frames - self.fade_in_at)
            {
                let gain = (self.fade_in_at as f32 + 0.5) / self.frames as f32;
                for sample in frame {
                    *sample *= gain;
                }
                self.fade_in_at += 1;
            }
        }

        let tail_frames = frames.min(self.frames - self.tail_at);
        let tail = &self.tail[self.tail_at * CHANNELS..(self.tail_at + tail_frames) * CHANNELS];
        for (sample, tail) in out.iter_mut().zip(tail) {
            *sample += tail;
        }
        self.tail_at += tail_frames;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crossfade_of_the_same_sound_is_that_sound() {
        let mut fade = Fade::new(48_000);
        fade.fade_out(|tail| tail.fill(0.5));
        fade.fade_in();
        let mut heard = Vec::new();
        for frames in [7, 128, 64, 128] {
            let mut out = vec![0.5; frames * CHANNELS];
            fade.apply(&mut out);
            heard.extend(out);
        }

        assert!(heard.iter().all(|sample| (sample - 0.5).abs() < 1e-6));
    }

    #[test]
    fn a_fade_out_starts_at_the_level_of_an_unfinished_fade_in() {
        let mut fade = Fade::new(48_000);
        let mut heard = Vec::new();
        // Several sounds follow each other so quickly that their fades overlap.
        for frames in [240, 100, 3, 60, 400] {
            fade.fade_out(|tail| tail.fill(0.5));
            fade.fade_in();
            let mut out = vec![0.5; frames * CHANNELS];
            fade.apply(&mut out);
            heard.extend(out.into_iter().step_by(CHANNELS));
        }

        assert!(heard.iter().all(|sample| (0.2..0.51).contains(sample)), "{heard:?}");
        assert!(heard.windows(2).all(|pair| (pair[1] - pair[0]).abs() < 0.01), "{heard:?}");
    }

    #[test]
    fn a_second_fade_out_keeps_the_tail_of_the_first() {
        let mut fade = Fade::new(48_000);
        fade.fade_out(|tail| tail.fill(1.0));
        let mut out = vec![0.0; 120 * CHANNELS];
        fade.apply(&mut out);

        fade.fade_out(|tail| tail.fill(0.0));
        let mut after = vec![0.0; 240 * CHANNELS];
        fade.apply(&mut after);
        assert!((after[0] - out[out.len() - 1]).abs() < 0.01);
        assert_eq!(after[after.len() - 1], 0.0);
    }
}
