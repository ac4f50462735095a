//! Garbage collection: removes expired unfinished files, and songs that the log has forgotten or
//! never had.

use std::time::Duration;

use jam_engine::task::lock;
use jam_proto::ids::ContentHash;
use tokio::time::sleep;

use super::lifecycle::Grace;
use super::{Blobs, SongError};

/// The time between two searches for expired files.
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);

impl Blobs {
    /// Handles a song that the log has forgotten. This is quick, so it may be called for each
    /// applied entry.
    ///
    /// The file is removed at once, unless something has relied on it within a day. That may be an
    /// upload of the same song that will be committed after this entry.
    pub fn forget(&self, id: &ContentHash) {
        self.wanted().remove(id);
        if let Some(mirror) = &self.mirror {
            self.cache.note_deleted(*id);
            mirror.forget(*id);
        }

        lock(&self.released).insert(*id);
        self.forgotten().insert(*id);
        self.wake_gc.notify_one();
    }

    /// Stops fetching the files for which `has` is false. Called after the state was replaced.
    pub fn want_only(&self, has: impl Fn(&ContentHash) -> bool) {
        self.wanted().retain(|id, _| has(id));
    }

    /// Removes expired uploads and uncommitted songs every `SWEEP_INTERVAL`. In between, it checks
    /// the songs that the log has just forgotten.
    pub(super) async fn collect_garbage(&self) {
        loop {
            // The wait comes first, because a file's age is measured by the wall clock, and a start
            // with a wrong date must delete nothing.
            let next_sweep = sleep(SWEEP_INTERVAL);
            tokio::pin!(next_sweep);
            loop {
                tokio::select! {
                    () = &mut next_sweep => break,
                    () = self.wake_gc.notified() => {
                        let forgotten = std::mem::take(&mut *self.forgotten());
                        self.drop_uncommitted(forgotten.into_iter().collect(), Grace::Day).await;
                    }
                }
            }

            if let Err(error) = self.store.expire(self.world.clock.wall()) {
                tracing::error!(%error, "could not look for uploads that have expired");
            }
            self.cache.expire_deletions();
            self.drop_uncommitted(self.store.all_held(), Grace::Day).await;
        }
    }

    /// Removes those of these songs that are not committed and that nothing has relied on within a
    /// day. They are forgotten songs, or uploads that found no quorum and whose clients never came
    /// back. `grace` may shorten the day's wait.
    ///
    /// A copy here may be part of a majority whose commit this node has not applied yet, so the
    /// node first catches up with the log.
    pub(super) async fn drop_uncommitted(&self, mut songs: Vec<ContentHash>, grace: Grace) {
        songs.retain(|id| self.cluster.blob(id).is_none());
        if songs.is_empty() {
            return;
        }
        if let Err(status) = self.cluster.catch_up().await {
            tracing::debug!(%status, "songs that are not committed stay for now");
            return;
        }

        for id in songs {
            match self.remove_with_packs(id, grace).await {
                Ok(true) => {
                    self.metrics.collected();
                    tracing::info!(song = %id, "removed a song that the cluster does not have");
                }
                Ok(false) => {}
                Err(error) => tracing::error!(song = %id, %error, "could not remove a song"),
            }
        }

        lock(&self.released).retain(|id| self.store.held(id).is_some());
    }

    /// Removes an uncommitted song and its packs, and returns whether it removed the song.
    async fn remove_with_packs(&self, id: ContentHash, grace: Grace) -> Result<bool, SongError> {
        let cluster = self.cluster.clone();
        let is_committed = move || cluster.blob(&id).is_some();
        let now = self.world.clock.wall();
        let removed = self.store.remove_uncommitted(id, now, grace, is_committed).await?;

        // A pack outlasts the eviction of its song.
        if removed || (self.is_cache() && self.length(&id).is_none()) {
            let packs = self.packs.clone();
            self.world.try_blocking(move || packs.remove_all(&id.track())).await?;
        }
        Ok(removed)
    }
}
