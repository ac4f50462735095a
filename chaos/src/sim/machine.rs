//! One simulated computer.

use std::fmt;
use std::sync::Arc;

use jam_world::World;

use super::clock::Clocks;
use super::disk::Disk;
use super::net::Net;
use super::network_card::NetworkCard;
use super::time::Time;
use super::work::InlineWork;

/// A computer with clocks, a disk and a network card. It runs at most one process at a time, and
/// outlives its processes.
#[derive(Clone)]
pub struct Machine {
    name: Arc<str>,
    clocks: Arc<Clocks>,
    disk: Arc<Disk>,
    card: Arc<NetworkCard>,
}

impl Machine {
    /// Creates a machine that is powered on and has an empty disk. Its random properties depend
    /// only on the seed and its name.
    pub fn new(seed: u64, name: &str, time: &Arc<Time>) -> Self {
        let clocks = Arc::new(Clocks::new(seed, name, time.clone()));
        let disk = Arc::new(Disk::new(seed, name, clocks.clone()));
        Self { name: name.into(), clocks, disk, card: Arc::default() }
    }

    /// The machine's host name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Begins a new incarnation, and returns the world for its process. The worlds of earlier
    /// incarnations fail from now on.
    pub fn world(&self) -> World {
        let incarnation = self.disk.begin_incarnation();
        let disk = &self.disk;
        World {
            clock: self.clocks.clone(),
            net: Arc::new(Net { card: self.card.clone(), disk: disk.clone(), incarnation }),
            disk: Arc::new(disk.handle(incarnation)),
            work: Arc::new(InlineWork { disk: disk.clone(), incarnation }),
        }
    }

    /// Ends the current incarnation. All its writes are kept, even the unsynced ones.
    pub(super) fn kill(&self) {
        self.disk.end_incarnation();
    }

    /// Ends the current incarnation, and may lose unsynced writes. The disk stays off until
    /// [`Machine::power_up`].
    pub(super) fn cut_power(&self) {
        self.disk.end_incarnation();
        self.disk.cut_power();
    }

    /// Boots the machine after a power cut.
    pub fn power_up(&self) {
        self.disk.power_up();
        self.clocks.boot();
    }

    /// Begins a suspend, which stops the raw and the monotonic clock.
    pub(super) fn suspend(&self) {
        self.clocks.suspend();
    }

    /// Ends a suspend.
    pub(super) fn wake(&self) {
        self.clocks.wake();
    }

    /// Moves the wall clock forward, or backward if `by_ns` is negative.
    pub fn jump_wall(&self, by_ns: i64) {
        self.clocks.jump_wall(by_ns);
    }

    pub(super) fn card(&self) -> Arc<NetworkCard> {
        self.card.clone()
    }

    /// The machine's disk, for inspection and fault injection.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// The machine's clocks, which checkers use to convert readings to true time.
    pub fn clocks(&self) -> &Arc<Clocks> {
        &self.clocks
    }
}

impl fmt::Debug for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Machine").field(&self.name).finish()
    }
}
