//! Reading, writing and syncing files.

use std::ffi::OsString;
use std::fs::{self, DirEntry, File, Metadata};
use std::io::{self, ErrorKind};
use std::os::windows::ffi::OsStringExt;
use std::os::windows::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::os::windows::io::AsRawHandle;
use std::path::{Path, PathBuf};
use std::ptr::null_mut;

use windows_sys::Win32::Foundation::{
    ERROR_CRC, ERROR_DISK_FULL, ERROR_DISK_QUOTA_EXCEEDED, ERROR_HANDLE_DISK_FULL,
    ERROR_INVALID_FUNCTION, ERROR_IO_DEVICE, ERROR_NOT_SUPPORTED,
};
use windows_sys::Win32::Storage::FileSystem::{
    BY_HANDLE_FILE_INFORMATION, FILE_ADD_SUBDIRECTORY, FILE_FLAG_BACKUP_SEMANTICS,
    GetDiskFreeSpaceExW, GetFileInformationByHandle, GetFinalPathNameByHandleW, VOLUME_NAME_NT,
};

use super::paths::wide;
use super::{check, has_code};

/// 1970 as a `FILETIME`.
const UNIX_EPOCH_TICKS: u64 = 116_444_736_000_000_000;
/// The longest path, in UTF-16 units.
const PATH_UNITS_MAX: u32 = 32_768;

pub(crate) fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    file.seek_read(buffer, offset)
}

pub(crate) fn write_all_at(file: &File, mut bytes: &[u8], mut offset: u64) -> io::Result<()> {
    while !bytes.is_empty() {
        match file.seek_write(bytes, offset)? {
            0 => return Err(ErrorKind::WriteZero.into()),
            count => {
                bytes = &bytes[count..];
                offset += count as u64;
            }
        }
    }
    Ok(())
}

/// A flush needs write access, and a folder opens only with backup semantics.
pub(crate) fn open_to_sync(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    match options.write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path) {
        // In `C:\`, users may only add folders. That is append access, which also allows a flush.
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            options.access_mode(FILE_ADD_SUBDIRECTORY).open(path)
        }
        opened => opened,
    }
}

/// Makes the bytes of a file, or the names in a folder, durable.
pub fn sync_path(path: &Path) -> io::Result<()> {
    let unsupported = [ERROR_INVALID_FUNCTION, ERROR_NOT_SUPPORTED];
    match open_to_sync(path)?.sync_all() {
        // Some network shares can't flush a folder.
        Err(error) if has_code(&error, &unsupported) && path.is_dir() => Ok(()),
        synced => synced,
    }
}

pub(crate) fn is_named(file: &File, path: &Path) -> io::Result<bool> {
    Ok(identity(file)? == identity(&File::open(path)?)?)
}

pub(crate) fn folder_identity(folder: &Path) -> io::Result<u128> {
    let folder =
        File::options().read(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(folder)?;
    let [volume, index_high, index_low] = identity(&folder)?.map(u128::from);
    Ok(volume << 64 | index_high << 32 | index_low)
}

fn identity(file: &File) -> io::Result<[u32; 3]> {
    let mut info = BY_HANDLE_FILE_INFORMATION::default();
    // SAFETY: the handle is open, and `info` is valid for writing.
    check(unsafe { GetFileInformationByHandle(file.as_raw_handle(), &raw mut info) })?;
    Ok([info.dwVolumeSerialNumber, info.nFileIndexHigh, info.nFileIndexLow])
}

pub(crate) fn free_bytes(folder: &Path) -> io::Result<u64> {
    // The name of a share must end with a backslash.
    let folder = wide(folder.join(""))?;
    let mut free = 0;
    // SAFETY: the name ends with a NUL, `free` is valid for writing, and the totals are optional.
    check(unsafe { GetDiskFreeSpaceExW(folder.as_ptr(), &raw mut free, null_mut(), null_mut()) })?;
    Ok(free)
}

/// Whether the system reported a disk that is full or failing.
pub fn is_disk_fault(error: &io::Error) -> bool {
    has_code(error, &[ERROR_DISK_FULL, ERROR_HANDLE_DISK_FULL, ERROR_DISK_QUOTA_EXCEEDED])
        || has_code(error, &[ERROR_IO_DEVICE, ERROR_CRC])
}

/// The sizes and times in an NTFS listing may be outdated, so this asks the file itself.
pub(crate) fn entry_metadata(entry: &DirEntry) -> io::Result<Metadata> {
    fs::symlink_metadata(entry.path()).or_else(|_| entry.metadata())
}

/// The modification time, which Windows counts in ticks of 100 ns, and 0 for the change time, which
/// the standard library does not report.
pub(crate) fn file_times_ns(meta: &Metadata) -> (i64, i64) {
    (meta.last_write_time().wrapping_sub(UNIX_EPOCH_TICKS).wrapping_mul(100).cast_signed(), 0)
}

/// Checks where the open file is, so that no link, junction or device name leads out of `root`.
pub(crate) fn open_beneath(root: &Path, path: &Path) -> io::Result<File> {
    let folder = File::options().read(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(root)?;
    let file = File::open(root.join(path))?;
    let is_beneath = final_path(&file)?.starts_with(final_path(&folder)?);
    if is_beneath { Ok(file) } else { Err(ErrorKind::InvalidInput.into()) }
}

fn final_path(file: &File) -> io::Result<PathBuf> {
    let handle = file.as_raw_handle();
    let mut name = vec![0; PATH_UNITS_MAX as usize];
    // SAFETY: the handle is open, and `name` has the stated length.
    let length = unsafe {
        GetFinalPathNameByHandleW(handle, name.as_mut_ptr(), PATH_UNITS_MAX, VOLUME_NAME_NT)
    };

    check((1..PATH_UNITS_MAX).contains(&length).into())?;
    Ok(OsString::from_wide(&name[..length as usize]).into())
}
