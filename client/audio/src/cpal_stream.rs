//! One running output stream of cpal, and its callbacks.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::thread::sleep;
use std::time::Duration;

use cpal::traits::{DeviceTrait, StreamTrait};
use cpal::{ErrorKind, FromSample, I24, SampleFormat, SizedSample, StreamConfig};
use jam_world::Clock;

use super::cpal_device::{I24_MAX, IS_MIXED, is_alsa, spread};
use super::playback_time::{Callback, PlaybackTime};
use super::pulse::{OutlierFilter, Plugin, SlewLimiter};
use super::ring::{BLOCK_FRAMES, CHANNELS, RingReader, RingWriter, ring};
use super::{priority, stream_clock};

/// When an ALSA device has not woken its thread for so long, cpal checks its state. Some devices do
/// not report every underrun.
const POLL_TIMEOUT: Duration = Duration::from_millis(100);
/// cpal repeats a failed ALSA call at once, which at real-time priority would take a whole
/// processor.
const ERROR_PAUSE: Duration = Duration::from_millis(2);
/// A card asks for audio up to one step late, which shortens the 21 ms that a callback has. A busy
/// machine needs all of that time.
const LONG_STEP_NS: i64 = 2_500_000;
/// How often, and how many times at most, a new stream is checked for having started.
const START_POLL_INTERVAL: Duration = Duration::from_millis(1);
const START_POLLS_MAX: usize = 100;

/// The values of `CpalStream::lost`, which say why a stream is gone.
const UNPLUGGED: u8 = 1;
const INVALIDATED: u8 = 2;

/// Plays from a ring, and stamps the frames with the raw clock. Stops when dropped.
pub(super) struct CpalStream {
    /// This is `None` only during `drop`.
    stream: Option<cpal::Stream>,
    rate: u32,
    lost: Arc<AtomicU8>,
}

impl CpalStream {
    /// Starts a stream in the device's sample format, and returns it with the ring buffer's writer
    /// that feeds it.
    pub fn start(
        machine: Arc<dyn Clock>,
        device: &cpal::Device,
        config: StreamConfig,
        format: SampleFormat,
        gain: f32,
    ) -> Result<(Self, RingWriter), cpal::Error> {
        let (writer, reader) = ring(config.sample_rate, gain);
        let lost = Arc::new(AtomicU8::new(0));

        let stream = match format {
            SampleFormat::F32 => {
                build::<f32>(machine, device, config, reader, &lost, f32::INFINITY)
            }
            SampleFormat::I32 => {
                build::<i32>(machine, device, config, reader, &lost, f32::INFINITY)
            }
            SampleFormat::I24 => build::<I24>(machine, device, config, reader, &lost, I24_MAX),
            _ => build::<i16>(machine, device, config, reader, &lost, f32::INFINITY),
        }?;

        stream.play()?;
        Ok((Self { stream: Some(stream), rate: config.sample_rate, lost }, writer))
    }

    pub fn rate(&self) -> u32 {
        self.rate
    }

    /// Whether an ALSA card's pointer moves in steps so long that it needs a larger buffer. Blocks
    /// for a few steps.
    pub fn has_long_steps(&self, ring: &RingWriter) -> bool {
        let Some(stream) = &self.stream else { return false };

        // The card starts just after its second callback. Until then its timestamps are always
        // fresh.
        let filled = 2 * u64::from(stream.buffer_size().unwrap_or(0));
        for _ in 0..START_POLLS_MAX {
            let is_filled = ring.claimed() >= filled;
            sleep(START_POLL_INTERVAL);
            if is_filled {
                break;
            }
        }

        stream_clock::steps_exceed(stream, LONG_STEP_NS)
    }

    /// Why the stream is gone.
    pub fn lost(&self) -> Option<&'static str> {
        match self.lost.load(Ordering::Relaxed) {
            UNPLUGGED => Some("the device was unplugged"),
            INVALIDATED => Some("the device has changed"),
            _ => None,
        }
    }
}

impl Drop for CpalStream {
    fn drop(&mut self) {
        // cpal waits for the stream's thread, which never ends if the system's mixer hangs.
        if let Some(stream) = self.stream.take_if(|_| IS_MIXED)
            && let Err(error) = std::thread::Builder::new().spawn(move || drop(stream))
        {
            tracing::debug!(%error, "no thread to close the stream on");
        }
    }
}

/// Builds an output stream for samples of type `T`, which are clamped to ±`top`. Its callback
/// stamps the requested frames and fills them from the ring.
fn build<T: SizedSample + FromSample<f32>>(
    machine: Arc<dyn Clock>,
    device: &cpal::Device,
    config: StreamConfig,
    mut reader: RingReader,
    lost: &Arc<AtomicU8>,
    top: f32,
) -> Result<cpal::Stream, cpal::Error> {
    let channels = usize::from(config.channels);
    let xruns = reader.xruns();
    let lost = Arc::clone(lost);
    let mut stereo = [0.0; BLOCK_FRAMES * CHANNELS];
    let mut time = PlaybackTime::new();
    let mut outliers = IS_MIXED.then(OutlierFilter::default);
    let mut limiter = Plugin::of(device).map(|_| SlewLimiter::default());
    let ran_out = Arc::<AtomicBool>::default();
    let has_run_out = ran_out.clone();
    let mut raised = false;

    // Other hosts take the timeout as their limit for opening the device, which may need seconds.
    let timeout = device.id().is_ok_and(|id| is_alsa(id.host())).then_some(POLL_TIMEOUT);

    device.build_output_stream::<T, _, _>(
        config,
        move |out, info| {
            let raw_ns = machine.raw_ns();
            let mono_ns = machine.mono_ns();
            if !raised {
                // If this is not allowed, the player's thread has already logged that.
                let _ = priority::raise();
                raised = true;
            }

            let frames = out.len() / channels;
            let timestamp_ns = info.timestamp().callback.as_nanos() as i64;
            let delay_ns = info.timestamp().playback.as_nanos() as i64 - timestamp_ns;
            let length_ns = frames as i64 * 1_000_000_000 / i64::from(config.sample_rate);
            let callback = Callback { raw_ns, mono_ns, timestamp_ns, delay_ns, length_ns };
            let mut at_ns = time.raw_ns(callback);

            if let Some(limiter) = &mut limiter {
                if has_run_out.swap(false, Ordering::Relaxed) {
                    *limiter = SlewLimiter::default();
                }
                at_ns = limiter.filter(at_ns, length_ns);
            }
            if let Some(outliers) = &mut outliers {
                at_ns = outliers.filter(at_ns, length_ns);
            }
            reader.stamp(frames, at_ns);

            for part in out.chunks_mut(BLOCK_FRAMES * channels) {
                let sound = &mut stereo[..part.len() / channels * CHANNELS];
                reader.fill(sound);
                spread(sound, part, channels, top);
            }
        },
        // The error callback runs between data callbacks, so it must not log or lock either.
        move |error| match error.kind() {
            ErrorKind::Xrun => {
                ran_out.store(true, Ordering::Relaxed);
                xruns.ran_out();
            }
            ErrorKind::DeviceChanged => xruns.moved(),
            ErrorKind::DeviceNotAvailable => lost.store(UNPLUGGED, Ordering::Relaxed),
            ErrorKind::StreamInvalidated => lost.store(INVALIDATED, Ordering::Relaxed),
            // If sound stops coming through, the player reopens the device.
            _ => sleep(ERROR_PAUSE),
        },
        timeout,
    )
}
