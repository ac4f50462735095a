//! The progress of a song's preparation. Each stage reads the file, so progress is counted in bytes
//! read.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};

use jam_engine::task::lock;
use jam_world::File;

/// The percentage of one preparation. It never goes back.
#[derive(Debug, Default)]
pub struct Progress(AtomicU32);

/// A part of the work, with the percentages at which it begins and ends.
#[derive(Clone, Copy, Debug)]
pub struct Stage {
    from: u32,
    to: u32,
    /// How often it reads the file at most.
    passes: u64,
}

impl Stage {
    pub const HASH: Self = Self { from: 0, to: 30, passes: 1 };
    pub const COPY: Self = Self { from: 30, to: 50, passes: 1 };
    pub(crate) const ESTIMATE: Self = Self { from: 50, to: 65, passes: 2 };
    pub(crate) const DECODE: Self = Self { from: 65, to: 85, passes: 2 };
    /// The rest is for the copies on other nodes.
    pub(crate) const CUT: Self = Self { from: 85, to: 95, passes: 1 };
}

impl Progress {
    pub fn percent(&self) -> u32 {
        self.0.load(Ordering::Relaxed)
    }

    /// The percentage of the stages after the copy, which are all that a node does for an upload
    /// with a known hash.
    pub fn checked_percent(&self) -> u32 {
        self.percent().saturating_sub(Stage::COPY.to) * 100 / (100 - Stage::COPY.to)
    }

    /// Wraps a file so that reading it advances the progress through `stage`.
    pub fn watch(self: &Arc<Self>, stage: Stage, file: Arc<dyn File>) -> Arc<dyn File> {
        let progress = self.clone();
        Arc::new(Watched { file, progress, stage, total: OnceLock::new(), read: AtomicU64::new(0) })
    }
}

/// The preparations that run. One is listed for as long as somebody holds its [`Progress`].
#[derive(Debug)]
pub struct Preparations<K>(Mutex<BTreeMap<K, Weak<Progress>>>);

impl<K> Default for Preparations<K> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Ord> Preparations<K> {
    /// Joins the running preparation for this key, or begins one.
    pub fn begin(&self, key: K) -> Arc<Progress> {
        let progress = self.find(&key).unwrap_or_default();
        self.insert(key, &progress);
        progress
    }

    /// Lets later stages continue a preparation that has begun elsewhere.
    pub fn insert(&self, key: K, progress: &Arc<Progress>) {
        let mut running = lock(&self.0);
        running.retain(|_, progress| progress.strong_count() > 0);
        running.insert(key, Arc::downgrade(progress));
    }

    pub fn find(&self, key: &K) -> Option<Arc<Progress>> {
        lock(&self.0).get(key)?.upgrade()
    }
}

#[derive(Debug)]
struct Watched {
    file: Arc<dyn File>,
    progress: Arc<Progress>,
    stage: Stage,
    /// How many bytes the stage reads in total. The first read determines this, because it runs on
    /// a thread where a hung mount may block.
    total: OnceLock<u64>,
    read: AtomicU64,
}

impl File for Watched {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let count = self.file.read_at(buffer, offset)?;

        let read = self.read.fetch_add(count as u64, Ordering::Relaxed) + count as u64;
        // An unknown length only keeps the percentage from advancing.
        let total = *self.total.get_or_init(|| self.file.len().unwrap_or(0) * self.stage.passes);
        let done = u64::from(self.stage.to - self.stage.from) * read.min(total) / total.max(1);
        self.progress.0.fetch_max(self.stage.from + done as u32, Ordering::Relaxed);
        Ok(count)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.file.write_at(bytes, offset)
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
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
    use jam_world::{Open, World};

    use super::*;

    #[test]
    fn reads_advance_a_stage_up_to_its_end_and_never_back() -> io::Result<()> {
        let folder = tempfile::tempdir()?;
        let file = World::real().disk.open(&folder.path().join("song"), Open::Make)?;
        file.write_at(&[7; 100], 0)?;
        let running = Preparations::<u32>::default();
        let progress = running.begin(1);

        let copied = progress.watch(Stage::COPY, file.clone());
        for percent in [40, 50, 50] {
            copied.read_exact_at(&mut [0; 50], 0)?;
            assert_eq!(running.begin(1).percent(), percent);
        }

        progress.watch(Stage::HASH, file.clone()).read_exact_at(&mut [0; 50], 0)?;
        assert_eq!((progress.percent(), progress.checked_percent()), (50, 0));
        progress.watch(Stage::CUT, file).read_exact_at(&mut [0; 100], 0)?;
        assert_eq!((progress.percent(), progress.checked_percent()), (95, 90));

        drop((progress, copied));
        assert!(running.find(&1).is_none());
        Ok(())
    }
}
