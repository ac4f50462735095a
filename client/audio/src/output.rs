//! Keeps a player's device open while it is needed and available.
//!
//! A device that is missing is tried again until it is back. A sound card that has had nothing to
//! play for a while is released, so that an amplifier can go to standby, and is opened again when a
//! song is due.

use jam_world::World;

use super::clocks::ClockPair;
use super::device::Device;
use super::render::{Absence, Renderer};
use super::ring::RingWriter;
use super::{AudioError, PlayerConfig};

/// Longer than the pauses of a conversation, after which an amplifier would need seconds to wake
/// up.
const RELEASE_AFTER_NS: i64 = 30_000_000_000;
/// About how long it takes to open a device and to learn its timing.
const WAKE_NS: i64 = 80_000_000;
/// A device that returns during a long pause stays open this long, so that its delay is known at
/// the next Play.
const MEASURE_NS: i64 = 1_000_000_000;
/// A device that has not asked for audio for this long counts as hung.
const HANGS_AFTER_NS: i64 = 2_000_000_000;
/// The same for a device that was just opened. A suspended Bluetooth sink needs seconds to start.
const STARTS_WITHIN_NS: i64 = 5_000_000_000;
const RETRY_NS_MIN: i64 = 1_000_000_000;
const RETRY_NS_MAX: i64 = 5_000_000_000;
/// A machine without a sound card tries forever, and each attempt opens all of ALSA's plugins. So
/// the pause is this many times as long as the attempt.
const RETRY_FACTOR: i64 = 50;

pub(super) struct Output {
    world: World,
    pub config: PlayerConfig,
    state: State,
    /// When a song was last due on this output. All times are on CLOCK_MONOTONIC.
    needed_ns: i64,
    /// When an open device counts as hung, unless it asks for audio.
    hangs_at_ns: i64,
}

enum State {
    Open(Box<Device>),
    Released { name: String },
    Missing { trouble: String, retry_ns: i64 },
}

impl Output {
    /// Opens the device, and returns its ring. With `waits`, a missing device that may still appear
    /// is not an error, and there is no ring.
    pub fn open(
        world: World,
        mut config: PlayerConfig,
        gain: f32,
        waits: bool,
    ) -> Result<(Self, Option<RingWriter>), AudioError> {
        let opened = Device::open(&world, &mut config, gain);
        let now = world.clock.mono_ns();
        let (state, ring) = match opened {
            Ok((device, ring)) => (State::Open(Box::new(device)), Some(ring)),
            Err(error) if waits && is_transient(&error) => {
                (State::Missing { trouble: error.to_string(), retry_ns: now + RETRY_NS_MIN }, None)
            }
            Err(error) => return Err(error),
        };

        Ok((
            Self { world, config, state, needed_ns: now, hangs_at_ns: now + STARTS_WITHIN_NS },
            ring,
        ))
    }

    /// The device, while it is open.
    pub fn device(&self) -> Option<&Device> {
        match &self.state {
            State::Open(device) => Some(device.as_ref()),
            State::Released { .. } | State::Missing { .. } => None,
        }
    }

    /// The display name of the device. It is empty while that is missing.
    pub fn name(&self) -> &str {
        match &self.state {
            State::Open(device) => &device.name,
            State::Released { name } => name,
            State::Missing { .. } => "",
        }
    }

    /// Why the device is missing, if it is.
    pub fn trouble(&self) -> Option<&str> {
        match &self.state {
            State::Missing { trouble, .. } => Some(trouble.as_str()),
            State::Open(_) | State::Released { .. } => None,
        }
    }

    /// Restarts the device's timeout, because the caller was stalled and not the device.
    pub fn extend_timeout(&mut self, now: i64) {
        self.hangs_at_ns = self.hangs_at_ns.max(now + HANGS_AFTER_NS);
    }

    /// Passes the device's stamps to the renderer, and closes the device if it is gone.
    pub fn poll(&mut self, renderer: &mut Renderer, clocks: &ClockPair, now: i64) {
        let State::Open(device) = &self.state else { return };
        while let Some(stamp) = renderer.next_stamp() {
            renderer.observe(stamp, device.raw_ns(stamp.at_ns, clocks));
            self.hangs_at_ns = now + HANGS_AFTER_NS;
        }

        let hangs = device.is_real() && now > self.hangs_at_ns;
        if let Some(why) = device.lost().or(hangs.then_some("the device stopped accepting audio")) {
            tracing::warn!("{}: {why}; trying again", device.name);
            self.state = State::Missing { trouble: why.to_owned(), retry_ns: now + RETRY_NS_MIN };
            renderer.detach(Absence::Missing);
        }
    }

    /// Releases or opens the device, according to the renderer's room. `reach_ns` is how soon a
    /// change can be heard now.
    pub fn follow(&mut self, renderer: &mut Renderer, gain: f32, reach_ns: i64) {
        let now = self.world.clock.mono_ns();
        // A virtual device feeds a recording or a bridge, which must have no gaps.
        let is_virtual = self.device().is_some_and(|device| !device.is_real());
        let is_needed = is_virtual || renderer.is_needed(self.world.clock.raw_ns());
        if is_needed {
            self.needed_ns = now;
        }

        match &self.state {
            State::Open(device) if now - self.needed_ns >= RELEASE_AFTER_NS => {
                tracing::info!("{}: released until there is something to play", device.name);
                self.state = State::Released { name: device.name.clone() };
                renderer.detach(Absence::Released { reach_ns: reach_ns + WAKE_NS });
            }
            State::Released { .. } if is_needed => self.reopen(renderer, gain, now),
            State::Missing { retry_ns, .. } if now >= *retry_ns => self.reopen(renderer, gain, now),
            _ => {}
        }
    }

    /// Tries to open the device again, and attaches the renderer to it. After a failure, the pause
    /// before the next attempt grows with the time that this one took since `began_ns`.
    fn reopen(&mut self, renderer: &mut Renderer, gain: f32, began_ns: i64) {
        let opened = Device::open(&self.world, &mut self.config, gain);
        let now = self.world.clock.mono_ns();
        match opened {
            Ok((device, ring)) => {
                tracing::info!("{}: playing again", device.name);
                renderer.attach(ring, device.rate, device.settle);
                self.state = State::Open(Box::new(device));
                self.hangs_at_ns = now + STARTS_WITHIN_NS;
                self.needed_ns = self.needed_ns.max(now + MEASURE_NS - RELEASE_AFTER_NS);
            }
            Err(error) => {
                let pause_ns = ((now - began_ns) * RETRY_FACTOR).clamp(RETRY_NS_MIN, RETRY_NS_MAX);
                self.state =
                    State::Missing { trouble: error.to_string(), retry_ns: now + pause_ns };
                renderer.detach(Absence::Missing);
            }
        }
    }
}

/// Whether the error can end without a change of the settings, when a device or a sound server
/// appears.
fn is_transient(error: &AudioError) -> bool {
    match error {
        AudioError::NoDevice
        | AudioError::UnknownDevice(_)
        | AudioError::Devices(_)
        | AudioError::Open { .. }
        | AudioError::NoFormat(_) => true,
        AudioError::NoHost { .. }
        | AudioError::File { .. }
        | AudioError::Thread(_)
        | AudioError::Broke => false,
    }
}
