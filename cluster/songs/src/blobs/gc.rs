//! Clears away what nobody needs: unfinished files, and songs that the log does not have, or not
//! any more.

use std::time::Duration;

use jam_proto::ids::ContentHash;
use tokio::time::sleep;

use super::store::lock;
use super::{Blobs, SongError};

/// Between two looks for files that have expired.
const TIDY_EVERY: Duration = Duration::from_secs(3600);

impl Blobs {
    /// The log has forgotten a song. Quick: may be called for each applied entry.
    ///
    /// Its bytes go at once, unless somebody counted on them within a day: that may be an upload of
    /// the same song that is to be committed behind this entry.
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

    /// The state was replaced: only what it has is wanted.
    pub fn want_only(&self, has: impl Fn(&ContentHash) -> bool) {
        self.wanted().retain(|id, _| has(id));
    }

    pub(super) async fn collect_garbage(&self) {
        loop {
            // The wait comes first: a file's age is by the calendar, and a start with a wrong date
            // must delete nothing.
            let all_again = sleep(TIDY_EVERY);
            tokio::pin!(all_again);
            loop {
                tokio::select! {
                    () = &mut all_again => break,
                    () = self.wake_gc.notified() => {
                        let forgotten = std::mem::take(&mut *self.forgotten());
                        self.drop_uncommitted(forgotten.into_iter().collect(), false).await;
                    }
                }
            }
            if let Err(error) = self.store.expire(self.world.clock.wall()) {
                tracing::error!(%error, "could not look for uploads that have expired");
            }
            self.cache.expire_deletions();
            self.drop_uncommitted(self.store.all_held(), false).await;
        }
    }

    /// Removes those of these songs that are not committed and that nobody counted on within a day:
    /// songs that were forgotten, and uploads that found no quorum, and whose clients never came
    /// back.
    ///
    /// A copy here may be one of a majority whose commit this node has not applied yet, so it first
    /// catches up with the log.
    pub(super) async fn drop_uncommitted(&self, mut songs: Vec<ContentHash>, is_early: bool) {
        songs.retain(|id| self.cluster.blob(id).is_none());
        if songs.is_empty() {
            return;
        }
        if let Err(status) = self.cluster.catch_up().await {
            tracing::debug!(%status, "songs that are not committed stay for now");
            return;
        }
        for id in songs {
            match self.remove_left(id, is_early).await {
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

    async fn remove_left(&self, id: ContentHash, is_early: bool) -> Result<bool, SongError> {
        let cluster = self.cluster.clone();
        let is_committed = move || cluster.blob(&id).is_some();
        let now = self.world.clock.wall();
        let removed = self.store.remove_uncommitted(id, now, is_early, is_committed).await?;
        // A pack outlasts the eviction of its song.
        if removed || (self.is_cache() && self.length(&id).is_none()) {
            let packs = self.packs.clone();
            self.world.try_blocking(move || packs.remove_all(&id.track())).await?;
        }
        Ok(removed)
    }
}
