//! Reads the files in a user's state folder, and tells a missing file from an unreadable one.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

/// Reads a file, or returns `None` if there is none.
pub fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if is_absent(path, &error) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Whether an error means that nothing is stored at `path`. That includes a folder that this user
/// may not enter, as when a service runs with somebody else's `HOME`.
pub(crate) fn is_absent(path: &Path, error: &io::Error) -> bool {
    match error.kind() {
        ErrorKind::NotFound | ErrorKind::NotADirectory => true,
        ErrorKind::PermissionDenied => !path.exists(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_is_not_there_is_absent() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("file");
        assert_eq!(read(&file).expect("absent"), None);

        fs::write(&file, b"a").expect("written");
        assert_eq!(read(&file).expect("read"), Some(b"a".to_vec()));
        assert_eq!(read(&file.join("below")).expect("absent"), None);
        assert!(read(folder.path()).is_err());
        assert!(!is_absent(&file, &ErrorKind::PermissionDenied.into()));
    }
}
