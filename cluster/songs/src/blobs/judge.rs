//! Finds out what an upload is, or why it can't be taken: from its first bytes on where these tell, and while the others copy it.

use std::path::PathBuf;
use std::sync::Arc;

use jam_engine::disk::temp_file::TempFile;
use jam_engine::task::request;
use jam_proto::wire::v1::Track;
use jam_world::Open;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tracing::field::display;

use super::ahead::Ahead;
use super::arriving::{Arrival, Arriving};
use super::lock::BlobLock;
use super::{Blobs, Purpose, Received, SongError};
use crate::ingest::{self, Found};
use crate::packs;

/// An upload that is a song.
pub(super) struct Judged {
    pub(super) lock: BlobLock,
    pub(super) song: (Track, Found),
    /// Its segments, if the disk had room for them.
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
    /// Begins to judge an upload that is written to `path`, unless others are judged so. A client may take an hour to send a song, and
    /// has this place as long; whoever finds none is judged when all is here.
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
        let early = match early {
            Some(early) => early.found().await,
            None => None,
        };
        let (world, packs) = (self.world.clone(), self.packs.clone());
        let judge = move || {
            let file = world.disk.open(&lock.path(), Open::Read)?;
            let ingest = || ingest::ingest(file.clone(), start.id, bytes, &start.file_name);
            let judged = early.map_or_else(ingest, Ok).map_err(SongError::from);
            let cut = judged.and_then(|song| {
                let pack = packs::cut_new(&packs, file.clone(), &song.0)?;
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
}
