//! Fetches a file that is not in the cache when a reader asks for it. Concurrent readers share one
//! fetch.

use std::sync::Arc;

use jam_engine::task::lock;
use jam_proto::ids::ContentHash;
use tokio::sync::watch;

use super::throttle::Urgency;
use super::{Blobs, SongError, Want};

impl Blobs {
    /// Returns when a committed file is here, or could not be fetched. The fetch continues if the
    /// caller gives up.
    pub(crate) async fn demand(self: &Arc<Self>, id: ContentHash) -> Result<(), SongError> {
        let _lease = self.lease(id);
        if let Some(mut running) = self.start_demand(id) {
            // Nothing is ever sent: the channel closes when the fetch ends.
            let _ = running.changed().await;
        }

        if self.store.held(&id).is_none() {
            return Err(self.not_fetched(id));
        }
        Ok(())
    }

    /// As [`Blobs::demand`], on behalf of a node without access to the song store. It asks only the
    /// store, so two nodes never wait for each other.
    pub(super) async fn demand_for_peer(&self, id: ContentHash) {
        if self.reaches_store()
            && self.store.held(&id).is_none()
            && let Some(bytes) = self.cluster.blob(&id)
        {
            self.fetch_from_store(id, bytes).await;
        }
    }

    /// Starts a fetch, or joins the running one. The channel closes when the fetch ends. `None` if
    /// the file is already here or is not committed.
    fn start_demand(self: &Arc<Self>, id: ContentHash) -> Option<watch::Receiver<()>> {
        if self.store.held(&id).is_some() {
            return None;
        }
        let bytes = self.cluster.blob(&id)?;

        let mut demanded = lock(&self.cache.demanded);
        if let Some(running) = demanded.get(&id) {
            return Some(running.clone());
        }

        let (ended, running) = watch::channel(());
        demanded.insert(id, running.clone());
        let blobs = self.clone();
        tokio::spawn(async move {
            blobs.fetch_demanded(id, bytes).await;
            lock(&blobs.cache.demanded).remove(&id);
            drop(ended);
        });
        Some(running)
    }

    async fn fetch_demanded(&self, id: ContentHash, bytes: u64) {
        let _permit = self.cache.fetching.acquire().await;
        if self.fetches_on_demand() {
            self.cache.count_miss();
        }

        self.wanted().entry(id).or_insert(Want::new(bytes));
        let is_fetched = self.fetch(id, Urgency::Now).await;
        if !is_fetched {
            self.wake.notify_one();
        }
    }

    /// Has a committed file fetched in the background, even if the disk is a cache.
    pub(super) fn prefetch(&self, id: ContentHash) {
        let Some(bytes) = self.cluster.blob(&id) else { return };
        self.wanted().entry(id).or_insert(Want::new(bytes));
        self.wake.notify_one();
    }

    /// If the disk is a cache, stops fetching the files that neither a reader nor `is_kept` asks
    /// for.
    pub(super) fn keep_wants(&self, is_kept: impl Fn(&ContentHash, &Want) -> bool) {
        let demanded = lock(&self.cache.demanded);
        // The setting is checked under the lock, because a change back to `nodes` marks every file
        // as wanted only once.
        let mut wanted = self.wanted();
        if self.is_cache() {
            wanted.retain(|id, want| demanded.contains_key(id) || is_kept(id, want));
        }
    }
}
