//! Test songs whose levels can be measured while several of them sound at once.
//!
//! Each song is one tone, with a cosine on the left and a sine on the right. A frame is thus a
//! point that turns on a circle, and one term of a Fourier transform gives a song's gain and phase.

use std::f64::consts::TAU;

/// The number of songs that can be distinguished.
pub(crate) const SONGS: usize = 7;
/// The sample rate of the songs.
pub(crate) const SONG_RATE: u32 = 8000;
/// The sample rate of the output that is measured.
pub(crate) const DEVICE_RATE: u32 = 48_000;
/// Two songs at this amplitude stay below full scale, so their fade is not lowered.
const AMPLITUDE: f64 = 0.25;
/// A block is 20 ms, which holds whole periods of every tone.
const BLOCK_FRAMES: usize = 960;
/// The distance between the tones. It is four bins, where a Hann window leaks nothing.
const SPACING_HZ: usize = 200;
/// A tone begins and ends with a ramp of this length, so that a song has no click of its own.
const RAMP_SECS: f64 = 0.005;

/// A song: silence, its tone, and silence again.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tone {
    pub number: usize,
    pub silence_before_secs: f64,
    pub audible_secs: f64,
    pub silence_after_secs: f64,
}

impl Tone {
    pub fn secs(self) -> f64 {
        self.silence_before_secs + self.audible_secs + self.silence_after_secs
    }

    /// Interleaved stereo at [`SONG_RATE`].
    pub fn samples(self) -> Vec<f32> {
        let frames = (self.secs() * f64::from(SONG_RATE)).round() as usize;
        let frame = |index: usize| self.frame_at(index as f64 / f64::from(SONG_RATE));
        (0..frames).flat_map(frame).collect()
    }

    /// The left and the right sample at a position in seconds.
    pub fn frame_at(self, secs: f64) -> [f32; 2] {
        let elapsed = secs - self.silence_before_secs;
        let envelope = (elapsed.min(self.audible_secs - elapsed) / RAMP_SECS).clamp(0.0, 1.0);
        let angle = TAU * hertz(self.number) * elapsed;
        [angle.cos(), angle.sin()].map(|value| (AMPLITUDE * envelope * value) as f32)
    }
}

/// The frequency of a song's tone.
pub(crate) fn hertz(number: usize) -> f64 {
    (SPACING_HZ * (number + 1)) as f64
}

/// What a device has played in 20 ms.
#[derive(Clone, Debug)]
pub(crate) struct Block {
    /// The true time of its middle, in ns.
    pub at_ns: i64,
    /// The gain of each song.
    pub gains: [f64; SONGS],
    /// The phase of each song, in radians. It is constant while the song plays without a jump.
    pub phases: [f64; SONGS],
    /// The longest step from one frame to the next, where 1 is the amplitude of a song.
    pub steepest: f64,
}

/// Measures the output of one device.
pub(crate) struct Meter {
    pub blocks: Vec<Block>,
    /// The frames of the unfinished block, where 1 is the amplitude of a song.
    frames: Vec<[f64; 2]>,
    /// The last frame of the previous block.
    previous: [f64; 2],
    middle_ns: f64,
    /// The true time of the next frame, in ns.
    next_ns: f64,
    /// The sine and the cosine of one turn in a block.
    turn: Vec<(f64, f64)>,
}

impl Meter {
    pub fn new() -> Self {
        let point = |index: usize| (TAU * index as f64 / BLOCK_FRAMES as f64).sin_cos();
        Self {
            blocks: Vec::new(),
            frames: Vec::new(),
            previous: [0.0; 2],
            middle_ns: 0.0,
            next_ns: 0.0,
            turn: (0..BLOCK_FRAMES).map(point).collect(),
        }
    }

    /// Takes interleaved stereo whose first frame sounds at the true time `at_ns`.
    pub fn hear(&mut self, at_ns: f64, sound: &[f32]) {
        self.next_ns = at_ns;
        for frame in sound.as_chunks::<2>().0 {
            if self.frames.len() == BLOCK_FRAMES / 2 {
                self.middle_ns = self.next_ns;
            }
            self.frames.push([frame[0], frame[1]].map(|sample| f64::from(sample) / AMPLITUDE));
            self.next_ns += 1e9 / f64::from(DEVICE_RATE);

            if self.frames.len() == BLOCK_FRAMES {
                self.end_block();
            }
        }
    }

    /// Takes frames that have passed without sound.
    pub fn hear_silence(&mut self, frames: usize) {
        self.hear(self.next_ns, &vec![0.0; 2 * frames]);
    }

    fn end_block(&mut self) {
        let mut steepest: f64 = 0.0;
        for &[left, right] in &self.frames {
            steepest = steepest.max((left - self.previous[0]).hypot(right - self.previous[1]));
            self.previous = [left, right];
        }

        let terms: [[f64; 2]; SONGS] = std::array::from_fn(|number| self.fourier_term(number));
        self.blocks.push(Block {
            at_ns: self.middle_ns.round() as i64,
            gains: terms.map(|[real, imaginary]| real.hypot(imaginary)),
            phases: terms.map(|[real, imaginary]| imaginary.atan2(real)),
            steepest,
        });
        self.frames.clear();
    }

    /// The real and the imaginary part of a song's tone in the block, under a Hann window.
    fn fourier_term(&self, number: usize) -> [f64; 2] {
        let periods = SPACING_HZ * (number + 1) * BLOCK_FRAMES / DEVICE_RATE as usize;
        let mut real = 0.0;
        let mut imaginary = 0.0;
        for (index, &[left, right]) in self.frames.iter().enumerate() {
            let weight = (1.0 - self.turn[index].1) / BLOCK_FRAMES as f64;
            let (sin, cos) = self.turn[index * periods % BLOCK_FRAMES];
            real += weight * (left * cos + right * sin);
            imaginary += weight * (right * cos - left * sin);
        }
        [real, imaginary]
    }
}
