//! Files that are read while they are written.

use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use jam_world::File;

/// How far a file was written, for those who wait for more.
#[derive(Debug, Default)]
pub(super) struct Arrival {
    so_far: Mutex<SoFar>,
    more: Condvar,
}

#[derive(Debug, Default)]
struct SoFar {
    bytes: u64,
    /// There will be no more.
    is_over: bool,
}

/// Whoever writes the file has this. When it is dropped nothing more comes.
#[derive(Debug)]
pub(super) struct Reached(Arc<Arrival>);

/// For a file that is going to be written.
pub(super) fn arrival() -> (Reached, Arc<Arrival>) {
    let arrival = Arc::new(Arrival::default());
    (Reached(arrival.clone()), arrival)
}

impl Reached {
    /// So many bytes are there.
    pub(super) fn tell(&self, bytes: u64) {
        let mut so_far = self.0.lock();
        if !so_far.is_over {
            so_far.bytes = bytes;
        }
        self.0.more.notify_all();
    }
}

impl Drop for Reached {
    fn drop(&mut self) {
        self.0.lock().is_over = true;
        self.0.more.notify_all();
    }
}

impl Arrival {
    /// Nobody is to read on.
    pub(super) fn call_off(&self) {
        *self.lock() = SoFar { bytes: 0, is_over: true };
        self.more.notify_all();
    }

    /// Waits until there are more than so many bytes, and says how many; not more: there won't be.
    /// Blocks.
    pub(super) fn past(&self, offset: u64) -> u64 {
        let is_short = |so_far: &mut SoFar| so_far.bytes <= offset && !so_far.is_over;
        let waited = self.more.wait_while(self.lock(), is_short);
        waited.unwrap_or_else(PoisonError::into_inner).bytes
    }

    fn lock(&self) -> MutexGuard<'_, SoFar> {
        self.so_far.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A file as if it were whole. Whoever reads where nothing was written yet waits for it.
#[derive(Debug)]
pub(super) struct Arriving {
    pub(super) file: Arc<dyn File>,
    pub(super) arrival: Arc<Arrival>,
    /// Its length when all is there.
    pub(super) bytes: u64,
}

impl File for Arriving {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        if offset >= self.bytes {
            return Ok(0);
        }
        let there = self.arrival.past(offset).saturating_sub(offset);
        if there == 0 {
            return Err(io::Error::other("the rest of the file did not come"));
        }
        let fits = buffer.len().min(usize::try_from(there).unwrap_or(usize::MAX));
        self.file.read_at(&mut buffer[..fits], offset)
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
    fn a_reader_waits_for_what_is_not_written_yet() {
        let folder = tempfile::tempdir().expect("a folder");
        let disk = World::real().disk;
        let file = disk.open(&folder.path().join("song"), Open::Make).expect("is made");
        let (reached, arrival) = arrival();
        let coming = Arriving { file: file.clone(), arrival: arrival.clone(), bytes: 10 };
        let read = thread::spawn(move || {
            let mut bytes = [0; 8];
            coming.read_exact_at(&mut bytes, 0).expect("these come");
            assert_eq!(coming.read_at(&mut [0; 1], 10).expect("the end is known"), 0);
            assert!(coming.read_at(&mut [0; 2], 8).is_err(), "these do not");
            bytes
        });
        for (at, part) in [(0, b"all "), (4, b"that")] {
            file.write_at(part, at).expect("writes");
            reached.tell(at + 4);
        }
        drop(reached);
        assert_eq!(&read.join().expect("it read"), b"all that");
        assert_eq!((arrival.past(7), arrival.past(8)), (8, 8));
    }

    #[test]
    fn who_is_called_off_gets_no_more() {
        let (reached, arrival) = arrival();
        reached.tell(4);
        assert_eq!(arrival.past(0), 4);
        arrival.call_off();
        reached.tell(8);
        assert_eq!(arrival.past(0), 0);
    }
}
