//! Reading folders that other programs write: names in any encoding, symbolic links and special
//! files.

use std::ffi::OsString;
use std::path::{Component, Path};
use std::time::SystemTime;
use std::{fs, io};

use crate::system::{entry_metadata, file_times_ns, open_beneath};

/// The type of a folder entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// A regular file.
    File,
    /// A folder.
    Folder,
    /// A symbolic link.
    Link,
    /// A pipe, a socket or a device.
    Special,
}

/// The metadata that reveals a change to a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stat {
    /// Links are not followed.
    pub kind: FileKind,
    /// The length in bytes.
    pub len: u64,
    /// The mtime since 1970. It wraps, so compare it for equality only.
    pub modified_ns: i64,
    /// The ctime, which programs can't preserve; 0 on a disk without one.
    pub changed_ns: i64,
}

impl Stat {
    pub(super) fn plain(is_folder: bool, len: u64, modified: SystemTime) -> Self {
        let kind = if is_folder { FileKind::Folder } else { FileKind::File };
        let since = modified.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        Self { kind, len, modified_ns: since.as_nanos() as i64, changed_ns: 0 }
    }

    fn of(meta: fs::Metadata) -> Self {
        let kind = match meta.file_type() {
            kind if kind.is_file() => FileKind::File,
            kind if kind.is_dir() => FileKind::Folder,
            kind if kind.is_symlink() => FileKind::Link,
            _ => FileKind::Special,
        };
        let (modified_ns, changed_ns) = file_times_ns(&meta);
        Self { kind, len: meta.len(), modified_ns, changed_ns }
    }
}

pub(super) fn entries(folder: &Path) -> io::Result<Vec<(OsString, io::Result<Stat>)>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        found.push((entry.file_name(), entry_metadata(&entry).map(Stat::of)));
    }
    found.sort_by(|(one, _), (other, _)| one.cmp(other));
    Ok(found)
}

/// Opens a regular file at a relative `path`. It fails if the path leads out of `root`, also by a
/// link.
pub(super) fn open_within(root: &Path, path: &Path) -> io::Result<(fs::File, Stat)> {
    expect_relative(path)?;

    // `open_beneath` may refuse links. Resolve them, and try again if the target is still below the
    // root.
    let file = open_beneath(root, path).or_else(|_| {
        let real_root = root.canonicalize()?;
        let target = root.join(path).canonicalize()?;
        let relative = target.strip_prefix(&real_root).map_err(|_| leads_out())?;
        open_beneath(&real_root, relative)
    })?;

    let stat = Stat::of(file.metadata()?);
    if stat.kind != FileKind::File {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
    }
    Ok((file, stat))
}

pub(super) fn expect_relative(path: &Path) -> io::Result<()> {
    let is_plain = path.components().all(|part| matches!(part, Component::Normal(_)));
    if is_plain { Ok(()) } else { Err(leads_out()) }
}

fn leads_out() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, "its path leads out of the folder")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_regular_files_within_the_root_open() -> io::Result<()> {
        let outside = tempfile::tempdir()?;
        let root = outside.path().join("root");
        let secret = outside.path().join("secret");
        fs::create_dir_all(root.join("a"))?;
        fs::write(&secret, "no")?;
        fs::write(root.join("a/song"), "yes")?;
        for (link, target) in [("b", "a"), ("up", ".."), ("out", "../secret"), ("loop", "loop")] {
            symlink(target, root.join(link))?;
        }

        for path in ["a/song", "b/song"] {
            assert_eq!(open_within(&root, Path::new(path))?.1.len, 3, "{path}");
        }
        for path in ["../secret", "a/../../secret", "up/secret", "out", "loop", "a", ""] {
            assert!(open_within(&root, Path::new(path)).is_err(), "{path}");
        }
        assert!(open_within(&root, &secret).is_err());
        Ok(())
    }
}
