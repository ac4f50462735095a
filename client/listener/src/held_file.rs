//! Files by which running players know of each other. Each is locked until its process ends,
//! however that happens, and its name is all that it says.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use jam_world::system::{self, is_locked};

/// Begins the name of a file that is not locked yet.
const NEW: &str = "new-";

/// The file stays when this is dropped, until [`list`] finds it released.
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
        let new = folder.join(format!("{NEW}{name}"));
        let file = File::create(&new)?;
        system::lock(&file)?;
        fs::rename(new, folder.join(&name))?;
        Ok(Self { _lock: file, name })
    }
}

/// Removes the released files, so each is listed once. A folder that can't be read counts as empty.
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
