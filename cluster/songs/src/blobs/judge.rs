//! Finds out what an upload is, or why it can't be taken: from its first bytes on where these tell,
//! and while the others copy it.

use std::path::PathBuf;
use std::sync::Arc;

use jam_engine::disk::temp_file::TempFile;
use jam_engine::task::on_runtime::in_own_task;
use jam_engine::task::request;
use jam_proto::ids::ContentHash;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::Track;
use jam_world::{File, Open};
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tracing::field::display;

use super::ahead::Ahead;
use super::arriving::{Arrival, Arriving};
use super::lock::BlobLock;
use super::{Blobs, Purpose, Received, SongError};
use crate::ingest::{self, Found};
use crate::packs;
use crate::progress::Stage;

/// An upload that is a song.
pub(super) struct Judged {
    pub(super) lock: BlobLock,
    pub(super) song: (Track, Found),
    /// Its segments, if it needs a pack and the disk had room for that.
    pub(super) pack: Option<TempFile>,
    pub(super) ahead: Option<Ahead>,
}

/// An upload that is judged while it comes.
pub(super) struct Early {
    judged: JoinHandle<std::io::Result<Option<(Track, Found)>>>,
    arrival: Arc<Arrival>,
}

impl Early {
    /// What it is, once all of it was heard. `None`: only the whole file tells.
    async fn found(mut self) -> Option<(Track, Found)> {
        (&mut self.judged).await.ok()?.ok()?
    }
}

impl Drop for Early {
    fn drop(&mut self) {
        self.arrival.call_off();
    }
}

impl Blobs {
    /// Begins to judge an upload that is written to `path`, unless others are judged so. A client
    /// may take an hour to send a song, and has this place as long; whoever finds none is judged
    /// when all is here.
    pub(super) fn judge_early(
        &self,
        start: &Received,
        path: PathBuf,
        arrival: Arc<Arrival>,
    ) -> Option<Early> {
        if !self.world.work.may_wait() {
            return None;
        }
        let place = self.early.clone().try_acquire_owned().ok()?;
        let (world, start, coming) = (self.world.clone(), start.clone(), arrival.clone());
        let disk = world.disk.clone();
        let judge = move || {
            let _place = place;
            // There is a file once there is a byte of it.
            if coming.past(0) == 0 {
                return None;
            }
            let file = disk.open(&path, Open::Read).ok()?;
            let file = Arriving { file, arrival: coming, bytes: start.bytes };
            ingest::ingest_early(Arc::new(file), start.id, start.bytes, &start.file_name)
        };
        let judged = tokio::spawn(async move { world.awaited(judge).await });
        Some(Early { judged, arrival })
    }

    /// Judges an upload whose bytes are all here.
    pub(super) async fn judge_upload(
        self: Arc<Self>,
        start: Received,
        lock: BlobLock,
        early: Option<Early>,
        purpose: Purpose,
    ) -> Result<Judged, SongError> {
        let (id, bytes) = (start.id, start.bytes);
        let _permit = self.inspecting.acquire().await.map_err(|_| SongError::Busy)?;
        let began = Instant::now();
        let lock = self.world.awaited(move || lock.verify().map(|()| lock)).await??;
        let ahead =
            (purpose == Purpose::Wanted).then(|| self.copy_ahead(&lock, bytes)).transpose()?;
        let progress = self.preparations.begin(id);
        let disk = self.world.disk.clone();
        let path = lock.path();
        let file = self.world.try_blocking(move || disk.open(&path, Open::Read)).await?;
        let estimated = self.estimate(&start, file.clone()).await?;
        let known = match early.filter(|_| estimated.is_none()) {
            Some(early) => early.found().await,
            None => estimated,
        };
        let packs = self.packs.clone();
        let needs_pack = purpose == Purpose::Wanted && self.needs_pack(bytes);
        let judge = move || {
            let decoded = progress.watch(Stage::DECODE, file.clone());
            let ingest = || ingest::ingest(decoded, start.id, bytes, &start.file_name);
            let judged = known.map_or_else(ingest, Ok).map_err(SongError::from);
            let cut = judged.and_then(|song| {
                let file = progress.watch(Stage::CUT, file);
                let pack = packs::cut_new(&packs, file, &song.0, needs_pack)?;
                Ok((song, pack))
            });
            if let Err(SongError::Unsupported(_)) = &cut {
                // Sent again it would be refused again.
                lock.discard()?;
            }
            let (song, pack) = cut?;
            Ok::<_, SongError>((lock, song, pack))
        };
        let (lock, song, pack) = self.world.awaited(judge).await??;
        let (request, took_ms) =
            (request::current().map(display), began.elapsed().as_millis() as u64);
        tracing::info!(request, song = %id, bytes, took_ms, "checked and decoded a song");
        Ok(Judged { lock, song, pack, ahead })
    }

    /// Whether a song of this size gets a pack at once. Where songs are only cached, the pack may
    /// outlast its song.
    pub(crate) fn needs_pack(&self, bytes: u64) -> bool {
        bytes > self.packs.loose_bytes_max || self.fetches_on_demand()
    }

    /// For bytes that came before, and were not committed then, or were forgotten since.
    pub(super) async fn inspect_held(
        self: &Arc<Self>,
        start: &Received,
    ) -> Result<Option<(Track, Found)>, SongError> {
        match self.store.held(&start.id.into()) {
            Some(_) => in_own_task(self.clone().inspect_in_turn(start.clone())).await,
            None => Ok(None),
        }
    }

    async fn inspect_in_turn(
        self: Arc<Self>,
        start: Received,
    ) -> Result<Option<(Track, Found)>, SongError> {
        let hash = ContentHash::from(start.id);
        let _permit = self.inspecting.acquire().await.map_err(|_| SongError::Busy)?;
        let Some(bytes) = self.pin(hash).await? else { return Ok(None) };
        if bytes != start.bytes {
            return Err(SongError::Invalid(format!("the song with this hash has {bytes} bytes")));
        }
        let file = self.world.disk.open(&self.store.place(&hash), Open::Read)?;
        if let Some(song) = self.estimate(&start, file.clone()).await? {
            return Ok(Some(song));
        }
        let file = self.preparations.begin(start.id).watch(Stage::DECODE, file);
        let inspect = move || Ok(ingest::ingest(file, start.id, bytes, &start.file_name)?);
        self.world.awaited(inspect).await?.map(Some)
    }

    /// What a long song is, without decoding all of it, if the cluster can correct its loudness
    /// later.
    async fn estimate(
        &self,
        start: &Received,
        file: Arc<dyn File>,
    ) -> Result<Option<(Track, Found)>, SongError> {
        if self.cluster.state().is_none_or(|state| state.level() < FeatureLevel::MASTERED) {
            return Ok(None);
        }
        let file = self.preparations.begin(start.id).watch(Stage::ESTIMATE, file);
        let Received { id, bytes, file_name, .. } = start.clone();
        Ok(self.world.awaited(move || ingest::estimate(file, id, bytes, &file_name)).await?)
    }
}
