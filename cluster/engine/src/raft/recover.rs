//! Recovers a store from disk: checks that nothing acknowledged is missing, and replays the journal
//! into sled.

use std::io;
use std::path::Path;
use std::sync::Arc;

use jam_world::{Database, Disk, World, exists};

use super::bounds::{TERM_MAX, term_of};
use super::journal::{self, Journal, JournalError};
use super::layout;
use super::memory::Memory;
use super::pending::Pending;
use super::read::{meta, walk};
use super::store_error::StoreError;
use super::stored_snapshot::load_from;
use super::types::{LogId, after};
use super::vote_file::{Promise, VoteFile, VoteFileError};

/// The size of sled's page cache. Its default is a gigabyte, but the hot entries are in our own
/// in-memory tail.
const CACHE_BYTES: u64 = 2 << 20;
/// sled's folder, within the store's.
pub(super) const SLED: &str = "sled";

/// A store that was opened and passed its checks.
pub struct Opened {
    /// The database, which holds the whole log.
    pub db: Arc<dyn Database>,
    /// The vote file.
    pub vote_file: VoteFile,
    /// The journal, in a new generation.
    pub journal: Journal,
    /// The in-memory state of the log.
    pub memory: Memory,
    /// The contents of the vote file.
    pub promise: Promise,
}

impl Opened {
    /// Opens or creates the store in `folder`. Blocks.
    pub fn open(
        world: &World,
        folder: &Path,
        node_id: u64,
        journal_bytes: usize,
    ) -> Result<Self, StoreError> {
        let disk = world.disk.as_ref();
        let errors = Errors { folder, node_id };
        disk.make_folder(folder).map_err(|error| errors.io(error))?;
        let db = disk.database(&folder.join(SLED), CACHE_BYTES);
        let db = db.map_err(|error| errors.unusable(error))?;
        let mut vote_file = open_vote_file(disk, db.as_ref(), &errors, journal_bytes)?;
        let promised = vote_file.promise().clone();
        let found = stored_promise(db.as_ref()).map_err(|error| errors.unusable(error))?;
        if found.vote < promised.vote || found.last < promised.last {
            let found = describe(&found);
            let promised = describe(&promised);
            return Err(StoreError::Behind { node_id, found, promised });
        }

        let journaled =
            journal::read(disk, folder, promised.journal).map_err(|error| match error {
                JournalError::Io(source) => errors.io(source),
                JournalError::Damaged(why) => errors.untrusted(why),
            })?;
        let memory = bring_up_to_date(db.as_ref(), &journaled, &errors)?;
        let terms = [memory.vote.map(|vote| vote.leader_id.term), memory.last.map(term_of)];
        if let Some(term) = terms.into_iter().flatten().find(|&term| term > TERM_MAX) {
            return Err(StoreError::TermTooHigh { node_id, term });
        }
        let promise = |journal| Promise { vote: memory.vote, last: memory.last, journal };
        let io = |error| errors.io(error);
        // The other file's generation is marked as done before it is overwritten. The newest one is
        // marked once it has a successor.
        vote_file.save(promise(journaled.generation.saturating_sub(1))).map_err(io)?;
        let journal =
            Journal::go_on(disk, folder, journaled.generation, journaled.records, journal_bytes)
                .map_err(io)?;
        let promise = promise(journaled.generation);
        vote_file.save(promise.clone()).map_err(io)?;
        Ok(Self { db, vote_file, journal, memory, promise })
    }
}

/// Builds errors that name the node and its folder, and say whether the folder can still be
/// trusted.
struct Errors<'a> {
    folder: &'a Path,
    node_id: u64,
}

impl Errors<'_> {
    fn io(&self, source: io::Error) -> StoreError {
        StoreError::Io { folder: self.folder.to_owned(), source }
    }

    fn untrusted(&self, why: String) -> StoreError {
        StoreError::Untrusted { node_id: self.node_id, why }
    }

    fn newer(&self, what: String) -> StoreError {
        StoreError::Newer { folder: self.folder.to_owned(), what }
    }

    /// Classifies an error. A failing disk may recover, so only invalid data makes the folder
    /// untrusted.
    fn unusable(&self, error: io::Error) -> StoreError {
        match error.kind() {
            io::ErrorKind::InvalidData => self.untrusted(error.to_string()),
            io::ErrorKind::Unsupported => self.newer(error.to_string()),
            _ => self.io(error),
        }
    }
}

/// Opens the vote file. In an empty folder, this first creates the journal and then the vote file.
fn open_vote_file(
    disk: &dyn Disk,
    db: &dyn Database,
    errors: &Errors,
    journal_bytes: usize,
) -> Result<VoteFile, StoreError> {
    let folder = errors.folder;
    let io = |error| errors.io(error);
    let path = folder.join("vote");
    if !exists(disk, &path).map_err(io)? {
        // The vote file is created last, so without it sled must still be empty.
        if let Some(entry) = db.range(layout::all_keys()).next() {
            entry.map_err(|error| errors.unusable(error))?;
            return Err(errors.untrusted(format!("{} is missing", path.display())));
        }
        create(disk, folder, &path, journal_bytes).map_err(io)?;
    }
    // An earlier start may have created the files and failed to sync their directory entries.
    disk.sync_folder(folder).map_err(io)?;
    VoteFile::open(disk, &path).map_err(|error| match error {
        VoteFileError::Io(source) => errors.io(source),
        VoteFileError::Newer => errors.newer("the vote file".to_owned()),
        damaged => errors.untrusted(format!("{}: {damaged}", path.display())),
    })
}

/// Replays the journal into sled, and checks the result.
fn bring_up_to_date(
    db: &dyn Database,
    journaled: &journal::Found,
    errors: &Errors,
) -> Result<Memory, StoreError> {
    let unusable = |error| errors.unusable(error);
    replay(journaled, db).map_err(unusable)?;
    db.sync().map_err(|error| errors.io(error))?;
    let memory = recover(db).map_err(unusable)?;
    check_snapshot_covers(db, memory.purged).map_err(unusable)?;
    Ok(memory)
}

/// Creates the journal and the vote file durably.
fn create(disk: &dyn Disk, folder: &Path, vote: &Path, journal_bytes: usize) -> io::Result<()> {
    disk.sync_folder(folder)?;
    folder.parent().map_or(Ok(()), |above| disk.sync_folder(above))?;
    Journal::create(disk, folder, journal_bytes)?;
    disk.sync_folder(folder)?;
    // The file is renamed once it is complete, because a start may be interrupted halfway through
    // writing it.
    let unfinished = vote.with_extension("new");
    VoteFile::create(disk, &unfinished)?;
    disk.rename(&unfinished, vote)?;
    disk.sync_folder(folder)
}

/// Reads the vote and the last log id from sled, without scanning the log.
fn stored_promise(db: &dyn Database) -> io::Result<Promise> {
    let last = db.range(layout::entry_keys(0..=u64::MAX)).next_back().transpose()?;
    let index = last.map(|(key, _)| layout::parse_entry_key(&key)).transpose()?;
    let last = match index {
        Some((index, _)) => walk(db, index, index).next().transpose()?.map(|(last, _)| last.log_id),
        None => None,
    };
    let purged = meta(db, layout::PURGED)?;
    Ok(Promise { vote: meta(db, layout::VOTE)?, last: last.max(purged), journal: 0 })
}

/// Writes the journal's steps to sled.
fn replay(journaled: &journal::Found, db: &dyn Database) -> io::Result<()> {
    let mut batch = Pending::default();
    journaled.replay(|step| batch.step(&step, db))?;
    batch.apply(db)
}

/// Scans the log in sled, and checks it for gaps.
fn recover(db: &dyn Database) -> io::Result<Memory> {
    let purged: Option<LogId> = meta(db, layout::PURGED)?;
    let mut memory = Memory::default();
    memory.vote = meta(db, layout::VOTE)?;
    memory.purged = purged;
    memory.last = purged;
    let mut expected = after(purged);
    // Purged entries may still be present, because they are removed after the purge is recorded.
    for entry in walk(db, expected, u64::MAX) {
        let (entry, _) = entry?;
        let index = entry.log_id.index;
        if index != expected {
            return Err(layout::damaged(&format!("log entry {expected}")));
        }
        memory.first.get_or_insert(index);
        memory.last = Some(entry.log_id);
        expected = after(memory.last);
    }
    // A commit is saved lazily, and may have been saved before the entry that it names was lost.
    memory.committed = meta::<LogId>(db, layout::COMMITTED)?.min(memory.last);
    Ok(memory)
}

/// Checks that an intact snapshot covers the purged entries. It was durable before they were
/// purged.
fn check_snapshot_covers(db: &dyn Database, purged: Option<LogId>) -> io::Result<()> {
    let snapshot = load_from(db)?.and_then(|(meta, _)| meta.last_log_id);
    if snapshot < purged {
        let purged = purged.map_or(0, |purged| purged.index);
        return Err(layout::damaged(&format!("a snapshot of log entries up to {purged}")));
    }
    Ok(())
}

/// Formats a promise for an error message.
pub(super) fn describe(promise: &Promise) -> String {
    let vote = promise.vote.map_or("no vote".to_owned(), |vote| format!("vote {vote}"));
    let last = promise.last.map_or("no log entry".to_owned(), |last| format!("last entry {last}"));
    format!("{vote}, {last}")
}
