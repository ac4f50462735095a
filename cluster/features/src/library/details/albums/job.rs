//! The leader upgrades the entries of older releases, and regroups what an interrupted scan or upload has left.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::level::FeatureLevel;
use jam_proto::library::{Item, Library};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Grouping, ItemDetails};
use jam_songs::blobs::Blobs;

use super::{books, commit, for_log, regroup, rewrite};
use crate::library::changes::Changes;
use crate::library::details;

const INTERVAL: Duration = Duration::from_secs(2);
/// A scan regroups at its end, so the job waits for a pause in the changes, but no more rounds than this.
const ROUNDS_WAITED_MAX: u32 = 15;
/// Bounds the memory for decoded entries.
const ITEMS_PER_STEP: usize = 1000;

pub struct RegroupAlbums {
    changes: Changes,
    blobs: Arc<Blobs>,
    /// What has been regrouped.
    done: Library,
    /// At the last round.
    revision: u64,
    rounds_waited: u32,
}

impl RegroupAlbums {
    pub fn new(changes: Changes, blobs: Arc<Blobs>) -> Self {
        Self { changes, blobs, done: Library::default(), revision: 0, rounds_waited: 0 }
    }

    async fn catch_up(&self, state: &Shard) -> Result<(), ApiError> {
        let (library, done) = (state.library().clone(), self.done.clone());
        let find = move || -> (Vec<Arc<Item>>, Vec<Arc<Item>>) {
            let changed = library.changed_since(&done).filter_map(|(_, new)| new);
            changed
                .filter(|item| is_old(item))
                .cloned()
                .partition(|it| books::is_own(&it.details()))
        };
        let (books, songs) = self.changes.compute(find).await?;
        for step in songs.chunks(ITEMS_PER_STEP) {
            self.upgrade(state, step).await?;
        }
        if self.done.revision() == 0 {
            let mut files = Vec::new();
            for item in books {
                let tags = self.read_upload(state, &item).await?;
                files.push((item, tags.unwrap_or_default()));
            }
            commit(&self.changes, self.changes.compute(move || books::repair(&files)).await?)
                .await?;
        }
        regroup(&self.changes, self.done.clone()).await
    }

    async fn upgrade(&self, state: &Shard, items: &[Arc<Item>]) -> Result<(), ApiError> {
        let (library, mut read) = (state.library().clone(), Vec::new());
        for item in items {
            read.push((item.clone(), self.read_upload(state, item).await?));
        }
        let upgrade = move |(item, read): (Arc<Item>, Option<ItemDetails>)| {
            let Some(mut new) = read else {
                let source = item.source.and_then(|id| library.source(id));
                let new =
                    details::upgraded(item.details(), source.map_or("", |it| it.name.as_str()));
                return rewrite(&item, new);
            };
            // The old key and disc are all that is known of its folder.
            let ItemDetails { album_key, disc, .. } = item.details();
            let disc = disc.max(new.disc);
            (new.disc, new.grouping) =
                (disc, new.grouping.map(|own| Grouping { disc, location: None, ..own }));
            if album_key != 0 {
                details::set_album_key(&mut new, album_key);
            }
            rewrite(&item, new)
        };
        let upgraded =
            self.changes.compute(move || read.into_iter().map(upgrade).collect()).await?;
        commit(&self.changes, upgraded).await
    }

    /// `None`: it is no upload, or this node lacks its file.
    async fn read_upload(
        &self,
        state: &Shard,
        item: &Item,
    ) -> Result<Option<ItemDetails>, ApiError> {
        let Some(id) = item.track.filter(|_| item.source.is_none()) else { return Ok(None) };
        let found = self.blobs.file(&id.into()).await.zip(state.track(&id).cloned());
        let read = move || found.map(|(file, it)| details::of_upload(file, &it, ""));
        Ok(self.changes.compute(read).await?.map(|new| for_log(state, None, new)))
    }
}

/// Episodes of podcasts, and uploads that were never shared, are not grouped.
fn is_old(item: &Item) -> bool {
    let details = item.details();
    let is_episode = details.spoken.as_ref().is_some_and(|it| it.key != 0 && !it.book);
    details.grouping.is_none()
        && !is_episode
        && (!item.is_hidden || details.album_key != 0 || !details.artists.is_empty())
}

impl Job for RegroupAlbums {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        let state = leader.group.read(Shard::clone);
        let revision = state.library().revision();
        if state.level() < FeatureLevel::HOUSEHOLD || revision == self.done.revision() {
            return;
        }
        let is_busy = std::mem::replace(&mut self.revision, revision) != revision;
        if is_busy && self.rounds_waited < ROUNDS_WAITED_MAX {
            self.rounds_waited += 1;
            return;
        }
        match self.catch_up(&state).await {
            Ok(()) => (self.done, self.rounds_waited) = (state.library().clone(), 0),
            Err(error) => tracing::debug!(%error, "could not regroup albums"),
        }
    }
}
