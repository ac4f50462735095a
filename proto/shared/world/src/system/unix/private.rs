//! Files that other users can't read.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::Path;

use rustix::fs::Mode;
use rustix::process::{geteuid, umask};

/// Opens a file with options that create it if it is missing. A new one is private.
pub fn open_private(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    options.mode(0o600).open(path)
}

/// Creates a file that must not exist yet, for writing.
pub fn create_with_mode(path: &Path, mode: u32) -> io::Result<File> {
    File::options().write(true).create_new(true).mode(mode).open(path)
}

/// Creates a folder and those above it, where they are missing. The new ones are private.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// For [`crate::Disk::make_folder`]. The umask applies.
pub(crate) fn create_folder(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)
}

/// Makes all that this process creates from now on private.
pub fn restrict_umask() {
    umask(Mode::RWXG | Mode::RWXO);
}

/// Makes an existing folder private.
pub fn restrict_folder(path: &Path) -> io::Result<()> {
    Ok(rustix::fs::chmod(path, Mode::RWXU)?)
}

/// The id of a file's owner, unless that is this process's user.
pub fn other_owner(path: &Path) -> io::Result<Option<u32>> {
    let owner = path.metadata()?.uid();
    Ok((owner != geteuid().as_raw()).then_some(owner))
}

/// Whether this process runs as root.
pub fn is_root() -> bool {
    geteuid().is_root()
}
