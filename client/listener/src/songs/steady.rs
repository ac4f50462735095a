//! Detects files that change during their upload. The bytes that are hashed first must be those
//! that are sent later.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use jam_proto::error_code::ErrorCode;
use jam_world::system;

use crate::error::Failure;
use crate::print::text;

/// An older file is complete even if it is open, as in a program that goes on sharing a download.
const OPEN_MAX: Duration = Duration::from_secs(300);

/// A file's size and modification time before it was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steady {
    size: u64,
    modified: Option<SystemTime>,
}

impl Steady {
    /// Reads a file's metadata.
    pub(crate) fn of(path: &Path) -> Result<Self, Failure> {
        let unreadable = |error| Failure::local(format!("can't read {}", text::path(path)), error);
        let meta = std::fs::metadata(path).map_err(unreadable)?;
        Ok(Self { size: meta.len(), modified: meta.modified().ok() })
    }

    /// Its length in bytes.
    pub fn size(self) -> u64 {
        self.size
    }

    /// Fails if the file has changed, as when it is being recorded, downloaded or tagged.
    pub(crate) fn check(self, path: &Path) -> Result<(), Failure> {
        if Self::of(path)? == self { Ok(()) } else { Err(changed(path)) }
    }
}

/// Refuses a file that a program is writing, even if that has stalled. Only Linux shows such
/// programs.
pub fn expect_complete(path: &Path) -> Result<(), Failure> {
    // Reading the file gives better advice on what is missing.
    let Ok(steady) = Steady::of(path) else { return Ok(()) };
    let age = steady.modified.and_then(|time| time.elapsed().ok());
    if age.is_some_and(|age| age >= OPEN_MAX) {
        return Ok(());
    }

    // This lists the open files at or below a path, which for a file is only itself.
    let is_open = |real: PathBuf| !system::files_open_for_writing(&real).is_empty();
    if system::real_path(path).is_ok_and(is_open) {
        let message =
            format!("{} is still being written; add it once it is complete", text::path(path));
        return Err(Failure::refused(ErrorCode::Changed, message));
    }
    Ok(())
}

/// The failure for a file that has changed since it was first read.
pub(crate) fn changed(path: &Path) -> Failure {
    let message =
        format!("{} changed while it was read; add it once it is complete", text::path(path));
    Failure::refused(ErrorCode::Changed, message)
}

#[cfg(test)]
mod tests {
    use std::fs::{File, FileTimes};
    use std::io::Write;

    use super::*;

    #[cfg(target_os = "linux")]
    #[test]
    fn a_file_is_refused_while_its_writer_has_it_open() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("song.mp3");
        let file = File::create(&path).expect("is made");
        let refused = expect_complete(&path).expect_err("it is open");
        assert!(refused.to_string().contains("still being written"), "{refused}");

        file.set_modified(SystemTime::now() - OPEN_MAX).expect("it is ours");
        assert!(expect_complete(&path).is_ok(), "a finished download that is shared");
        file.set_modified(SystemTime::now()).expect("it is ours");
        drop(file);
        assert!(expect_complete(&path).is_ok());
    }

    #[test]
    fn a_file_that_grows_or_is_written_anew_is_refused() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("song.wav");
        let mut file = File::create(&path).expect("is made");
        file.write_all(b"half").expect("writes");
        let half = Steady::of(&path).expect("it is there");
        assert!(half.check(&path).is_ok());

        file.write_all(b" and half").expect("writes");
        let refused = half.check(&path).expect_err("it grew");
        assert_eq!(refused.code(), ErrorCode::Changed);
        assert!(refused.to_string().contains("changed while it was read"), "{refused}");

        let whole = Steady::of(&path).expect("it is there");
        let later = SystemTime::now() + Duration::from_secs(60);
        file.set_times(FileTimes::new().set_modified(later)).expect("it is ours");
        assert!(whole.check(&path).is_err(), "as long as before, and written since");
        std::fs::remove_file(&path).expect("removes");
        assert!(whole.check(&path).is_err());
    }
}
