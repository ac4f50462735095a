//! Opens a store again that an error of its disk has stalled.
//!
//! After a failed `fsync` the kernel may call pages clean that never reached the disk. They can still be read, and the next `fsync`
//! succeeds without writing them. sled keeps its first error for ever. So nothing is simply tried again: sled is closed, every file is
//! written anew with what it reads as and is synced, and then the store is checked and recovered as at a start.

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
use crate::disk::wait::Pauses;

/// sled, and the way to the worker that writes it.
pub struct OpenDatabase {
    /// For readers.
    pub db: Arc<dyn Database>,
    /// To the checkpointer.
    pub jobs: UnboundedSender<Job>,
}

/// What stays of a store when its files are opened again.
pub struct Files {
    /// The machine.
    pub world: World,
    /// The store's folder.
    pub folder: PathBuf,
    /// The `--id` of this node.
    pub place: u64,
    /// How long the journal's files are made.
    pub journal_bytes: usize,
    /// Gone while the store has stalled, and once it is closed.
    pub open: ArcSwapOption<OpenDatabase>,
    /// sled knows every entry of the log below this index.
    pub written: Arc<AtomicU64>,
    /// Whether the store works.
    pub fault: Arc<StoreFault>,
}

impl Files {
    /// Starts a checkpointer, and lets readers at the database.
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

    /// Ends the checkpointer, and lets go of sled.
    pub async fn close(&self) {
        let Some(open) = self.open.swap(None) else { return };
        let (done, closed) = oneshot::channel();
        if open.jobs.send(Job::Close { done }).is_ok() {
            // An error means that the checkpointer has ended already.
            let _ = closed.await;
        }
        // sled may panic when it is closed on a disk that fails. It is closed then, too.
        drop(self.world.blocking(move || drop(open)).await);
    }

    /// Closes the files, and opens them again as soon as the disk works. They must hold what is `acknowledged`.
    pub async fn reopen(&self, acknowledged: &Promise) -> Result<(Journal, Promise), StoreError> {
        self.close().await;
        let mut pauses = Pauses::new(&self.world, &self.folder);
        loop {
            pauses.until_there_is_room().await;
            match self.open_again(acknowledged).await {
                Err(error @ StoreError::Io { .. }) => pauses.failed(&error),
                opened => return opened,
            }
        }
    }

    async fn open_again(&self, acknowledged: &Promise) -> Result<(Journal, Promise), StoreError> {
        let io = |source| StoreError::Io { folder: self.folder.clone(), source };
        rewrite(&self.world, &self.folder).await?;
        let world = self.world.clone();
        let folder = self.folder.clone();
        let place = self.place;
        let journal_bytes = self.journal_bytes;
        let open = move || Opened::open(&world, &folder, place, journal_bytes);
        let Opened { db, vote_file, journal, promise, .. } =
            self.world.blocking(open).await.map_err(io)??;
        if promise.vote < acknowledged.vote || promise.last < acknowledged.last {
            let found = describe(&promise);
            let promised = describe(acknowledged);
            return Err(StoreError::Behind { place, found, promised });
        }
        // The journal may have had a cut that the last checkpointer never came to.
        self.written.fetch_min(after(promise.last), Ordering::AcqRel);
        self.start(db, vote_file).map_err(io)?;
        Ok((journal, promise))
    }
}

/// Makes the disk hold what the files of a closed store read as.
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

/// The error of whoever finds no checkpointer.
pub fn ended() -> io::Error {
    io::Error::other("the checkpointer has ended")
}
