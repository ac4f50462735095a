//! Joins consecutive songs into one input of one resampler, which is never reset between them. If a
//! song with another rate follows, the input is extended across the seam as far as the filter
//! reaches.

use std::collections::VecDeque;

use jam_proto::ids::EntryId;
use jam_proto::quality::Quality;

use super::SampleSource;
use super::resample::{Input, Resampler};
use super::ring::CHANNELS;
use super::seam::{Frame, Seam};

/// A sequence of songs with the same rate, spliced to the frame.
pub struct SplicedSource {
    resampler: Resampler,
    input: SplicedInput,
}

/// A song in the input.
pub struct Part {
    /// The song's queue entry.
    pub entry: EntryId,
    /// The exact length in frames.
    pub frames: u64,
    /// The song's decoder.
    pub sound: Box<dyn SampleSource>,
    /// The factor that is applied to its samples.
    pub gain: f32,
}

/// The resampler's input: coordinates count from its first frame.
struct SplicedInput {
    rate: u32,
    /// The parts in order, each with the coordinate of its frame 0.
    parts: VecDeque<(i64, Part)>,
    fed: i64,
    /// The frames that precede the first part.
    lead_in: Vec<Frame>,
    /// The most recent frames that were fed from the parts.
    recent: VecDeque<Frame>,
    /// The rate and the first frames of the song after the last part, if its rate differs.
    follower: Option<(u32, Vec<Frame>)>,
    /// Created once the last part has been fed completely.
    seam: Option<Seam>,
}

/// How many of the fed frames are kept: enough for an 8 kHz song to follow a 192 kHz song.
const RECENT: usize = 1024;
/// How many frames further than the filter a seam's interpolation reaches.
const MARGIN: usize = 4;
/// The resampler's step stays within this fraction of the requested step.
const STEP_RANGE: f64 = 0.01;

impl SplicedSource {
    /// Starts with `part`, so that the next output frame is its fractional frame `at`, at a speed
    /// of `step` song frames for each output frame. `lead_in` precedes the song's first frame, and
    /// silence precedes that.
    pub fn begin(
        mut resampler: Resampler,
        mut part: Part,
        at: f64,
        step: f64,
        lead_in: Vec<Frame>,
    ) -> Self {
        let preroll = resampler.preroll() as i64;
        let first = at.floor() as i64 - preroll;
        part.sound.seek(first.max(0) as u64);

        let input = SplicedInput {
            rate: resampler.in_rate(),
            parts: VecDeque::from([(-first, part)]),
            fed: 0,
            lead_in,
            recent: VecDeque::with_capacity(RECENT),
            follower: None,
            seam: None,
        };
        resampler.begin(at - first as f64, step);
        Self { resampler, input }
    }

    /// The song that plays.
    pub fn entry(&self) -> EntryId {
        self.input.parts[0].1.entry
    }

    /// Its quality, if that is known.
    pub fn quality(&self) -> Option<Quality> {
        self.input.parts[0].1.sound.quality()
    }

    /// How many frames of its songs have been replaced by silence because they were not available.
    pub fn missing(&self) -> u64 {
        self.input.parts.iter().map(|(_, part)| part.sound.missing()).sum()
    }

    /// The song that follows gaplessly, if it is spliced in already.
    pub fn next_entry(&self) -> Option<EntryId> {
        self.input.parts.get(1).map(|(_, part)| part.entry)
    }

    /// The sample rate of the input.
    pub fn rate(&self) -> u32 {
        self.resampler.in_rate()
    }

    /// Whether the song's end is so near that what follows has to be spliced in now. Once the end
    /// is on its way through the resampler, it is too late.
    pub fn wants_next(&self) -> bool {
        let (_, end) = self.end();
        let left = end - self.input.fed;
        let has_none = self.input.parts.len() == 1 && self.input.follower.is_none();
        has_none && (0..i64::from(self.rate()) / 10).contains(&left)
    }

    /// Appends the next song, from its first frame.
    pub fn chain(&mut self, mut part: Part) {
        let (_, end) = self.end();
        part.sound.seek(0);
        self.input.parts.push_back((end, part));
    }

    /// Reads the first frames of the next song, whose rate differs, to extend this source across
    /// the seam. Another source will play that song.
    pub fn look_ahead(&mut self, part: &mut Part, rate: u32) {
        let reach = self.resampler.preroll() as f64 / f64::from(self.rate());
        let frames = (reach * f64::from(rate)).ceil() as usize + MARGIN;
        let mut begins = vec![0.0; frames * CHANNELS];

        part.sound.seek(0);
        let read = part.sound.read(&mut begins);
        let begins = begins.as_chunks::<CHANNELS>().0.iter().take(read);
        let begins = begins.map(|frame| [frame[0] * part.gain, frame[1] * part.gain]).collect();
        self.input.follower = Some((rate, begins));
    }

    /// The frames that must precede the next song in its own `resampler`. Returns `None` if
    /// [`Self::look_ahead`] was not called, or if this source has not reached its end.
    pub fn lead_in(&self, resampler: &Resampler) -> Option<Vec<Frame>> {
        let seam = self.input.seam.as_ref()?;
        Some(seam.ahead(resampler.preroll() as usize).collect())
    }

    /// Makes the next song the current one, and returns the one that ended.
    pub fn promote(&mut self) -> Option<Part> {
        debug_assert!(self.input.parts.len() > 1);
        self.input.parts.pop_front().map(|(_, part)| part)
    }

    /// Renders the block whose first frame is the song's frame `at`, at `step` song frames for
    /// each of its own.
    pub fn render(&mut self, out: &mut [f32], at: f64, step: f64) {
        let frames = (out.len() / CHANNELS) as f64;
        let target = self.input.parts[0].0 as f64 + at + (frames - 1.0) * step;
        // This corrects the rounding errors of earlier blocks.
        let exact = (target - self.resampler.next_position(0.0)) / frames;
        let exact = exact.clamp(step * (1.0 - STEP_RANGE), step * (1.0 + STEP_RANGE));
        self.resampler.run(out, exact, &mut self.input);
    }

    /// Continues to render at `step` without a target position, for a fade-out.
    pub fn render_on(&mut self, out: &mut [f32], step: f64) {
        for block in out.chunks_mut(super::ring::BLOCK_FRAMES * CHANNELS) {
            self.resampler.run(block, step, &mut self.input);
        }
    }

    /// Consumes the source, and returns its resampler and its songs.
    pub fn into_parts(self) -> (Resampler, impl Iterator<Item = Part>) {
        (self.resampler, self.input.parts.into_iter().map(|(_, part)| part))
    }

    /// The coordinates at which the last part starts and ends.
    fn end(&self) -> (i64, i64) {
        let (start, part) = self.input.parts.back().expect("a source has a song");
        (*start, *start + part.frames as i64)
    }
}

impl Input for SplicedInput {
    /// Fills `out` with the next frames of the parts, one after the other and each with its gain.
    fn feed(&mut self, out: &mut [f32]) {
        let frames = (out.len() / CHANNELS) as i64;
        let mut done = 0;
        while done < frames {
            let at = self.fed + done;
            let left = frames - done;
            let samples = |from: i64, count: i64| {
                from as usize * CHANNELS..(from + count) as usize * CHANNELS
            };

            let playing =
                self.parts.iter_mut().find(|(start, part)| at < start + part.frames as i64);
            let Some((start, part)) = playing else {
                self.fill_after_end(&mut out[samples(done, left)], at);
                break;
            };

            // Before the first song, the input is silence and then the lead-in.
            if at < *start {
                let silent = left.min(*start - at);
                let lead_in = &self.lead_in;
                let missing = *start - at - lead_in.len() as i64;
                for (n, frame) in
                    out[samples(done, silent)].as_chunks_mut::<CHANNELS>().0.iter_mut().enumerate()
                {
                    let index = usize::try_from(n as i64 - missing).ok();
                    let sound = index.and_then(|index| lead_in.get(index).copied());
                    frame.copy_from_slice(&sound.unwrap_or_default());
                }
                done += silent;
                continue;
            }

            let wanted = left.min(*start + part.frames as i64 - at);
            let read = part.sound.read(&mut out[samples(done, wanted)]) as i64;
            for sample in &mut out[samples(done, read)] {
                *sample *= part.gain;
            }
            // A song that ends early is silent to its committed end.
            out[samples(done + read, wanted - read)].fill(0.0);

            // Keep the latest frames for the seam to the next song.
            let fed = &out[samples(done, wanted)];
            let fed = &fed[fed.len().saturating_sub(RECENT * CHANNELS)..];
            let over = (self.recent.len() + fed.len() / CHANNELS).saturating_sub(RECENT);
            self.recent.drain(..over);
            self.recent
                .extend(fed.as_chunks::<CHANNELS>().0.iter().map(|frame| [frame[0], frame[1]]));
            done += wanted;
        }

        self.fed += frames;
    }
}

impl SplicedInput {
    /// Fills `out` with the frames after the last part, from coordinate `at` on.
    fn fill_after_end(&mut self, out: &mut [f32], at: i64) {
        if let Some((rate, begins)) = &self.follower {
            let recent = &self.recent;
            self.seam.get_or_insert_with(|| Seam::new(recent, self.rate, begins, *rate));
        }
        let end = self.parts.back().map_or(0, |(start, part)| start + part.frames as i64);
        let first = (at - end).max(0) as usize;
        for (n, frame) in out.as_chunks_mut::<CHANNELS>().0.iter_mut().enumerate() {
            let beyond = self.seam.as_ref().map(|seam| seam.beyond(first + n));
            frame.copy_from_slice(&beyond.unwrap_or_default());
        }
    }
}
