//! These tests need root and loop devices, and report that they did not run where those are
//! missing.

use std::io::Write;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use super::super::process::Victim;
use super::super::tidy::tidy;
use super::super::undo::loop_devices;
use super::*;

const MIB: u64 = 1 << 20;
const TIMEOUT: Duration = crate::harness::cluster::TIMEOUT;

/// A new volume, or `None` if this machine can't create one.
fn volume() -> anyhow::Result<Option<(Volume, TempDir)>> {
    let dir = tempfile::tempdir()?;
    let journal = Journal::begin(&dir.path().join("active"))?;
    if !geteuid().is_root() || !Path::new("/dev/loop-control").exists() {
        jam_testkit::not_run("volumes", "root and loop devices");
        return Ok(None);
    }
    let volume = Volume::create(dir.path(), "n1", 64 * MIB, &journal)?;
    Ok(Some((volume, dir)))
}

#[test]
fn a_power_cut_loses_only_unsynced_writes() -> anyhow::Result<()> {
    let Some((volume, _dir)) = volume()? else { return Ok(()) };
    let synced = volume.path().join("synced");
    let unsynced = volume.path().join("unsynced");
    let mut file = File::create(&synced)?;
    file.write_all(b"durable")?;
    file.sync_all()?;
    file.write_all(b", and what came after")?;
    fs::write(&unsynced, "in memory only")?;

    volume.cut_power()?;
    let refused = file.sync_all().expect_err("there is no power");
    assert_eq!(refused.raw_os_error(), Some(libc::EIO));
    drop(file);

    volume.remount(TIMEOUT)?;
    assert_eq!(fs::read_to_string(&synced)?, "durable");
    assert!(!unsynced.exists());
    fs::write(&unsynced, "works again")?;
    volume.remove()
}

#[test]
fn a_disk_that_failed_works_again_afterwards() -> anyhow::Result<()> {
    let Some((volume, _dir)) = volume()? else { return Ok(()) };
    let path = volume.path().join("file");
    fs::write(&path, "before")?;
    File::open(&path)?.sync_all()?;

    volume.fail()?;
    assert!(fs::write(&path, "meanwhile").is_err());
    volume.remount(TIMEOUT)?;
    assert_eq!(fs::read_to_string(&path)?, "before");
    volume.remove()
}

#[test]
fn a_full_disk_refuses_writes_until_it_is_drained() -> anyhow::Result<()> {
    let Some((volume, _dir)) = volume()? else { return Ok(()) };
    let path = volume.path().join("file");
    for _ in 0..2 {
        volume.fill()?;
        let refused = fs::write(&path, vec![1; 8192]).expect_err("there is no room");
        assert_eq!(refused.kind(), std::io::ErrorKind::StorageFull);
        volume.drain()?;
        fs::write(&path, vec![1; 8192])?;
        fs::remove_file(&path)?;
    }
    volume.drain()?;
    volume.remove()
}

#[test]
fn a_process_that_blocks_a_remount_is_named() -> anyhow::Result<()> {
    let Some((volume, _dir)) = volume()? else { return Ok(()) };
    let holder = Command::new("sleep")
        .arg("600")
        .current_dir(volume.path())
        .stdin(Stdio::null())
        .spawn()
        .map(Victim)?;

    volume.cut_power()?;
    let refused = volume.remount(Duration::ZERO).expect_err("it is held");
    assert!(refused.to_string().contains(&format!("[{}]", holder.0.id())), "{refused:#}");

    drop(holder);
    volume.remount(TIMEOUT)?;
    volume.remove()
}

#[test]
fn a_write_limit_can_be_changed_and_lifted() -> anyhow::Result<()> {
    let Some((mut volume, _dir)) = volume()? else { return Ok(()) };
    let Some(file) = throttle::find() else {
        jam_testkit::not_run(
            "a slow disk",
            "a cgroup I/O controller (on v2: echo +io >/sys/fs/cgroup/cgroup.subtree_control)",
        );
        return Ok(());
    };

    volume.slow(50)?;
    volume.slow(20)?;
    let device = volume.device_number()?;
    assert_eq!(throttle::limit(&file, &device), Some(20));

    volume.full_speed()?;
    assert_eq!(throttle::limit(&file, &device), None);
    volume.remove()
}

#[test]
fn tidying_removes_the_volume_of_an_aborted_run() -> anyhow::Result<()> {
    let Some((mut volume, dir)) = volume()? else { return Ok(()) };
    let journal = volume.journal.path().to_owned();
    let mount = volume.mount.clone();
    let image = mount.with_extension("img");
    if throttle::find().is_some() {
        volume.slow(1000)?;
    }
    // As if the runner had been killed.
    std::mem::forget(volume);
    assert!(is_mounted(&mount)? && loop_devices(&image).len() == 1);

    let messages = tidy(&journal);
    assert!(messages.iter().any(|message| message.starts_with("unmounted")), "{messages:?}");
    assert!(!messages.iter().any(|message| message.starts_with("not undone")), "{messages:?}");
    assert!(!is_mounted(&mount)? && loop_devices(&image).is_empty());
    assert!(!mount.exists() && !image.exists());
    dir.close()?;
    Ok(())
}
