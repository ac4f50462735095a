//! What the log, the snapshots and the state machine share of an open store.

use std::io;
use std::sync::{Arc, Mutex};

use jam_world::{Database, World};
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::{oneshot, watch};

use super::checkpoint::Job;
use super::figures::StoreFigures;
use super::memory::Memory;
use super::read::walk;
use super::reopen::Files;
use super::types::{Entry, LogId};
use super::writer::Op;

/// The way to the workers, the database and what is in memory.
pub struct Shared {
    /// The machine.
    pub world: World,
    /// The database, and whether the store works.
    pub files: Arc<Files>,
    /// To the writer.
    pub queue: UnboundedSender<Op>,
    /// How far the log is committed, for the writer.
    pub committed: watch::Sender<Option<LogId>>,
    /// The log as known without the disk.
    pub memory: Mutex<Memory>,
    /// What is counted.
    pub figures: StoreFigures,
}

impl Shared {
    /// Queues an operation. It waits there while the store has stalled.
    pub fn send(&self, op: Op) -> io::Result<()> {
        if let Some(failure) = &self.files.fault.health().failure {
            return Err(io::Error::other(failure.clone()));
        }
        self.queue.send(op).map_err(|_| stopped())
    }

    /// Queues an operation and waits until it is durable.
    pub async fn durable(
        &self,
        op: impl FnOnce(oneshot::Sender<io::Result<()>>) -> Op,
    ) -> io::Result<()> {
        let (done, durable) = oneshot::channel();
        self.send(op(done))?;
        durable.await.map_err(|_| stopped())?
    }

    /// Sets and removes keys that are not the log's, and waits until that is durable.
    pub async fn put(&self, pairs: Vec<(Vec<u8>, Option<Vec<u8>>)>) -> io::Result<()> {
        self.files.fault.check()?;
        let (done, durable) = oneshot::channel();
        self.files.send(Job::Put { pairs, done })?;
        durable.await.map_err(|_| stopped())?
    }

    /// Runs `look` on the database.
    pub fn with_db<T>(&self, look: impl FnOnce(&dyn Database) -> io::Result<T>) -> io::Result<T> {
        look(self.files.open.load_full().ok_or_else(stopped)?.db.as_ref())
    }

    /// Reads entries from sled until `budget` bytes are read; says whether that cut it short. Blocks.
    pub fn read_entries(
        &self,
        first: u64,
        last: u64,
        budget: usize,
    ) -> io::Result<(Vec<Entry>, bool)> {
        self.with_db(|db| {
            let mut entries = Vec::new();
            let mut bytes = 0;
            for entry in walk(db, first, last) {
                let (entry, size) = entry?;
                entries.push(entry);
                bytes += size;
                if bytes >= budget {
                    return Ok((entries, true));
                }
            }
            Ok((entries, false))
        })
    }
}

/// The error of whoever comes late.
pub fn stopped() -> io::Error {
    io::Error::other("the Raft store is closed")
}
