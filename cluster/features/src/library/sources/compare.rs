//! Compares copies with the whole content of their files. A scan reads only headers, so it can't
//! tell a retag from an edit.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::task::poll;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::library::{ItemId, SourceId};
use jam_proto::shard::Shard;
use jam_songs::blobs::Purpose;
use jam_world::{Cursor, File};
use tokio::time::{Instant, sleep};

use super::Sources;
use super::folder::Folder;
use super::monitor::INTERVAL;
use super::prepare::Prepared;

const RETRY_AFTER: Duration = Duration::from_secs(10);

/// An item whose copy must be compared with this version of its file.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct ChangedFile {
    item: ItemId,
    version: u64,
}

impl Sources {
    /// Confirms or replaces the copies of changed files after each scan, so that they play when the
    /// folder goes offline.
    pub(super) async fn compare_copies(self: &Arc<Self>, folder: &Folder) {
        let mut compared_at = None;
        let mut unplayable = BTreeSet::new();
        loop {
            poll::pause(INTERVAL).await;
            let Some(source) = folder.state.borrow().active else { continue };
            let state = self.changes.group.read(Shard::clone);
            let catalog_version =
                state.library().source(source).map(|stored| (source, stored.batches));
            if catalog_version == compared_at {
                continue;
            }

            // After a failure, the next round tries again.
            let Ok(due) = self.changes.compute(move || due(&state, source)).await else { continue };
            compared_at = catalog_version;
            for file in due {
                let item = file.item;
                let is_due = self.changes.group.read(|state| {
                    state.library().item(item).is_some_and(|item| item.needs_comparison())
                });
                if !is_due || unplayable.contains(&file) {
                    continue;
                }

                let began = Instant::now();
                match self.copy_for(item, Purpose::Ahead).await {
                    Ok(_) => {}
                    Err(error) if error.code() == ErrorCode::Unavailable => compared_at = None,
                    Err(error) => {
                        tracing::warn!(song = %item, %error, "could not copy a changed file");
                        unplayable.insert(file);
                    }
                }
                // Leave half of the time to listeners.
                sleep(began.elapsed()).await;
            }

            if compared_at.is_none() {
                sleep(RETRY_AFTER).await;
            }
        }
    }

    /// Whether a file has the bytes of a copy, or all of its audio packets. False if that can't be
    /// determined.
    pub(super) async fn sounds_like(&self, file: &Prepared, copy: TrackId) -> bool {
        if file.id == copy {
            return true;
        }

        let Some(copy) = self.blobs.file(&copy.into()).await else { return false };
        let file = file.file.clone();
        let is_same = move || hash_sound(file).is_some_and(|hash| hash_sound(copy) == Some(hash));
        self.changes.compute(is_same).await.unwrap_or(false)
    }
}

/// The files to compare. Those whose copy may not be used meanwhile come first.
fn due(state: &Shard, source: SourceId) -> Vec<ChangedFile> {
    let copies = state.library().copies().filter(|(track, _)| !state.is_lost(track));
    let mut items: Vec<_> = copies.map(|(_, item)| item).collect();
    items.retain(|item| item.source == Some(source) && item.needs_comparison());
    items.sort_by_key(|item| (item.current_track().is_some(), std::cmp::Reverse(item.used)));
    items
        .iter()
        .map(|item| ChangedFile { item: item.id, version: item.details().file_version() })
        .collect()
}

fn hash_sound(file: Arc<dyn File>) -> Option<[u8; 32]> {
    let bytes = file.len().ok()?;
    jam_media::hash_sound(jam_media::source(Cursor::new(file), bytes)).ok()
}
