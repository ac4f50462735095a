//! The folder of one login's downloads. All methods block.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use jam_world::{World, replace_secret, system};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::sealed::{Key, Reader, Writer, stored_bytes};
use crate::error::{Failure, is_damage};

const KEY: &str = "key";
const SONGS: &str = "songs";
/// What songs leave free on the disk. Without any space, plays and renewed logins can't be saved.
const RESERVE_BYTES: u64 = 16 << 20;

#[derive(Clone)]
pub struct Store {
    folder: PathBuf,
    key: Key,
}

/// What is known of a song's file.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Info {
    pub etag: String,
    pub bytes: u64,
    /// `None` until the file is complete.
    pub sound: Option<Sound>,
}

/// What decoding a complete file has shown.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Sound {
    pub frames: u64,
    pub sample_rate: u32,
    pub gain_millibels: Option<i32>,
    /// The file's modification time when it was decoded. If that changes, the next download
    /// validates the file again.
    pub modified: Option<SystemTime>,
}

impl Store {
    /// Whether a folder holds downloads.
    pub fn exists(folder: &Path) -> bool {
        folder.join(KEY).exists()
    }

    pub fn open(folder: &Path) -> Result<Self, Failure> {
        let key = fs::read(folder.join(KEY)).and_then(|bytes| Key::new(&bytes));
        Ok(Self { folder: folder.to_owned(), key: key.map_err(|error| failure(folder, error))? })
    }

    /// Opens the folder, and gives it a key if it has none.
    pub fn create(folder: &Path) -> Result<Self, Failure> {
        let create = || -> io::Result<()> {
            system::create_private_folder(&folder.join(SONGS))?;
            let guard = system::open_to_lock(folder)?;
            system::lock(&guard)?;
            if !Self::exists(folder) {
                replace(&folder.join(KEY), &rand::random::<[u8; 32]>())?;
            }
            Ok(())
        };
        create().map_err(|error| failure(folder, error))?;
        Self::open(folder)
    }

    /// Deletes a folder, if there is one. The key goes first, so an interruption leaves nothing
    /// that plays.
    pub(crate) fn remove(folder: &Path) -> Result<(), Failure> {
        ignore_missing(fs::remove_file(folder.join(KEY)))
            .and_then(|()| ignore_missing(fs::remove_dir_all(folder)))
            .map_err(|error| Failure::local(format!("can't delete {}", folder.display()), error))
    }

    /// Gives another folder the complete songs and the named files, as hard links, so that they
    /// take no space twice. Later changes stay apart, because they replace a file by renaming.
    /// `prepare` runs before the folder counts as holding downloads.
    pub(super) fn link_into(
        &self,
        folder: &Path,
        files: &[&str],
        prepare: impl FnOnce(&Self) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let other = Self { folder: folder.to_owned(), key: self.key.clone() };
        let link = |name: &str| {
            let linked = fs::hard_link(self.folder.join(name), folder.join(name));
            ignore_missing(linked).map_err(|error| other.failure(error))
        };

        // An interrupted attempt may have left files.
        Self::remove(folder)?;
        system::create_private_folder(&folder.join(SONGS)).map_err(|error| other.failure(error))?;

        // An incomplete song is still written in place.
        for name in self.names().iter().filter(|name| self.is_current(name)) {
            link(&format!("{SONGS}/{name}.audio"))?;
            link(&format!("{SONGS}/{name}.info"))?;
        }
        for name in files {
            link(name)?;
        }

        prepare(&other)?;
        link(KEY)
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// A file that processes lock. It is not locked yet.
    pub fn lock_file(&self, name: &str) -> Result<File, Failure> {
        let path = self.folder.join(name).with_extension("lock");
        File::create(path).map_err(|error| self.failure(error))
    }

    pub fn failure(&self, error: io::Error) -> Failure {
        failure(&self.folder, error)
    }

    /// The bytes that all songs take on the disk.
    pub fn used_bytes(&self) -> u64 {
        self.names().iter().map(|name| self.size(name)).sum()
    }

    /// The bytes that one song takes on the disk.
    pub fn size(&self, name: &str) -> u64 {
        fs::metadata(self.audio(name)).map_or(0, |metadata| metadata.len())
    }

    /// Fails if a song's file can't grow to this size without filling the disk.
    pub(super) fn require_space(&self, name: &str, bytes: u64) -> Result<(), Failure> {
        // If the free space is unknown, a write reports the full disk.
        let free_bytes = World::real().disk.free_bytes(&self.folder).unwrap_or(u64::MAX);
        let needed_bytes = bytes.saturating_sub(self.size(name)) + RESERVE_BYTES;
        if needed_bytes <= free_bytes {
            return Ok(());
        }

        let why = "the next song does not fit on the disk; choose a lower --quality, or free space with `jam downloads remove`";
        Err(Failure::local(why.to_owned(), io::ErrorKind::StorageFull.into()))
    }

    /// Whether a song is complete, and its file has not been touched since.
    pub fn is_current(&self, name: &str) -> bool {
        self.sound(name).is_some_and(|sound| sound.modified == self.modified(name))
    }

    pub fn remove_song(&self, name: &str) -> Result<(), Failure> {
        for extension in ["info", "tmp", "audio"] {
            let removed = fs::remove_file(self.audio(name).with_extension(extension));
            ignore_missing(removed).map_err(|error| self.failure(error))?;
        }
        Ok(())
    }

    /// The names of all songs that have a file, complete or not. A folder that can't be read counts
    /// as empty.
    pub(super) fn names(&self) -> BTreeSet<String> {
        let entries = fs::read_dir(self.folder.join(SONGS)).into_iter().flatten().flatten();
        entries.filter_map(|entry| Some(entry.path().file_stem()?.to_str()?.to_owned())).collect()
    }

    /// Reads and decrypts a JSON file. A missing file reads as the default.
    pub(super) fn read<T: DeserializeOwned + Default>(&self, name: &str) -> Result<T, Failure> {
        let plain = match fs::read(self.folder.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(T::default()),
            sealed => sealed.and_then(|mut sealed| self.key.open(name, &mut sealed)),
        };
        let parse = |plain: Vec<u8>| serde_json::from_slice(&plain).map_err(io::Error::from);
        plain.and_then(parse).map_err(|error| self.failure(error))
    }

    /// Encrypts and writes a JSON file, atomically and durably.
    pub(super) fn write(&self, name: &str, value: &impl Serialize) -> Result<(), Failure> {
        serde_json::to_vec(value)
            .map_err(io::Error::from)
            .and_then(|plain| self.key.seal(name, &plain))
            .and_then(|sealed| replace(&self.folder.join(name), &sealed))
            .map_err(|error| self.failure(error))
    }

    /// A song whose info can't be read counts as not downloaded, so it is not played and is fetched
    /// again. Before deleting a song, ask [`Self::may_be_complete`].
    pub(super) fn info(&self, name: &str) -> Info {
        self.read(&format!("{SONGS}/{name}.info")).unwrap_or_default()
    }

    /// Whether a song was completed, or a read error hides whether it was.
    pub(super) fn may_be_complete(&self, name: &str) -> bool {
        match self.read::<Info>(&format!("{SONGS}/{name}.info")) {
            Ok(info) => info.sound.is_some(),
            Err(failure) => !is_damage(&failure),
        }
    }

    pub(super) fn set_info(&self, name: &str, info: &Info) -> Result<(), Failure> {
        self.write(&format!("{SONGS}/{name}.info"), info)
    }

    /// The decoded properties of a song, or `None` if it is not complete.
    pub(super) fn sound(&self, name: &str) -> Option<Sound> {
        let info = self.info(name);
        let sound = info.sound?;
        let is_complete = self.size(name) == stored_bytes(info.bytes);
        is_complete.then_some(sound)
    }

    pub(super) fn modified(&self, name: &str) -> Option<SystemTime> {
        fs::metadata(self.audio(name)).ok()?.modified().ok()
    }

    pub(super) fn reader(&self, name: &str, bytes: u64) -> io::Result<Reader> {
        Reader::open(&self.audio(name), self.key.clone(), name, bytes)
    }

    pub(super) fn writer(&self, name: &str, from: u64) -> io::Result<Writer> {
        Writer::open(&self.audio(name), self.key.clone(), name, from)
    }

    fn audio(&self, name: &str) -> PathBuf {
        self.folder.join(SONGS).join(name).with_extension("audio")
    }
}

fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_secret(World::real().disk.as_ref(), path, bytes)
}

fn ignore_missing(removed: io::Result<()>) -> io::Result<()> {
    match removed {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

fn failure(folder: &Path, error: io::Error) -> Failure {
    let is_damaged = error.kind() == io::ErrorKind::InvalidData;
    let advice = if is_damaged { "; delete that folder, then download again" } else { "" };
    Failure::local(format!("can't use the downloads in {}{advice}", folder.display()), error)
}
