//! Validates an upload: finds out what song it is, or why it is refused. If the format allows it,
//! validation starts with the first bytes. The other nodes copy the upload meanwhile.

use std::path::PathBuf;
use std::sync::Arc;

use jam_engine::disk::temp_file::TempFile;
use jam_engine::task::on_runtime::in_own_task;
use jam_engine::task::request;
use jam_proto::ids::ContentHash;
use jam_world::{File, Open};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tracing::field::display;

use super::ahead::EarlyCopies;
use super::arriving::{Arrival, Arriving};
use super::lock::BlobLock;
use super::{Blobs, Purpose, Received, SongError};
use crate::ingest::{self, Inspected};
use crate::packs;
use crate::progress::Stage;

/// An upload that has turned out to be a valid song.
pub(super) struct Validated {
    pub(super) lock: BlobLock,
    pub(super) song: Inspected,
    /// Its segments, if it needs a pack and the disk had space for one.
    pub(super) pack: Option<TempFile>,
    pub(super) early_copies: Option<EarlyCopies>,
}

/// The validation of an upload that is still arriving. Dropping it cancels the validation.
pub(super) struct EarlyValidation {
    task: JoinHandle<std::io::Result<Option<Inspected>>>,
    arrival: Arc<Arrival>,
}

impl EarlyValidation {
    /// Waits until the whole song is decoded. `None` means that the complete file has to be
    /// inspected instead, which is also the fallback if the task failed.
    async fn finish(mut self) -> Option<Inspected> {
        (&mut self.task).await.ok()?.ok()?
    }
}

impl Drop for EarlyValidation {
    fn drop(&mut self) {
        self.arrival.cancel();
    }
}

impl Blobs {
    /// Starts to validate an upload that is being written to `path`, if a permit is free. A client
    /// may take an hour to send a song, and holds its permit that long. An upload that gets none is
    /// validated when it is complete.
    pub(super) fn validate_early(
        &self,
        start: &Received,
        path: PathBuf,
        arrival: Arc<Arrival>,
    ) -> Option<EarlyValidation> {
        if !self.world.work.may_wait() {
            return None;
        }
        let permit = self.early_validations.clone().try_acquire_owned().ok()?;

        let world = self.world.clone();
        let disk = world.disk.clone();
        let start = start.clone();
        let reader_arrival = arrival.clone();
        let validate = move || {
            let _permit = permit;
            // The file is known to exist only once it has a byte.
            if reader_arrival.wait_past(0) == 0 {
                return None;
            }

            // An error comes up again when the complete file is inspected.
            let file = disk.open(&path, Open::Read).ok()?;
            let file = Arriving { file, arrival: reader_arrival, bytes: start.bytes };
            ingest::ingest_early(Arc::new(file), start.id, start.bytes, &start.file_name)
        };

        let task = tokio::spawn(async move { world.awaited(validate).await });
        Some(EarlyValidation { task, arrival })
    }

    /// Validates a complete upload: verifies its hash, inspects it, and cuts it into segments.
    pub(super) async fn validate_upload(
        self: Arc<Self>,
        start: Received,
        lock: BlobLock,
        early: Option<EarlyValidation>,
        purpose: Purpose,
    ) -> Result<Validated, SongError> {
        let id = start.id;
        let bytes = start.bytes;
        let _permit = self.inspecting.acquire().await.map_err(|_| SongError::Busy)?;
        let began = Instant::now();

        let lock = self.world.awaited(move || lock.verify().map(|()| lock)).await??;
        let early_copies = match purpose {
            Purpose::Wanted => Some(self.start_early_copies(&lock, bytes)?),
            Purpose::Ahead => None,
        };

        let progress = self.preparations.begin(id);
        let disk = self.world.disk.clone();
        let path = lock.path();
        let file = self.world.try_blocking(move || disk.open(&path, Open::Read)).await?;

        let mut known = self.estimate(&start, file.clone()).await?;
        if known.is_some() {
            // With an estimate, the early validation need not decode the rest.
            drop(early);
        } else if let Some(early) = early {
            known = early.finish().await;
        }

        let packs = self.packs.clone();
        let needs_pack = purpose == Purpose::Wanted && self.needs_pack(bytes);
        let validate = move || {
            let watched = progress.watch(Stage::DECODE, file.clone());
            let ingest = || ingest::ingest(watched, start.id, bytes, &start.file_name);
            let inspected = known.map_or_else(ingest, Ok).map_err(SongError::from);
            let cut = inspected.and_then(|song| {
                let file = progress.watch(Stage::CUT, file);
                let pack = packs::cut_new(&packs, file, &song.track, needs_pack)?;
                Ok((song, pack))
            });

            if let Err(SongError::Unsupported(_)) = &cut {
                // A second attempt with these bytes would be refused as well.
                lock.discard()?;
            }
            let (song, pack) = cut?;
            Ok::<_, SongError>(Validated { lock, song, pack, early_copies: None })
        };
        let validated = self.world.awaited(validate).await??;

        let request = request::current().map(display);
        let took_ms = began.elapsed().as_millis() as u64;
        tracing::info!(request, song = %id, bytes, took_ms, "checked and decoded a song");
        Ok(Validated { early_copies, ..validated })
    }

    /// Whether a song of this size gets a pack at once. Where songs are only cached, the pack may
    /// outlast its song.
    pub(crate) fn needs_pack(&self, bytes: u64) -> bool {
        bytes > self.packs.loose_bytes_max || self.fetches_on_demand()
    }

    /// Inspects the file of an upload if this node already holds it, because an earlier upload was
    /// not committed or the song was forgotten since.
    pub(super) async fn inspect_held(
        self: &Arc<Self>,
        start: &Received,
    ) -> Result<Option<Inspected>, SongError> {
        match self.store.held(&start.id.into()) {
            Some(_) => in_own_task(self.clone().inspect_with_permit(start.clone())).await,
            None => Ok(None),
        }
    }

    /// Inspects a song that this node holds, once a permit is free. Its properties are estimated if
    /// possible, and it is decoded whole otherwise. Returns `None` if the file is not here.
    async fn inspect_with_permit(
        self: Arc<Self>,
        start: Received,
    ) -> Result<Option<Inspected>, SongError> {
        let hash = ContentHash::from(start.id);
        let _permit = self.inspecting.acquire().await.map_err(|_| SongError::Busy)?;
        let Some(bytes) = self.pin(hash).await? else { return Ok(None) };
        if bytes != start.bytes {
            return Err(SongError::Invalid(format!("the song with this hash has {bytes} bytes")));
        }

        let file = self.world.disk.open(&self.store.path_of(&hash), Open::Read)?;
        if let Some(song) = self.estimate(&start, file.clone()).await? {
            return Ok(Some(song));
        }

        let file = self.preparations.begin(start.id).watch(Stage::DECODE, file);
        let inspect = move || Ok(ingest::ingest(file, start.id, bytes, &start.file_name)?);
        self.world.awaited(inspect).await?.map(Some)
    }

    /// Inspects a long song without decoding all of it. Its loudness is corrected later.
    async fn estimate(
        &self,
        start: &Received,
        file: Arc<dyn File>,
    ) -> Result<Option<Inspected>, SongError> {
        let file = self.preparations.begin(start.id).watch(Stage::ESTIMATE, file);
        let Received { id, bytes, file_name, .. } = start.clone();
        let estimate = move || ingest::estimate(file, id, bytes, &file_name);
        Ok(self.world.awaited(estimate).await?)
    }
}
