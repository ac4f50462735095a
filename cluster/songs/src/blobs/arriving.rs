//! Files that are read while they are written.

use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use jam_world::File;

/// How much of a file has been written, for readers that wait for more.
#[derive(Debug, Default)]
pub(super) struct Arrival {
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    bytes: u64,
    /// No more bytes will be written.
    is_over: bool,
}

/// The writer's side of an [`Arrival`]. Dropping it signals that no more bytes will come.
#[derive(Debug)]
pub(super) struct ArrivalSender(Arc<Arrival>);

/// Returns the writer's and the readers' side for a file that is about to be written.
pub(super) fn arrival() -> (ArrivalSender, Arc<Arrival>) {
    let arrival = Arc::new(Arrival::default());
    (ArrivalSender(arrival.clone()), arrival)
}

impl ArrivalSender {
    /// Announces that the file now has this many bytes.
    pub(super) fn advance_to(&self, bytes: u64) {
        let mut state = self.0.lock();
        if !state.is_over {
            state.bytes = bytes;
        }
        self.0.changed.notify_all();
    }
}

impl Drop for ArrivalSender {
    fn drop(&mut self) {
        self.0.lock().is_over = true;
        self.0.changed.notify_all();
    }
}

impl Arrival {
    /// Makes all waiting and future reads fail.
    pub(super) fn cancel(&self) {
        *self.lock() = State { bytes: 0, is_over: true };
        self.changed.notify_all();
    }

    /// Blocks until the file has more than `offset` bytes, and returns how many it has. A result of
    /// `offset` or less means that no more will come.
    pub(super) fn wait_past(&self, offset: u64) -> u64 {
        let is_short = |state: &mut State| state.bytes <= offset && !state.is_over;
        let waited = self.changed.wait_while(self.lock(), is_short);
        waited.unwrap_or_else(PoisonError::into_inner).bytes
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Presents a growing file as if it were complete. A read blocks until its bytes are written.
#[derive(Debug)]
pub(super) struct Arriving {
    pub(super) file: Arc<dyn File>,
    pub(super) arrival: Arc<Arrival>,
    /// The length of the complete file.
    pub(super) bytes: u64,
}

impl File for Arriving {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        if offset >= self.bytes {
            return Ok(0);
        }

        let available = self.arrival.wait_past(offset).saturating_sub(offset);
        if available == 0 {
            return Err(io::Error::other("the rest of the file did not come"));
        }

        let count = buffer.len().min(usize::try_from(available).unwrap_or(usize::MAX));
        self.file.read_at(&mut buffer[..count], offset)
    }

    fn write_at(&self, _bytes: &[u8], _offset: u64) -> io::Result<()> {
        Err(io::ErrorKind::PermissionDenied.into())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.bytes)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.file.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use jam_world::{Open, World};

    use super::*;

    #[test]
    fn a_reader_waits_for_bytes_that_are_not_written_yet() {
        let folder = tempfile::tempdir().expect("a folder");
        let disk = World::real().disk;
        let file = disk.open(&folder.path().join("song"), Open::Make).expect("is made");
        let (sender, arrival) = arrival();
        let arriving = Arriving { file: file.clone(), arrival: arrival.clone(), bytes: 10 };

        let read = thread::spawn(move || {
            let mut bytes = [0; 8];
            arriving.read_exact_at(&mut bytes, 0).expect("these come");
            assert_eq!(arriving.read_at(&mut [0; 1], 10).expect("the end is known"), 0);
            assert!(arriving.read_at(&mut [0; 2], 8).is_err(), "these do not");
            bytes
        });

        for (at, part) in [(0, b"all "), (4, b"that")] {
            file.write_at(part, at).expect("writes");
            sender.advance_to(at + 4);
        }
        drop(sender);

        assert_eq!(&read.join().expect("it read"), b"all that");
        assert_eq!((arrival.wait_past(7), arrival.wait_past(8)), (8, 8));
    }

    #[test]
    fn a_cancelled_reader_gets_no_more_bytes() {
        let (sender, arrival) = arrival();
        sender.advance_to(4);
        assert_eq!(arrival.wait_past(0), 4);

        arrival.cancel();
        sender.advance_to(8);
        assert_eq!(arrival.wait_past(0), 0);
    }
}
