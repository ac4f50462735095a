//! A store whose disk fails for a while, at each of its operations in turn.

use std::collections::BTreeSet;
use std::io;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use jam_engine::raft::store::Store;
use jam_engine::raft::types::{Entry, SnapshotMeta, Vote};
use openraft::RaftLogReader;
use openraft::storage::RaftLogStorage;

use crate::storage::flaky::Flaky;
use crate::storage::{TestResult, append, entries, entry, log_id, open};

/// Two appends fill a generation, so there are checkpoints.
const JOURNAL_BYTES: usize = 4 << 10;
const SNAPSHOT: Bytes = Bytes::from_static(&[7; 10_000]);

fn snapshot_meta() -> SnapshotMeta {
    SnapshotMeta { last_log_id: Some(log_id(1, 1)), ..SnapshotMeta::default() }
}

fn kept_entries() -> Vec<Entry> {
    vec![entry(1, 2, 3000), entry(1, 3, 3000), entry(2, 4, 10)]
}

/// Runs every operation that Raft needs from a store. None may fail.
async fn work(store: &Store, flaky: &Flaky) -> io::Result<()> {
    let mut log = store.log();
    // The checkpointer may be failing just now, in a file that nothing acknowledged depends on yet.
    let is_sound = || store.stall().is_some() || !flaky.has_forgotten();
    log.save_vote(&Vote::new(1, 1)).await?;
    assert!(is_sound(), "a vote was acknowledged on a failed sync");
    for index in 0..6 {
        append(&mut log, vec![entry(1, index, 3000)]).await?;
    }
    log.save_vote(&Vote::new(2, 2)).await?;
    log.truncate_after(Some(log_id(1, 3))).await?;
    append(&mut log, vec![entry(2, 4, 10)]).await?;
    store.snapshots().save(snapshot_meta(), SNAPSHOT).await?;
    assert_eq!(store.snapshots().load().await?, Some((snapshot_meta(), SNAPSHOT)));
    log.purge(log_id(1, 1)).await?;
    assert_eq!(entries(&mut log).await?, kept_entries());
    log.save_vote(&Vote::new(3, 1)).await?;
    assert!(is_sound(), "a failed sync was believed");
    Ok(())
}

/// Runs the workload while `count` operations fail, starting at `first`. Returns the total number
/// of operations, and those that failed.
async fn work_through(first: u64, count: u64) -> io::Result<(u64, Vec<&'static str>)> {
    let ((flaky, world), folder) = (Flaky::new(), tempfile::tempdir()?);
    let store = Store::open(&world, folder.path(), 1, JOURNAL_BYTES).await;
    let store = store.map_err(io::Error::other)?;
    let began = flaky.state().count;
    flaky.state().failing = began + first..began + first + count;
    work(&store, &flaky).await?;
    let operations = flaky.state().count - began;
    // Closing may fail. The checks below show that this loses nothing.
    drop(store.close().await);

    let store = open(folder.path(), 1).await.map_err(io::Error::other)?;
    let mut log = store.log();
    assert_eq!(log.read_vote().await?, Some(Vote::new(3, 1)), "from {first}");
    assert_eq!(entries(&mut log).await?, kept_entries(), "from {first}");
    assert_eq!(store.snapshots().load().await?, Some((snapshot_meta(), SNAPSHOT)));
    store.close().await?;
    Ok((operations, std::mem::take(&mut flaky.state().failed)))
}

#[tokio::test(flavor = "multi_thread")]
async fn an_error_at_any_operation_only_delays_the_work() -> TestResult {
    let (operations, _) = work_through(0, 0).await?;
    // The second error hits the store while it is reopened.
    let runs = (0..operations).flat_map(|first| [work_through(first, 1), work_through(first, 2)]);
    let runs: Vec<_> = stream::iter(runs).buffer_unordered(16).try_collect().await?;
    let failed: BTreeSet<_> = runs.iter().flat_map(|(_, failed)| failed.iter().copied()).collect();
    let all = [
        "database read",
        "database scan",
        "database sync",
        "database write",
        "file read",
        "file write",
        "journal sync",
        "vote file sync",
    ];
    assert_eq!(failed, all.into());
    Ok(())
}

/// A store with one entry, whose disk fails from now on, and the vote that waits for it.
async fn stalled(
    folder: &std::path::Path,
) -> Result<(Store, Flaky, tokio::task::JoinHandle<io::Result<()>>), Box<dyn std::error::Error>> {
    let (flaky, world) = Flaky::new();
    let store = Store::open(&world, folder, 1, JOURNAL_BYTES).await?;
    let mut log = store.log();
    append(&mut log, vec![entry(1, 0, 10)]).await?;
    flaky.state().failing = 0..u64::MAX;
    let voting = tokio::spawn(async move { log.save_vote(&Vote::new(1, 1)).await });
    store.health().wait_for(|health| health.stall.is_some()).await?;
    Ok((store, flaky, voting))
}

#[tokio::test]
async fn a_store_that_is_closed_while_it_waits_acknowledges_nothing() -> TestResult {
    let folder = tempfile::tempdir()?;
    let (store, _, voting) = stalled(folder.path()).await?;
    assert!(store.close().await.is_err());
    assert!(voting.await?.is_err());
    Ok(())
}

#[tokio::test]
async fn a_disk_that_returns_without_acknowledged_data_stops_the_store() -> TestResult {
    let folder = tempfile::tempdir()?;
    let (store, flaky, voting) = stalled(folder.path()).await?;
    // Replaces all files with those of a new store, so that the disk is consistent in itself.
    let new = tempfile::tempdir()?;
    open(new.path(), 1).await?.close().await?;
    std::fs::rename(folder.path().join("sled"), new.path().join("sled.old"))?;
    crate::storage::copy(new.path(), folder.path())?;
    flaky.state().failing = 0..0;
    assert!(voting.await?.is_err());
    let failure = store.failure().ok_or("a failure")?;
    assert!(failure.contains("older than what this node has acknowledged"), "{failure}");
    Ok(())
}
