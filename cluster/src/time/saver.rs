//! Saves the node's map each second, and notices when the machine slept.

use std::sync::Arc;
use std::time::Duration;

use jam_world::World;

use super::awake::Awake;
use super::clock::NodeClock;
use super::saved::{Files, Saved};
use crate::task::poll;

const SAVE_EVERY: Duration = Duration::from_secs(1);
/// Of so many saves one is synced, beginning with the first: after a power cut at most 30 s of time are lost with the file,
/// for two syncs of the disk in that while.
const SYNC_ONE_IN: u32 = 30;

/// The node's clock in its data folder.
#[derive(Clone)]
pub struct ClockSaver {
    world: World,
    clock: Arc<NodeClock>,
    files: Files,
    boot_id: Arc<str>,
}

impl ClockSaver {
    /// Finds the clock in a data folder, and goes on from there.
    pub fn open(world: &World, data: &std::path::Path) -> std::io::Result<Self> {
        let files = Files::of(data);
        let machine = world.clock.clone();
        let (boot_id, now) = (machine.boot_id(), Awake::look(machine.as_ref()));
        let saved = files.load(world.disk.as_ref())?;
        let clock = NodeClock::resume(machine, saved.as_ref(), &boot_id, now);
        Ok(Self { world: world.clone(), clock: Arc::new(clock), files, boot_id: boot_id.into() })
    }

    /// The clock.
    pub fn clock(&self) -> Arc<NodeClock> {
        Arc::clone(&self.clock)
    }

    /// Runs for as long as the node does.
    pub async fn run(self) {
        let mut has_failed = false;
        for number in (0..SYNC_ONE_IN).cycle() {
            self.clock.notices_sleep();
            let clock_saver = self.clone();
            let save =
                move || if number == 0 { clock_saver.save_synced() } else { clock_saver.save() };
            // A disk that is slow must not hold up the clock, and one that is full must not stop
            // the node: without the file, the next start takes a new epoch.
            let saved = self.world.try_blocking(save).await;
            if let (Err(error), false) = (&saved, has_failed) {
                tracing::warn!(%error, "could not save the clock; retrying");
            }
            has_failed = saved.is_err();
            poll::pause(SAVE_EVERY).await;
        }
    }

    fn save(&self) -> std::io::Result<()> {
        self.files.store(self.world.disk.as_ref(), &self.now())
    }

    /// Saves it now, so that a power cut leaves it.
    pub fn save_synced(&self) -> std::io::Result<()> {
        self.files.store_synced(self.world.disk.as_ref(), &self.now())
    }

    fn now(&self) -> Saved {
        let now = Awake::look(self.world.clock.as_ref());
        self.clock.to_save(&self.boot_id, now)
    }
}
