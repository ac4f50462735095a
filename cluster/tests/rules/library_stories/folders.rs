//! Keeps real folders equal to the world.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use super::discs::Recording;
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

    /// No task of the node runs meanwhile, so a scan sees all of the changes or none.
    pub fn write(&mut self, world: &World) {
        for disk in [Disk::Usb, Disk::Attic] {
            self.set_mount(disk, world.unmounted.get(&disk).copied());
        }

        for at in self.written.files.keys().filter(|at| !world.files.contains_key(at)) {
            fs::remove_file(self.path(at)).expect("removed");
        }
        for (at, file) in &world.files {
            if self.written.files.get(at) != Some(file) {
                let bytes = file.audio.file(&file.tags);
                self.music.write(self.path(at), &bytes);
                self.recordings.insert(blake3::hash(&bytes).to_string(), file.audio.recording);
            }
        }
        self.written = world.clone();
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
