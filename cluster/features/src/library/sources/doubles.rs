//! Merges the songs that are in the catalog twice: in an absent source, and in the folder that they
//! were moved to.

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::{Item, Library, SourceId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::MergeItems;
use jam_proto::wire::log::v1::folder_change::Kind;

use super::Sources;
use super::batch::{Batch, folder_change};
use super::folder::Folder;
use super::identity::{Candidates, Keys};
use crate::changes::NO_CALLER;

impl Sources {
    /// Merges the duplicates whose file is in `folder`, and forgets the sources that have nothing
    /// left.
    pub(super) async fn merge_doubles(
        &self,
        folder: &Folder,
        source: SourceId,
        absent: &BTreeSet<SourceId>,
        batch: &mut Batch,
    ) -> Result<(), ApiError> {
        for &from in absent {
            let state = self.changes.group.read(Shard::clone);
            let library = state.library().clone();
            let mut pairs = self.changes.compute(move || find(&library, from)).await?;
            pairs.retain(|(_, present)| present.source == Some(source));
            for (old, present) in pairs {
                if self.has_sound_of(&state, folder, &present, &old).await {
                    batch.merge_double(MergeItems { keep: old.id.0, drop: present.id.0 }).await?;
                }
            }
            batch.commit().await?;

            let library = self.changes.group.read(|state| state.library().clone());
            if self.changes.compute(move || library.is_vacated(from)).await? {
                self.changes.propose(folder_change(NO_CALLER, Kind::Retire(from.0))).await?;
            }
        }
        Ok(())
    }

    /// Whether merging the two loses no sound. Otherwise they stay two songs.
    async fn has_sound_of(&self, state: &Shard, folder: &Folder, new: &Item, old: &Item) -> bool {
        let Some(copy) = old.track.filter(|track| !state.is_lost(track) && old.track != new.track)
        else {
            return true;
        };

        match self.prepare_copy(folder, new.details(), Default::default()).await {
            Ok(file) => self.sounds_like(&file, copy).await,
            // A file that can't be read now can't be shown to have the same sound.
            Err(_) => false,
        }
    }
}

/// Each item of `from` with its duplicate in an online source.
///
/// Unrelated folders share some songs, and merging those would pass one's restriction to the other.
/// So a pair must be the very same file, or most of `from` must be duplicated. Removed songs are
/// left out: removing a duplicate must not hide the song.
fn find(library: &Library, from: SourceId) -> Vec<(Arc<Item>, Arc<Item>)> {
    let items = || library.items().filter(|item| !item.is_hidden && !item.is_set_aside());
    let keys = |item: &Item| Keys::of_double(&item.details());
    let old = items().filter(|item| item.source == Some(from));
    let mut candidates = Candidates::new(old.map(|item| (item.id, keys(item))).collect());
    if candidates.is_empty() {
        return Vec::new();
    }

    let present = items().filter(|item| {
        !item.is_missing && library.source_of(item).is_some_and(|source| source.is_online)
    });
    let present =
        present.map(|item| (item, keys(item))).filter(|(_, keys)| candidates.may_match(keys));
    let (present, files): (Vec<_>, Vec<_>) = present.unzip();
    let pairs = candidates.assign(&files).into_iter().zip(present);
    let mut pairs: Vec<_> =
        pairs.filter_map(|(old, new)| Some((library.item(old?)?.clone(), new.clone()))).collect();

    let single = candidates.remaining().filter_map(|id| library.item(id));
    let is_doubled = pairs.len() > single.filter(|item| !item.is_missing).count();
    pairs.retain(|(old, new)| {
        let is_open = !library.is_limited(old) && !library.is_limited(new);
        old.details().file_version() == new.details().file_version()
            || is_doubled && (old.id < new.id || is_open)
    });
    pairs
}
