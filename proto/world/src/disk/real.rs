//! The operating system's files, and sled.

use std::ffi::OsString;
use std::fs::{self, OpenOptions, TryLockError};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use super::{Database, Disk, File, Meta, Open, Stat, tree};
use crate::system;

/// This machine's file systems.
#[derive(Debug)]
pub(crate) struct FileSystem;

impl Disk for FileSystem {
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>> {
        let mut options = OpenOptions::new();
        options.read(true).write(how != Open::Read);
        match how {
            Open::Read | Open::Change => {}
            Open::Make => drop(options.create(true)),
            Open::Anew => drop(options.create(true).truncate(true)),
            Open::Secret => {
                return Ok(Arc::new(system::open_private(
                    options.create(true).truncate(true),
                    path,
                )?));
            }
        }
        Ok(Arc::new(options.open(path)?))
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        fs::read(path)
    }

    fn look(&self, path: &Path) -> io::Result<Meta> {
        meta(&fs::metadata(path)?)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<(String, Meta)>> {
        let mut found = Vec::new();
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            if let Ok(name) = entry.file_name().into_string() {
                match system::entry_metadata(&entry) {
                    Ok(known) => found.push((name, meta(&known)?)),
                    // Removed since.
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    Err(error) => return Err(error),
                }
            }
        }
        found.sort_by(|one, other| one.0.cmp(&other.0));
        Ok(found)
    }

    fn entries(&self, folder: &Path) -> io::Result<Vec<(OsString, io::Result<Stat>)>> {
        tree::entries(folder)
    }

    fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        path.canonicalize()
    }

    fn open_within(&self, root: &Path, path: &Path) -> io::Result<(Arc<dyn File>, Stat)> {
        let (file, stat) = tree::open_within(root, path)?;
        Ok((Arc::new(file), stat))
    }

    fn is_native(&self) -> bool {
        true
    }

    fn make_folder(&self, folder: &Path) -> io::Result<()> {
        system::create_folder(folder)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn touch(&self, path: &Path, now: SystemTime) -> io::Result<()> {
        OpenOptions::new().append(true).open(path)?.set_modified(now)
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        // A relative path of one name is in the working folder.
        let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
        system::sync_path(folder)
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Send + Sync>>> {
        let file = OpenOptions::new().write(true).create(true).truncate(false).open(path)?;
        match system::try_lock(&file) {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Ok(None),
            Err(TryLockError::Error(error)) => return Err(error),
        }
        // Between our opening and our locking it, whoever had it may have given it another name:
        // then the name is not locked.
        match system::is_named(&file, path) {
            Ok(true) => Ok(Some(Box::new(file))),
            Ok(false) => Ok(None),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn free_bytes(&self, folder: &Path) -> io::Result<u64> {
        system::free_bytes(folder)
    }

    fn rewrite_database(&self, folder: &Path) -> io::Result<()> {
        let db = folder.join("db");
        if !db.try_exists()? {
            return Ok(());
        }
        // sled holds this lock until its last thread has written.
        let _lock = self.lock(&db)?.ok_or(io::ErrorKind::ResourceBusy)?;
        super::rewrite_files(self, folder)
    }

    #[cfg(feature = "sled")]
    fn database(&self, folder: &Path, cache_bytes: u64) -> io::Result<Arc<dyn Database>> {
        Ok(Arc::new(super::sled::Sled::open(folder, cache_bytes)?))
    }

    #[cfg(not(feature = "sled"))]
    fn database(&self, _: &Path, _: u64) -> io::Result<Arc<dyn Database>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl File for fs::File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        system::read_at(self, buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        system::write_all_at(self, bytes, offset)
    }

    /// In small pieces. Linux caches a large write as large folios, and each later write and sync
    /// walks all blocks of its folio.
    fn write_zeros(&self, range: Range<u64>) -> io::Result<()> {
        const PIECE: &[u8] = &[0; 16 << 10];
        range.clone().step_by(PIECE.len()).try_for_each(|at| {
            system::write_all_at(
                self,
                &PIECE[..(range.end - at).min(PIECE.len() as u64) as usize],
                at,
            )
        })
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn sync_data(&self) -> io::Result<()> {
        fs::File::sync_data(self)
    }

    fn sync_all(&self) -> io::Result<()> {
        fs::File::sync_all(self)
    }
}

fn meta(known: &fs::Metadata) -> io::Result<Meta> {
    Ok(Meta { len: known.len(), modified: known.modified()?, is_folder: known.is_dir() })
}
