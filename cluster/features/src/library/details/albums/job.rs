//! The leader upgrades the entries of older releases, and regroups what an interrupted scan or
//! upload has left.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::level::FeatureLevel;
use jam_proto::library::Item;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Grouping, ItemDetails};
use jam_songs::blobs::Blobs;

use super::{Regrouper, books, commit, for_log, rewrite};
use crate::changes::Changes;
use crate::library::details;

const INTERVAL: Duration = Duration::from_secs(2);
/// A scan regroups at its end, so the job waits for a pause in the changes, but no more rounds than
/// this.
const ROUNDS_WAITED_MAX: u32 = 15;
/// Bounds the memory for decoded entries.
const ITEMS_PER_STEP: usize = 1000;

pub struct RegroupAlbums {
    changes: Changes,
    blobs: Arc<Blobs>,
    regrouper: Arc<Regrouper>,
    /// Of the library, when the job last caught up.
    done_revision: u64,
    /// At the last round.
    revision: u64,
    rounds_waited: u32,
}

impl RegroupAlbums {
    pub fn new(regrouper: Arc<Regrouper>, blobs: Arc<Blobs>) -> Self {
        let changes = regrouper.changes.clone();
        Self { changes, blobs, regrouper, done_revision: 0, revision: 0, rounds_waited: 0 }
    }

    async fn catch_up(&self) -> Result<(), ApiError> {
        let mut progress = self.regrouper.lock().await?;
        let mut survey = self.regrouper.survey(progress.done.clone()).await?;
        if !survey.old_entries.is_empty() {
            let is_first = progress.done.revision() == 0;
            self.upgrade_all(survey.old_entries.clone(), is_first).await?;

            let upgraded = self.regrouper.survey(progress.done.clone()).await?;
            survey.respelled = upgraded.respelled;
            survey.wrong_titles = upgraded.wrong_titles;
        }
        self.regrouper.finish(&mut progress, survey).await
    }

    /// Books are repaired only if `items` are all the old entries that the library has.
    async fn upgrade_all(&self, items: Vec<Arc<Item>>, are_all: bool) -> Result<(), ApiError> {
        let state = self.changes.group.read(Shard::clone);
        let split = move || -> (Vec<Arc<Item>>, Vec<Arc<Item>>) {
            items.into_iter().partition(|item| books::is_own(&item.details()))
        };
        let (books, songs) = self.changes.compute(split).await?;
        for step in songs.chunks(ITEMS_PER_STEP) {
            self.upgrade(&state, step).await?;
        }
        if !are_all {
            return Ok(());
        }

        let mut files = Vec::new();
        for item in books {
            let tags = self.read_upload(&state, &item).await?;
            files.push((item, tags.unwrap_or_default()));
        }
        commit(&self.changes, self.changes.compute(move || books::repair(&files)).await?).await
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

impl Job for RegroupAlbums {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        let revision = leader.group.read(|state| state.library().revision());
        let level = leader.group.read(Shard::level);
        if level < FeatureLevel::HOUSEHOLD || revision == self.done_revision {
            return;
        }
        let is_busy = std::mem::replace(&mut self.revision, revision) != revision;
        if is_busy && self.rounds_waited < ROUNDS_WAITED_MAX {
            self.rounds_waited += 1;
            return;
        }
        match self.catch_up().await {
            Ok(()) => {
                self.done_revision = revision;
                self.rounds_waited = 0;
            }
            Err(error) => tracing::debug!(%error, "could not regroup albums"),
        }
    }
}
