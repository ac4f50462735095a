//! Cuts a source's sound into chunks on the grid of shared time.

use std::sync::Arc;
use std::time::Duration;

use jam_proto::live::Kind;
use jam_proto::live::chunk::FRAMES;
use jam_proto::time::{Flicks, SharedTime};

use crate::feed::{Feed, Queue};
use crate::pacing::Pacing;

/// The time between two calls of [`Sender::poll`]. A sender that catches up leaves its source this
/// long to refill the queue.
pub const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The sender of one stream. Dropping it closes its feed.
pub struct Sender {
    queue: Arc<Queue>,
    kind: Kind,
}

/// A chunk that is not encoded yet.
pub struct Sound {
    pub(crate) epoch: u64,
    pub(crate) number: i64,
    /// Exactly a chunk of interleaved stereo.
    pub(crate) samples: Vec<f32>,
    pub(crate) title: String,
    is_gap: bool,
}

impl Sound {
    /// Whether the source had no sound for this chunk.
    pub fn is_gap(&self) -> bool {
        self.is_gap
    }
}

impl Sender {
    /// Creates the sender of a stream with this delay.
    pub fn new(kind: Kind, delay_ms: u32) -> Self {
        let pacing = Pacing::new(kind, Flicks::from_millis(delay_ms.into()));
        Self { queue: Arc::new(Queue::new(pacing)), kind }
    }

    /// Opens a feed, and closes the previous one. The sound that is already queued still plays.
    pub fn feed(&self) -> Feed {
        let id = self.close_feed();
        Feed::new(self.queue.clone(), id)
    }

    /// The next chunk, if its time has come. It never blocks.
    pub fn poll(&self, epoch: u64, now: SharedTime) -> Option<Sound> {
        let mut state = self.queue.lock();
        let has_jumped = state.pacing.align(epoch, now);
        // A capture continues with the present, so its queued sound is stale.
        if has_jumped && self.kind == Kind::Capture {
            state.keep_newest(0);
        }

        let frames = state.frames();
        let has_ended = state.has_ended;
        let step = state.pacing.step(now, frames, has_ended)?;

        for _ in 0..2 * step.padding_frames {
            state.samples.push_front(0.0);
        }
        let padding_frames = state.padding_frames + step.padding_frames;
        let is_gap = frames == 0 || padding_frames >= FRAMES;
        state.padding_frames = padding_frames.saturating_sub(FRAMES);

        let taken = state.samples.len().min(2 * FRAMES);
        let mut samples: Vec<f32> = state.samples.drain(..taken).collect();
        samples.resize(2 * FRAMES, 0.0);
        self.queue.changed.notify_all();

        let title = state.title_of_chunk();
        Some(Sound { epoch, number: step.number, samples, title, is_gap })
    }

    /// How many frames all feeds have queued so far.
    pub fn written_frames(&self) -> u64 {
        self.queue.lock().written_frames
    }

    /// Whether the feed has [finished](Feed::finish), and all its sound is in chunks.
    pub fn is_finished(&self) -> bool {
        let state = self.queue.lock();
        state.has_ended && state.samples.is_empty()
    }

    /// Closes the current feed, and returns the id of the next one.
    fn close_feed(&self) -> u64 {
        let mut state = self.queue.lock();
        state.feed += 1;
        self.queue.changed.notify_all();
        state.feed
    }
}

impl Drop for Sender {
    fn drop(&mut self) {
        self.close_feed();
    }
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;
    use std::thread;

    use jam_proto::live::chunk::{self, PACKET_FRAMES};
    use opusic_c::{Channels, Decoder, SampleRate};

    use super::*;
    use crate::pacing::FULL_FRAMES;
    use crate::{Encoder, SourceError};

    fn tone(secs: f64) -> f32 {
        (0.5 * (TAU * 440.0 * secs).sin()) as f32
    }

    #[test]
    fn a_fast_writer_is_heard_whole_in_valid_chunks() {
        let sender = Sender::new(Kind::Pipe, 2500);
        let mut feed = sender.feed();
        feed.set_title("A\u{1b}[2J\u{202e}B");
        let writer = thread::spawn(move || {
            let stereo: Vec<f32> =
                (0..3 * 44_100).flat_map(|n| [tone(f64::from(n) / 44_100.0); 2]).collect();
            feed.write(44_100, &stereo)?;
            feed.finish()
        });

        let mut encoder = Encoder::new().expect("an encoder");
        let mut decoder = Decoder::new(Channels::Stereo, SampleRate::Hz48000).expect("a decoder");
        let mut heard: Vec<f32> = Vec::new();
        let mut ms = 10_000;
        while !sender.is_finished() {
            // Time stands still while the writer works.
            while !writer.is_finished() && sender.queue.lock().frames() < FULL_FRAMES {
                thread::yield_now();
            }
            let sound = sender.poll(7, SharedTime::from_millis(ms)).expect("a chunk is due");
            let chunk = encoder.encode(&sound).expect("it is encoded");
            assert!(chunk::check(&chunk).is_ok());
            assert_eq!((chunk.epoch, chunk.number), (7, ms / 500 + 4));
            assert_eq!(chunk.title, "A [2J B");
            for packet in &chunk.packets {
                let mut samples = [0.0; 2 * PACKET_FRAMES];
                decoder.decode_float_to_slice(packet, &mut samples, false).expect("it is Opus");
                heard.extend(samples.into_iter().step_by(2));
            }
            ms += 500;
        }
        assert!(writer.join().expect("no panic").is_ok());

        // The queue was full at the start, so only the encoder's 6.5 ms come first.
        assert_eq!(heard.len(), 7 * FRAMES);
        for (n, sample) in heard[312..][..3 * 48_000].iter().enumerate().skip(2000) {
            let is_near_end = n > 3 * 48_000 - 2000;
            assert!(is_near_end || (sample - tone(n as f64 / 48_000.0)).abs() < 0.1, "frame {n}");
        }
        let last_period = &heard[312 + 3 * 48_000 - 120..][..120];
        assert!(last_period.iter().any(|sample| *sample > 0.25));
    }

    #[test]
    fn quiet_sound_after_a_lost_chunk_does_not_begin_with_a_click() {
        let amplitude = 0.003;
        let quiet = |frame: usize| [2.0 * amplitude * tone(frame as f64 / 48_000.0); 2];
        let mut encoder = Encoder::new().expect("an encoder");
        let [_lost, chunk] = [10, 11].map(|number| {
            let samples = (0..FRAMES).flat_map(quiet).collect();
            let sound = Sound { epoch: 1, number, samples, title: String::new(), is_gap: false };
            encoder.encode(&sound).expect("it is encoded")
        });

        let mut decoder = Decoder::new(Channels::Stereo, SampleRate::Hz48000).expect("a decoder");
        for packet in &chunk.packets {
            let mut samples = [0.0_f32; 2 * PACKET_FRAMES];
            decoder.decode_float_to_slice(packet, &mut samples, false).expect("it is Opus");
            let peak = samples.into_iter().map(f32::abs).fold(0.0, f32::max);
            assert!(peak < 1.5 * amplitude, "{peak}");
        }
    }

    #[test]
    fn silence_after_a_gap_does_not_begin_with_a_click() {
        let sound = |epoch, number, samples| Sound {
            epoch,
            number,
            samples,
            title: String::new(),
            is_gap: false,
        };

        // Chunks are skipped, or the clock epoch changes.
        for (epoch, number) in [(1, 18), (2, 11)] {
            let mut encoder = Encoder::new().expect("an encoder");
            let stereo = (0..FRAMES).flat_map(|n| [tone(n as f64 / 48_000.0); 2]).collect();
            encoder.encode(&sound(1, 10, stereo)).expect("it is encoded");
            let silence = sound(epoch, number, vec![0.0; 2 * FRAMES]);
            let chunk = encoder.encode(&silence).expect("it is encoded");

            let mut decoder =
                Decoder::new(Channels::Stereo, SampleRate::Hz48000).expect("a decoder");
            let mut samples = [0.0_f32; 2 * PACKET_FRAMES];
            let first_packet = &chunk.packets[0];
            decoder.decode_float_to_slice(first_packet, &mut samples, false).expect("it is Opus");
            let peak = samples.into_iter().map(f32::abs).fold(0.0, f32::max);
            assert!(peak < 0.001, "chunk {number} of epoch {epoch} reaches {peak}");
        }
    }

    #[test]
    fn a_title_begins_with_its_sound() {
        let sender = Sender::new(Kind::Pipe, 2500);
        let mut feed = sender.feed();
        let title_at = |ms| sender.poll(1, SharedTime::from_millis(ms)).expect("a chunk").title;
        feed.set_title("One");
        feed.offer(48_000, &vec![0.5; 5 * FRAMES]).expect("it is open");
        assert_eq!(title_at(10_000), "One");
        for _ in 0..2 {
            feed.set_title("Two");
            feed.offer(48_000, &vec![0.5; 2 * FRAMES]).expect("it is open");
        }
        assert_eq!([10_500, 11_000].map(title_at), ["One", "Two"]);
    }

    #[test]
    fn a_capture_starts_with_the_present_and_never_waits() {
        let sender = Sender::new(Kind::Capture, 2500);
        let mut feed = sender.feed();
        feed.offer(48_000, &vec![0.5; 2 * 12 * FRAMES]).expect("it is open");
        assert!(sender.poll(1, SharedTime::from_millis(10_000)).is_none());
        let sound = sender.poll(1, SharedTime::from_millis(10_300)).expect("silence is due");
        assert!(sound.is_gap() && sound.samples.iter().all(|sample| *sample == 0.0));
    }

    #[test]
    fn the_silence_that_builds_up_a_margin_is_a_gap() {
        let sender = Sender::new(Kind::Station, 8000);
        let mut feed = sender.feed();
        feed.offer(48_000, &vec![0.5; FRAMES]).expect("it is open");

        let chunk = |ms| sender.poll(1, SharedTime::from_millis(ms)).expect("a chunk");
        assert_eq!([10_000, 10_050, 10_100].map(|ms| chunk(ms).is_gap()), [true, true, false]);
    }

    #[test]
    fn a_writer_that_waits_ends_with_its_sender() {
        let sender = Sender::new(Kind::Pipe, 2500);
        let mut feed = sender.feed();
        let writer = thread::spawn(move || feed.write(48_000, &vec![0.0; 24 * FRAMES]));
        while sender.written_frames() < FULL_FRAMES as u64 {
            thread::yield_now();
        }
        drop(sender);
        assert!(matches!(writer.join().expect("no panic"), Err(SourceError::Closed)));
    }
}
