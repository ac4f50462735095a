//! A listener: the clock follower that the client runs, and what it plays by.

use std::sync::Arc;

use jam_proto::sync::SharedMap;
use jam_proto::sync::clock_follower::ClockFollower;
use jam_world::Clock;

use crate::time::judge::Reign;
use crate::time::machine::Machine;

/// A player is ready so long after the time is known.
const SOUNDS_AFTER_NS: i64 = 1_000_000_000;
/// For so long after an epoch's time is known a coarse estimate may still be put right at once.
const SETTLING_NS: i64 = 5_000_000_000;

/// What is published.
#[derive(Clone, Copy, Debug)]
pub struct View {
    pub map: SharedMap,
    pub bound_ns: i64,
    pub reign: Reign,
    /// Not published, but known to whoever publishes.
    pub sounding: bool,
    /// This epoch's time is so new to it that a coarse estimate may still be put right at once.
    pub settling: bool,
}

/// A listener.
pub struct Listener {
    pub machine: Arc<Machine>,
    pub follower: ClockFollower,
    pub view: Option<View>,
    /// When anything was published first, and when the epoch of the view was.
    first_ns: Option<i64>,
    epoch_since_ns: i64,
}

impl Listener {
    pub fn new(machine: Arc<Machine>) -> Self {
        let follower = ClockFollower::default();
        Self { machine, follower, view: None, first_ns: None, epoch_since_ns: 0 }
    }

    /// Moves on what is published.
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
