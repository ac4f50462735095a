//! Reports and statistics need tags that a track lacks. So when a plain upload is first heard, its
//! node reads them from the file.

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{DescribeUpload, ItemDetails};
use jam_proto::wire::v1::Track;
use jam_songs::blobs::Blobs;
use tokio::sync::Mutex;

use crate::changes::Changes;
use crate::library::details;

const REMEMBERED_MAX: usize = 10_000;

pub(super) struct UploadTags {
    blobs: Arc<Blobs>,
    /// The tracks that this node has read, so that all listeners of a room cause only one read.
    read: Mutex<BTreeSet<TrackId>>,
}

impl UploadTags {
    pub fn new(blobs: Arc<Blobs>) -> Self {
        Self { blobs, read: Mutex::default() }
    }

    /// Reads the tags of a track, and passes them to `commit` if it has some that the catalog
    /// lacks.
    pub async fn describe<F: Future<Output = Result<(), ApiError>>>(
        &self,
        changes: &Changes,
        id: TrackId,
        commit: impl FnOnce(DescribeUpload) -> F,
    ) -> Result<(), ApiError> {
        let Some(track) = changes.group.read(|state| undescribed(state, id)) else { return Ok(()) };
        let mut read = self.read.lock().await;
        if read.contains(&id) {
            return Ok(());
        }

        let Some(file) = self.blobs.file(&id.into()).await else { return Ok(()) };
        let tags = changes.compute(move || details::of_upload(file, &track)).await?;
        let ItemDetails { isrc, label, genres, .. } = tags;
        if !(isrc.is_empty() && label.is_empty() && genres.is_empty()) {
            let now_unix = changes.people.now_unix();
            commit(DescribeUpload { track: id.to_wire(), isrc, label, genres, now_unix }).await?;
        }

        if read.len() >= REMEMBERED_MAX {
            read.clear();
        }
        read.insert(id);
        Ok(())
    }
}

/// The track, if it is a plain upload: one without an item in the library.
fn undescribed(state: &Shard, id: TrackId) -> Option<Track> {
    let is_plain = state.library().items_of(id).all(|item| item.is_hidden && item.source.is_none());
    if is_plain { state.track(&id).cloned() } else { None }
}
