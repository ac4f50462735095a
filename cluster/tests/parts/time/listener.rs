//! A listener: the client's clock follower, and the published time that it plays by.

use std::sync::Arc;

use jam_proto::sync::SharedMap;
use jam_proto::sync::clock_follower::ClockFollower;
use jam_world::Clock;

use crate::time::checker::Reign;
use crate::time::machine::Machine;

/// A player is ready this long after the time is known.
const SOUNDS_AFTER_NS: i64 = 1_000_000_000;
/// For this long after an epoch's time is known, a coarse estimate may still be corrected by a
/// step.
const SETTLING_NS: i64 = 5_000_000_000;

/// The time that a listener has published.
#[derive(Clone, Copy, Debug)]
pub struct View {
    pub map: SharedMap,
    pub bound_ns: i64,
    pub reign: Reign,
    /// Whether audio is playing. The publisher knows this, but does not publish it.
    pub sounding: bool,
    /// Whether the epoch is so new that a coarse estimate may still be corrected by a step.
    pub settling: bool,
}

/// A listener.
pub struct Listener {
    pub machine: Arc<Machine>,
    pub follower: ClockFollower,
    pub view: Option<View>,
    /// When a time was first published. `epoch_since_ns` is the same for the current epoch.
    first_ns: Option<i64>,
    epoch_since_ns: i64,
}

impl Listener {
    pub fn new(machine: Arc<Machine>) -> Self {
        let follower = ClockFollower::default();
        Self { machine, follower, view: None, first_ns: None, epoch_since_ns: 0 }
    }

    /// Updates the published time.
    pub fn publishes(&mut self) {
        let raw_ns = self.machine.raw_ns();
        let sounding = self.first_ns.is_some_and(|first_ns| raw_ns - first_ns > SOUNDS_AFTER_NS);
        let Some(published) = self.follower.publish(raw_ns, sounding) else { return };
        self.first_ns.get_or_insert(raw_ns);
        let reign = (published.source.epoch, published.source.term);
        if self.view.is_none_or(|view| view.reign.0 != reign.0) {
            self.epoch_since_ns = raw_ns;
        }
        let settling = raw_ns - self.epoch_since_ns < SETTLING_NS;
        let (map, bound_ns) = (published.map, published.bound_ns);
        self.view = Some(View { map, bound_ns, reign, sounding, settling });
    }
}
