//! Reads a song at 48 kHz.

use super::RENDITION_RATE;
use crate::{Decoder, Filter, Refusal};

/// Reads a song in order, and resamples it if necessary. Frame k is the audio k/48000 s after the
/// song's first frame. Everything before the start and after the end is silence.
pub(super) struct At48k {
    decoder: Decoder,
    /// This is `None` if the song is already at 48 kHz.
    resampler: Option<Resampler>,
}

struct Resampler {
    filter: Filter,
    input_rate: u64,
    /// The output frame that is computed next.
    next_output: u64,
    /// The input samples that the filter still needs, one channel in each buffer.
    left: Vec<f32>,
    right: Vec<f32>,
    /// The frame of the song at which those buffers start. It is negative at the start of the song.
    buffer_start: i64,
    /// A reused buffer for interleaved samples from the decoder.
    decoded: Vec<f32>,
}

impl At48k {
    pub(super) fn of(decoder: Decoder, sample_rate: u32) -> Self {
        let resampler = (sample_rate != RENDITION_RATE).then(|| Resampler::new(sample_rate));
        Self { decoder, resampler }
    }

    /// Seeks to a frame at 48 kHz, as [`Decoder::restart_at`] does.
    pub(super) fn restart_at(&mut self, frame: u64) -> Result<(), Refusal> {
        let Some(resampler) = &mut self.resampler else { return self.decoder.restart_at(frame) };

        let first_input = resampler.first_input_of(frame);
        let silence = vec![0.0; first_input.min(0).unsigned_abs() as usize];
        resampler.next_output = frame;
        resampler.buffer_start = first_input;
        resampler.left = silence.clone();
        resampler.right = silence;

        self.decoder.restart_at(first_input.max(0) as u64)
    }

    /// Fills `out` with the next interleaved stereo frames.
    ///
    /// # Errors
    /// If the song can't be read. A player would only have a moment of silence, but a rendition
    /// would keep it forever.
    pub(super) fn read(&mut self, out: &mut [f32]) -> Result<(), Refusal> {
        match &mut self.resampler {
            Some(resampler) => resampler.read(&mut self.decoder, out),
            None => fill(&mut self.decoder, out),
        }

        match self.decoder.failure() {
            Some(reason) => Err(Refusal::Unreadable(reason.to_owned())),
            None => Ok(()),
        }
    }
}

impl Resampler {
    fn new(sample_rate: u32) -> Self {
        let filter = Filter::new(f64::from(sample_rate) / f64::from(RENDITION_RATE));
        // The filter for the first frame reaches back before the song, where there is silence.
        let silent_frames = filter.taps() / 2 - 1;
        Self {
            filter,
            input_rate: u64::from(sample_rate),
            next_output: 0,
            left: vec![0.0; silent_frames],
            right: vec![0.0; silent_frames],
            buffer_start: -(silent_frames as i64),
            decoded: Vec::new(),
        }
    }

    /// Fills `out` with the next resampled stereo frames, and decodes as much input as the filter
    /// needs for them.
    fn read(&mut self, decoder: &mut Decoder, out: &mut [f32]) {
        let frames = out.len() as u64 / 2;
        let input_start = self.first_input_of(self.next_output);
        let input_end =
            self.first_input_of(self.next_output + frames - 1) + self.filter.taps() as i64;
        self.buffer_input(input_start, input_end, decoder);

        for (frame, output) in out.as_chunks_mut::<2>().0.iter_mut().zip(self.next_output..) {
            let first = (self.first_input_of(output) - self.buffer_start) as usize;
            let span = first..first + self.filter.taps();
            // The position is computed anew for each frame, so that no rounding error accumulates.
            let remainder = output * self.input_rate % u64::from(RENDITION_RATE);
            let fraction = remainder as f64 / f64::from(RENDITION_RATE);
            *frame = self.filter.at(fraction, &self.left[span.clone()], &self.right[span]);
        }
        self.next_output += frames;
    }

    /// The first of the input frames that an output frame is computed from.
    fn first_input_of(&self, output: u64) -> i64 {
        let centre = output * self.input_rate / u64::from(RENDITION_RATE);
        centre as i64 - (self.filter.taps() as i64 / 2 - 1)
    }

    /// Makes the buffers hold the input frames from `start` up to `end`.
    fn buffer_input(&mut self, start: i64, end: i64, decoder: &mut Decoder) {
        let obsolete = (start - self.buffer_start).clamp(0, self.left.len() as i64);
        self.left.drain(..obsolete as usize);
        self.right.drain(..obsolete as usize);
        self.buffer_start += obsolete;

        let missing = (end - self.buffer_start - self.left.len() as i64).max(0) as usize;
        self.decoded.resize(missing * 2, 0.0);
        fill(decoder, &mut self.decoded);
        self.left.extend(self.decoded.iter().step_by(2));
        self.right.extend(self.decoded.iter().skip(1).step_by(2));
    }
}

/// Fills all of `out`, with silence after the end of the song.
fn fill(decoder: &mut Decoder, out: &mut [f32]) {
    let frames = decoder.read(out);
    out[frames * 2..].fill(0.0);
}
