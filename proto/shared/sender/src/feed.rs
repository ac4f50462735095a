//! The queue between a source and its sender, and the source's end of it.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use jam_proto::live::chunk::{FRAMES, SAMPLE_RATE, clean_text};

use crate::error::SourceError;
use crate::pacing::Pacing;
use crate::resample::Resampler;

/// The sample rates that a source may have.
pub(crate) const RATES: RangeInclusive<u32> = 8_000..=384_000;
/// The most that is queued at once, so that the queue overshoots by little.
const PIECE_FRAMES: usize = 1024;
/// A source that can't wait may queue this much. A sender that is further behind has missed its
/// chunks anyway.
const BACKLOG_FRAMES_MAX: usize = 10 * FRAMES;
/// The silence that pushes the last frames through the resampler and the encoder.
const FLUSH_MS: usize = 20;

pub(crate) struct Queue {
    state: Mutex<State>,
    /// Signals that there is room, or that a feed was closed.
    pub(crate) changed: Condvar,
}

pub(crate) struct State {
    /// Interleaved stereo at the rate of chunks.
    pub samples: VecDeque<f32>,
    /// How many frames at the front of `samples` are silence that pacing has put there.
    pub padding_frames: usize,
    pub pacing: Pacing,
    /// The title of the newest sound.
    pub title: String,
    /// The value of `written_frames` at which `title` begins.
    title_from: u64,
    /// The title of the last chunk.
    chunk_title: String,
    /// The id of the only feed that may write.
    pub feed: u64,
    pub written_frames: u64,
    pub has_ended: bool,
}

impl Queue {
    pub(crate) fn new(pacing: Pacing) -> Self {
        let state = State {
            samples: VecDeque::new(),
            padding_frames: 0,
            pacing,
            title: String::new(),
            title_from: 0,
            chunk_title: String::new(),
            feed: 0,
            written_frames: 0,
            has_ended: false,
        };
        Self { state: Mutex::new(state), changed: Condvar::new() }
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    pub(crate) fn frames(&self) -> usize {
        self.samples.len() / 2
    }

    /// The title of the chunk that was just taken from the queue. A new title waits for the sound
    /// that was queued before it.
    pub(crate) fn title_of_chunk(&mut self) -> String {
        let taken_frames = self.written_frames.saturating_sub(self.frames() as u64);
        if taken_frames > self.title_from || self.chunk_title.is_empty() {
            self.chunk_title.clone_from(&self.title);
        }
        self.chunk_title.clone()
    }

    pub(crate) fn keep_newest(&mut self, frames: usize) {
        let excess = self.samples.len().saturating_sub(2 * frames);
        self.samples.drain(..excess);
        self.padding_frames = self.padding_frames.saturating_sub(excess / 2);
    }
}

/// Where a source writes its sound.
pub struct Feed {
    queue: Arc<Queue>,
    id: u64,
    resampler: Option<Resampler>,
}

impl Feed {
    pub(crate) fn new(queue: Arc<Queue>, id: u64) -> Self {
        Self { queue, id, resampler: None }
    }

    /// Queues interleaved stereo, and blocks while the queue is full.
    ///
    /// # Errors
    /// If the rate is outside the limits, or the feed is closed.
    pub fn write(&mut self, rate: u32, stereo: &[f32]) -> Result<(), SourceError> {
        for piece in stereo.chunks(2 * PIECE_FRAMES) {
            let must_wait = |state: &mut State| {
                let frames = state.frames();
                state.feed == self.id && state.pacing.must_wait(frames)
            };
            // Only the wait matters here. `offer` takes the lock again, even if it is poisoned.
            drop(self.queue.changed.wait_while(self.queue.lock(), must_wait));
            self.offer(rate, piece)?;
        }
        Ok(())
    }

    /// As [`Self::write`], for a source that can't wait. The oldest sound is dropped to make room.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn offer(&mut self, rate: u32, stereo: &[f32]) -> Result<(), SourceError> {
        if !RATES.contains(&rate) {
            return Err(SourceError::Rate(rate));
        }

        let speed = self.state()?.pacing.speed();
        self.resampler.take_if(|resampler| resampler.in_rate() != rate);
        let resampler = self.resampler.get_or_insert_with(|| Resampler::new(rate, SAMPLE_RATE));
        let mut resampled = Vec::new();
        resampler.run(stereo, speed, &mut resampled);

        let mut state = self.state()?;
        state.written_frames += resampled.len() as u64 / 2;
        state.samples.extend(resampled);
        state.keep_newest(BACKLOG_FRAMES_MAX);
        Ok(())
    }

    /// Ends the sound.
    ///
    /// # Errors
    /// If the feed is closed.
    pub fn finish(mut self) -> Result<(), SourceError> {
        if let Some(rate) = self.resampler.as_ref().map(Resampler::in_rate) {
            let frames = rate as usize * FLUSH_MS / 1000;
            self.write(rate, &vec![0.0; 2 * frames])?;
        }
        self.state()?.has_ended = true;
        Ok(())
    }

    /// Sets the title of the following sound, as plain text within the limit. A closed feed ignores
    /// it.
    pub(crate) fn set_title(&self, title: &str) {
        let title = clean_text(&jam_files::stations::readable(title));
        if let Ok(mut state) = self.state() {
            // Servers may repeat a title, which must not postpone it.
            if state.title == state.chunk_title {
                state.title_from = state.written_frames;
            }
            state.title = title;
        }
    }

    /// Another handle, for titles from another thread.
    pub(crate) fn for_titles(&self) -> Self {
        Self::new(self.queue.clone(), self.id)
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.state().is_err()
    }

    /// Locks the queue, unless this feed is closed.
    fn state(&self) -> Result<MutexGuard<'_, State>, SourceError> {
        let state = self.queue.lock();
        if state.feed == self.id { Ok(state) } else { Err(SourceError::Closed) }
    }
}
