//! Files that are derived from songs: covers, waveforms and renditions. Each is named by its hash,
//! and kept as durably as a song.

use std::io;
use std::sync::Arc;

use futures_util::future::try_join_all;
use jam_engine::disk::space::Promise;
use jam_engine::disk::temp_file::TempFile;
use jam_proto::crossfade::Audible;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::quality::Quality;
use jam_proto::wire::v1::{Derived, Loudness, Track};
use jam_world::Cursor;

use super::lock::LockKind;
use super::throttle::Urgency;
use super::{Blobs, SongError, has_hash};
use crate::audible;
use crate::ingest::{self, ExtractedFile};
use crate::packs::{Rendition, is_rendition};

impl Blobs {
    /// Creates a temporary file in which to write a derived file. Blocks.
    pub fn temp_file(&self) -> io::Result<TempFile> {
        self.store.temp_files.begin()
    }

    /// Installs a finished temporary file durably on this node.
    pub(crate) async fn keep(
        &self,
        name: String,
        temp_file: TempFile,
    ) -> Result<Derived, SongError> {
        let id = temp_file.hash();
        let bytes = temp_file.bytes();
        let derived = Derived { name, id: id.to_wire(), bytes };

        let lock = self.store.lock_blob(id, LockKind::Song).await;
        let install = move || lock.store.install(&id, temp_file.path());
        self.world
            .try_blocking(install)
            .await
            .map_err(|error| SongError::of_write(error, bytes))?;
        Ok(derived)
    }

    /// Stores the files that were extracted from a song, durably on this node.
    pub(super) async fn keep_extracted(
        &self,
        files: Vec<ExtractedFile>,
    ) -> Result<Vec<Derived>, SongError> {
        let mut kept = Vec::new();
        for ExtractedFile { name, bytes } in files {
            let store = self.store.clone();
            let write = move || {
                let mut temp_file = store.temp_files.begin()?;
                temp_file.write(&bytes).map(|()| temp_file)
            };
            let temp_file = self.world.try_blocking(write).await;
            let temp_file = temp_file.map_err(|error| SongError::of_write(error, 0))?;

            let derived = self.keep(name.to_owned(), temp_file).await?;
            kept.push(derived);
        }
        Ok(kept)
    }

    /// Returns once a majority holds these bytes durably.
    pub async fn keep_on_majority(
        self: &Arc<Self>,
        name: &'static str,
        bytes: Vec<u8>,
    ) -> Result<(), SongError> {
        let kept = self.keep_extracted(vec![ExtractedFile { name, bytes }]).await?;
        self.make_derived_durable(&kept).await
    }

    /// Returns once a majority holds all of these durably.
    pub(crate) async fn make_derived_durable(
        self: &Arc<Self>,
        derived: &[Derived],
    ) -> Result<(), SongError> {
        let copies = derived.iter().map(|file| async move {
            let id = ContentHash::from_wire(&file.id)?;
            let urgency = if is_rendition(file) { Urgency::Later } else { Urgency::Now };
            self.make_durable(id, file.bytes, urgency).await.map(drop)
        });
        try_join_all(copies).await.map(drop)
    }

    /// Inspects a stored song again, and keeps its cover and its waveform.
    pub(crate) async fn extract_again(
        self: &Arc<Self>,
        id: TrackId,
        track: &Track,
    ) -> Result<Vec<Derived>, SongError> {
        let file = self.file(&id.into()).await.ok_or(SongError::NotHere(id.into()))?;
        let bytes = track.bytes;
        let inspected = self.heavy(move || Ok(ingest::ingest(file, id, bytes, "")?)).await?;
        self.keep_extracted(inspected.extracted.files).await
    }

    /// Decodes a whole committed song to measure its loudness. `None` means that it is silent.
    pub(crate) async fn measure(
        self: &Arc<Self>,
        id: TrackId,
    ) -> Result<Option<Loudness>, SongError> {
        let hash = ContentHash::from(id);
        let file = self.file(&hash).await.ok_or(SongError::NotHere(hash))?;

        let blobs = self.clone();
        let measure = move || {
            if !has_hash(&file, &hash)? {
                blobs.report_corrupt(&hash);
                return Err(SongError::NotHere(hash));
            }
            let bytes = file.len()?;
            Ok(ingest::ingest(file, id, bytes, "")?.track.loudness)
        };
        self.heavy(measure).await
    }

    /// Decodes both ends of a committed song, to find its audible part.
    pub(crate) async fn measure_audible(
        self: &Arc<Self>,
        hash: ContentHash,
        track: Track,
    ) -> Result<Audible, SongError> {
        let file = self.file(&hash).await.ok_or(SongError::NotHere(hash))?;
        let measure = move || {
            let bytes = file.len()?;
            let source = jam_media::source(Cursor::new(file), bytes);
            Ok(audible::measure(source, &track)?)
        };
        self.heavy(measure).await
    }

    /// Reserves disk space for this many more bytes.
    pub(crate) fn promise(&self, bytes: u64) -> Result<Promise, SongError> {
        Ok(self.store.room.promise(bytes)?)
    }

    /// The hash of a track's derived file with this name, if one is committed.
    pub fn derived(track: &Track, name: &str) -> Option<ContentHash> {
        let found = track.derived.iter().find(|file| file.name == name)?;
        ContentHash::from_wire(&found.id).ok()
    }

    /// The hash of the file that holds a track at one of its qualities.
    pub(crate) fn bytes_in(track: &Track, rendition: Rendition) -> Option<ContentHash> {
        match rendition.quality {
            Quality::Original => Some(rendition.track.into()),
            quality => Self::derived(track, &quality.to_string()),
        }
    }

    /// As [`Blobs::bytes_in`], for the track as far as this node has applied the log.
    pub(crate) fn bytes_of(&self, rendition: Rendition) -> Option<ContentHash> {
        self.cluster.bytes_of(rendition)
    }
}
