//! Lock files through which running players find each other. Each file stays locked until its
//! process ends, however that happens. The files are empty: all information is in their names.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use jam_world::system::{self, is_locked};

/// The prefix of a file that is not locked yet.
const NEW: &str = "new-";

/// A locked file. Dropping it releases the lock, and the next [`list`] removes the file.
pub struct HeldFile {
    _lock: File,
    pub(crate) name: String,
}

/// The names of a folder's files.
#[derive(Default)]
pub(crate) struct Listed {
    pub held: Vec<String>,
    pub released: Vec<String>,
}

impl HeldFile {
    pub(crate) fn create(folder: &Path, name: String) -> io::Result<Self> {
        fs::create_dir_all(folder)?;

        // The file gets its name only once it is locked, or `list` could remove it as released.
        let new = folder.join(format!("{NEW}{name}"));
        let file = File::create(&new)?;
        system::lock(&file)?;
        fs::rename(new, folder.join(&name))?;
        Ok(Self { _lock: file, name })
    }
}

/// Lists the files of a folder. Released files are removed, so each of them is listed only once. A
/// folder that can't be read counts as empty.
pub(crate) fn list(folder: &Path) -> Listed {
    let mut listed = Listed::default();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = entry.path();
        if name.starts_with(NEW) {
            continue;
        }

        if is_locked(&path) {
            listed.held.push(name);
        } else if fs::remove_file(path).is_ok() {
            listed.released.push(name);
        }
    }
    listed
}
