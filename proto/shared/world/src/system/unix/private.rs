//! Files that other users can't read.

use std::fs::{self, DirBuilder, File, Metadata, OpenOptions, Permissions};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::Path;

use rustix::fs::Mode;
use rustix::process::{geteuid, umask};

const GROUP_AND_OTHERS: u32 = 0o077;

/// Opens a file with options that create it if it is missing. A new one is private.
pub fn open_private(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    options.mode(0o600).open(path)
}

/// Creates a file that must not exist yet, for writing. The umask does not apply.
pub fn create_with_mode(path: &Path, mode: u32) -> io::Result<File> {
    let file = File::options().write(true).create_new(true).mode(mode).open(path)?;
    // A file system without modes refuses this, and has given the file the only mode that it has.
    let _ = file.set_permissions(Permissions::from_mode(mode));
    Ok(file)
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

/// Whether a file or a folder is this user's, and gives others any right. A link does not count.
pub fn is_exposed(path: &Path) -> bool {
    path.symlink_metadata().is_ok_and(|metadata| private_mode(&metadata).is_some())
}

/// Makes an [exposed](is_exposed) file or folder private, with all that it holds. It follows no
/// link.
pub fn restrict_tree(path: &Path) -> io::Result<()> {
    if !is_exposed(path) {
        return Ok(());
    }
    restrict_entry(path)?;

    // A file system without modes would be walked in vain, at every call.
    if is_exposed(path) { Ok(()) } else { restrict_contents(path) }
}

fn restrict_contents(path: &Path) -> io::Result<()> {
    if !path.symlink_metadata()?.is_dir() {
        return Ok(());
    }

    for entry in fs::read_dir(path)? {
        let path = entry?.path();
        match restrict_entry(&path).and_then(|()| restrict_contents(&path)) {
            // Another process has removed it meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            restricted => restricted?,
        }
    }
    Ok(())
}

fn restrict_entry(path: &Path) -> io::Result<()> {
    match private_mode(&path.symlink_metadata()?) {
        Some(mode) => fs::set_permissions(path, mode),
        None => Ok(()),
    }
}

/// Makes standard output private if it is an empty file, such as a shell has just created.
pub fn restrict_stdout() -> io::Result<()> {
    let file = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let metadata = file.metadata()?;
    match private_mode(&metadata) {
        Some(mode) if metadata.is_file() && metadata.len() == 0 => file.set_permissions(mode),
        _ => Ok(()),
    }
}

/// The mode that an [exposed](is_exposed) file or folder should have.
fn private_mode(metadata: &Metadata) -> Option<Permissions> {
    let is_own = metadata.uid() == geteuid().as_raw() && !metadata.is_symlink();
    let is_open = metadata.mode() & GROUP_AND_OTHERS != 0;
    (is_own && is_open).then(|| Permissions::from_mode(metadata.mode() & !GROUP_AND_OTHERS))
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
