//! Removes old backups from a store, and then the songs that no backup needs.

use std::num::NonZeroUsize;

use super::BackupStore;
use crate::error::BackupError;

/// A backup that has been unfinished for a week counts as abandoned.
const UNFINISHED_SECS_MAX: i64 = 7 * 24 * 3600;

/// How much was removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pruned {
    /// Backups, also unfinished ones.
    pub backups: usize,
    /// Song files.
    pub files: usize,
}

impl BackupStore {
    /// Keeps the last `keep` scheduled backups of a cluster, all manual ones, and all of other
    /// clusters.
    ///
    /// # Errors
    /// If the store can't be used, or a backup that may need a song can't be read. No song is
    /// removed then.
    pub async fn prune(
        &self,
        cluster_id: &[u8],
        keep: NonZeroUsize,
        now_unix: i64,
    ) -> Result<Pruned, BackupError> {
        // List the songs first. An upload writes its state before its songs, so the later listing
        // of names has every backup that needs one of these.
        let mut unneeded = self.songs().await?;
        let names = self.names().await?;

        let scheduled = names.iter().rev().filter(|name| name.is_scheduled_by(cluster_id));
        let abandoned = names
            .iter()
            .filter(|name| name.is_of(cluster_id))
            .filter(|name| !name.is_finished && now_unix - name.taken_unix > UNFINISHED_SECS_MAX);
        let old: Vec<_> = scheduled.skip(keep.get()).chain(abandoned).collect();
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
