//! Files that must not change while they are sent: what is hashed first and read again later must be the same.

use std::path::Path;
use std::time::SystemTime;

use jam_proto::error_code::ErrorCode;

use crate::error::Failure;
use crate::print::text;

/// What a file was like before it was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Steady {
    size: u64,
    modified: Option<SystemTime>,
}

impl Steady {
    /// Looks at a file.
    pub fn of(path: &Path) -> Result<Self, Failure> {
        let unreadable = |error| Failure::local(format!("can't read {}", text::path(path)), error);
        let meta = std::fs::metadata(path).map_err(unreadable)?;
        Ok(Self { size: meta.len(), modified: meta.modified().ok() })
    }

    /// Its length in bytes.
    pub fn size(self) -> u64 {
        self.size
    }

    /// Refuses a file that is not as it was: somebody records it, downloads it or changes its tags.
    pub fn check(self, path: &Path) -> Result<(), Failure> {
        if Self::of(path)? == self { Ok(()) } else { Err(changed(path)) }
    }
}

/// It is another file by now.
pub fn changed(path: &Path) -> Failure {
    let message =
        format!("{} changed while it was read; add it once it is complete", text::path(path));
    Failure::refused(ErrorCode::Changed, message)
}

#[cfg(test)]
mod tests {
    use std::fs::{File, FileTimes};
    use std::io::Write;
    use std::time::Duration;

    use super::*;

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
