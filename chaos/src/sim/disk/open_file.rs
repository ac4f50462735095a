//! A file that a simulated process has opened.

use std::io;

use jam_world::File;

use super::content::Content;
use super::faults::Event;
use super::handle::Handle;
use super::state::State;

/// An open file. Its operations fail once the incarnation that opened it has ended.
#[derive(Debug)]
pub(super) struct OpenFile {
    pub(super) handle: Handle,
    pub(super) inode: u64,
    pub(super) may_write: bool,
}

impl File for OpenFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let mut state = self.handle.state();
        state.begin_operation(self.handle.incarnation())?;

        let bytes = &state.content(self.inode)?.cached;
        let offset = to_usize(offset)?;
        let rest = bytes.get(offset..).unwrap_or_default();
        let count = rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&rest[..count]);
        Ok(count)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if !self.may_write {
            return Err(io::Error::from_raw_os_error(libc::EBADF));
        }

        let offset = to_usize(offset)?;
        let modified = self.handle.wall();
        let mut state = self.handle.state();
        state.change(self.handle.incarnation(), |state| {
            let free_bytes = state.free_bytes();
            let is_interrupted = state.is_powered_off;
            let content = state.content(self.inode)?;

            // On a full disk, as much is written as fits.
            let growth = (offset + bytes.len()).saturating_sub(content.cached.len()) as u64;
            let excess = usize::try_from(growth.saturating_sub(free_bytes)).unwrap_or(usize::MAX);
            let count = bytes.len().saturating_sub(excess);
            if count > 0 {
                content.write(offset, &bytes[..count], modified, is_interrupted);
                state.tally.count(Event::Write, 1);
            }

            if count < bytes.len() { Err(state.report_full()) } else { Ok(()) }
        })
    }

    fn len(&self) -> io::Result<u64> {
        let mut state = self.handle.state();
        state.begin_operation(self.handle.incarnation())?;
        Ok(state.content(self.inode)?.cached.len() as u64)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.sync(Content::sync_data)
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync(Content::sync_all)
    }
}

impl OpenFile {
    /// Simulates a sync, in which `make_durable` persists the content. An I/O error is also passed
    /// on to the content, as a failed sync.
    fn sync(&self, make_durable: impl FnOnce(&mut Content)) -> io::Result<()> {
        let mut state = self.handle.state();
        let result = state.sync(self.handle.incarnation(), |state| {
            state.tally.count(Event::Sync, 1);
            // An open file keeps its content until its process ends.
            if let Ok(content) = state.content(self.inode) {
                make_durable(content);
            }
        });

        let is_io_error = matches!(&result, Err(error) if error.raw_os_error() == Some(libc::EIO));
        if is_io_error {
            let State { files, draws, .. } = &mut *state;
            if let Some(content) = files.get_mut(&self.inode) {
                content.sync_failed(draws);
            }
        }
        result
    }
}

fn to_usize(offset: u64) -> io::Result<usize> {
    usize::try_from(offset).map_err(|_| io::ErrorKind::InvalidInput.into())
}
