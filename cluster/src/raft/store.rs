//! The store of one Raft group: sled, the journal, the vote file, and the workers that write them.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use arc_swap::ArcSwapOption;
use jam_world::World;
use tokio::sync::mpsc::unbounded_channel;
use tokio::sync::{oneshot, watch};

use super::bounds::term_of;
use super::checkpoint::Checkpointer;
use super::fault::StoreFault;
use super::figures::StoreFigures;
use super::log::Log;
use super::memory::lock;
use super::recover::Opened;
use super::shared::{Shared, stopped};
use super::snapshots::Snapshots;
use super::status::LogExtent;
pub use super::store_error::StoreError;
use super::types::after;
use super::writer::{Op, Untold, Writer};

/// An open store.
#[derive(Clone)]
pub struct Store {
    shared: Arc<Shared>,
}

impl Store {
    /// Opens the store in `folder`, or makes one, with journal files of `journal_bytes`. Needs tokio's runtime.
    pub async fn open(
        world: &World,
        folder: &Path,
        place: u64,
        journal_bytes: usize,
    ) -> Result<Self, StoreError> {
        let (asked, path) = (world.clone(), folder.to_owned());
        let opened =
            world.blocking(move || Opened::open(&asked, &path, place, journal_bytes)).await;
        let io = |source| StoreError::Io { folder: folder.to_owned(), source };
        Self::start(world, opened.map_err(io)??).map_err(io)
    }

    fn start(world: &World, opened: Opened) -> io::Result<Self> {
        let Opened { db, vote_file, journal, memory, promise } = opened;
        let (queue, ops) = unbounded_channel();
        let (jobs, todo) = unbounded_channel();
        let fault = Arc::<StoreFault>::default();
        let written = Arc::new(AtomicU64::new(after(promise.last)));
        let shared = Shared {
            world: world.clone(),
            db: ArcSwapOption::from_pointee(db.clone()),
            queue,
            jobs: jobs.clone(),
            memory: Mutex::new(memory),
            written: written.clone(),
            figures: StoreFigures::default(),
            fault: fault.clone(),
        };
        let writer = Writer {
            world: world.clone(),
            journal,
            jobs,
            fault: fault.clone(),
            promise,
            checkpoint: None,
            untold: Untold::default(),
            syncs: shared.figures.syncs.clone(),
        };
        let checkpointer = Checkpointer { world: world.clone(), db, vote_file, fault, written };
        world.worker("raft-store", Box::pin(writer.run(ops)))?;
        world.worker("raft-checkpoint", Box::pin(checkpointer.run(todo)))?;
        Ok(Self { shared: Arc::new(shared) })
    }

    /// The term of the last vote that is durable; 0: none.
    pub fn term(&self) -> u64 {
        lock(&self.shared.memory).vote.map_or(0, |vote| vote.leader_id.term)
    }

    /// Whether it holds neither votes nor entries, and never did.
    pub fn is_pristine(&self) -> bool {
        let memory = lock(&self.shared.memory);
        memory.vote.is_none() && memory.last.is_none()
    }

    /// How far the log goes, and how much it holds.
    pub(crate) fn extent(&self) -> LogExtent {
        let memory = lock(&self.shared.memory);
        LogExtent {
            last_term: memory.last.map_or(0, term_of),
            last_index: memory.last.map_or(0, |last| last.index),
            entries: after(memory.last).saturating_sub(after(memory.purged)),
            snapshot_bytes: self.shared.figures.snapshot_bytes.load(Ordering::Relaxed),
        }
    }

    /// What it counts.
    pub(crate) fn figures(&self) -> &StoreFigures {
        &self.shared.figures
    }

    /// The log.
    pub fn log(&self) -> Log {
        Log::new(self.shared.clone())
    }

    /// The snapshots.
    pub fn snapshots(&self) -> Snapshots {
        Snapshots::new(self.shared.clone())
    }

    /// Set for ever by the first error. Nothing is acknowledged after it.
    pub fn fault(&self) -> watch::Receiver<Option<String>> {
        self.shared.fault.subscribe()
    }

    /// Writes what waits and lets go of the files.
    pub async fn close(&self) -> io::Result<()> {
        let (done, closed) = oneshot::channel();
        self.shared.send(Op::Close(done))?;
        self.shared.db.store(None);
        closed.await.map_err(|_| stopped())?
    }
}
