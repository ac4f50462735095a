//! For systems that watch whole trees instead of single folders.

use std::ffi::OsStr;
use std::io;
use std::path::Path;

/// The counterpart of Linux's type. It can't be constructed on this system.
#[derive(Debug)]
pub struct FolderWatches(std::convert::Infallible);

impl FolderWatches {
    /// Fails with `Unsupported`.
    pub fn new() -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// As on Linux.
    pub fn add(&self, _folder: &Path) -> io::Result<()> {
        match self.0 {}
    }

    /// As on Linux.
    pub fn watch(&self, _folder: &Path) -> io::Result<i32> {
        match self.0 {}
    }

    /// As on Linux.
    pub fn take_events(&self, _report: impl FnMut(i32, Option<&OsStr>, bool)) -> bool {
        match self.0 {}
    }
}
