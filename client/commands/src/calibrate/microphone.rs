//! Records the clicks with a microphone, and measures how late they arrive.

use std::sync::{Arc, Mutex, PoisonError};

use cpal::traits::{DeviceTrait, HostTrait, StreamTrait};
use cpal::{SampleFormat, StreamInstant};

use super::clicks::{CLICK_FRAMES, RATE, click, hz};

/// The length of the recording, which is enough to hear each pitch a few times.
pub const LISTEN_SECS: u64 = 10;
/// A click counts as detected if its correlation exceeds the mean by this factor.
const PEAK_RATIO_MIN: f32 = 6.0;
/// How many clicks must be detected.
const CLICKS_MIN: usize = 5;
/// How much the middle half of the measured delays may differ.
const SPREAD_NS_MAX: i64 = 2_000_000;
/// How far before and after its second a click is searched for.
const SEARCH_RADIUS_NS: i64 = 450_000_000;

/// Why the microphone gives no result.
#[derive(Debug, thiserror::Error)]
pub enum MeasureError {
    /// There is no microphone, or it can't be used.
    #[error("there is no microphone that can be used ({0})")]
    NoMicrophone(String),
    /// The clicks are too quiet, or the room is too noisy.
    #[error(
        "only {0} clicks were clear enough; turn the volume up, or bring the microphone nearer"
    )]
    TooFew(usize),
    /// The delays differ by this many nanoseconds.
    #[error("the measured delays vary by {} ms; try again where it is quiet", .0 / 1_000_000)]
    Scattered(i64),
}

/// The microphone's input, in mono.
#[derive(Debug, Default)]
pub struct Recording {
    /// The sample rate, in frames per second.
    pub rate: u32,
    pub samples: Vec<f32>,
    /// One for each callback, in order.
    pub stamps: Vec<Stamp>,
}

/// The capture time of the first sample of a callback.
#[derive(Clone, Copy, Debug)]
pub struct Stamp {
    /// The index into [`Recording::samples`].
    pub sample: usize,
    /// The time on the stream's clock.
    pub captured_ns: i64,
}

/// A running recording.
pub struct Microphone {
    stream: cpal::Stream,
    recording: Arc<Mutex<Recording>>,
}

impl Microphone {
    /// Starts recording from the default input of an audio host.
    ///
    /// # Errors
    /// Fails if there is no usable input.
    pub fn open(host: &cpal::Host) -> Result<Self, MeasureError> {
        let unusable = |error: cpal::Error| MeasureError::NoMicrophone(error.to_string());
        let device = host
            .default_input_device()
            .ok_or_else(|| MeasureError::NoMicrophone("the system has no input".to_owned()))?;
        let offered = device.default_input_config().map_err(unusable)?;
        if offered.sample_format() != SampleFormat::F32
            && offered.sample_format() != SampleFormat::I16
        {
            return Err(MeasureError::NoMicrophone(
                "it supports neither float nor 16-bit samples".to_owned(),
            ));
        }

        let config = offered.config();
        let channels = usize::from(offered.channels().max(1));
        let recording =
            Arc::new(Mutex::new(Recording { rate: config.sample_rate, ..Recording::default() }));
        let shared = recording.clone();
        // No music depends on this callback, so it may wait for the lock.
        let append = move |at: StreamInstant, mono: &mut dyn Iterator<Item = f32>| {
            let mut recording = shared.lock().unwrap_or_else(PoisonError::into_inner);
            let sample = recording.samples.len();
            recording.stamps.push(Stamp { sample, captured_ns: at.as_nanos() as i64 });
            recording.samples.extend(mono);
        };
        let on_error = |error| tracing::warn!("the microphone: {error}");

        // Only the first channel is recorded.
        let stream = match offered.sample_format() {
            SampleFormat::F32 => device.build_input_stream::<f32, _, _>(
                config,
                move |input, info| {
                    let mut mono = input.chunks_exact(channels).map(|frame| frame[0]);
                    append(info.timestamp().capture, &mut mono);
                },
                on_error,
                None,
            ),
            _ => device.build_input_stream::<i16, _, _>(
                config,
                move |input, info| {
                    let mut mono =
                        input.chunks_exact(channels).map(|frame| f32::from(frame[0]) / 32768.0);
                    append(info.timestamp().capture, &mut mono);
                },
                on_error,
                None,
            ),
        };

        let stream = stream.map_err(unusable)?;
        stream.play().map_err(unusable)?;
        Ok(Self { stream, recording })
    }

    /// The current time on the stream's clock.
    pub fn now_ns(&self) -> i64 {
        jam_audio::stream_time_ns(&self.stream)
    }

    /// Ends the recording.
    pub fn stop(self) -> Recording {
        drop(self.stream);
        std::mem::take(&mut *self.recording.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The median delay of the clicks of `seconds` seconds, starting at the second `first`. `due_ns`
/// converts a second of shared time to the stream's clock.
///
/// # Errors
/// Fails if too few clicks are detected, or if their delays disagree.
pub fn median_delay_ns(
    recording: &Recording,
    first: u64,
    seconds: u64,
    due_ns: impl Fn(u64) -> i64,
) -> Result<i64, MeasureError> {
    let mut delays: Vec<i64> = (first..first + seconds)
        .filter_map(|second| click_delay_ns(recording, second, due_ns(second)))
        .collect();
    delays.sort_unstable();
    if delays.len() < CLICKS_MIN {
        return Err(MeasureError::TooFew(delays.len()));
    }

    // A clap or a footstep may have been taken for a click, so the outer quarters do not count.
    let middle = &delays[delays.len() / 4..=delays.len() * 3 / 4];
    let spread_ns = middle[middle.len() - 1] - middle[0];
    if spread_ns > SPREAD_NS_MAX {
        return Err(MeasureError::Scattered(spread_ns));
    }
    Ok(delays[delays.len() / 2])
}

/// How long after `due_ns` the click of `second` arrived, or `None` if it is not detected.
fn click_delay_ns(recording: &Recording, second: u64, due_ns: i64) -> Option<i64> {
    let from = sample_at(recording, due_ns - SEARCH_RADIUS_NS)?;
    let to = sample_at(recording, due_ns + SEARCH_RADIUS_NS)?;

    // The expected click, at the microphone's sample rate.
    let rate = u64::from(recording.rate);
    let template: Vec<f32> = (0..CLICK_FRAMES * rate / u64::from(RATE))
        .map(|frame| click(frame * u64::from(RATE) / rate, hz(second)))
        .collect();

    let window = recording.samples.get(from..to + template.len())?;
    let correlations = jam_audio::correlate(window, &template);
    let peak =
        (0..correlations.len()).max_by(|a, b| correlations[*a].total_cmp(&correlations[*b]))?;
    let mean =
        correlations.iter().map(|value| value.abs()).sum::<f32>() / correlations.len() as f32;
    let is_detected = correlations[peak] > PEAK_RATIO_MIN * mean;
    is_detected.then(|| capture_time_ns(recording, from + peak) - due_ns)
}

/// The index of the sample that was captured at `ns`, or `None` before the recording began.
fn sample_at(recording: &Recording, ns: i64) -> Option<usize> {
    let next = recording.stamps.partition_point(|stamp| stamp.captured_ns <= ns);
    let stamp = recording.stamps.get(next.checked_sub(1)?)?;
    let elapsed_ns = ns - stamp.captured_ns;
    Some(stamp.sample + (elapsed_ns * i64::from(recording.rate) / 1_000_000_000) as usize)
}

/// When a sample was captured, on the stream's clock.
fn capture_time_ns(recording: &Recording, sample: usize) -> i64 {
    let next = recording.stamps.partition_point(|stamp| stamp.sample <= sample);
    let stamp = recording.stamps[next.saturating_sub(1)];
    stamp.captured_ns + (sample - stamp.sample) as i64 * 1_000_000_000 / i64::from(recording.rate)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A recording in which each click comes `delay_ns` late, over noise.
    fn recorded(rate: u32, delay_ns: i64, loudness: f32) -> Recording {
        let mut recording = Recording { rate, ..Recording::default() };
        let mut noise = 1u32;
        for n in 0..(LISTEN_SECS + 2) * u64::from(rate) {
            if n % 512 == 0 {
                let captured_ns = n as i64 * 1_000_000_000 / i64::from(rate);
                recording.stamps.push(Stamp { sample: n as usize, captured_ns });
            }

            noise = noise.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let hiss = (noise >> 16) as f32 / 65_536.0 * 0.1 - 0.05;

            let since_ns = n as i64 * 1_000_000_000 / i64::from(rate) - delay_ns;
            let second = since_ns / 1_000_000_000;
            let offset_ns = since_ns % 1_000_000_000;
            let frame = (offset_ns * i64::from(RATE) / 1_000_000_000) as u64;
            let is_in_click = since_ns >= 0 && frame < CLICK_FRAMES;
            let tick = if is_in_click { loudness * click(frame, hz(second as u64)) } else { 0.0 };
            recording.samples.push(hiss + tick);
        }
        recording
    }

    fn delay_of(recording: &Recording) -> Result<i64, MeasureError> {
        median_delay_ns(recording, 1, LISTEN_SECS, |second| second as i64 * 1_000_000_000)
    }

    #[test]
    fn a_delay_is_measured_within_two_samples() {
        for (rate, delay_ns) in
            [(48_000, 0), (44_100, 180_000_000), (16_000, 7_300_000), (48_000, -3_000_000)]
        {
            let found = delay_of(&recorded(rate, delay_ns, 0.5)).expect("it is clear");
            let sample_ns = 1_000_000_000 / i64::from(rate);
            assert!((found - delay_ns).abs() <= 2 * sample_ns, "{rate}: {found} for {delay_ns}");
        }
    }

    #[test]
    fn a_recording_without_clicks_gives_no_result() {
        assert!(matches!(
            delay_of(&recorded(48_000, 0, 0.0)),
            Err(MeasureError::TooFew(_) | MeasureError::Scattered(_))
        ));
        assert!(matches!(delay_of(&Recording::default()), Err(MeasureError::TooFew(0))));
    }
}
