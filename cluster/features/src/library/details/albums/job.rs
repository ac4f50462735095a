//! The leader upgrades the entries of older releases, and regroups what an interrupted scan or
//! upload has left.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::library::{Item, Library};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Grouping, ItemDetails, RegroupedItem};
use jam_songs::blobs::Blobs;

use super::{Regrouper, books, commit, rewrite};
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
    /// The revision of the library when the job last caught up.
    done_revision: u64,
    /// The revision of the library at the last round.
    revision: u64,
    rounds_waited: u32,
}

impl RegroupAlbums {
    pub fn new(regrouper: Arc<Regrouper>, blobs: Arc<Blobs>) -> Self {
        let changes = regrouper.changes.clone();
        Self { changes, blobs, regrouper, done_revision: 0, revision: 0, rounds_waited: 0 }
    }

    /// Upgrades and regroups the entries that have changed since the last regrouping.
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

    /// Upgrades the entries of older releases. Books are repaired only with `are_all`, which says
    /// that `items` has all old entries of the library.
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

        let mut old_items = Vec::new();
        for item in books {
            let tags = self.read_upload(&state, &item).await?;
            old_items.push(books::OldItem { item, tags: tags.unwrap_or_default() });
        }
        let repaired = self.changes.compute(move || books::repair(&old_items)).await?;
        commit(&self.changes, repaired).await
    }

    /// Upgrades the entries of songs. An upload's entry is made from its file again, if this node
    /// has that.
    async fn upgrade(&self, state: &Shard, items: &[Arc<Item>]) -> Result<(), ApiError> {
        let library = state.library().clone();
        let items = items.to_vec();
        let mut from_files = Vec::new();
        for item in &items {
            let from_file = self.read_upload(state, item).await?;
            from_files.push(from_file);
        }

        let upgrade = move || {
            let pairs = items.iter().zip(from_files);
            pairs.map(|(item, from_file)| upgraded_entry(&library, item, from_file)).collect()
        };
        let upgraded = self.changes.compute(upgrade).await?;
        commit(&self.changes, upgraded).await
    }

    /// Makes a new entry from an upload's file. `None` if the item is not an upload, or this node
    /// lacks its file.
    async fn read_upload(
        &self,
        state: &Shard,
        item: &Item,
    ) -> Result<Option<ItemDetails>, ApiError> {
        if item.source.is_some() {
            return Ok(None);
        }
        let Some(id) = item.track else { return Ok(None) };

        let file = self.blobs.file(&id.into()).await;
        let found = file.zip(state.track(&id).cloned());
        let read = move || found.map(|(file, track)| details::of_upload(file, &track));
        self.changes.compute(read).await
    }
}

/// The new entry of an old item. It is based on `from_file`, or else on the stored entry.
fn upgraded_entry(library: &Library, item: &Item, from_file: Option<ItemDetails>) -> RegroupedItem {
    let Some(mut new) = from_file else {
        let source = item.source.and_then(|id| library.source(id));
        let source_name = source.map_or("", |source| source.name.as_str());
        return rewrite(item, details::upgraded(item.details(), source_name));
    };

    // The old key and disc are all that is known of an upload's folder.
    let ItemDetails { album_key, disc, .. } = item.details();
    let disc = disc.max(new.disc);
    new.disc = disc;
    new.grouping = new.grouping.map(|grouping| Grouping { disc, location: None, ..grouping });
    if album_key != 0 {
        details::set_album_key(&mut new, album_key);
    }
    rewrite(item, new)
}

impl Job for RegroupAlbums {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        let revision = leader.group.read(|state| state.library().revision());
        if revision == self.done_revision {
            return;
        }

        let is_busy = revision != self.revision;
        self.revision = revision;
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
