//! Cuts this node's originals into memory or into packs, when they are requested.

use std::sync::{Arc, PoisonError};

use bytes::Bytes;
use jam_media::Manifest;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::wire::v1::Track;
use jam_world::File;

use super::{OpenPack, Segments};
use crate::blobs::{SongError, has_hash};
use crate::packs::{CutError, Pack, Rendition, cut, cut_into};

/// A player fetches from this many songs at once, so one cut fills only its share of the memory.
const SONGS_IN_MEMORY: u64 = 3;
/// A song gets a pack once it has been cut for this many plays from start to end.
const PASSES_WITHOUT_PACK: u64 = 3;
const COUNTED_SONGS_MAX: usize = 8192;

/// The result of a cut that wrote nothing.
pub(super) struct InMemory {
    pub(super) manifest: Manifest,
    /// The segment that was asked for, unless the song ends before it.
    first: Option<Bytes>,
}

/// A segment that a cut keeps for the cache.
struct KeptSegment {
    index: usize,
    hash: [u8; 32],
    bytes: Bytes,
}

impl Segments {
    /// Opens the pack on the disk, if there is a valid one.
    pub(super) async fn find(&self, rendition: Rendition) -> Result<Option<Pack>, SongError> {
        let packs = self.packs.clone();
        let find = move || packs.find(rendition)?.map_or(Ok(None), Pack::open);
        Ok(self.world.try_blocking(find).await?)
    }

    /// Builds the pack of a song that this node holds. If the disk fails, the pack has no file.
    pub(super) async fn make(
        &self,
        rendition: Rendition,
        track: &Track,
    ) -> Result<Pack, SongError> {
        let file = self.original(rendition.track).await?;
        let _permit = self.cutting.acquire().await.map_err(|_| SongError::Busy)?;

        let packs = self.packs.clone();
        let track = track.clone();
        let id = ContentHash::from(rendition.track);
        let work = move || {
            if !has_hash(&file, &id)? {
                return Ok(None);
            }

            match cut_into(&packs, file.clone(), &track) {
                Ok((temp_file, _)) => {
                    packs.install(rendition, temp_file)?;
                    packs.find(rendition)?.map_or(Ok(None), |file| Ok(Pack::open(file)?))
                }
                Err(CutError::Disk(error)) => {
                    tracing::warn!(song = %id, %error, "can't cache a song's segments on the disk; they are generated on demand");
                    Ok(Some(Pack::loose(cut(file, &track, |_, _| Ok(()))?)))
                }
                Err(error) => Err(error.into()),
            }
        };

        let made: Result<Option<Pack>, SongError> = self.world.awaited(work).await?;
        made?.ok_or_else(|| self.suspect(rendition.track.into()))
    }

    /// Returns a segment of a song that has no pack. If the song keeps falling out of memory, it
    /// gets one.
    pub(super) async fn cut_again(
        self: Arc<Self>,
        rendition: Rendition,
        loose: Arc<Pack>,
        index: usize,
    ) -> Result<Bytes, SongError> {
        let track = self.blobs.committed(&rendition.track).await?;
        let _song_lock = self.lock_song(rendition).await;
        let hash = loose.manifest().segments()[index].hash;

        // Another listener may have had it cut meanwhile.
        if let Some(bytes) = self.cache.find(rendition, index, &hash) {
            return Ok(bytes);
        }

        if self.is_cut_too_often(rendition, &track) {
            let pack = Arc::new(self.make(rendition, &track).await?);
            self.lock_opened().put(rendition, OpenPack { blob: rendition.track.into(), pack });
        }

        let wanted = self.cut_to_memory(rendition, &track, index).await?.first;
        wanted.ok_or(SongError::ManifestChanged)
    }

    /// Cuts a song that this node holds, and caches its segments from `index` on, up to one song's
    /// share of the memory.
    pub(super) async fn cut_to_memory(
        &self,
        rendition: Rendition,
        track: &Track,
        index: usize,
    ) -> Result<InMemory, SongError> {
        let file = self.original(rendition.track).await?;
        let _permit = self.cutting.acquire().await.map_err(|_| SongError::Busy)?;

        let track = track.clone();
        let mut free_bytes = self.kept_bytes_max();
        let work = move || {
            if !has_hash(&file, &rendition.track.into())? {
                return Ok(None);
            }

            let mut kept: Vec<KeptSegment> = Vec::new();
            let mut number = 0;
            let manifest = cut(file, &track, |info, bytes| {
                if number >= index && free_bytes > 0 {
                    free_bytes = free_bytes.saturating_sub(bytes.len() as u64);
                    kept.push(KeptSegment { index: number, hash: info.hash, bytes: bytes.into() });
                }
                number += 1;
                Ok(())
            })?;
            Ok(Some((manifest, kept)))
        };

        let done: Result<_, SongError> = self.world.awaited(work).await?;
        let (manifest, kept) = done?.ok_or_else(|| self.suspect(rendition.track.into()))?;

        let first = kept.first().map(|segment| segment.bytes.clone());
        // The earliest segment is added last, so that it is not the first to be evicted.
        for segment in kept.into_iter().rev() {
            self.cache.keep(rendition, segment.index, segment.hash, segment.bytes);
        }
        Ok(InMemory { manifest, first })
    }

    /// Counts one more cut of a song, and returns whether it should get a pack. The count then
    /// starts over, because the disk may have no space for the pack.
    pub(super) fn is_cut_too_often(&self, rendition: Rendition, track: &Track) -> bool {
        let cuts_for_one_pass = track.bytes.div_ceil(self.kept_bytes_max());
        let mut counted = self.cuts.lock().unwrap_or_else(PoisonError::into_inner);
        let cuts = counted.pop(&rendition.track).unwrap_or(0) + 1;
        if cuts > PASSES_WITHOUT_PACK * cuts_for_one_pass {
            return true;
        }

        if counted.len() == COUNTED_SONGS_MAX {
            counted.pop_lru();
        }
        counted.put(rendition.track, cuts);
        false
    }

    /// How much of one song a cut leaves in memory.
    fn kept_bytes_max(&self) -> u64 {
        (self.cache.bytes_max() / SONGS_IN_MEMORY).max(1)
    }

    /// Opens the pack of a transcoded rendition, which is stored like a song.
    pub(super) async fn open_transcoded(&self, blob: ContentHash) -> Result<Pack, SongError> {
        let file = self.blobs.file(&blob).await.ok_or(SongError::NotHere(blob))?;
        let opened = self.world.try_blocking(move || Pack::open(file)).await?;
        opened.ok_or_else(|| self.suspect(blob))
    }

    async fn original(&self, id: TrackId) -> Result<Arc<dyn File>, SongError> {
        let hash = id.into();
        self.blobs.file(&hash).await.ok_or(SongError::NotHere(hash))
    }

    /// Reports a file as corrupt so that it is repaired, and returns the error for the client.
    fn suspect(&self, hash: ContentHash) -> SongError {
        self.blobs.report_corrupt(&hash);
        SongError::NotHere(hash)
    }
}
