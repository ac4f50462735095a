//! Checks and restores a backup in a store.

use std::collections::BTreeSet;
use std::path::Path;

use futures_util::TryStreamExt;
use jam_proto::ids::ContentHash;
use jam_proto::wire::v1::BackupPiece;
use object_store::ObjectStoreExt;

use super::{BackupName, BackupStore};
use crate::error::{At, BackupError, Flaw};
use crate::read::Contents;
use crate::restore::seed_writer;
use crate::songs::SongHasher;

impl BackupStore {
    /// The backup of this name, or the latest one of any cluster. See [`Self::latest_per_cluster`]
    /// before restoring that.
    ///
    /// # Errors
    /// If there is none, or the store can't be used.
    pub async fn find(&self, wanted: Option<&BackupName>) -> Result<BackupName, BackupError> {
        let found = match wanted {
            Some(wanted) => {
                let names = self.names().await?;
                names.into_iter().find(|name| name.is_finished && name == wanted)
            }
            None => self.latest_per_cluster().await?.pop(),
        };

        let url = wanted.map_or_else(|| self.url.clone(), |name| self.url_of(name));
        found.ok_or(Flaw::Absent).at(&url)
    }

    /// The latest finished backup of each cluster in the store, oldest first.
    ///
    /// # Errors
    /// If the store can't be used.
    pub async fn latest_per_cluster(&self) -> Result<Vec<BackupName>, BackupError> {
        let mut names = self.names().await?;
        names.retain(|name| name.is_finished);

        let clusters = names.chunk_by(|one, other| one.cluster == other.cluster);
        let mut latest: Vec<_> = clusters.filter_map(<[_]>::last).cloned().collect();
        latest.sort_by_key(|name| name.taken_unix);
        Ok(latest)
    }

    /// Checks all of a backup.
    ///
    /// # Errors
    /// If it can't be read, or is damaged or incomplete.
    pub async fn check(&self, name: &BackupName) -> Result<Contents, BackupError> {
        let state = self.state(name).await?;

        let mut has = BTreeSet::new();
        for (id, song_bytes) in state.songs() {
            let is_present = self.read_song(id, song_bytes, |_| Ok(())).await?;
            if is_present {
                has.insert(id);
            }
        }

        Contents::of(state, &has).complete().at(&self.url_of(name))
    }

    /// As [`crate::restore`]. It fetches no song that an earlier attempt has left in the data
    /// folder.
    ///
    /// # Errors
    /// If the folder is in use, or the backup is incomplete.
    pub async fn restore(&self, name: &BackupName, data: &Path) -> Result<Contents, BackupError> {
        let state = self.state(name).await?;
        let mut writer = seed_writer(data)?;

        let mut lacking = 0;
        for (id, song_bytes) in writer.lacking(&state) {
            let is_present = self.read_song(id, song_bytes, |piece| writer.add(piece)).await?;
            if !is_present {
                lacking += 1;
            }
        }

        if state.head.has_songs && lacking > 0 {
            return Err(Flaw::LacksSongs(lacking)).at(&self.url_of(name));
        }
        writer.finish(state)
    }

    /// Reads and verifies a song, and passes its pieces to `take`. Returns whether the store has
    /// the song.
    async fn read_song(
        &self,
        id: ContentHash,
        song_bytes: u64,
        mut take: impl FnMut(&BackupPiece) -> Result<(), BackupError>,
    ) -> Result<bool, BackupError> {
        let url = self.song_url(&id);
        let found = match self.store.objects.get(&self.song_path(&id)).await {
            Err(object_store::Error::NotFound { .. }) => return Ok(false),
            found => found.at(&url)?,
        };
        if found.meta.size != song_bytes {
            return Err(Flaw::WrongObject).at(&url);
        }

        let mut chunks = found.into_stream();
        let mut hasher = SongHasher::default();
        while let Some(data) = chunks.try_next().await.at(&url)? {
            let piece = BackupPiece { head: None, song: id.to_wire(), song_bytes, data };
            let completed = hasher.add(&piece).map_err(|_| Flaw::WrongObject).at(&url)?;
            take(&piece)?;
            if completed.is_some() {
                return Ok(true);
            }
        }
        Err(Flaw::WrongObject).at(&url)
    }
}
