//! Removes old backups from a store, and then the songs that no backup needs.

use std::num::NonZeroUsize;

use super::BackupStore;
use crate::error::BackupError;

/// A backup that has been unfinished for a week was given up.
const UNFINISHED_SECS_MAX: i64 = 7 * 24 * 3600;

/// What was removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pruned {
    /// Backups, also unfinished ones.
    pub backups: usize,
    /// Files of songs.
    pub files: usize,
}

impl BackupStore {
    /// Keeps the last `keep` scheduled backups of a cluster, all manual ones, and all of other
    /// clusters.
    ///
    /// # Errors
    /// If the store can't be used, or a backup can't be read that may need a song. Then no song is
    /// removed.
    pub async fn prune(
        &self,
        cluster_id: &[u8],
        keep: NonZeroUsize,
        now_unix: i64,
    ) -> Result<Pruned, BackupError> {
        // The songs first: whoever has put one of these has put its state before.
        let mut unneeded = self.songs().await?;
        let names = self.names().await?;
        let scheduled = names.iter().rev().filter(|name| name.is_scheduled_by(cluster_id));
        let given_up = names
            .iter()
            .filter(|name| name.is_of(cluster_id))
            .filter(|name| !name.is_finished && now_unix - name.taken_unix > UNFINISHED_SECS_MAX);
        let old: Vec<_> = scheduled.skip(keep.get()).chain(given_up).collect();
        for name in &old {
            self.remove(&self.state_path(name)).await?;
        }
        for name in names.iter().rev().filter(|name| !old.contains(name)) {
            if unneeded.is_empty() {
                break;
            }
            let needed = self.state(name).await?.songs();
            unneeded.retain(|id, _| !needed.contains_key(id));
        }
        for id in unneeded.keys() {
            self.remove(&self.song_path(id)).await?;
        }
        Ok(Pruned { backups: old.len(), files: unneeded.len() })
    }
}
