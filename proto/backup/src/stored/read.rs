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
                self.names().await?.into_iter().find(|name| name.is_finished && name == wanted)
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
    /// The first thing that is wrong with it.
    pub async fn check(&self, name: &BackupName) -> Result<Contents, BackupError> {
        let (state, mut has) = (self.state(name).await?, BTreeSet::new());
        for song in state.songs() {
            has.extend(self.read_song(song, |_| Ok(())).await?.then_some(song.0));
        }
        Contents::of(state, &has).complete().at(&self.url_of(name))
    }

    /// As [`crate::restore`]. It fetches no song that an earlier attempt has left in the data
    /// folder.
    ///
    /// # Errors
    /// If the folder is in use, or the backup is not whole.
    pub async fn restore(&self, name: &BackupName, data: &Path) -> Result<Contents, BackupError> {
        let state = self.state(name).await?;
        let (mut writer, mut lacking) = (seed_writer(data)?, 0);
        for song in writer.lacking(&state) {
            lacking += usize::from(!self.read_song(song, |piece| writer.add(piece)).await?);
        }
        if state.head.has_songs && lacking > 0 {
            return Err(Flaw::LacksSongs(lacking)).at(&self.url_of(name));
        }
        writer.finish(state)
    }

    /// Gives the pieces of a song of so many bytes to `take`. False: the store does not have it.
    async fn read_song(
        &self,
        (id, song_bytes): (ContentHash, u64),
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
        let (mut chunks, mut hasher) = (found.into_stream(), SongHasher::default());
        while let Some(data) = chunks.try_next().await.at(&url)? {
            let piece = BackupPiece { head: None, song: id.to_wire(), song_bytes, data };
            let whole = hasher.add(&piece).map_err(|_| Flaw::WrongObject).at(&url)?;
            take(&piece)?;
            if whole.is_some() {
                return Ok(true);
            }
        }
        Err(Flaw::WrongObject).at(&url)
    }
}
