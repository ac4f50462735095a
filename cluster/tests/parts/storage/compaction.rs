//! A store that rewrites its files while it is in use.

use std::fs;
use std::io;
use std::path::Path;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use jam_engine::raft::store::Store;
use jam_engine::raft::types::{Entry, SnapshotMeta};
use openraft::storage::RaftLogStorage;

use crate::storage::flaky::Flaky;
use crate::storage::{TestResult, append, copy, entries, entry, log_id, open};

/// Longer than any entry that is kept, since all entries repeat one letter.
const ERASED_BYTES: usize = 200;
const JOURNAL_BYTES: usize = 16 << 10;
const SNAPSHOT: Bytes = Bytes::from_static(&[7; 100_000]);

fn snapshot_of(index: u64) -> SnapshotMeta {
    SnapshotMeta { last_log_id: Some(log_id(1, index)), ..SnapshotMeta::default() }
}

fn kept_entries(count: u64) -> Vec<Entry> {
    (2..2 + count).map(|index| entry(1, index, 10)).collect()
}

/// Writes an entry and a snapshot with the erased text, and then a snapshot that replaces both.
async fn fill(store: &Store) -> io::Result<()> {
    let mut log = store.log();
    append(&mut log, vec![entry(1, 0, ERASED_BYTES), entry(1, 1, 10)]).await?;
    store.snapshots().save(snapshot_of(0), "x".repeat(ERASED_BYTES).into()).await?;
    append(&mut log, kept_entries(1)).await?;
    store.snapshots().save(snapshot_of(1), SNAPSHOT).await?;
    log.purge(log_id(1, 1)).await
}

fn has_erased_text(path: &Path) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| has_erased_text(&entry.path())),
        Err(_) => {
            let bytes = fs::read(path).expect("a file");
            bytes.split(|byte| *byte != b'x').any(|run| run.len() >= ERASED_BYTES)
        }
    }
}

async fn expect_whole(folder: &Path, entry_count: u64) -> io::Result<()> {
    let store = open(folder, 1).await.map_err(io::Error::other)?;
    assert_eq!(entries(&mut store.log()).await?, kept_entries(entry_count));
    assert_eq!(store.snapshots().load().await?, Some((snapshot_of(1), SNAPSHOT)));
    store.close().await
}

#[tokio::test(flavor = "multi_thread")]
async fn old_bytes_leave_the_files_while_reads_and_writes_go_on() -> TestResult {
    let folder = tempfile::tempdir()?;
    let store = open(folder.path(), 1).await?;
    fill(&store).await?;
    assert!(has_erased_text(folder.path()));

    let compacting = store.clone();
    let compaction = tokio::spawn(async move { compacting.compact().await });
    let mut count = 1;
    while !compaction.is_finished() {
        append(&mut store.log(), vec![entry(1, 2 + count, 10)]).await?;
        count += 1;
        assert_eq!(store.snapshots().load().await?, Some((snapshot_of(1), SNAPSHOT)));
    }
    compaction.await??;

    assert_eq!(store.health().borrow().stalls, 0);
    store.close().await?;
    assert!(!has_erased_text(folder.path()));
    Ok(expect_whole(folder.path(), count).await?)
}

#[tokio::test]
async fn a_crash_at_any_rename_leaves_one_whole_database() -> TestResult {
    let old = tempfile::tempdir()?;
    let store = open(old.path(), 1).await?;
    fill(&store).await?;
    store.close().await?;

    let new = tempfile::tempdir()?;
    copy(old.path(), new.path())?;
    let store = open(new.path(), 1).await?;
    store.compact().await?;
    store.close().await?;

    for (old_name, new_name) in [
        ("sled", "sled.compacting"),
        ("sled", "sled.incoming"),
        ("sled.compacting", "sled.incoming"),
        ("sled.compacting", "sled"),
    ] {
        let crashed = tempfile::tempdir()?;
        copy(new.path(), crashed.path())?;
        fs::rename(crashed.path().join("sled"), crashed.path().join(new_name))?;
        copy(&old.path().join("sled"), &crashed.path().join(old_name))?;

        expect_whole(crashed.path(), 1).await?;
        for leftover in ["sled.compacting", "sled.incoming"] {
            assert!(!crashed.path().join(leftover).exists(), "{old_name}, {new_name}");
        }
    }
    Ok(())
}

/// Compacts while the operation of this number fails. Returns the number of operations.
async fn compact_through(failing: Option<u64>) -> io::Result<u64> {
    let (flaky, world) = Flaky::new();
    let folder = tempfile::tempdir()?;
    let store = Store::open(&world, folder.path(), 1, JOURNAL_BYTES).await;
    let store = store.map_err(io::Error::other)?;
    fill(&store).await?;

    let began = flaky.state().count;
    if let Some(number) = failing {
        flaky.state().failing = began + number..began + number + 1;
    }
    while store.compact().await.is_err() {
        let mut health = store.health();
        health.wait_for(|health| health.stall.is_none()).await.map_err(io::Error::other)?;
    }
    let operations = flaky.state().count - began;

    // Closing may fail. The checks below show that this loses nothing.
    drop(store.close().await);
    assert!(!has_erased_text(folder.path()), "{failing:?}");
    expect_whole(folder.path(), 1).await?;
    Ok(operations)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_disk_error_at_any_step_only_delays_it() -> TestResult {
    let operations = compact_through(None).await?;
    let runs = (0..operations).map(|number| compact_through(Some(number)));
    stream::iter(runs).buffer_unordered(16).try_collect::<Vec<_>>().await?;
    Ok(())
}
