//! Restores a host's latest backup on a spare computer, and plays every playlist there.
//!
//! The spare has a network of its own, so it can get no song from another machine, and causes no
//! warning of a split.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};

use super::lan::Namespace;
use super::laptop::{Laptop, eventually, field};
use super::party::{Party, Playlists, Song, songs};

/// The folder in which `jam host` writes its backups, relative to the home folder.
pub(super) const BACKUPS: &str = ".local/share/jam/host/backups";

/// The modification time of each backup file.
type BackupFiles = BTreeMap<PathBuf, SystemTime>;

/// Checks each new backup of one host by restoring it.
#[derive(Default)]
pub(super) struct RestoreCheck {
    last_restored: BackupFiles,
}

impl RestoreCheck {
    /// Does nothing if the host has written no backup since the last time. `dir` is kept after a
    /// failure.
    pub fn run(&mut self, host: &Laptop, party: &Party, music: &[&str], dir: &Path) -> Result<()> {
        // A new computer writes its first backup a few seconds after the start.
        let files = eventually(|| backup_files(host))?;
        if files == self.last_restored {
            return Ok(());
        }
        self.last_restored = files;

        fs::create_dir(dir)?;
        restore_and_play(host, party, music, dir)
            .with_context(|| format!("in a restore of {}'s latest backup", host.name))?;
        Ok(fs::remove_dir_all(dir)?)
    }
}

fn backup_files(host: &Laptop) -> Result<BackupFiles> {
    let mut files = BackupFiles::new();
    for entry in fs::read_dir(host.home.join(BACKUPS)).context("no backup was written")? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "jam") {
            let modified = path.metadata()?.modified()?;
            files.insert(path, modified);
        }
    }

    ensure!(!files.is_empty(), "no backup was written");
    Ok(files)
}

/// Restores the host's backups on a spare laptop. Each restored playlist must be an earlier state
/// of the real one and must play, and nothing from before the last quit may be missing.
fn restore_and_play(host: &Laptop, party: &Party, music: &[&str], dir: &Path) -> Result<()> {
    let switch = Namespace::switch()?;
    let mut spare = Laptop::new(host.name, dir, &switch)?;
    spare.network.set_address(0, 1)?;
    spare.days_ahead = host.days_ahead;
    spare.secs_ahead = host.secs_ahead;

    let paths = [&[BACKUPS], music].concat().into_iter().map(|path| host.home.join(path));
    spare.start_with(|jam| jam.args(["--output=virtual", "--restore"]).args(paths))?;
    spare.wait_for_link()?;

    let mut restored = Playlists::new();
    for Song { id, title: name } in songs(&spare, &["playlist", "list"])? {
        let entries = songs(&spare, &["playlist", "show", &id])?;
        let is_genuine =
            party.playlists.get(&name).is_some_and(|current| current.starts_with(&entries));
        ensure!(is_genuine, "the playlist {name} never was {entries:?}");
        // The backup may have caught a new playlist before its first song.
        if let Some(first) = entries.first() {
            play(&spare, &id, &first.title, entries.len())
                .with_context(|| format!("the playlist {name} does not play"))?;
        }
        restored.insert(name, entries);
    }

    for (name, saved) in &party.backed_up {
        let found = restored.get(name);
        let is_whole = found.is_some_and(|entries| entries.starts_with(saved));
        ensure!(is_whole, "the playlist {name} is {found:?}, but had {saved:?} at the last quit");
    }
    Ok(())
}

/// Downloads a playlist and plays its first song. The download proves that the audio of all songs
/// is there, and is faster than playing them.
fn play(spare: &Laptop, playlist: &str, first_title: &str, count: usize) -> Result<()> {
    // The folders are offline until they have been scanned.
    eventually(|| {
        let lines = spare.jam(&["download", playlist])?;
        let total = lines.last().context("the download printed nothing")?;
        ensure!(total["downloaded"] == count, "{total}: {:?}", field(&lines, "error"));
        Ok(())
    })?;

    spare.jam(&["play", playlist])?;
    spare.wait_to_hear(first_title)
}
