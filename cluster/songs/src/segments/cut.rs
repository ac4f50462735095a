//! Makes packs of the originals that are here, when somebody asks for them.

use std::sync::Arc;

use bytes::Bytes;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::wire::v1::Track;
use jam_world::File;

use super::Segments;
use crate::blobs::{SongError, has_hash};
use crate::packs::{CutError, Pack, Rendition, cut, cut_into};

/// Segments that are kept in memory of a song for whose pack the disk has no room: about a minute.
const LOOSE_AHEAD: usize = 12;

impl Segments {
    /// The pack that is on the disk, if it is a whole one.
    pub(super) async fn find(&self, of: Rendition) -> Result<Option<Pack>, SongError> {
        let packs = self.packs.clone();
        let find = move || packs.find(of)?.map_or(Ok(None), Pack::open);
        Ok(self.world.try_blocking(find).await?)
    }

    /// Makes a pack of a song that is here.
    pub(super) async fn make(&self, of: Rendition, track: &Track) -> Result<Pack, SongError> {
        let file = self.original(of.track).await?;
        let _permit = self.cutting.acquire().await.map_err(|_| SongError::Busy)?;
        let (packs, track, id) = (self.packs.clone(), track.clone(), of.track.into());
        let work = move || {
            if !has_hash(&file, &id)? {
                return Ok(None);
            }
            match cut_into(&packs, file.clone(), &track) {
                Ok((temp_file, _)) => {
                    packs.install(of, temp_file)?;
                    packs.find(of)?.map_or(Ok(None), |file| Ok(Pack::open(file)?))
                }
                Err(CutError::Disk(error)) => {
                    tracing::warn!(song = %id, %error, "can't cache a song's segments on the disk; they are generated on demand");
                    Ok(Some(Pack::loose(cut(file, &track, |_, _| Ok(()))?)))
                }
                Err(error) => Err(error.into()),
            }
        };
        let made: Result<Option<Pack>, SongError> = self.world.awaited(work).await?;
        made?.ok_or_else(|| self.suspect(of.track.into()))
    }

    /// Cuts a song once more, and keeps some of its segments in memory, from one of them on.
    pub(super) async fn cut_from(
        self: Arc<Self>,
        of: Rendition,
        index: usize,
    ) -> Result<(), SongError> {
        let track = self.blobs.committed(&of.track).await?;
        let file = self.original(of.track).await?;
        let _permit = self.cutting.acquire().await.map_err(|_| SongError::Busy)?;
        let work = move || {
            let mut kept: Vec<(usize, [u8; 32], Bytes)> = Vec::new();
            let mut number = 0;
            if !has_hash(&file, &of.track.into())? {
                return Ok(None);
            }
            cut(file, &track, |info, bytes| {
                if (index..index + LOOSE_AHEAD).contains(&number) {
                    kept.push((number, info.hash, bytes.into()));
                }
                number += 1;
                Ok(())
            })?;
            Ok(Some(kept))
        };
        let done: Result<_, SongError> = self.world.awaited(work).await?;
        let kept = done?.ok_or_else(|| self.suspect(of.track.into()))?;
        // The one that is asked for comes last, so that it is not the first to go.
        for (number, hash, bytes) in kept.into_iter().rev() {
            self.cache.keep(of, number, hash, bytes);
        }
        Ok(())
    }

    /// The pack of a rendition, whose bytes are kept like a song's.
    pub(super) async fn rendition(&self, blob: ContentHash) -> Result<Pack, SongError> {
        let file = self.blobs.file(&blob).await.ok_or(SongError::NotHere(blob))?;
        let opened = self.world.try_blocking(move || Pack::open(file)).await?;
        opened.ok_or_else(|| self.suspect(blob))
    }

    async fn original(&self, id: TrackId) -> Result<Arc<dyn File>, SongError> {
        let hash = id.into();
        self.blobs.file(&hash).await.ok_or(SongError::NotHere(hash))
    }

    /// The original's bytes are not what they should be: they are repaired.
    fn suspect(&self, hash: ContentHash) -> SongError {
        self.blobs.doubt(&hash);
        SongError::NotHere(hash)
    }
}
