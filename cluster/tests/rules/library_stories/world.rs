//! The files that exist, with their true identity.

use std::collections::BTreeMap;
use std::fmt;

use super::discs::{Audio, Recording, Tags};

pub const SOURCES: [&str; 2] = ["Music", "Attic"];

/// How the source `Attic` is set up.
#[derive(Clone, Copy, Debug, Default)]
pub struct Setup {
    pub is_restricted: bool,
    /// A second node reads it.
    pub has_own_node: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Disk {
    /// The source `Music`. It is never away.
    Internal,
    /// Mounted at `Music/usb`.
    Usb,
    /// The source `Attic`.
    Attic,
}

/// What an unmounted disk leaves behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MountPoint {
    Empty,
    WithStrayFolder,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Folder {
    pub disk: Disk,
    pub name: String,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Location {
    pub folder: Folder,
    /// The file's name without its extension.
    pub stem: String,
    pub extension: &'static str,
    /// The test takes each track of a disc image for a file. They all have the image's path.
    pub track: Option<usize>,
}

/// A file keeps it through moves and retags. A copy or a transcode gets a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileId(pub u32);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    pub id: FileId,
    pub audio: Audio,
    pub tags: Tags,
}

pub type Files = BTreeMap<Location, File>;

#[derive(Clone, Default, PartialEq)]
pub struct World {
    /// Also those on disks that are away.
    pub files: Files,
    pub unmounted: BTreeMap<Disk, MountPoint>,
}

/// `None` if a recording has no file, or several.
pub fn only_file(files: &Files, recording: Recording) -> Option<(&Location, &File)> {
    let mut own = files.iter().filter(|(_, file)| file.audio.recording == recording);
    let first = own.next()?;
    own.next().is_none().then_some(first)
}

impl Setup {
    /// A second node costs processor time, so few stories have one.
    pub fn of(seed: u64) -> Self {
        Self { is_restricted: seed.is_multiple_of(3), has_own_node: seed.is_multiple_of(6) }
    }
}

impl World {
    /// The files that a node can read.
    pub fn present(&self) -> impl Iterator<Item = (&Location, &File)> {
        self.files.iter().filter(|(at, _)| !self.unmounted.contains_key(&at.folder.disk))
    }

    /// A source whose folder is empty is offline. Its files are then not known to be gone.
    pub fn is_attic_offline(&self) -> bool {
        self.unmounted.get(&Disk::Attic) == Some(&MountPoint::Empty)
    }
}

impl Disk {
    pub fn source(self) -> &'static str {
        SOURCES[usize::from(self == Self::Attic)]
    }

    pub fn mount_point(self) -> &'static str {
        match self {
            Self::Internal => "Music",
            Self::Usb => "Music/usb",
            Self::Attic => "Attic",
        }
    }
}

impl Location {
    pub fn on_disk(&self) -> String {
        format!("{}/{}.{}", self.folder.name, self.stem, self.extension)
    }
}

impl fmt::Display for Folder {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}/{}", self.disk.mount_point(), self.name)
    }
}

/// The name of its source, and its path there.
impl fmt::Display for Location {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}/{}", self.folder.disk.mount_point(), self.on_disk())
    }
}
