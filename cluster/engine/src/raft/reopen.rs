//! Reopens a store that a disk error has stalled.
//!
//! After a failed `fsync` the kernel may mark pages as clean that never reached the disk. They can
//! still be read, and the next `fsync` succeeds without writing them. sled also keeps its first
//! error forever. So nothing is simply retried: sled is closed, every file is read, rewritten and
//! synced, and then the store is checked and recovered as at startup.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use arc_swap::ArcSwapOption;
use jam_world::{Database, Disk, World, exists};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use super::checkpoint::{Checkpointer, Job};
use super::fault::StoreFault;
use super::journal::Journal;
use super::recover::{Opened, SLED, describe};
use super::store_error::StoreError;
use super::types::after;
use super::vote_file::{Promise, VoteFile};
use crate::disk::wait::Backoff;

/// The open database, and the queue of the worker that writes it.
pub struct OpenDatabase {
    /// The database, for readers.
    pub db: Arc<dyn Database>,
    /// The checkpointer's queue.
    pub jobs: UnboundedSender<Job>,
}

/// The parts of a store that persist when its files are reopened.
pub struct Files {
    /// The environment that the node runs in.
    pub world: World,
    /// The store's folder.
    pub folder: PathBuf,
    /// The `--id` of this node.
    pub node_id: u64,
    /// The preallocated size of the journal's files.
    pub journal_bytes: usize,
    /// The open database. It is `None` while the store is stalled, and after it is closed.
    pub open: ArcSwapOption<OpenDatabase>,
    /// Every log entry below this index has been written to sled.
    pub written: Arc<AtomicU64>,
    /// Whether the store works.
    pub fault: Arc<StoreFault>,
}

impl Files {
    /// Starts a checkpointer, and makes the database available to readers.
    pub fn start(&self, db: Arc<dyn Database>, vote_file: VoteFile) -> io::Result<()> {
        let (jobs, todo) = unbounded_channel();
        let world = self.world.clone();
        let fault = self.fault.clone();
        let written = self.written.clone();
        let checkpointer = Checkpointer { world, db: db.clone(), vote_file, fault, written };
        self.world.worker("raft-checkpoint", Box::pin(checkpointer.run(todo)))?;
        self.open.store(Some(Arc::new(OpenDatabase { db, jobs })));
        Ok(())
    }

    /// Gives the checkpointer a job.
    pub fn send(&self, job: Job) -> io::Result<()> {
        let open = self.open.load();
        open.as_ref().and_then(|open| open.jobs.send(job).ok()).ok_or_else(ended)
    }

    /// Stops the checkpointer and closes sled.
    pub async fn close(&self) {
        let Some(open) = self.open.swap(None) else { return };
        let (done, closed) = oneshot::channel();
        if open.jobs.send(Job::Close { done }).is_ok() {
            // An error means that the checkpointer has ended already.
            let _ = closed.await;
        }
        // sled may panic when it is closed on a failing disk. It is closed in that case too.
        drop(self.world.blocking(move || drop(open)).await);
    }

    /// Closes the files, and reopens them as soon as the disk works. They must still hold
    /// everything in `acknowledged`.
    pub async fn reopen(&self, acknowledged: &Promise) -> Result<(Journal, Promise), StoreError> {
        self.close().await;
        let mut backoff = Backoff::new(&self.world, &self.folder);
        loop {
            backoff.wait_for_space().await;
            match self.open_again(acknowledged).await {
                Err(error @ StoreError::Io { .. }) => backoff.failed(&error),
                opened => return opened,
            }
        }
    }

    /// Rewrites the store's files, opens them and restarts the checkpointer. Fails if the store has
    /// lost a vote or an entry that this node has `acknowledged`.
    async fn open_again(&self, acknowledged: &Promise) -> Result<(Journal, Promise), StoreError> {
        let io = |source| StoreError::Io { folder: self.folder.clone(), source };
        rewrite(&self.world, &self.folder).await?;
        let world = self.world.clone();
        let folder = self.folder.clone();
        let node_id = self.node_id;
        let journal_bytes = self.journal_bytes;
        let open = move || Opened::open(&world, &folder, node_id, journal_bytes);
        let Opened { db, vote_file, journal, promise, .. } =
            self.world.blocking(open).await.map_err(io)??;
        if promise.vote < acknowledged.vote || promise.last < acknowledged.last {
            let found = describe(&promise);
            let promised = describe(acknowledged);
            return Err(StoreError::Behind { node_id, found, promised });
        }
        // The journal may have held a truncation that the previous checkpointer never processed.
        self.written.fetch_min(after(promise.last), Ordering::AcqRel);
        self.start(db, vote_file).map_err(io)?;
        Ok((journal, promise))
    }
}

/// Rewrites the files of a closed store, so that the disk really holds what reading them returns.
pub async fn rewrite(world: &World, folder: &Path) -> Result<(), StoreError> {
    let disk = world.disk.clone();
    let path = folder.to_owned();
    let rewritten = world.try_blocking(move || rewrite_all(disk.as_ref(), &path)).await;
    rewritten.map_err(|source| StoreError::Io { folder: folder.to_owned(), source })
}

fn rewrite_all(disk: &dyn Disk, folder: &Path) -> io::Result<()> {
    if !exists(disk, folder)? {
        return Ok(());
    }
    if exists(disk, &folder.join(SLED))? {
        disk.rewrite_database(&folder.join(SLED))?;
    }
    jam_world::rewrite_files(disk, folder)
}

/// Returns the error for a job whose checkpointer has ended.
pub fn ended() -> io::Error {
    io::Error::other("the checkpointer has ended")
}
