//! Why a backup can't be written or read.

use std::io;
use std::path::{Path, PathBuf};

/// What is wrong with the bytes of a backup.
#[derive(Debug, thiserror::Error)]
pub enum Flaw {
    /// They are of something else.
    #[error("it is not a Jam backup")]
    Foreign,
    /// They are of a later format or feature level.
    #[error("a newer build wrote it ({0}); install that build")]
    Newer(String),
    /// The file ends too early.
    #[error("it is cut off at byte {0}; use another backup")]
    Torn(u64),
    /// A frame is not as it was written.
    #[error("it is damaged in the frame at byte {0}; use another backup")]
    Damaged(u64),
    /// The frames are whole, and what they say can't be.
    #[error("it is invalid: {0}")]
    Senseless(String),
    /// The bytes of a song don't have its hash.
    #[error("the bytes of song {0} are damaged; make the backup again, or use another one")]
    WrongSong(String),
    /// The same in a store, where the next backup would not read the song again.
    #[error("its bytes are damaged; remove this object, and make the backup again")]
    WrongObject,
    /// It was written with all songs.
    #[error("it has lost {0} files of songs; make the backup again, or use another one")]
    LacksSongs(usize),
    /// The store holds none, or not this one.
    #[error("there is no backup; check the URL")]
    Absent,
    /// The store does not answer, or refuses.
    #[error("the store can't be used; check that it exists, its credentials and the network ({})", jam_store::told(.0))]
    Store(#[from] object_store::Error),
    /// They could not be read or written.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Why a backup can't be written or read, and which file it is about.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The file can't be used.
    #[error("{path}: {flaw}")]
    File {
        /// The file, or the URL of an object.
        path: PathBuf,
        /// What is wrong with it.
        flaw: Flaw,
    },
    /// A backup would overwrite something else.
    #[error("{0} exists and is not a Jam backup; give the backup another name")]
    InTheWay(PathBuf),
    /// Two writers would mix their bytes.
    #[error("another jam process is writing {0}; wait for it, or give this backup another name")]
    InUse(PathBuf),
    /// A restore would overwrite a node's data.
    #[error("{0} is not empty; move it away, or name a new folder with --data")]
    NotEmpty(PathBuf),
}

/// Gives an error the file that it is about.
pub(crate) trait At<T> {
    fn at(self, path: &Path) -> Result<T, BackupError>;
}

impl<T, E: Into<Flaw>> At<T> for Result<T, E> {
    fn at(self, path: &Path) -> Result<T, BackupError> {
        self.map_err(|flaw| BackupError::File { path: path.to_owned(), flaw: flaw.into() })
    }
}
