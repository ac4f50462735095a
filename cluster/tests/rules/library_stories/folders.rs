//! Keeps real folders equal to the world.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::discs::{Recording, sheet};
use super::world::{Disk, Location, MountPoint, SOURCES, World};
use crate::music::Music;

/// An empty folder that keeps a source online without any song.
const STRAY: &str = "Downloads";

pub struct Folders {
    music: Music,
    written: World,
    /// By the hash of each file that was ever written, which is also the id of its copy.
    recordings: BTreeMap<String, Recording>,
}

impl Folders {
    pub fn new() -> Self {
        let music = Music::new();
        for disk in [Disk::Internal, Disk::Usb, Disk::Attic] {
            fs::create_dir_all(music.beside(disk.mount_point()).join(STRAY)).expect("folders");
        }
        Self { music, written: World::default(), recordings: BTreeMap::new() }
    }

    pub fn flags(&self) -> [String; 2] {
        SOURCES.map(|name| format!("--music={}", self.music.beside(name).display()))
    }

    pub fn recording_of_copy(&self, track: &str) -> Option<Recording> {
        self.recordings.get(track).copied()
    }

    /// Puts a file that is not part of the world into the source `Music`.
    pub fn write_stray(&self, name: &str, bytes: &[u8]) {
        self.music.write(Path::new(STRAY).join(name), bytes);
    }

    /// No task of a node runs meanwhile, so a scan sees all of the changes or none. Without a time
    /// in `modified`, the files look an hour old.
    pub fn write(&mut self, world: &World, modified: Option<SystemTime>) {
        for disk in [Disk::Usb, Disk::Attic] {
            self.set_mount(disk, world.unmounted.get(&disk).copied());
        }

        let gone = self.written.files.keys().filter(|at| !world.files.contains_key(at));
        for path in BTreeSet::from_iter(gone.flat_map(|at| self.paths_with_sheet(at))) {
            fs::remove_file(path).expect("removed");
        }

        for (path, bytes) in self.changed_files(world) {
            self.music.write(&path, &bytes);
            if let Some(time) = modified {
                fs::File::open(path).and_then(|file| file.set_modified(time)).expect("a time");
            }
        }
        self.written = world.clone();
    }

    /// The bytes of each path that has to be written. A change of a track leaves its image alone.
    fn changed_files(&mut self, world: &World) -> BTreeMap<PathBuf, Vec<u8>> {
        let mut changed = BTreeMap::new();
        for (at, file) in &world.files {
            let written = self.written.files.get(at);
            if written == Some(file) {
                continue;
            }

            if at.track.is_none() || written.is_none() {
                let bytes = file.audio.file(&file.tags);
                self.recordings.insert(blake3::hash(&bytes).to_string(), file.audio.recording);
                changed.insert(self.path(at), bytes);
            }
            if at.track.is_some() {
                let tracks = world.files.iter().filter(|(it, _)| self.path(it) == self.path(at));
                let tracks = Vec::from_iter(tracks.map(|(_, track)| (track.audio, &track.tags)));
                changed.insert(self.path(at).with_extension("cue"), sheet(&tracks));
            }
        }
        changed
    }

    fn paths_with_sheet(&self, at: &Location) -> Vec<PathBuf> {
        let mut paths = vec![self.path(at)];
        paths.extend(at.track.map(|_| self.path(at).with_extension("cue")));
        paths
    }

    /// A disk's files keep their times while it is away.
    fn set_mount(&mut self, disk: Disk, wanted: Option<MountPoint>) {
        if self.written.unmounted.get(&disk).copied() == wanted {
            return;
        }

        let mount_point = self.music.beside(disk.mount_point());
        if self.written.unmounted.remove(&disk).is_some() {
            fs::remove_dir_all(&mount_point).expect("removed");
            fs::rename(self.away(disk), &mount_point).expect("renamed");
        }

        let Some(left) = wanted else { return };
        fs::rename(&mount_point, self.away(disk)).expect("renamed");
        fs::create_dir(&mount_point).expect("a folder");
        if left == MountPoint::WithStrayFolder {
            fs::create_dir(mount_point.join(STRAY)).expect("a folder");
        }
        self.written.unmounted.insert(disk, left);
    }

    fn away(&self, disk: Disk) -> PathBuf {
        self.music.beside(&format!("unmounted {disk:?}"))
    }

    fn path(&self, at: &Location) -> PathBuf {
        let disk = at.folder.disk;
        let is_away = self.written.unmounted.contains_key(&disk);
        let top = if is_away { self.away(disk) } else { self.music.beside(disk.mount_point()) };
        top.join(at.on_disk())
    }
}
