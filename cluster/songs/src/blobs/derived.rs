//! What is made of songs here: covers, waveforms, renditions. Each is named by its hash, and kept
//! as durably as a song.

use std::io;
use std::sync::Arc;

use futures_util::future::try_join_all;
use jam_engine::disk::space::Promise;
use jam_engine::disk::temp_file::TempFile;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::quality::Quality;
use jam_proto::wire::v1::{Derived, Loudness, Track};

use super::lock::LockKind;
use super::throttle::Urgency;
use super::{Blobs, SongError, has_hash};
use crate::ingest::{self, Found};
use crate::packs::{Rendition, is_rendition};

impl Blobs {
    /// Begins to write something that is made here. Blocks.
    #[doc(hidden)]
    pub fn temp_file(&self) -> io::Result<TempFile> {
        self.store.temp_files.begin()
    }

    /// Keeps what was written, durably on this node.
    pub(crate) async fn keep(
        &self,
        name: String,
        temp_file: TempFile,
    ) -> Result<Derived, SongError> {
        let (id, bytes) = (temp_file.hash(), temp_file.bytes());
        let derived = Derived { name, id: id.to_wire(), bytes };
        let lock = self.store.lock_blob(id, LockKind::Song).await;
        let keep = move || lock.store.install(&id, temp_file.path());
        self.world.try_blocking(keep).await.map_err(|error| SongError::of_write(error, bytes))?;
        Ok(derived)
    }

    /// Keeps what was found in a song while it was inspected.
    pub(super) async fn keep_found(&self, found: Found) -> Result<Vec<Derived>, SongError> {
        let mut kept = Vec::new();
        for (name, bytes) in found.to_keep {
            let store = self.store.clone();
            let write = move || {
                let mut temp_file = store.temp_files.begin()?;
                temp_file.write(&bytes).map(|()| temp_file)
            };
            let temp_file = self.world.try_blocking(write).await;
            let temp_file = temp_file.map_err(|error| SongError::of_write(error, 0))?;
            kept.push(self.keep(name.to_owned(), temp_file).await?);
        }
        Ok(kept)
    }

    /// Returns once a majority holds these bytes durably.
    #[doc(hidden)]
    pub async fn keep_on_majority(
        self: &Arc<Self>,
        name: &'static str,
        bytes: Vec<u8>,
    ) -> Result<(), SongError> {
        let kept =
            self.keep_found(Found { to_keep: vec![(name, bytes)], ..Found::default() }).await?;
        self.spread(&kept).await
    }

    /// Returns once a majority holds all of these durably.
    pub(crate) async fn spread(self: &Arc<Self>, derived: &[Derived]) -> Result<(), SongError> {
        let copies = derived.iter().map(|one| async move {
            let id = ContentHash::from_wire(&one.id)?;
            let urgency = if is_rendition(one) { Urgency::Later } else { Urgency::Now };
            self.make_durable(id, one.bytes, urgency).await.map(drop)
        });
        try_join_all(copies).await.map(drop)
    }

    /// Inspects a song once more that is here, for its cover and its waveform.
    pub(crate) async fn find_again(
        self: &Arc<Self>,
        id: TrackId,
        track: &Track,
    ) -> Result<Vec<Derived>, SongError> {
        let file = self.file(&id.into()).await.ok_or(SongError::NotHere(id.into()))?;
        let bytes = track.bytes;
        let found = self.heavy(move || Ok(ingest::ingest(file, id, bytes, "")?.1)).await?;
        self.keep_found(found).await
    }

    /// Decodes all of a committed song for its loudness. `None`: it is silent.
    pub(crate) async fn measure(
        self: &Arc<Self>,
        id: TrackId,
    ) -> Result<Option<Loudness>, SongError> {
        let hash = ContentHash::from(id);
        let file = self.file(&hash).await.ok_or(SongError::NotHere(hash))?;
        let blobs = self.clone();
        let measure = move || {
            if !has_hash(&file, &hash)? {
                blobs.doubt(&hash);
                return Err(SongError::NotHere(hash));
            }
            let bytes = file.len()?;
            Ok(ingest::ingest(file, id, bytes, "")?.0.loudness)
        };
        self.heavy(measure).await
    }

    /// Promises room on the disk for so many more bytes.
    pub(crate) fn promise(&self, bytes: u64) -> Result<Promise, SongError> {
        Ok(self.store.room.promise(bytes)?)
    }

    /// What was made of a track under a name, if it is committed.
    #[doc(hidden)]
    pub fn derived(track: &Track, name: &str) -> Option<ContentHash> {
        let found = track.derived.iter().find(|one| one.name == name)?;
        ContentHash::from_wire(&found.id).ok()
    }

    /// The bytes that hold a track at one of its qualities.
    pub(crate) fn bytes_in(track: &Track, of: Rendition) -> Option<ContentHash> {
        match of.quality {
            Quality::Original => Some(of.track.into()),
            quality => Self::derived(track, &quality.to_string()),
        }
    }

    /// The same, as far as this node has applied the log.
    pub(crate) fn bytes_of(&self, of: Rendition) -> Option<ContentHash> {
        self.cluster.bytes_of(of)
    }
}
