//! Advisory locks. Windows denies others access to a locked range, so these lock one byte far
//! beyond the end of the file.
//!
//! They still conflict with the locks of the standard library and of sled, which cover every
//! offset.

use std::fs::{File, TryLockError};
use std::io;
use std::os::windows::fs::OpenOptionsExt;
use std::os::windows::io::AsRawHandle;
use std::path::Path;

use windows_sys::Win32::Foundation::{ERROR_LOCK_VIOLATION, ERROR_SHARING_VIOLATION};
use windows_sys::Win32::Storage::FileSystem::{
    FILE_SHARE_DELETE, FILE_SHARE_READ, LOCKFILE_EXCLUSIVE_LOCK, LOCKFILE_FAIL_IMMEDIATELY,
    LockFileEx,
};
use windows_sys::Win32::System::IO::OVERLAPPED;

use super::{check, has_code};
use crate::system::FOLDER_LOCK;

/// Opens an existing file or folder in order to lock it. A file within a folder stands for it.
pub fn open_to_lock(path: &Path) -> io::Result<File> {
    match path.is_dir() {
        true => {
            File::options().write(true).create(true).truncate(false).open(path.join(FOLDER_LOCK))
        }
        false => File::open(path),
    }
}

/// Waits for an exclusive lock.
pub fn lock(file: &File) -> io::Result<()> {
    Ok(lock_byte(file, LOCKFILE_EXCLUSIVE_LOCK)?)
}

/// As [`lock`], without waiting.
pub fn try_lock(file: &File) -> Result<(), TryLockError> {
    lock_byte(file, LOCKFILE_EXCLUSIVE_LOCK | LOCKFILE_FAIL_IMMEDIATELY)
}

/// Whether somebody holds an exclusive lock on a file or folder.
pub fn is_locked(path: &Path) -> bool {
    let tried = open_to_lock(path).map(|file| lock_byte(&file, LOCKFILE_FAIL_IMMEDIATELY));
    matches!(tried, Ok(Err(TryLockError::WouldBlock)))
}

fn lock_byte(file: &File, flags: u32) -> Result<(), TryLockError> {
    let mut start = OVERLAPPED::default();
    start.Anonymous.Anonymous.OffsetHigh = 1 << 30;
    // SAFETY: the handle is open and synchronous, so `start` is not used after the call.
    match check(unsafe { LockFileEx(file.as_raw_handle(), flags, 0, 1, 0, &raw mut start) }) {
        Err(error) if has_code(&error, &[ERROR_LOCK_VIOLATION]) => Err(TryLockError::WouldBlock),
        locked => locked.map_err(TryLockError::Error),
    }
}

/// A child does not inherit locks. The handle's write access, which it does inherit, is the mark.
pub fn mark_log_in_use(_log: &File) -> io::Result<()> {
    Ok(())
}

/// Whether any process has the log open for writing.
pub fn is_log_in_use(path: &Path) -> bool {
    let opened =
        File::options().read(true).share_mode(FILE_SHARE_READ | FILE_SHARE_DELETE).open(path);
    opened.is_err_and(|error| has_code(&error, &[ERROR_SHARING_VIOLATION]))
}
