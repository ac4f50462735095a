//! What a node says of itself to operators: in `jam cluster status`, and in its metrics.

mod figures;
mod process;

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use jam_engine::disk::identity::RAFT;
use jam_engine::disk::space::FLOOR_BYTES;
use jam_engine::group::shard::Group;
use jam_engine::metrics::Metrics;
use jam_engine::metrics::last_backup;
use jam_engine::time::clock::{NodeClock, continued_bound_ns_max};
use jam_proto::level::FeatureLevel;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::{DiskReport, NodeReport};
use jam_songs::blobs::{Blobs, SONGS};
use jam_world::{Disk, World};
use tokio::sync::Mutex;
use tokio::time::timeout;

use crate::config::certificates::Certificates;

/// A report leaves out a disk that takes longer. The rest is needed most when the disk hangs.
const DISK_TIMEOUT: Duration = Duration::from_millis(500);

/// Keeps the report of a node without any songs small.
const TRACKS_NAMED_MAX: usize = 100;

/// The parts of a node that a report looks at.
pub struct Reporter {
    /// The machine.
    pub world: World,
    /// The data folder.
    pub data: PathBuf,
    /// The group.
    pub group: Group,
    /// Shared time.
    pub clock: Arc<NodeClock>,
    /// The songs on this node.
    pub blobs: Arc<Blobs>,
    /// Its certificates.
    pub certificates: Arc<Certificates>,
    /// Knows when the node started.
    pub metrics: Arc<Metrics>,
    /// Held during a look at the disk, so that a disk that hangs holds only one thread.
    pub looking: Arc<Mutex<()>>,
    /// Whether the node runs in legacy mode.
    pub is_legacy: bool,
}

impl Reporter {
    /// The state of this node now. It asks no other node.
    pub async fn report(&self) -> NodeReport {
        let disk = self.disk().await;
        let (applied, shard) = self.group.read_at(|index, shard| (index, shard.clone()));
        let (epoch, songs_lost) = (shard.epoch().epoch, shard.lost().count());
        let (songs_missing, tracks_missing) = self.songs_missing(shard).await;
        let (status, log) = (self.group.status(), self.group.log_extent());
        let has_time = epoch > 0 && self.clock.epoch() == epoch;
        NodeReport {
            id: status.id,
            version: env!("CARGO_PKG_VERSION").to_owned(),
            level_known: FeatureLevel::CURRENT.0,
            level_allowed: self.group.level_allowed().0,
            uptime_secs: self.metrics.uptime().as_secs(),
            now_unix: self.world.clock.unix_secs(),
            term: status.term,
            hears_leader: self.group.contact().is_live(),
            has_caught_up: self.group.has_caught_up(),
            committed: status.committed.max(applied),
            applied,
            last_term: log.last_term,
            last_index: log.last_index,
            log_entries: log.entries,
            snapshot_index: status.snapshot,
            snapshot_bytes: log.snapshot_bytes,
            disk,
            songs_missing,
            tracks_missing,
            songs_lost: songs_lost as u64,
            clock_error_ns: Some(self.clock.error_bound_ns())
                .filter(|bound| has_time && *bound < i64::MAX),
            certificate_expires_secs: self.certificates.first_end_secs(),
            certificates_are_fresh: self.certificates.are_fresh(),
            round_trip_ns: None,
            clock_error_max_ns: Some(continued_bound_ns_max(self.group.distance().round_trip())),
            election_ms: u64::try_from(self.group.election_max().as_millis()).ok(),
            stall: self.group.stall(),
            is_legacy: self.is_legacy,
            store_problem: self.blobs.store_problem(),
            is_outdated: self.group.is_outdated(),
        }
    }

    /// How many files a state needs that are not here, and the first songs among them. It looks at
    /// each, since a node is removed on this word.
    async fn songs_missing(&self, shard: Shard) -> (u64, Vec<Vec<u8>>) {
        if self.group.is_edge() {
            return (0, Vec::new());
        }
        let blobs = self.blobs.clone();
        let count = move || {
            let missing =
                Blobs::required(&shard).into_iter().filter(|hash| !blobs.holds_every([hash]));
            let missing: BTreeSet<_> = missing.collect();
            let tracks = missing.iter().filter(|hash| shard.track(&hash.track()).is_some());
            (missing.len() as u64, tracks.take(TRACKS_NAMED_MAX).map(|id| id.to_wire()).collect())
        };
        // Only a process that is ending can't count.
        self.world.blocking(count).await.unwrap_or((u64::MAX, Vec::new()))
    }

    async fn disk(&self) -> Option<DiskReport> {
        let look = async {
            let turn = self.looking.clone().lock_owned().await;
            let (disk, data) = (self.world.disk.clone(), self.data.clone());
            let songs_bytes = self.blobs.stored_bytes();
            let look = move || {
                let _turn = turn;
                look_at(disk.as_ref(), &data, songs_bytes)
            };
            self.world.try_blocking(look).await
        };
        let looked = timeout(DISK_TIMEOUT, look).await.ok()?;
        looked.inspect_err(|error| tracing::debug!(%error, "could not check the disk")).ok()
    }
}

/// Blocks.
fn look_at(disk: &dyn Disk, data: &Path, songs_bytes: u64) -> io::Result<DiskReport> {
    // The songs may be on another disk.
    let free_bytes =
        disk.free_bytes(data)?.min(disk.free_bytes(&data.join(SONGS)).unwrap_or(u64::MAX));
    Ok(DiskReport {
        free_bytes,
        is_full: free_bytes < FLOOR_BYTES,
        log_bytes: bytes_below(disk, &data.join(RAFT))?,
        last_backup_unix: last_backup::read(disk, data),
        last_download_unix: last_backup::read_download(disk, data),
        songs_bytes: Some(songs_bytes),
    })
}

fn bytes_below(disk: &dyn Disk, folder: &Path) -> io::Result<u64> {
    let files = disk.list(folder)?.into_iter().map(|(name, meta)| match meta.is_folder {
        true => bytes_below(disk, &folder.join(name)),
        false => Ok(meta.len),
    });
    files.sum()
}
