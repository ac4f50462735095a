//! The real disk, on which chosen operations fail. As in Linux, a failed sync drops the data that
//! it should have written.

use std::collections::BTreeMap;
use std::io;
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::SystemTime;

use jam_world::{Database, Disk, Entries, File, Meta, Open, World};
use rustix::io::Errno;

#[derive(Debug, Default)]
pub struct State {
    /// Reads, writes and syncs so far.
    pub count: u64,
    /// The numbers of the operations that fail.
    pub failing: Range<u64>,
    /// The names of the operations that have failed.
    pub failed: Vec<&'static str>,
    unsynced: BTreeMap<PathBuf, Vec<Range<u64>>>,
    /// Bytes that can be read, and that no sync will write.
    forgotten: BTreeMap<PathBuf, Vec<Range<u64>>>,
}

#[derive(Clone, Debug)]
pub struct Flaky {
    disk: Arc<dyn Disk>,
    state: Arc<Mutex<State>>,
}

impl Flaky {
    /// Returns a disk that works for now, and a world that uses it.
    pub fn new() -> (Self, World) {
        let real = World::real();
        let flaky = Self { disk: real.disk.clone(), state: Arc::default() };
        (flaky.clone(), World { disk: Arc::new(flaky), ..real })
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nobody panics with it")
    }

    /// Whether a power cut could lose bytes that a later sync seemed to cover.
    pub fn has_forgotten(&self) -> bool {
        self.state().forgotten.values().any(|ranges| !ranges.is_empty())
    }

    fn begin(&self, what: &'static str) -> io::Result<()> {
        let mut state = self.state();
        state.count += 1;
        if !state.failing.contains(&(state.count - 1)) {
            return Ok(());
        }
        state.failed.push(what);
        Err(Errno::IO.into())
    }
}

impl Disk for Flaky {
    fn open(&self, path: &Path, how: Open) -> io::Result<Arc<dyn File>> {
        let inner = self.disk.open(path, how)?;
        Ok(Arc::new(Watched { inner, path: path.to_owned(), flaky: self.clone() }))
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        self.begin("file read")?;
        self.disk.read(path)
    }

    fn look(&self, path: &Path) -> io::Result<Meta> {
        self.disk.look(path)
    }

    fn list(&self, folder: &Path) -> io::Result<Vec<(String, Meta)>> {
        self.disk.list(folder)
    }

    fn make_folder(&self, folder: &Path) -> io::Result<()> {
        self.disk.make_folder(folder)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.disk.remove(path)
    }

    fn touch(&self, path: &Path, now: SystemTime) -> io::Result<()> {
        self.disk.touch(path, now)
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        self.disk.sync_folder(folder)
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Send + Sync>>> {
        self.disk.lock(path)
    }

    fn free_bytes(&self, folder: &Path) -> io::Result<u64> {
        self.disk.free_bytes(folder)
    }

    fn database(&self, folder: &Path, cache_bytes: u64) -> io::Result<Arc<dyn Database>> {
        let inner = self.disk.database(folder, cache_bytes)?;
        Ok(Arc::new(Watched { inner, path: folder.to_owned(), flaky: self.clone() }))
    }

    fn rewrite_database(&self, folder: &Path) -> io::Result<()> {
        self.disk.rewrite_database(folder)
    }
}

/// A file or a database on the flaky disk.
#[derive(Debug)]
struct Watched<T> {
    inner: T,
    path: PathBuf,
    flaky: Flaky,
}

impl File for Watched<Arc<dyn File>> {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.flaky.begin("file read")?;
        self.inner.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let begun = self.flaky.begin("file write");
        let bytes = if begun.is_ok() { bytes } else { &bytes[..bytes.len() / 2] };
        let written = offset..offset + bytes.len() as u64;
        self.flaky.state().unsynced.entry(self.path.clone()).or_default().push(written);
        self.inner.write_at(bytes, offset).and(begun)
    }

    fn len(&self) -> io::Result<u64> {
        self.inner.len()
    }

    fn sync_data(&self) -> io::Result<()> {
        let vote = self.path.ends_with("vote");
        let begun = self.flaky.begin(if vote { "vote file sync" } else { "journal sync" });

        let mut state = self.flaky.state();
        let written = state.unsynced.remove(&self.path).unwrap_or_default();
        let forgotten = state.forgotten.entry(self.path.clone()).or_default();

        let covers =
            |new: &Range<u64>, old: &Range<u64>| new.start <= old.start && old.end <= new.end;
        match begun {
            Ok(()) => forgotten.retain(|old| !written.iter().any(|new| covers(new, old))),
            Err(_) => forgotten.extend(written),
        }
        begun
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }
}

impl Database for Watched<Arc<dyn Database>> {
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        self.flaky.begin("database read")?;
        self.inner.get(key)
    }
    fn range(&self, keys: RangeInclusive<Vec<u8>>) -> Entries<'_> {
        match self.flaky.begin("database scan") {
            Ok(()) => self.inner.range(keys),
            Err(error) => Box::new(std::iter::once(Err(error))),
        }
    }
    fn apply(&self, changes: Vec<(Vec<u8>, Option<Vec<u8>>)>) -> io::Result<()> {
        self.flaky.begin("database write")?;
        self.inner.apply(changes)
    }
    fn sync(&self) -> io::Result<()> {
        self.flaky.begin("database sync")?;
        self.inner.sync()
    }
    fn compact(&self) -> io::Result<()> {
        self.flaky.begin("database compaction")?;
        self.inner.compact()
    }
}
