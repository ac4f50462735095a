//! The free space that copies made ahead leave alone, and how they give way to a song that somebody
//! wants.

use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use super::Blobs;
use super::store::lock;

const RESERVE_BYTES_MAX: u64 = 2 << 30;
/// For a song's cover and waveform, and for the log entries that evict others.
const MARGIN_BYTES: u64 = 1 << 20;
const EVICTION_TIMEOUT: Duration = Duration::from_secs(10);

/// Asks for copies of so many bytes to be evicted. The sender is dropped when that is done, or
/// can't be.
pub(crate) type Shortage = (u64, oneshot::Sender<()>);

/// The space for songs on a node's disk, in bytes.
#[derive(Clone, Copy)]
pub struct Space {
    /// Negative if other files have taken some of the log's space.
    pub spare: i64,
    /// What copying ahead leaves of it: 2 GiB, or on a small disk half of the space for songs.
    pub reserve: u64,
    /// What the songs take now, and what is spare.
    pub for_songs: u64,
}

impl Space {
    /// What copying ahead may use.
    pub fn above_reserve(self) -> u64 {
        (self.spare.max(0) as u64).saturating_sub(self.reserve)
    }

    /// How much has to be freed for so many bytes to be spare.
    pub fn short_of(self, bytes: u64) -> u64 {
        bytes.saturating_add_signed(-self.spare)
    }
}

impl Blobs {
    /// `None`: the disk does not answer, which is no reason to evict anything.
    #[doc(hidden)]
    pub async fn space(&self) -> Option<Space> {
        let room = self.store.room.clone();
        let spare = self.world.try_blocking(move || room.spare_bytes()).await.ok()?;
        let for_songs = self.store.total().1.saturating_add_signed(spare);
        Some(Space { spare, reserve: RESERVE_BYTES_MAX.min(for_songs / 2), for_songs })
    }

    /// The requests for whoever can evict copies. Only the first caller gets any.
    #[doc(hidden)]
    pub fn shortages(&self) -> mpsc::Receiver<Shortage> {
        let (sender, receiver) = mpsc::channel(1);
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
        self.remove_released().await;
        let (packs, shortage) = (self.packs.clone(), self.shortage(bytes).await);
        if let Err(error) = self.world.try_blocking(move || packs.free(shortage)).await {
            tracing::warn!(%error, "could not remove cached segments");
        }
        let (shortage, (done, evicted)) = (self.shortage(bytes).await, oneshot::channel());
        if shortage > 0 && !self.is_cache() {
            let evict = async {
                let _ = evictor.send((shortage, done)).await;
                let _ = evicted.await;
            };
            let _ = timeout(EVICTION_TIMEOUT, evict).await;
        }
    }

    async fn shortage(&self, bytes: u64) -> u64 {
        self.space().await.map_or(0, |space| space.short_of(bytes + MARGIN_BYTES))
    }

    /// Removes the files that the log has forgotten without the usual day's wait, unless an upload
    /// may still count on them.
    #[doc(hidden)]
    pub async fn remove_released(&self) {
        let released = lock(&self.released).iter().copied().collect();
        self.drop_uncommitted(released, true).await;
    }
}
