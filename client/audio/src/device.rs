//! The device that a player plays to, whichever kind it is.

use jam_world::World;

use super::clocks::ClockPair;
use super::cpal_device::CpalDevice;
use super::ring::{RingWriter, ring};
use super::spec::{OutputSpec, VirtualSpec};
use super::virtual_device::{VirtualDevice, rate_for};
use super::{AudioError, PlayerConfig};

/// A running device.
pub struct Device {
    /// The display name.
    pub name: String,
    /// The id that `jam outputs` lists. It is empty for a virtual device.
    pub id: String,
    /// The sample rate.
    pub rate: u32,
    /// How many stamps are wrong after a start or an underrun.
    pub settle: u32,
    kind: DeviceKind,
}

enum DeviceKind {
    Cpal(CpalDevice),
    /// Stops when it is dropped.
    Virtual {
        _device: VirtualDevice,
    },
}

impl Device {
    /// Opens and starts the device that `config` names, at volume `gain`. From then on `config` has
    /// its id, because a part of its name could match other speakers while it is away.
    pub fn open(
        world: &World,
        config: &mut PlayerConfig,
        gain: f32,
    ) -> Result<(Self, RingWriter), AudioError> {
        match &config.output {
            OutputSpec::Device(wanted) => {
                let wanted = wanted.as_deref();
                let host = config.host.as_deref();
                let (device, writer) = CpalDevice::open(world.clock.clone(), wanted, host, gain)?;

                let name = device.name.clone();
                let id = device.id.clone();
                if wanted.is_some() && !id.is_empty() {
                    config.output = OutputSpec::Device(Some(id.clone()));
                }

                let rate = device.rate;
                let settle = device.settle;
                Ok((Self { name, id, rate, settle, kind: DeviceKind::Cpal(device) }, writer))
            }
            OutputSpec::Virtual(spec) => {
                let spec = spec.clone();
                Self::open_virtual(world, config, "virtual device", &spec, gain)
            }
            // Nothing is heard, but time passes as on a device.
            OutputSpec::None => {
                Self::open_virtual(world, config, "no sound", &VirtualSpec::default(), gain)
            }
        }
    }

    fn open_virtual(
        world: &World,
        config: &mut PlayerConfig,
        name: &str,
        spec: &VirtualSpec,
        gain: f32,
    ) -> Result<(Self, RingWriter), AudioError> {
        let rate = rate_for(config.sink.as_deref());
        let (writer, reader) = ring(rate, gain);
        let device = VirtualDevice::start(world, spec, reader, config.sink.take(), config.urgent)?;

        let kind = DeviceKind::Virtual { _device: device };
        let name = name.to_owned();
        let id = String::new();
        Ok((Self { name, id, rate, settle: 0, kind }, writer))
    }

    /// Converts the time of one of the device's stamps to the raw clock.
    pub fn raw_ns(&self, at_ns: i64, clocks: &ClockPair) -> i64 {
        match &self.kind {
            DeviceKind::Cpal(_) => at_ns,
            DeviceKind::Virtual { .. } => clocks.other(at_ns),
        }
    }

    /// Why the device is gone, if it is.
    pub fn lost(&self) -> Option<&'static str> {
        match &self.kind {
            DeviceKind::Cpal(device) => device.lost(),
            DeviceKind::Virtual { .. } => None,
        }
    }

    /// Whether it is a sound card or a sound server. Only those can hang, or keep an amplifier
    /// awake.
    pub fn is_real(&self) -> bool {
        matches!(self.kind, DeviceKind::Cpal(_))
    }
}
