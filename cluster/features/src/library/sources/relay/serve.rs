//! Answers reads of the songs that this node has, with bounded work. A song stays open between its
//! reads.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::library::{ItemId, SourceId};
use jam_proto::phrase::Phrased;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::ItemDetails;
use jam_proto::wire::peer::v1::{SoundChunk, SoundRequest};
use prost::Message;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout};

use super::encoder::Form;
use super::opened::Opened;
use crate::library::details::hash;
use crate::library::sources::copy::unavailable;
use crate::library::sources::folder::Folder;
use crate::library::sources::prepare::{Failure, extract};
use crate::library::sources::root::Lane;
use crate::library::sources::{Sources, lock, stamp};

/// A caller waits this long. A conversion goes on, and the next call finds its result.
pub(super) const WAIT: Duration = Duration::from_secs(30);
const OPEN_MAX: usize = 64;
const KEPT_OPEN: Duration = Duration::from_secs(60);
/// Some players read the end of a file first.
const KEPT_OPEN_AFTER_END: Duration = Duration::from_secs(5);
const READS_MAX: usize = 256;
/// These two leave some of a folder's threads to the songs that rooms wait for.
const OPENING_MAX: usize = 3;
const ENCODING_MAX: usize = 2;

type Slot = Arc<tokio::sync::Mutex<Option<Opened>>>;

#[derive(Default)]
pub(crate) struct OpenSounds {
    /// By [`Origin::key`].
    slots: Mutex<BTreeMap<u64, KeptSlot>>,
    /// Separate for each source and for copies, so that a hung mount delays only its own songs.
    limits: Mutex<BTreeMap<Option<SourceId>, Arc<Limits>>>,
}

struct KeptSlot {
    closes_at: Instant,
    slot: Slot,
}

struct Limits {
    reads: Semaphore,
    opening: Semaphore,
    encoding: Semaphore,
}

#[derive(Clone, Copy)]
enum Origin<'a> {
    Copy(TrackId),
    Source(&'a Folder, &'a ItemDetails),
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            reads: Semaphore::new(READS_MAX),
            opening: Semaphore::new(OPENING_MAX),
            encoding: Semaphore::new(ENCODING_MAX),
        }
    }
}

impl Origin<'_> {
    /// Changes whenever the bytes do.
    fn key(self) -> u64 {
        match self {
            Self::Copy(track) => hash(&[&track.0]),
            Self::Source(folder, song) => {
                hash(&[folder.settings.name.as_bytes(), &song.encode_to_vec()])
            }
        }
    }
}

impl OpenSounds {
    /// Returns a song's slot, and keeps it for `time` from now.
    fn keep(&self, key: u64, time: Duration) -> Slot {
        let mut slots = lock(&self.slots);
        let closes_at = Instant::now() + time;
        let kept =
            slots.entry(key).or_insert_with(|| KeptSlot { closes_at, slot: Slot::default() });
        kept.closes_at = closes_at;
        kept.slot.clone()
    }

    /// Removes songs that nobody is reading, if they have expired or are too many.
    fn take_unused(&self) -> Vec<KeptSlot> {
        let mut slots = lock(&self.slots);
        let idle = slots.iter().filter(|(_, kept)| Arc::strong_count(&kept.slot) == 1);
        let mut idle: Vec<(Instant, u64)> =
            idle.map(|(key, kept)| (kept.closes_at, *key)).collect();
        idle.sort_unstable();

        let now = Instant::now();
        let expired = idle.partition_point(|(closes_at, _)| *closes_at <= now);
        idle.truncate(expired.max(slots.len().saturating_sub(OPEN_MAX)));
        idle.iter().filter_map(|(_, key)| slots.remove(key)).collect()
    }
}

impl Sources {
    /// Closes the songs that are no longer read, for as long as it is polled.
    pub async fn close_idle_songs(self: Arc<Self>) {
        loop {
            sleep(KEPT_OPEN_AFTER_END).await;
            self.close_unused();
        }
    }

    fn close_unused(&self) {
        let unused = self.sounds.take_unused();
        let world = self.changes.world.clone();
        // Dropping a song closes its file and removes its scratch file, which may block.
        if !unused.is_empty() {
            tokio::spawn(async move { world.blocking(move || drop(unused)).await });
        }
    }

    pub async fn read_sound_here(
        self: &Arc<Self>,
        request: SoundRequest,
    ) -> Result<SoundChunk, ApiError> {
        let this = self.clone();
        // The task holds its permits until its thread is done, also if the caller has given up.
        let read = tokio::spawn(async move { this.locate_and_read(request).await });

        let slow = "the song is still being read from its source; try again in a moment";
        let ended =
            timeout(WAIT, read).await.map_err(|_| ApiError::Unavailable(slow.to_owned()))?;
        ended.map_err(|error| ApiError::Unavailable(error.to_string()))?
    }

    /// Reads a chunk from a song's copy if the request names a track, and from its source
    /// otherwise. A source with too many reads in progress refuses at once.
    async fn locate_and_read(&self, request: SoundRequest) -> Result<SoundChunk, ApiError> {
        let item = ItemId(request.item);
        let source = self.changes.group.read(|state| state.library().item(item)?.source);
        let limits = lock(&self.sounds.limits).entry(source).or_default().clone();
        let busy = "too many songs are being streamed; try again in a moment";
        let _read =
            limits.reads.try_acquire().map_err(|_| ApiError::Unavailable(busy.to_owned()))?;

        if !request.track.is_empty() {
            let copy = Origin::Copy(TrackId::from_wire(&request.track)?);
            return self.read_chunk(copy, &limits, &request).await.map_err(explain);
        }

        // A file that was retagged or moved since the last scan is found by another scan.
        for _ in 0..2 {
            let (folder, song) = self.locate_here(&self.changes.group.read(Shard::clone), item)?;
            match self.read_chunk(Origin::Source(folder, &song), &limits, &request).await {
                Err(Failure::Changed) => folder.rescan().await,
                read => return read.map_err(explain),
            }
        }
        Err(changing())
    }

    /// Reads a chunk, and opens the song first unless it is still open. It then stays open, for a
    /// shorter time once its end was read.
    async fn read_chunk(
        &self,
        origin: Origin<'_>,
        limits: &Limits,
        request: &SoundRequest,
    ) -> Result<SoundChunk, Failure> {
        let key = origin.key();
        let mut slot = self.sounds.keep(key, KEPT_OPEN).lock_owned().await;
        let opened = match slot.take() {
            Some(opened) => opened,
            None => {
                self.close_unused();
                let _opening = limits.opening.acquire().await;
                self.open_file(origin).await?
            }
        };

        let _encoding =
            if Form::of(request).is_none() { None } else { limits.encoding.acquire().await.ok() };
        let (opened, chunk) = self.read_opened(origin, opened, request.clone()).await?;
        *slot = Some(opened);

        let is_at_end = chunk.total.saturating_sub(request.offset) <= chunk.data.len() as u64;
        self.sounds.keep(key, if is_at_end { KEPT_OPEN_AFTER_END } else { KEPT_OPEN });
        Ok(SoundChunk { tag: self.sound_tag(key, request), ..chunk })
    }

    /// Opens a song's copy or its file. A song on a server is downloaded whole first.
    async fn open_file(&self, origin: Origin<'_>) -> Result<Opened, Failure> {
        let opened = match origin {
            Origin::Copy(track) => {
                let codec =
                    self.changes.group.read(|state| Some(state.track(&track)?.codec.clone()));
                let blob: ContentHash = track.into();
                let Some((file, codec)) = self.blobs.file(&blob).await.zip(codec) else {
                    let why = "the song's copy has not arrived yet; try again";
                    return Err(Failure::Temporary(Phrased::other(why)));
                };
                self.changes.compute(move || Opened::new(file, None, &codec)).await
            }

            Origin::Source(folder @ Folder { server: Some(server), .. }, song) => {
                let download = Box::pin(self.download(folder, server, song)).await?;
                let file = download.file;
                let scratch = download.scratch;
                let codec = song.codec.clone();
                self.changes.compute(move || Opened::new(file, scratch, &codec)).await
            }

            Origin::Source(folder, song) => {
                let blobs = self.blobs.clone();
                let song = song.clone();
                let open = folder.root.clone().run(Lane::Serve, move |root| {
                    let (file, scratch) = extract(root, &blobs, &song)?;
                    Opened::new(file, scratch, &song.codec)
                });
                open.await
            }
        };

        opened?
    }

    /// Reads from an open song on a blocking thread, and hands the song back. Fails if its file in
    /// a source has changed meanwhile.
    async fn read_opened(
        &self,
        origin: Origin<'_>,
        mut opened: Opened,
        request: SoundRequest,
    ) -> Result<(Opened, SoundChunk), Failure> {
        let read = move || opened.read(&request).map(|chunk| (opened, chunk));
        let Origin::Source(folder, song) = origin else {
            return self.changes.compute(read).await?;
        };

        let indexed = song.file.clone().unwrap_or_default();
        let checked = folder.root.clone().run(Lane::Serve, move |root| {
            let result = read();
            // A tagger may have rewritten the open file.
            match root.open(stamp::path(&indexed.path)) {
                Ok((_, stat)) if !stamp::is_current(&indexed, &stat) => Err(Failure::Changed),
                _ => result,
            }
        });
        checked.await?
    }

    /// Identifies the bytes of a response. It includes the node and the version, since another
    /// processor or release may encode the same song to other bytes.
    fn sound_tag(&self, key: u64, request: &SoundRequest) -> u64 {
        let Some(form) = Form::of(request) else { return key };
        let node = self.changes.group.node_id();
        let version = env!("CARGO_PKG_VERSION");
        let form = format!("{key} {form:?} {node} {version}");
        hash(&[form.as_bytes()])
    }
}

pub(super) fn changing() -> ApiError {
    refuse!(Unavailable::still_copying, "the song's file is being changed; try again in a moment")
}

fn explain(failure: Failure) -> ApiError {
    match failure {
        Failure::Changed => changing(),
        Failure::Temporary(reason) => unavailable(reason),
        Failure::Unreadable(error) => {
            ApiError::Unavailable(format!("the song's file can't be read: {error}"))
        }
        Failure::CutOff(reason) | Failure::Unplayable(reason) => {
            refuse!(UnsupportedSong::unplayable_file, "this song can't be played: {reason}")
        }
    }
}
