//! The free disk space that background copying leaves alone, and the eviction of background copies
//! when a wanted song does not fit.

use std::time::Duration;

use jam_engine::task::lock;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::Blobs;
use super::lifecycle::Grace;

const RESERVE_BYTES_MAX: u64 = 2 << 30;
/// Extra space for a song's cover and waveform, and for the log entries that evict other songs.
const MARGIN_BYTES: u64 = 1 << 20;
const EVICTION_TIMEOUT: Duration = Duration::from_secs(10);

/// A request to evict copies of this many bytes. The sender is dropped when the eviction has
/// succeeded or failed.
pub(crate) type Shortage = (u64, oneshot::Sender<()>);

/// The space for songs on a node's disk, in bytes.
#[derive(Clone, Copy)]
pub struct Space {
    /// Negative if other files have taken some of the log's space.
    pub spare: i64,
    /// The space that background copying leaves free: 2 GiB, or on a small disk half of the space
    /// for songs.
    pub reserve: u64,
    /// The space that the songs take now, plus the spare space.
    pub for_songs: u64,
}

impl Space {
    /// The space that background copying may use.
    pub fn above_reserve(self) -> u64 {
        (self.spare.max(0) as u64).saturating_sub(self.reserve)
    }

    /// How much has to be freed for this many bytes to be spare.
    pub fn short_of(self, bytes: u64) -> u64 {
        bytes.saturating_add_signed(-self.spare)
    }
}

impl Blobs {
    /// Measures the space for songs. `None` means that the disk does not answer, which is no reason
    /// to evict anything.
    pub async fn space(&self) -> Option<Space> {
        let room = self.store.room.clone();
        let spare = self.world.try_blocking(move || room.spare_bytes()).await.ok()?;
        let for_songs = self.store.total_bytes().saturating_add_signed(spare);
        Some(Space { spare, reserve: RESERVE_BYTES_MAX.min(for_songs / 2), for_songs })
    }

    /// Returns the eviction requests, for the task that can evict copies. Only the first caller
    /// receives any.
    pub fn shortages(&self) -> mpsc::Receiver<Shortage> {
        let (sender, receiver) = mpsc::channel(1);
        // For a later caller this fails and drops the sender, which closes its receiver.
        let _ = self.evictor.set(sender);
        receiver
    }

    /// Tries to free space for a wanted file. The write that follows finds out whether it is
    /// enough.
    pub(super) async fn free_space_for(&self, bytes: u64) {
        let Some(evictor) = self.evictor.get() else { return };
        if self.shortage(bytes).await == 0 {
            return;
        }

        // Forgotten songs are removed first, then packs, and copies of library songs last.
        self.remove_released().await;

        let packs = self.packs.clone();
        let shortage = self.shortage(bytes).await;
        if let Err(error) = self.world.try_blocking(move || packs.free(shortage)).await {
            tracing::warn!(%error, "could not remove cached segments");
        }

        let shortage = self.shortage(bytes).await;
        let (done, evicted) = oneshot::channel();
        if shortage > 0 && !self.is_cache() {
            let evict = async {
                // If the evictor is gone, this drops `done`, which ends the wait below.
                let _ = evictor.send((shortage, done)).await;
                // Nothing is ever sent: the evictor drops `done` when it has finished.
                let _ = evicted.await;
            };
            // After a timeout, the caller tries its write anyway.
            let _ = timeout(EVICTION_TIMEOUT, evict).await;
        }
    }

    /// How many bytes have to be freed before a file of this length fits.
    async fn shortage(&self, bytes: u64) -> u64 {
        self.space().await.map_or(0, |space| space.short_of(bytes + MARGIN_BYTES))
    }

    /// Removes the files that the log has forgotten without the usual day's wait, unless an upload
    /// may still rely on them.
    pub async fn remove_released(&self) {
        let released = lock(&self.released).iter().copied().collect();
        self.drop_uncommitted(released, Grace::WhilePending).await;
    }
}
