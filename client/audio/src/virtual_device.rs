//! The virtual device: a sound card in software, paced by a clock of its own.
//!
//! It consumes frames when they are due, as a card's DMA does. A frame that is missing by then is
//! silence, and an underrun. The device runs periodically, so it may wake late. It then consumes
//! all frames that have become due, which the player had written ahead. If the whole process was
//! stopped, the clock has run on, and the missing frames are silence.

use std::sync::Arc;
use std::time::Duration;

use jam_world::{Clock, Pacer, World};

use super::ring::{CHANNELS, RingReader};
use super::spec::VirtualSpec;
use super::wav::Recorder;
use super::{AudioError, periodic};

/// The default sample rate, which is that of most cards.
pub const VIRTUAL_RATE: u32 = 48_000;
/// The period in frames at [`VIRTUAL_RATE`]: 21.3 ms, the same as is requested from cards.
const PERIOD: u64 = 1024;
/// The lowest rate that a sink can ask for.
const RATE_MIN: u32 = 8_000;

/// A consumer of a virtual device's output. It gets each frame once and in order, as soon as the
/// device has consumed it, which is about a period after the frame's instant. It must not block the
/// device.
pub trait Sink: Send {
    /// Receives interleaved stereo at [`Sink::rate`]. The first frame begins to sound at
    /// `at_mono_ns` on CLOCK_MONOTONIC.
    fn take(&mut self, first_frame: u64, at_mono_ns: i64, sound: &[f32]);
    /// Reports frames that passed without audio while the device was stalled.
    fn silence(&mut self, first_frame: u64, frames: u64);
    /// The device's sample rate, from 8,000 to [`VIRTUAL_RATE`]. A lower one costs less CPU time.
    fn rate(&self) -> u32 {
        VIRTUAL_RATE
    }
}

/// The sample rate of a virtual device with this sink.
pub(crate) fn rate_for(sink: Option<&dyn Sink>) -> u32 {
    sink.map_or(VIRTUAL_RATE, Sink::rate).clamp(RATE_MIN, VIRTUAL_RATE)
}

/// A running virtual device. Stops when dropped.
pub struct VirtualDevice {
    _turns: Box<dyn Pacer>,
}

/// The clock of a virtual device, which says when each frame sounds.
#[derive(Clone, Copy, Debug)]
pub struct DeviceTime {
    /// CLOCK_MONOTONIC at frame 0.
    pub start_ns: i64,
    /// The nominal sample rate.
    pub rate: u32,
    /// How much faster than nominal the device runs.
    pub drift_ppm: f64,
}

impl DeviceTime {
    fn frames_per_ns(&self) -> f64 {
        f64::from(self.rate) * (1.0 + self.drift_ppm * 1e-6) * 1e-9
    }

    /// The CLOCK_MONOTONIC instant at which a frame begins to sound.
    pub fn ns_at(&self, frame: u64) -> i64 {
        self.start_ns + (frame as f64 / self.frames_per_ns()).round() as i64
    }

    /// The frame that sounds at an instant.
    pub fn frame_at(&self, ns: i64) -> u64 {
        ((ns - self.start_ns) as f64 * self.frames_per_ns()).floor().max(0.0) as u64
    }
}

impl VirtualDevice {
    /// Starts the device. Its output goes to `sink`, and to the recording if `spec` asks for one.
    pub fn start(
        world: &World,
        spec: &VirtualSpec,
        reader: RingReader,
        sink: Option<Box<dyn Sink>>,
        urgent: bool,
    ) -> Result<Self, AudioError> {
        let machine = world.clock.clone();
        let time = DeviceTime {
            start_ns: machine.mono_ns(),
            rate: rate_for(sink.as_deref()),
            drift_ppm: spec.drift_ppm,
        };

        let mut sinks = Vec::from_iter(sink);
        if let Some(path) = &spec.wav {
            sinks.push(Box::new(Recorder::create(path, time)?));
        }

        let sound = [0.0; PERIOD as usize * CHANNELS];
        let mut card = Card { machine, time, reader, sinks, sound };
        let on_panic = || tracing::error!("the virtual device crashed");
        let turns = periodic::begin(world, "jam-device", urgent, move || card.turn(), on_panic)?;
        Ok(Self { _turns: turns })
    }
}

struct Card {
    machine: Arc<dyn Clock>,
    time: DeviceTime,
    reader: RingReader,
    sinks: Vec<Box<dyn Sink>>,
    sound: [f32; PERIOD as usize * CHANNELS],
}

impl Card {
    /// The period: how many frames the device consumes at a time.
    fn period(&self) -> u64 {
        PERIOD * u64::from(self.time.rate) / u64::from(VIRTUAL_RATE)
    }

    /// Consumes the frames that are due, and returns the time until the next period is due.
    fn turn(&mut self) -> Duration {
        self.take_due(self.machine.mono_ns());
        let wait_ns =
            self.time.ns_at(self.reader.next_frame() + self.period()) - self.machine.mono_ns();
        // A time that has passed gives the shortest wait.
        Duration::from_nanos(u64::try_from(wait_ns).unwrap_or(0).max(1))
    }

    /// Consumes the frames that are due by `now_ns`.
    fn take_due(&mut self, now_ns: i64) {
        let due = self.time.frame_at(now_ns);
        // After a stall of over a second, everything that the player had written ahead has sounded.
        let second = u64::from(self.time.rate);
        let stalled = due.saturating_sub(self.reader.next_frame()) > second;
        let until = if stalled { self.reader.next_frame() + second } else { due };
        self.take_until(until);

        if stalled {
            let first = self.reader.next_frame();
            self.reader.skip_to(due);
            for sink in &mut self.sinks {
                sink.silence(first, due - first);
            }
        }
    }

    fn take_until(&mut self, frame: u64) {
        let period = self.period();
        let sound = &mut self.sound[..period as usize * CHANNELS];
        while self.reader.next_frame() + period <= frame {
            let first = self.reader.next_frame();
            let at_ns = self.time.ns_at(first);
            self.reader.stamp(period as usize, at_ns);
            self.reader.fill(sound);
            for sink in &mut self.sinks {
                sink.take(first, at_ns, sound);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use super::*;
    use crate::ring::ring;

    /// The ranges of frames that a sink received.
    #[derive(Clone, Default)]
    struct Heard(Arc<Mutex<Vec<(u64, u64)>>>);

    impl Sink for Heard {
        fn take(&mut self, first_frame: u64, _at_mono_ns: i64, sound: &[f32]) {
            self.silence(first_frame, (sound.len() / CHANNELS) as u64);
        }

        fn silence(&mut self, first_frame: u64, frames: u64) {
            self.0.lock().expect("nobody panicked").push((first_frame, first_frame + frames));
        }
    }

    #[test]
    fn a_card_takes_what_is_due_and_no_more() {
        let (mut writer, reader) = ring(VIRTUAL_RATE, 1.0);
        writer.set_feeding(true);
        let time = DeviceTime { start_ns: 1_000, rate: VIRTUAL_RATE, drift_ppm: 100.0 };
        let heard = Heard::default();
        let mut card = Card {
            machine: World::real().clock,
            time,
            reader,
            sinks: vec![Box::new(heard.clone())],
            sound: [0.0; PERIOD as usize * CHANNELS],
        };

        card.take_due(time.ns_at(PERIOD) - 1);
        assert_eq!(card.reader.next_frame(), 0);
        card.take_due(time.ns_at(3 * PERIOD) + 1);
        assert_eq!(card.reader.next_frame(), 3 * PERIOD);
        assert_eq!(writer.missing(), 3 * PERIOD);

        // The process was stopped for ten seconds, and the device's clock ran on.
        card.take_due(time.ns_at(480_000) + 1);
        assert_eq!(card.reader.next_frame(), 480_000);
        assert_eq!(writer.missing(), 480_000);
        let stamps: Vec<_> = std::iter::from_fn(|| writer.stamp()).collect();
        assert!(stamps.iter().all(|stamp| stamp.at_ns == time.ns_at(stamp.frame)));

        // The sink received every frame, in order.
        let heard = heard.0.lock().expect("nobody panicked");
        let end = heard.iter().try_fold(0, |next, (first, end)| (*first == next).then_some(*end));
        assert_eq!(end, Some(480_000));
    }

    #[test]
    fn a_period_is_as_long_at_a_lower_rate() {
        let (_writer, reader) = ring(12_000, 1.0);
        let time = DeviceTime { start_ns: 0, rate: 12_000, drift_ppm: 0.0 };
        let heard = Heard::default();
        let mut card = Card {
            machine: World::real().clock,
            time,
            reader,
            sinks: vec![Box::new(heard.clone())],
            sound: [0.0; PERIOD as usize * CHANNELS],
        };

        card.take_due(50_000_000);
        assert_eq!(*heard.0.lock().expect("nobody panicked"), [(0, 256), (256, 512)]);
    }
}
