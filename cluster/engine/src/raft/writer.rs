//! The one worker that writes the log.
//!
//! It drains what waits into one record of the journal, makes that durable with one write and one
//! `fdatasync`, and only then completes the callbacks. sled hears of it from the checkpointer, which
//! nobody waits for.
//!
//! One worker, since a group commit is what makes many writers cheap.
//!
//! When the store has stalled, this worker opens it again. The callbacks wait meanwhile, so Raft sees a disk that is slow.

mod inbox;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use openraft::entry::RaftEntry;
use prometheus::Histogram;
use tokio::sync::oneshot;
use tokio::sync::oneshot::Receiver;
use tokio::time::{Instant, sleep};

pub use self::inbox::{Inbox, Op};
use super::checkpoint::{Change, Job, pace};
use super::fault::Done;
use super::journal::{Journal, Step};
use super::layout;
use super::reopen::{Files, ended};
use super::types::LogId;
use super::vote_file::Promise;

/// With nothing to write for this long, the journal's last record is sealed, and sled hears of all.
const IDLE_AFTER: Duration = Duration::from_millis(20);
/// sled hears of changes once they have so many bytes, or are so old: one by one they would cost it a
/// multiple.
const UNTOLD_BYTES_MAX: usize = 256 << 10;
const UNTOLD_AGE_MAX: Duration = Duration::from_millis(250);

enum Waiting {
    Append(inbox::Flushed),
    Other(Done),
}

impl Waiting {
    fn complete(self, result: io::Result<()>) {
        match self {
            Self::Append(callback) => callback(result),
            // Whoever asked may have gone; what is durable stays so.
            Self::Other(done) => drop(done.send(result)),
        }
    }
}

/// The worker's own state.
pub struct Writer {
    files: Arc<Files>,
    /// What makes a write durable.
    journal: Journal,
    /// What the journal has made durable, and the next checkpoint will promise.
    promise: Promise,
    /// Of the generation before this one.
    checkpoint: Option<Receiver<()>>,
    /// What sled has not heard of yet.
    untold: Untold,
    /// Counts how long those wait who are told that something is durable.
    syncs: Histogram,
}

/// What is written at once.
#[derive(Default)]
struct Batch {
    changes: Vec<Change>,
    waiting: Vec<Waiting>,
    closing: Option<Done>,
}

impl Batch {
    fn add(&mut self, op: Op) -> io::Result<()> {
        match op {
            Op::Append { entries, done } => {
                self.waiting.push(Waiting::Append(done));
                for entry in &entries {
                    self.changes.push(Change::Append(entry.log_id(), layout::encode_entry(entry)?));
                }
            }
            #[cfg(feature = "planted")]
            Op::SaveVote { done, .. } if jam_proto::planted::Bug::ForgottenVote.is_planted() => {
                self.waiting.push(Waiting::Other(done));
            }
            Op::SaveVote { vote, done } => {
                self.changes.push(Change::Vote(vote));
                self.waiting.push(Waiting::Other(done));
            }
            Op::Truncate { from, last, done } => {
                self.changes.push(Change::Truncate { from, last });
                self.waiting.push(Waiting::Other(done));
            }
            Op::Purge { upto } => self.changes.push(Change::Purge(upto)),
            Op::Committed(committed) => self.changes.push(Change::Committed(committed)),
            Op::Close(done) => self.closing = Some(done),
        }
        Ok(())
    }
}

/// The last log id that the cuts among some changes leave, if there is a cut.
fn left_by_cuts(changes: &[Change]) -> Option<Option<LogId>> {
    let cuts = changes.iter().filter_map(|change| match change {
        Change::Truncate { last, .. } => Some(*last),
        _ => None,
    });
    cuts.min()
}

/// Changes that wait for others, to be told together.
#[derive(Default)]
struct Untold {
    changes: Vec<Change>,
    bytes: usize,
    since: Option<Instant>,
}

impl Untold {
    fn add(&mut self, change: Change) {
        if let Change::Append(_, entry) = &change {
            self.bytes += entry.len();
        }
        self.changes.push(change);
    }

    fn is_due(&mut self) -> bool {
        if self.changes.is_empty() {
            return false;
        }
        let since = *self.since.get_or_insert_with(Instant::now);
        self.bytes >= UNTOLD_BYTES_MAX || since.elapsed() >= UNTOLD_AGE_MAX
    }
}

impl Writer {
    /// Goes on in a journal that holds what `promise` says.
    pub fn new(files: Arc<Files>, journal: Journal, promise: Promise, syncs: Histogram) -> Self {
        Self { files, journal, promise, checkpoint: None, untold: Untold::default(), syncs }
    }

    /// Runs until the store is closed or dropped.
    pub async fn run(mut self, mut inbox: Inbox) {
        let mut health = self.files.fault.subscribe();
        loop {
            self.resume(&[]).await;
            let busy = self.journal.is_unsealed() || !self.untold.changes.is_empty();
            let busy = busy && self.files.fault.check().is_ok();
            let mut ops = Vec::new();
            let is_idle = tokio::select! {
                biased;
                op = inbox.ops.recv() => {
                    let Some(op) = op else { return };
                    ops.push(op);
                    false
                }
                _ = health.changed() => continue,
                () = sleep(IDLE_AFTER), if busy => true,
                // A busy writer finds each commit soon enough, and is not woken for it.
                Ok(()) = inbox.commits.changed(), if !busy => {
                    inbox.commits.mark_changed();
                    false
                }
            };
            pace(&self.files.world).await;
            // What came meanwhile is written with it.
            inbox.take(&mut ops);
            if let Some(done) = self.write(ops).await {
                return self.close(done).await;
            }
            if is_idle {
                self.attempt(Self::tidy);
            }
        }
    }

    async fn close(mut self, done: Done) {
        if self.files.fault.check().is_ok() {
            let settled = self.settle_all().await;
            self.files.fault.latch(&settled);
        }
        let result = self.files.fault.check();
        // All files are let go of before saying so: the folder may be opened again at once.
        self.files.close().await;
        drop(self);
        drop(done.send(result));
    }

    /// If the store has stalled, returns once it was opened again or never will be. `unsure` may or may not be on the disk.
    async fn resume(&mut self, unsure: &[Change]) {
        let files = &self.files;
        if !files.fault.health().may_resume() {
            return;
        }
        let last = left_by_cuts(unsure).map_or(self.promise.last, |cut| cut.min(self.promise.last));
        let acknowledged = Promise { last, ..self.promise.clone() };
        let reopened = tokio::select! {
            biased;
            () = files.fault.settled() => return,
            reopened = files.reopen(&acknowledged) => reopened,
        };
        match reopened {
            Ok(reopened) => {
                // sled has all of the journal now.
                (self.journal, self.promise) = reopened;
                (self.checkpoint, self.untold) = (None, Untold::default());
                files.fault.resume();
            }
            Err(error) => files.fault.fail(error.to_string()),
        }
    }

    /// After an error nothing is written until the store was opened again.
    fn attempt(&mut self, work: impl FnOnce(&mut Self) -> io::Result<()>) {
        if self.files.fault.check().is_ok() {
            let result = work(self);
            self.files.fault.latch(&result);
        }
    }

    /// Brings all of the journal into sled.
    async fn settle_all(&mut self) -> io::Result<()> {
        self.next_generation().await?;
        self.await_checkpoint().await
    }

    /// Uses a pause.
    fn tidy(&mut self) -> io::Result<()> {
        if self.journal.is_unsealed() {
            self.journal.seal()?;
        }
        self.tell_sled()
    }

    fn tell_sled(&mut self) -> io::Result<()> {
        let untold = std::mem::take(&mut self.untold);
        if untold.changes.is_empty() { Ok(()) } else { self.files.send(Job::Log(untold.changes)) }
    }

    /// Writes a batch, and says so; returns who waits for the end.
    async fn write(&mut self, ops: Vec<Op>) -> Option<Done> {
        let mut batch = Batch::default();
        for op in ops {
            if let Err(error) = batch.add(op) {
                self.files.fault.fail(format!("a log entry can't be stored: {error}"));
            }
        }
        let Batch { changes, waiting, closing } = batch;
        let result = self.make_durable(changes).await;
        for waiting in waiting {
            waiting.complete(result.clone().map_err(io::Error::other));
        }
        if self.untold.is_due() {
            self.attempt(Self::tell_sled);
        }
        closing
    }

    /// Fails only if the store will never work again.
    async fn make_durable(&mut self, changes: Vec<Change>) -> Result<(), String> {
        // A batch that is on the disk already leaves the same log when it is written again.
        while let Err(error) = self.record(&changes).await {
            self.outlast(error, &changes).await?;
        }
        let is_cut = left_by_cuts(&changes).is_some();
        changes.into_iter().for_each(|change| self.note(change));
        while is_cut && let Err(error) = self.settle_cut().await {
            self.outlast(error, &[]).await?;
        }
        Ok(())
    }

    /// Stalls the store for an error, and returns once it has resumed.
    async fn outlast(&mut self, error: io::Error, unsure: &[Change]) -> Result<(), String> {
        self.files.fault.latch(&Err(error));
        self.resume(unsure).await;
        let may_resume = self.files.fault.health().may_resume();
        // It may have stalled again already: the next attempt finds that.
        if may_resume {
            Ok(())
        } else {
            self.files.fault.check().map_err(|error| error.to_string())
        }
    }

    /// Makes changes durable as one record of the journal.
    async fn record(&mut self, changes: &[Change]) -> io::Result<()> {
        self.files.fault.check()?;
        if self.journal.is_full() {
            self.next_generation().await?;
        }
        let mut is_awaited = false;
        for step in changes.iter().filter_map(Change::step) {
            is_awaited |= !matches!(step, Step::Purge(_));
            self.journal.push(&step)?;
        }
        let began = Instant::now();
        self.journal.sync()?;
        if is_awaited {
            self.syncs.observe(began.elapsed().as_secs_f64());
        }
        Ok(())
    }

    /// Once a cut is answered, new entries take the place of the old: sled may not be read for those
    /// then, so it must have heard of the cut.
    async fn settle_cut(&mut self) -> io::Result<()> {
        self.tell_sled()?;
        let (done, settled) = oneshot::channel();
        self.files.send(Job::Barrier { done })?;
        self.wait(settled).await?;
        // The checkpointer passes over what it is told after an error.
        self.files.fault.check()
    }

    /// A change is durable.
    fn note(&mut self, change: Change) {
        match &change {
            Change::Append(id, _) => self.promise.last = Some(*id),
            Change::Vote(vote) => self.promise.vote = Some(*vote),
            Change::Truncate { last, .. } => self.promise.last = *last,
            Change::Purge(upto) => self.promise.last = self.promise.last.max(Some(*upto)),
            Change::Committed(_) => {}
        }
        self.untold.add(change);
    }

    /// The next generation begins, and this one is made durable in sled.
    async fn next_generation(&mut self) -> io::Result<()> {
        self.tell_sled()?;
        self.await_checkpoint().await?;
        self.promise.journal = self.journal.generation();
        self.journal.next_generation()?;
        let (done, checkpoint) = oneshot::channel();
        self.checkpoint = Some(checkpoint);
        self.files.send(Job::Checkpoint { promise: self.promise.clone(), done })
    }

    async fn await_checkpoint(&mut self) -> io::Result<()> {
        match self.checkpoint.take() {
            Some(checkpoint) => self.wait(checkpoint).await,
            None => Ok(()),
        }
    }

    async fn wait(&self, done: Receiver<()>) -> io::Result<()> {
        done.await.map_err(|_| self.files.fault.check().err().unwrap_or_else(ended))
    }
}
