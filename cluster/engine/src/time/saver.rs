//! Saves the node's map, and checks whether the machine was suspended.
//!
//! While a room plays, the map is saved each second, so that the music resumes within a second of
//! where it stopped. Otherwise it is saved only with the log, which is once an hour on an idle
//! node, so that the disk can sleep.

use std::sync::Arc;
use std::time::Duration;

use jam_proto::time::SharedTime;
use jam_world::World;

use super::awake::Awake;
use super::clock::NodeClock;
use super::saved::{Contents, Files, LastLed, Saved};
use crate::group::shard::Group;
use crate::task::poll;

const SAVE_EVERY: Duration = Duration::from_secs(1);
/// One in this many saves is synced, beginning with the first. A power cut then loses at most 30 s
/// of time, at the cost of two disk syncs in that period.
const SYNC_ONE_IN: u32 = 30;

/// Keeps the node's clock in its data folder.
#[derive(Clone)]
pub struct ClockSaver {
    world: World,
    clock: Arc<NodeClock>,
    files: Files,
    boot_id: Arc<str>,
}

/// The last save, and the state of the log then.
struct Written {
    clock: Saved,
    last_stamp: SharedTime,
    /// The time of the save, until it is known that no room played then.
    may_play_at: Option<SharedTime>,
}

impl Written {
    /// A follower learns its drift within minutes, and a restart continues the time only if the
    /// file has that.
    fn is_outdated(&self, now: &Saved, last_stamp: SharedTime) -> bool {
        let source = |it: &Saved| (it.epoch, it.term, it.set_raw_ns);
        self.last_stamp != last_stamp
            || source(&self.clock) != source(now)
            || now.drift_bound_ppb < self.clock.drift_bound_ppb / 2
    }

    /// This may visit every room, so ask only if the log has not changed since the save.
    fn was_playing(&mut self, group: &Group) -> bool {
        let plays =
            |time: &SharedTime| group.read(|shard| shard.rooms_playing_at(*time).next().is_some());
        self.may_play_at = self.may_play_at.filter(plays);
        self.may_play_at.is_some()
    }
}

impl ClockSaver {
    /// Loads the saved clock from a data folder, and resumes from it.
    pub fn open(world: &World, data: &std::path::Path) -> std::io::Result<Self> {
        let files = Files::of(data);
        let machine = world.clock.clone();
        let boot_id = machine.boot_id();
        let now = Awake::look(machine.as_ref());
        let saved = files.read(world.disk.as_ref())?;
        let clock = NodeClock::resume(machine, saved.as_ref().map(|it| &it.clock), &boot_id, now);
        if let Some(Contents { clock: saved, last_led }) = saved {
            // Older releases saved the clock each second for as long as they ran.
            let stopped = LastLed { epoch: saved.epoch, shared: saved.shared, wall_ms: None };
            clock.set_last_led(last_led.unwrap_or(stopped));
        }
        Ok(Self { world: world.clone(), clock: Arc::new(clock), files, boot_id: boot_id.into() })
    }

    /// Returns the node's clock.
    pub fn clock(&self) -> Arc<NodeClock> {
        Arc::clone(&self.clock)
    }

    /// Saves the clock whenever that is due, for as long as the node runs.
    pub async fn run(self, group: Group) {
        let mut written: Option<Written> = None;
        let mut saves = 0_u32;
        let mut synced_epoch = None;
        let mut has_failed = false;
        loop {
            self.clock.notices_sleep();
            let clock = self.now().clock;
            let last_stamp = group.read(|shard| shard.last_stamp());
            // No room starts playing without a log entry. The save after the last song records that
            // it has ended.
            let is_due = written.as_mut().is_none_or(|last| {
                last.is_outdated(&clock, last_stamp)
                    || !self.clock.is_in_outage() && last.was_playing(&group)
            });
            if is_due {
                let may_play_at = Some(self.clock.now());
                // After a power cut, only a synced wall-clock time from this epoch shows how long
                // the outage lasted.
                let led_epoch =
                    self.clock.last_led().filter(|it| it.wall_ms.is_some()).map(|it| it.epoch);
                let is_synced = saves.is_multiple_of(SYNC_ONE_IN) || led_epoch != synced_epoch;
                // A slow disk must not delay the clock, and a full disk must not stop the node.
                // Without the file, the next start opens a new epoch.
                let saved = self.save_in_background(is_synced).await;
                if let (Err(error), false) = (&saved, has_failed) {
                    tracing::warn!(%error, "could not save the clock; retrying");
                }
                has_failed = saved.is_err();
                if is_synced && !has_failed {
                    synced_epoch = led_epoch;
                }
                written = saved.ok().map(|()| Written { clock, last_stamp, may_play_at });
                saves = saves.wrapping_add(1);
            }
            poll::pause(SAVE_EVERY).await;
        }
    }

    async fn save_in_background(&self, is_synced: bool) -> std::io::Result<()> {
        let saver = self.clone();
        let save = move || if is_synced { saver.save_synced() } else { saver.save() };
        self.world.try_blocking(save).await
    }

    fn save(&self) -> std::io::Result<()> {
        self.files.write(self.world.disk.as_ref(), &self.now())
    }

    /// Saves the clock now, so that it survives a power cut.
    pub fn save_synced(&self) -> std::io::Result<()> {
        self.files.write_synced(self.world.disk.as_ref(), &self.now())
    }

    fn now(&self) -> Contents {
        let now = Awake::look(self.world.clock.as_ref());
        Contents { clock: self.clock.to_save(&self.boot_id, now), last_led: self.clock.last_led() }
    }
}
