//! Receives snapshots from a leader. They are written to a file as they arrive, and validated
//! before they are passed to Raft.
//!
//! Any caller may start a transfer and never finish it. So only a few run at a time, each is
//! limited in size and must keep making progress, and some disk space is always left free.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, StreamExt};
use jam_proto::level::{self, FeatureLevel};
use jam_proto::limits::SNAPSHOT_BYTES_CEILING;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ShardSnapshot;
use jam_world::{File, Open, World};
use prost::Message;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tonic::Status;

use crate::disk::space::{DiskRoom, Promise, RoomError};

/// How long a sender waits without progress. After the last byte, this is the time to store and
/// install the snapshot.
pub const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(120);
/// The limit of concurrent transfers to a node: the leader's, and an interrupted one that has not
/// ended yet.
pub const AT_ONE_TIME_MAX: usize = 2;
/// A transfer that delivers nothing for this long is aborted.
const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Bytes that stay free on the disk.
const FREE_BYTES_MIN: u64 = 64 << 20;

/// A part of a snapshot transfer.
#[derive(Clone, Debug)]
pub enum Part {
    /// An encoded [`SnapshotHead`](super::network::SnapshotHead).
    Head(Bytes),
    /// The next bytes of the snapshot.
    Bytes(Bytes),
}

/// Receives snapshots. Clones share the transfers in progress.
#[derive(Clone, Debug)]
pub struct IncomingSnapshots {
    /// The environment that the node runs in.
    pub world: World,
    folder: Arc<Path>,
    free: Arc<Semaphore>,
    begun: Arc<AtomicU64>,
    /// The reservations of disk space for everything that this node receives.
    pub room: DiskRoom,
}

impl IncomingSnapshots {
    /// Creates or empties `folder`, and receives into it. Files that an earlier process left are of
    /// no use. Blocks.
    pub fn open(world: &World, folder: &Path) -> io::Result<Self> {
        world.disk.make_folder(folder)?;
        for (name, meta) in world.disk.list(folder)? {
            if !meta.is_folder {
                world.disk.remove(&folder.join(name))?;
            }
        }
        Ok(Self {
            world: world.clone(),
            folder: folder.into(),
            free: Arc::new(Semaphore::new(AT_ONE_TIME_MAX)),
            begun: Arc::default(),
            room: DiskRoom::new(world, folder),
        })
    }

    /// Starts to receive a snapshot.
    ///
    /// # Errors
    /// Returns `resource_exhausted` if too many transfers are in progress.
    pub fn begin(&self) -> Result<Incoming, Status> {
        let permit = self.free.clone().try_acquire_owned().map_err(|_| {
            Status::resource_exhausted(format!(
                "{AT_ONE_TIME_MAX} snapshots are on their way to this node already; send it again later"
            ))
        })?;
        let number = self.begun.fetch_add(1, Ordering::Relaxed);
        let path = self.folder.join(format!("{number}.part"));
        Ok(Incoming { snapshots: self.clone(), path, _permit: permit })
    }
}

/// A transfer in progress. Dropping it frees its slot and deletes its file.
#[derive(Debug)]
pub struct Incoming {
    snapshots: IncomingSnapshots,
    path: PathBuf,
    _permit: OwnedSemaphorePermit,
}

impl Incoming {
    /// Returns the next part, or an error if none arrives in time.
    pub async fn next(
        &self,
        parts: &mut (impl Stream<Item = Result<Part, Status>> + Unpin),
    ) -> Result<Option<Part>, Status> {
        let late = |_| Status::deadline_exceeded("the snapshot transfer timed out");
        timeout(IDLE_TIMEOUT, parts.next()).await.map_err(late)?.transpose()
    }

    /// Receives the `announced` number of bytes, and returns them once all have arrived.
    pub async fn receive(
        &self,
        announced: u64,
        mut parts: impl Stream<Item = Result<Part, Status>> + Unpin,
    ) -> Result<Bytes, Status> {
        if announced > SNAPSHOT_BYTES_CEILING {
            return Err(Status::resource_exhausted(format!(
                "a snapshot of {announced} bytes is above the limit of {SNAPSHOT_BYTES_CEILING}"
            )));
        }

        let (file, mut room) = self.make_file(announced).await.map_err(failed)??;
        let mut at = 0_u64;
        while let Some(part) = self.next(&mut parts).await? {
            let Part::Bytes(bytes) = part else {
                return Err(Status::invalid_argument("a snapshot must have only one header"));
            };
            let end = at.saturating_add(bytes.len() as u64);
            if bytes.is_empty() || end > announced {
                return Err(Status::invalid_argument(
                    "the snapshot does not have its declared length",
                ));
            }

            let into = file.clone();
            let writing = move || into.write_at(&bytes, at);
            self.snapshots.world.try_blocking(writing).await.map_err(failed)?;
            room.written(usize::try_from(end - at).unwrap_or(usize::MAX));
            at = end;
        }
        if at < announced {
            return Err(Status::invalid_argument("the snapshot was cut off"));
        }

        let disk = self.snapshots.world.disk.clone();
        let path = self.path.clone();
        let read = self.snapshots.world.try_blocking(move || disk.read(&path)).await;
        read.map(Bytes::from).map_err(failed)
    }

    async fn make_file(
        &self,
        announced: u64,
    ) -> io::Result<Result<(Arc<dyn File>, Promise), Status>> {
        let snapshots = self.snapshots.clone();
        let path = self.path.clone();
        let make = move || match snapshots.room.promise_above(FREE_BYTES_MIN, announced) {
            Ok(room) => Ok(Ok((snapshots.world.disk.open(&path, Open::Anew)?, room))),
            Err(RoomError::Disk(error)) => Err(error),
            Err(_) => Ok(Err(Status::resource_exhausted(format!(
                "there is no space on this node's disk for a snapshot of {announced} bytes"
            )))),
        };
        self.snapshots.world.try_blocking(make).await
    }
}

impl Drop for Incoming {
    fn drop(&mut self) {
        // This mostly fails because the file was never created, or the disk has failed. The next
        // start empties the folder.
        drop(self.snapshots.world.disk.remove(&self.path));
    }
}

fn failed(error: io::Error) -> Status {
    Status::internal(format!("the snapshot could not be stored: {error}"))
}

/// Checks that this build can load a snapshot. This is slow, since it decodes the whole state.
///
/// # Errors
/// Returns a sentence that says why it cannot.
pub fn check_content(bytes: Bytes) -> Result<(), String> {
    let wire = ShardSnapshot::decode(bytes)
        .map_err(|error| format!("the snapshot can't be read: {error}"))?;
    level::check_snapshot(&wire, FeatureLevel::CURRENT).map_err(|newer| {
        format!("the snapshot was made by a newer jamd: {newer}; update this node")
    })?;
    Shard::from_wire(&wire).map_err(|error| format!("the snapshot is invalid: {error}"))?;
    Ok(())
}

#[cfg(test)]
mod tests;
