//! Marks the songs whose files can't be read now, and notices when they can.
//!
//! An error does not say whether it is temporary, so no error drops a song. The song is marked as
//! unreachable instead: play orders skip it and keep its position, as if its source were offline.
//! Scans and failed copies set the marks, and only scans remove them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::task::poll;
use jam_proto::library::{Item, ItemId, ItemState, SourceId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{SetUnreachable, folder_change};
use tokio::time::Instant;

use super::Sources;
use super::batch::folder_change;
use super::folder::{Folder, HeldFile};
use super::monitor::INTERVAL;
use super::obstacle::{Obstacle, Retry};
use super::root::Lane;
use crate::changes::NO_CALLER;
use crate::library::details::path_of;

/// A missing file may be on a disk that was unplugged, or be about to be replaced. The first scan
/// after this time gives it up.
const MISSING_TIME: Duration = Duration::from_secs(1800);
/// An id takes up to five bytes, so this many fit into an operation.
const ITEMS_PER_OPERATION: usize = 4096;
/// More than an album has, and few enough to try at once.
const NEIGHBOURS_MAX: usize = 200;
/// At most this many of the paths that a scan could not read are retried. An outage that covers
/// more ends for all at once.
const RETRIED_MAX: usize = 256;
/// An obstacle that is back within this time had not passed, and keeps its backoff.
const RELAPSE_TIME: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mark {
    Reachable,
    Unreachable,
}

impl Sources {
    /// Whether play orders skip an item until its file is back.
    pub fn is_passed_over(&self, id: ItemId) -> bool {
        self.changes.group.read(|state| {
            let is_marked = |item: &Item| state.library().is_unreachable(item.id);
            let item = state.library().item(id);
            item.is_some_and(|item| is_marked(item) && state.state_of(item) != ItemState::Indexed)
        })
    }

    /// Marks a song that could not be copied, and those beside it that fail too. An album then
    /// resumes where it stopped.
    pub(super) async fn pass_over(
        &self,
        folder: &Folder,
        item: ItemId,
        path: &Path,
        obstacle: Obstacle,
    ) -> Result<(), ApiError> {
        let active = folder.state.borrow().active;
        let Some(source) = active else { return Ok(()) };

        let state = self.changes.group.read(Shard::clone);
        let failed = path.to_owned();
        let failing = folder.root.clone().run(Lane::Serve, move |root| {
            let mut others = neighbours(&state, source, &failed);
            others.retain(|(_, path)| {
                root.open(path).and_then(|(file, _)| file.read_at(&mut [0], 0)).is_err()
            });
            others
        });
        let failing = failing.await?;

        let mut held: BTreeMap<_, _> = failing
            .into_iter()
            .map(|(id, path)| (id, HeldFile { path, obstacle: Obstacle::Reading }))
            .collect();
        held.insert(item, HeldFile { path: path.to_owned(), obstacle });
        let items: Vec<_> = held.keys().copied().collect();
        folder.state.send_modify(|state| state.held.extend(held));
        self.mark(source, items, Mark::Unreachable).await?;

        // Whole folders may have the same problem.
        folder.request_scan();
        Ok(())
    }

    /// Proposes only what changes.
    pub(super) async fn mark(
        &self,
        source: SourceId,
        mut items: Vec<ItemId>,
        mark: Mark,
    ) -> Result<(), ApiError> {
        let library = self.changes.group.read(|state| state.library().clone());
        let unreachable = mark == Mark::Unreachable;
        items.retain(|id| library.is_unreachable(*id) != unreachable);
        for chunk in items.chunks(ITEMS_PER_OPERATION) {
            let items = chunk.iter().map(|id| id.0).collect();
            let set = SetUnreachable { source: source.0, items, unreachable };
            let change = folder_change(NO_CALLER, folder_change::Kind::SetUnreachable(set));
            self.changes.propose(change).await?;
        }
        Ok(())
    }

    /// At the end of a scan, removes the marks of all songs but those that `still_fail`, and those
    /// that have just gone missing.
    pub(super) async fn unmark_others(
        &self,
        folder: &Folder,
        source: SourceId,
        still_fail: &BTreeSet<ItemId>,
    ) -> Result<(), ApiError> {
        let library = self.changes.group.read(|state| state.library().clone());
        let mut items = Vec::new();
        folder.state.send_modify(|state| {
            // After a restart, the timer starts again.
            let since = *state.missing_since.get_or_insert_with(Instant::now);
            let keeps_mark = |item: &Item| match item.is_missing {
                true => since.elapsed() < MISSING_TIME,
                false => still_fail.contains(&item.id) || state.held.contains_key(&item.id),
            };

            let marked = library.unreachable_items().filter_map(|id| library.item(id));
            let others = marked.filter(|item| item.source == Some(source) && !keeps_mark(item));
            items.extend(others.map(|item| item.id));
        });
        self.mark(source, items, Mark::Reachable).await
    }
}

/// Retries the paths that failed, and requests a scan when one works. The end of an outage raises
/// no notification.
pub(super) async fn retry(folder: &Folder) {
    let mut retries = BTreeMap::<PathBuf, Retry>::new();
    loop {
        poll::pause(INTERVAL).await;

        let now = Instant::now();
        let mut due = Vec::new();
        for (path, obstacle) in obstacles(folder) {
            let retry = retries.entry(path.clone()).or_insert_with(|| Retry::new(now));
            retry.seen = now;
            if retry.take_turn(obstacle, now) {
                due.push((path, obstacle));
            } else if retry.has_expired(obstacle, now) {
                // Nothing waits for this change.
                folder.state.send_if_modified(|state| {
                    state.held.retain(|_, held| held.path != path);
                    false
                });
            }
        }
        retries.retain(|_, retry| now - retry.seen < RELAPSE_TIME);
        if due.is_empty() {
            continue;
        }

        let has_passed = folder.root.clone().run(Lane::Scan, move |root| {
            due.iter().any(|(path, obstacle)| obstacle.has_passed(root, path))
        });
        // If the folder does not respond, a later round tries again.
        if has_passed.await.unwrap_or(false) {
            folder.state.send_modify(|state| state.held.clear());
            folder.rescan().await;
        }
    }
}

/// The paths to retry. There are none while the folder is offline, since it is scanned when it
/// returns.
fn obstacles(folder: &Folder) -> BTreeMap<PathBuf, Obstacle> {
    let state = folder.state.borrow();
    if state.active.is_none() {
        return BTreeMap::new();
    }

    let of_copies = state.held.values().map(|held| (held.path.clone(), held.obstacle));
    let of_scan =
        state.obstacles.iter().take(RETRIED_MAX).map(|(path, obstacle)| (path.clone(), *obstacle));
    of_copies.chain(of_scan).collect()
}

/// The songs without a copy in the folder of `path`, and their files. Looks at every item.
fn neighbours(state: &Shard, source: SourceId, path: &Path) -> Vec<(ItemId, PathBuf)> {
    let items = state.library().items().filter(|item| item.source == Some(source));
    let uncopied = items.filter(|item| state.state_of(item) == ItemState::Indexed);
    let files = uncopied.map(|item| (item.id, path_of(&item.details()).to_owned()));
    files.filter(|(_, other)| other.parent() == path.parent()).take(NEIGHBOURS_MAX).collect()
}
