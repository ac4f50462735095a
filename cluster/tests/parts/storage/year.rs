//! The files of a store through a year's worth of entries and snapshots.

use std::io;
use std::path::Path;

use bytes::Bytes;
use jam_engine::raft::handle::Timing;
use jam_engine::raft::types::SnapshotMeta;
use openraft::storage::RaftLogStorage;

use crate::storage::{TestResult, append, entry, log_id, open};

/// Two hours of music a day make 263,000 time marks. The other entries are commands.
const ENTRIES: u64 = 360_000;
const ENTRIES_AT_ONCE: u64 = 500;
/// About that of the busy cluster in `proto/tests/model/year.rs`.
const SNAPSHOT_BYTES: usize = 400_000;

fn bytes_below(path: &Path) -> io::Result<u64> {
    // sled renames and removes files meanwhile.
    let Ok(meta) = path.metadata() else { return Ok(0) };
    if !meta.is_dir() {
        return Ok(meta.len());
    }
    std::fs::read_dir(path)?.map(|entry| bytes_below(&entry?.path())).sum()
}

#[tokio::test]
async fn the_second_half_of_a_year_takes_no_more_disk_than_the_first() -> TestResult {
    let Timing { snapshot_every, keep_entries, .. } = Timing::default();
    let folder = tempfile::tempdir()?;
    let store = open(folder.path(), 1).await?;
    let (mut log, mut sizes) = (store.log(), Vec::new());
    for first in (0..ENTRIES).step_by(ENTRIES_AT_ONCE as usize) {
        let end = first + ENTRIES_AT_ONCE;
        append(&mut log, (first..end).map(|index| entry(1, index, 20)).collect()).await?;
        if end.is_multiple_of(snapshot_every) {
            let meta = SnapshotMeta { last_log_id: Some(log_id(1, end - 1)), ..Default::default() };
            store.snapshots().save(meta, Bytes::from(vec![7; SNAPSHOT_BYTES])).await?;
            log.purge(log_id(1, end - 1 - keep_entries)).await?;
            sizes.push(bytes_below(folder.path())?);
        }
    }
    store.close().await?;
    println!(
        "MB at each snapshot: {:?}",
        sizes.iter().map(|size| size / 1_000_000).collect::<Vec<_>>()
    );
    let (first, second) = sizes.split_at(sizes.len() / 2);
    let most = |sizes: &[u64]| sizes.iter().copied().max().unwrap_or(0);
    // sled cleans up when it has time. Without purges, the second half would take twice as much.
    assert!(most(second) < most(first) * 3 / 2, "{sizes:?}");
    Ok(())
}
