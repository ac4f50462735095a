//! A process's handle on its disk. The module `calls` implements the file system calls on it.

use std::sync::{Arc, MutexGuard};
use std::time::SystemTime;

use jam_world::Clock;

use super::Disk;
use super::state::{Incarnation, State};

/// Access to a disk, which is valid for one incarnation of the machine's process.
#[derive(Clone, Debug)]
pub struct Handle {
    pub(super) disk: Arc<Disk>,
    incarnation: Incarnation,
}

impl Handle {
    pub(super) fn new(disk: Arc<Disk>, incarnation: Incarnation) -> Self {
        Self { disk, incarnation }
    }

    pub(super) fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.disk.state()
    }

    /// Reads the machine's wall clock.
    pub(super) fn wall(&self) -> SystemTime {
        self.disk.clocks.wall()
    }
}
