//! Opens and checks the data folder, before any port is open.

use std::future::ready;

use anyhow::Context;
use jam_engine::disk::space::{DiskRoom, make_room_to_start};
use jam_engine::disk::wait::DiskWait;
use jam_engine::group::formation::{GroupConfig, Local};
use jam_engine::time::saver::ClockSaver;
use jam_songs::blobs::Store;
use jam_world::World;

/// Opens the folder and its saved clock, and checks that its songs can be listed. Waits for a disk
/// that is full or fails.
pub async fn open(world: &World, config: GroupConfig) -> anyhow::Result<(Local, ClockSaver)> {
    let wait = DiskWait::default();
    let data = config.data.as_path();

    let room =
        wait.retry_on_disk_fault(world, data, |_| ready(make_room_to_start(world, data))).await;
    room.with_context(|| format!("can't check the free space in {}", data.display()))?;

    let local = wait
        .retry_on_disk_fault(world, data, |_| ready(Local::open(world, config.clone())))
        .await?;

    // This is checked before Raft starts: a leader that waited for its songs would serve nobody,
    // and keep the others from leading.
    let open_songs = |_| ready(Store::open(world, data, DiskRoom::new(world, data)).map(drop));
    let songs = wait.retry_on_disk_fault(world, data, open_songs).await;
    songs.with_context(|| format!("can't open the songs in {}", data.display()))?;

    let clock =
        wait.retry_on_disk_fault(world, data, |_| ready(ClockSaver::open(world, data))).await;
    Ok((local, clock.context("can't read the saved clock")?))
}
