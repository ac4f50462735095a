//! Files, folders and one ordered database.

mod real;
#[cfg(feature = "sled")]
mod sled;
mod tree;

use std::ffi::OsString;
use std::fmt::Debug;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

pub(crate) use real::FileSystem;
pub use tree::{FileKind, Stat};

/// How a file is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Open {
    /// One that is there, to read it.
    Read,
    /// One that is there, to read and change it.
    Change,
    /// To read and change it; made, empty, if it is not there.
    Make,
    /// To write it anew: what it held is gone.
    Anew,
    /// As `Anew`, for a file that only its owner may read.
    Secret,
}

/// What is known of a file or folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Meta {
    /// The length in bytes.
    pub len: u64,
    /// The last change, by the time of day.
    pub modified: SystemTime,
    /// Whether it is a folder.
    pub is_folder: bool,
}

/// A disk. What it is told may be lost in a power cut, in whole or in part, until it was synced:
/// the bytes of a file by [`File::sync_data`] or [`File::sync_all`], its name by
/// [`Disk::sync_folder`]. All of it blocks.
pub trait Disk: Debug + Send + Sync {
    /// Opens a file.
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>>;
    /// All bytes of a file.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>>;
    /// A file or a folder; `NotFound` if there is neither.
    fn look(&self, path: &Path) -> io::Result<Meta>;
    /// What is in a folder, by name. Names that are not UTF-8 are none of ours and left out.
    fn list(&self, folder: &Path) -> io::Result<Vec<(String, Meta)>>;
    /// Makes a folder and those above it. It may be there.
    fn make_folder(&self, folder: &Path) -> io::Result<()>;
    /// Gives a file another name, in place of what had it.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Says that a file was changed just now, at `now` by the time of day.
    fn touch(&self, path: &Path, now: SystemTime) -> io::Result<()>;
    /// Makes the names in a folder durable.
    fn sync_folder(&self, folder: &Path) -> io::Result<()>;
    /// Keeps other processes from locking the file, which is made if it is not there, until what
    /// this returns is dropped. `None`: another one has it, or had it until just now. Whoever has
    /// it may rename or remove the file.
    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Send + Sync>>>;
    /// Bytes that are free where a folder is.
    fn free_bytes(&self, folder: &Path) -> io::Result<u64>;
    /// Opens the database in a folder, or makes it, durably. `InvalidData`: it is damaged.
    fn database(&self, folder: &Path, cache_bytes: u64) -> io::Result<Arc<dyn Database>>;
    /// As [`rewrite_files`], for the files of a database that is closed. A database that is no set
    /// of files needs nothing.
    fn rewrite_database(&self, _folder: &Path) -> io::Result<()> {
        Ok(())
    }
    /// What a worker waits before it writes. A real disk takes its time in the call; a simulated
    /// one can't.
    fn pace(&self) -> Option<Duration> {
        None
    }
    /// As [`Disk::list`], with names in any encoding. Links are not followed, and an entry that
    /// can't be read fails alone.
    fn entries(&self, folder: &Path) -> io::Result<Vec<(OsString, io::Result<Stat>)>> {
        let stat = |meta: Meta| Ok(Stat::plain(meta.is_folder, meta.len, meta.modified));
        Ok(self.list(folder)?.into_iter().map(|(name, meta)| (name.into(), stat(meta))).collect())
    }
    /// An existing path without its symbolic links.
    fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        self.look(path).map(|_| path.to_owned())
    }
    /// Opens a regular file below `root` for reading. `InvalidInput`: it is none, or the relative
    /// `path` leads out of `root`.
    fn open_within(&self, root: &Path, path: &Path) -> io::Result<(Arc<dyn File>, Stat)> {
        tree::expect_relative(path)?;
        let path = root.join(path);
        let meta = self.look(&path)?;
        Ok((self.open(&path, Open::Read)?, Stat::plain(meta.is_folder, meta.len, meta.modified)))
    }
    /// Whether paths are the operating system's, so that change notifications and other programs
    /// can use them.
    fn is_native(&self) -> bool {
        false
    }
}

/// An open file.
pub trait File: Debug + Send + Sync {
    /// Reads up to so many bytes; 0 at the end.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
    /// Writes all bytes.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Its length in bytes.
    fn len(&self) -> io::Result<u64>;
    /// Makes its bytes durable; its length only as far as they need it.
    fn sync_data(&self) -> io::Result<()>;
    /// Makes its bytes and its length durable.
    fn sync_all(&self) -> io::Result<()>;
    /// Reads as many bytes as the buffer holds.
    fn read_exact_at(&self, mut buffer: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !buffer.is_empty() {
            let count = self.read_at(buffer, offset)?;
            if count == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            buffer = &mut buffer[count..];
            offset += count as u64;
        }
        Ok(())
    }
    /// Writes zeros over a range that many small writes will fill.
    fn write_zeros(&self, range: Range<u64>) -> io::Result<()> {
        self.write_at(&vec![0; range.end.saturating_sub(range.start) as usize], range.start)
    }
    /// Whether it holds nothing.
    fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }
}

/// Keys and their values, in order.
pub type Entries<'a> = Box<dyn DoubleEndedIterator<Item = io::Result<(Vec<u8>, Vec<u8>)>> + 'a>;

/// An ordered map of bytes. What it is told may be lost in a power cut until it was synced: then
/// the last changes are lost, and none that came before one that is not.
pub trait Database: Debug + Send + Sync {
    /// The value of a key.
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>>;
    /// The keys of a range.
    fn range(&self, keys: RangeInclusive<Vec<u8>>) -> Entries<'_>;
    /// The first so many keys of a range.
    fn keys(&self, keys: RangeInclusive<Vec<u8>>, at_most: usize) -> io::Result<Vec<Vec<u8>>> {
        self.range(keys).take(at_most).map(|entry| Ok(entry?.0)).collect()
    }
    /// Sets keys to values, or removes them where there is none: all at once, also after a power
    /// cut.
    fn apply(&self, changes: Vec<(Vec<u8>, Option<Vec<u8>>)>) -> io::Result<()>;
    /// Makes durable all that it was told.
    fn sync(&self) -> io::Result<()>;
}

/// Whether there is a file or folder. A disk that can't say is an error, and no "no".
///
/// # Errors
/// Those of the disk.
pub fn exists(disk: &dyn Disk, path: &Path) -> io::Result<bool> {
    match disk.look(path) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Makes a folder whose name survives a power cut, with all folders above it. Also if it is there
/// already: whoever made it may have failed to make its name durable.
///
/// # Errors
/// If it can't be made, or its name can't be kept.
pub fn make_lasting_folder(disk: &dyn Disk, folder: &Path) -> io::Result<()> {
    disk.make_folder(folder)?;
    // On Windows, syncing a folder syncs those above it, and syncing the root would flush every
    // open file of the volume.
    let levels = if cfg!(windows) { 1 } else { usize::MAX };
    for above in folder.ancestors().skip(1).take(levels) {
        match disk.sync_folder(above) {
            // Folders that we may not open, or can't be synced as such, are none that we made.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::PermissionDenied | io::ErrorKind::InvalidInput
                ) => {}
            synced => synced?,
        }
    }
    Ok(())
}

/// Writes a file and makes its bytes durable. Its name is for [`Disk::sync_folder`].
///
/// # Errors
/// Those of the disk.
pub fn write_and_sync(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = disk.open(path, Open::Anew)?;
    file.write_at(bytes, 0)?;
    file.sync_all()
}

/// Writes each file of a folder over with what it reads as, durably. Nobody else may write them
/// meanwhile.
///
/// After a sync has failed, bytes can be read that the disk does not hold, and no later sync writes
/// them. After this the disk holds them.
///
/// # Errors
/// Those of the disk.
pub fn rewrite_files(disk: &dyn Disk, folder: &Path) -> io::Result<()> {
    let mut buffer = vec![0; 1 << 20];
    for (name, _) in disk.list(folder)?.iter().filter(|(_, meta)| !meta.is_folder) {
        let file = disk.open(&folder.join(name), Open::Change)?;
        let mut at = 0;
        while let count @ 1.. = file.read_at(&mut buffer, at)? {
            file.write_at(&buffer[..count], at)?;
            at += count as u64;
        }
        file.sync_all()?;
    }
    disk.sync_folder(folder)
}

/// Replaces a file that only its owner may read, in one piece and durably.
///
/// # Errors
/// Those of the disk.
pub fn replace_secret(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = path.with_extension("tmp");
    let file = disk.open(&temporary, Open::Secret)?;
    file.write_at(bytes, 0)?;
    file.sync_all()?;
    disk.rename(&temporary, path)?;
    path.parent().map_or(Ok(()), |folder| disk.sync_folder(folder))
}

/// A file as a stream of bytes that can be sought in.
#[derive(Debug)]
pub struct Cursor {
    file: Arc<dyn File>,
    at: u64,
}

impl Cursor {
    /// At the beginning.
    pub fn new(file: Arc<dyn File>) -> Self {
        Self { file, at: 0 }
    }

    /// The file's length in bytes, if the disk says.
    pub fn byte_len(&self) -> Option<u64> {
        self.file.len().ok()
    }
}

impl Read for Cursor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read_at(buffer, self.at)?;
        self.at += count as u64;
        Ok(count)
    }
}

impl Seek for Cursor {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let (base, by) = match to {
            SeekFrom::Start(at) => (at, 0),
            SeekFrom::Current(by) => (self.at, by),
            SeekFrom::End(by) => (self.file.len()?, by),
        };
        self.at = base.checked_add_signed(by).ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.at)
    }
}
