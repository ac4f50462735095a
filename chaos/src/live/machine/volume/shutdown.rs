//! Shuts a mounted ext4 down.
#![expect(unsafe_code, reason = "no library has this ioctl")]

use std::fs::File;
use std::io;

use rustix::ioctl::{Opcode, Setter, ioctl, opcode};

/// EXT4_IOC_SHUTDOWN of the kernel's `fs/ext4/ext4.h`: `_IOR('X', 125, __u32)`.
const SHUTDOWN: Opcode = opcode::read::<u32>(b'X', 125);

/// What happens to writes that were not synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub(super) enum How {
    /// ext4 flushes its journal first: EXT4_GOING_FLAGS_LOGFLUSH.
    KeepLog = 1,
    /// They are lost, as in a power cut: EXT4_GOING_FLAGS_NOLOGFLUSH.
    LoseUnsynced = 2,
}

/// Shuts down the file system that contains an open file or folder. Needs root.
pub(super) fn shut_down(file: &File, how: How) -> io::Result<()> {
    // SAFETY: the kernel reads one u32, which is `how`, through the pointer and writes nothing. A
    // file system other than ext4 either has the same call (XFS, F2FS) or refuses it.
    unsafe { ioctl(file, Setter::<SHUTDOWN, u32>::new(how as u32)) }.map_err(io::Error::from)
}
