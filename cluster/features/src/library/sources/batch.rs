//! Commits what a scan finds, in operations of bounded size.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_proto::answer::Id;
use jam_proto::library::{Item, ItemId, SourceId};
use jam_proto::limits::OPERATION_BYTES_MAX;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{
    Caller, FolderChange, IndexFiles, IndexedFile, ItemDetails, ItemPair, folder_change,
};
use prost::Message;
use tokio::time::Instant;

use crate::changes::{Changes, NO_CALLER, operation};
use crate::library::details::{albums, path_of};

const BYTES_MAX: usize = OPERATION_BYTES_MAX - 1024;
/// The tag and the length prefix of a file in the encoded operation.
const FILE_FRAMING_BYTES: usize = 4;
/// Marking or swapping an item takes few bytes but as long to apply as a file, so it counts as much
/// as a small one.
const ID_BYTES: usize = 128;
/// On a slow disk, a batch is committed after this time although it is not full.
const AGE_MAX: Duration = Duration::from_secs(1);

/// A song that a scan has read.
pub(super) struct ScannedSong {
    /// `None`: the song is new.
    pub item: Option<ItemId>,
    pub details: ItemDetails,
}

/// The next operation of a scan. After an error the scan must start over from the replicated state,
/// since the operation may or may not have been applied.
pub(super) struct Batch {
    changes: Changes,
    open: IndexFiles,
    bytes: usize,
    committed_at: Option<Instant>,
}

impl Batch {
    pub fn new(changes: &Changes, source: SourceId, batches: u64) -> Self {
        let open = IndexFiles { source: source.0, batches, ..IndexFiles::default() };
        Self { changes: changes.clone(), open, bytes: 0, committed_at: None }
    }

    /// Adds the songs of one file.
    ///
    /// The tracks of a cue sheet share one file and its stamp. If they need several batches, the
    /// first track gets its stamp last, so the file is read again after an interruption.
    pub async fn index(&mut self, songs: Vec<ScannedSong>) -> Result<(), ApiError> {
        let to_wire = |song: ScannedSong| IndexedFile {
            item: song.item.map_or(0, |id| id.0),
            details: Some(
                self.changes
                    .group
                    .read(|state| albums::update_for_log(state, song.item, song.details)),
            ),
        };
        let mut files: Vec<_> = songs.into_iter().map(to_wire).collect();

        let size = |file: &IndexedFile| file.encoded_len() + FILE_FRAMING_BYTES;
        let bytes = files.iter().map(size).sum();
        if bytes <= BYTES_MAX {
            self.reserve(bytes).await?;
            self.open.files.append(&mut files);
            return Ok(());
        }

        self.commit().await?;
        let mut first = files.remove(0);
        let mut unstamped = first.clone();
        if let Some(file) = unstamped.details.as_mut().and_then(|details| details.file.as_mut()) {
            file.stamp = !file.stamp;
        }
        self.open.files.push(unstamped);
        let new_id = self.propose().await?;
        // Other audio gets a new item, even if it was matched to an old one.
        let has_file = |item: &Arc<Item>| {
            let path = first.details.as_ref().map(path_of);
            item.source == Some(SourceId(self.open.source))
                && Some(path_of(&item.details())) == path
        };
        let library = self.changes.group.read(|state| state.library().clone());
        if first.item == 0 || library.item(ItemId(new_id)).is_some_and(has_file) {
            first.item = new_id;
        }

        files.push(first);
        for file in files {
            self.reserve(size(&file)).await?;
            self.open.files.push(file);
        }
        Ok(())
    }

    pub async fn mark_missing(&mut self, item: ItemId) -> Result<(), ApiError> {
        self.reserve(ID_BYTES).await?;
        self.open.missing.push(item.0);
        Ok(())
    }

    pub async fn swap_files(&mut self, swap: ItemPair) -> Result<(), ApiError> {
        self.reserve(ID_BYTES).await?;
        self.open.swaps.push(swap);
        Ok(())
    }

    /// The songs that are added from now on get the restrictions of these sources.
    pub async fn restrict_by(&mut self, sources: &[SourceId]) -> Result<(), ApiError> {
        let sources: Vec<_> = sources.iter().map(|id| id.0).collect();
        if sources != self.open.restricted_by {
            self.commit().await?;
            self.open.restricted_by = sources;
        }
        Ok(())
    }

    /// The first songs are committed at once, so that there is something to play.
    pub async fn commit_if_due(&mut self) -> Result<(), ApiError> {
        let is_due = self.committed_at.is_none_or(|at| at.elapsed() >= AGE_MAX);
        if is_due { self.commit().await } else { Ok(()) }
    }

    /// Proposes nothing if it is empty.
    pub async fn commit(&mut self) -> Result<(), ApiError> {
        if self.bytes == 0 { Ok(()) } else { self.propose().await.map(drop) }
    }

    async fn reserve(&mut self, bytes: usize) -> Result<(), ApiError> {
        if self.bytes + bytes > BYTES_MAX {
            self.commit().await?;
        }
        self.bytes += bytes;
        Ok(())
    }

    /// Returns the id of the first new item.
    async fn propose(&mut self) -> Result<u32, ApiError> {
        let mut batch = std::mem::take(&mut self.open);
        self.open.source = batch.source;
        self.open.batches = batch.batches + 1;
        self.open.restricted_by.clone_from(&batch.restricted_by);

        batch.now_unix = self.changes.world.clock.unix_secs();
        let answer = self.changes.propose(operation(NO_CALLER, Kind::IndexFiles(batch))).await?;
        self.bytes = 0;
        self.committed_at = Some(Instant::now());

        let Id(first_item) = answer.decode();
        Ok(first_item as u32)
    }
}

pub fn folder_change(caller: Option<Caller>, kind: folder_change::Kind) -> Op {
    operation(caller, Kind::Folder(FolderChange { kind: Some(kind) }))
}
