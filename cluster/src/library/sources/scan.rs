//! Brings a source's items up to date with its folder.
//!
//! A scan keeps nothing that the next one needs: each starts from the replicated state, so one that is interrupted loses no item and
//! adds none twice. It never deletes an item.

use std::collections::BTreeSet;
use std::io;
use std::mem::take;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesOrdered;
use jam_proto::library::{ItemId, Library, SourceId};
use jam_proto::wire::log::v1::ItemDetails;
use tokio::time::{Instant, sleep};

use super::batch::Batch;
use super::folder::{Folder, Unindexed};
use super::headers;
use super::identity::{self, Candidates, Keys};
use super::root::{Lane, Root, not_responding};
use super::walk::{Changed, Walk};
use crate::error::api_error::ApiError;
use crate::library::changes::Changes;

/// Steps start small, so that the first songs appear at once, and grow to spread the cost of a thread and a commit.
const STEP_MIN: usize = 8;
const ENTRIES_PER_STEP_MAX: usize = 4096;
const FILES_PER_STEP_MAX: usize = 128;
const READERS: usize = 4;
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Scans a folder whenever that is requested while this node reads its source.
pub(super) async fn run(changes: &Changes, folder: &Folder) {
    let mut merged_at = None;
    loop {
        folder.until(|state| state.active.is_some() && state.answered < state.requested).await;
        let (active, request) = {
            let state = folder.state.borrow();
            (state.active, state.requested)
        };
        let Some(source) = active else { continue };
        let scanned = tokio::select! {
            biased;
            () = folder.until(|state| state.active != active) => continue,
            () = until_hung(&folder.root) => Err(not_responding()),
            scanned = scan(changes, folder, source, &mut merged_at) => scanned,
        };
        match scanned {
            Ok(()) => {
                folder.state.send_modify(|state| state.answered = state.answered.max(request))
            }
            Err(error) => {
                let problem = format!("the scan was interrupted, and will continue: {error}");
                tracing::debug!(source = folder.settings.name, "{problem}");
                folder.state.send_modify(|state| state.scan_problem = problem);
                sleep(RETRY_AFTER).await;
            }
        }
    }
}

/// Returns when one more path hangs. The next attempt skips it.
async fn until_hung(root: &Root) {
    let before = root.hung();
    while root.hung().iter().all(|path| before.contains(path)) {
        sleep(RETRY_AFTER).await;
    }
}

/// `merged_at` is the source's count of batches at the last search for merges.
async fn scan(
    changes: &Changes,
    folder: &Folder,
    source: SourceId,
    merged_at: &mut Option<u64>,
) -> Result<(), ApiError> {
    let began = Instant::now();
    let mut scan = Scan::new(changes, folder, source).await?;
    // A new file may be any known one that has moved, so known sources are listed completely before a file is read.
    while !scan.walk.is_done() && scan.walk.unseen().next().is_some() {
        scan.list().await?;
    }
    scan.find_candidates().await?;
    scan.read_changed().await?;
    while !scan.walk.is_done() && !scan.is_full {
        scan.list().await?;
        scan.read_changed().await?;
    }
    scan.match_deferred().await?;
    scan.mark_missing().await?;
    if *merged_at != Some(scan.batch.number()) {
        let library = changes.group.read(|state| state.library().clone());
        for merge in changes.compute(move || identity::merges(&library)).await? {
            scan.batch.merge(merge).await?;
        }
        scan.batch.commit().await?;
        *merged_at = Some(scan.batch.number());
    }
    scan.publish(began.elapsed());
    Ok(())
}

struct Scan<'a> {
    changes: &'a Changes,
    folder: &'a Folder,
    source: SourceId,
    /// As it was at the start.
    library: Library,
    walk: Walk,
    batch: Batch,
    candidates: Candidates,
    /// The songs of files that may belong to a candidate, which only all files together can tell.
    deferred: Vec<Vec<(Keys, ItemDetails)>>,
    entries_per_step: usize,
    files_read: usize,
    /// How many more items the library may get.
    space: usize,
    is_full: bool,
}

impl<'a> Scan<'a> {
    async fn new(
        changes: &'a Changes,
        folder: &'a Folder,
        source: SourceId,
    ) -> Result<Self, ApiError> {
        let library = changes.current().await?.library().clone();
        let (known, notifications) = (library.clone(), folder.notifications.clone());
        let unindexed = folder.state.borrow().unindexed.clone();
        let walk = folder.root.clone().run(Lane::Scan, move |root| {
            Walk::new(root).map(|walk| walk.for_scan((&known, source), unindexed, notifications))
        });
        Ok(Self {
            walk: walk.await?.map_err(unlistable)?,
            batch: Batch::new(changes, source, library.source(source).map_or(0, |it| it.batches)),
            space: folder.settings.items_max.saturating_sub(library.item_count()),
            candidates: Candidates::default(),
            deferred: Vec::new(),
            entries_per_step: STEP_MIN,
            files_read: 0,
            is_full: false,
            changes,
            folder,
            source,
            library,
        })
    }

    async fn list(&mut self) -> Result<(), ApiError> {
        let (mut walk, entries) = (take(&mut self.walk), self.entries_per_step);
        let advance = move |root: &Root| walk.advance(root, entries).map(|()| walk);
        self.walk = self.folder.root.clone().run(Lane::Scan, advance).await?.map_err(unlistable)?;
        self.entries_per_step = (entries * 4).min(ENTRIES_PER_STEP_MAX);
        self.folder.state.send_modify(|state| state.files_seen = self.walk.files);
        Ok(())
    }

    /// An item at a changed path is one too: another song may have taken its place.
    async fn find_candidates(&mut self) -> Result<(), ApiError> {
        let displaced = self.walk.changed.iter().flat_map(|file| &file.items).copied();
        let ids: BTreeSet<_> = self.walk.unseen().chain(displaced).collect();
        let library = self.library.clone();
        let find = move || Candidates::among(&library, |it| it.is_missing || ids.contains(&it.id));
        self.candidates = self.changes.compute(find).await?;
        Ok(())
    }

    async fn read_changed(&mut self) -> Result<(), ApiError> {
        let mut files = take(&mut self.walk.changed).into_iter();
        let mut readers = FuturesOrdered::new();
        loop {
            // In a full library, a file matters only if it may belong to an item.
            let is_useful = !self.is_full || !self.candidates.is_empty();
            while is_useful && readers.len() < READERS && files.len() > 0 {
                let count = self.files_read.clamp(STEP_MIN, FILES_PER_STEP_MAX);
                let step: Vec<_> = files.by_ref().take(count).collect();
                let name =
                    self.library.source(self.source).map(|it| it.name.clone()).unwrap_or_default();
                self.files_read += step.len();
                let lane = if count < FILES_PER_STEP_MAX { Lane::Scan } else { Lane::BulkScan };
                readers.push_back(self.folder.root.clone().run(lane, move |root| {
                    step.into_iter()
                        .map(|file| (headers::read(root, &name, &file), file))
                        .collect::<Vec<_>>()
                }));
            }
            let Some(step) = readers.next().await else { return Ok(()) };
            for (read, file) in step? {
                match read {
                    Ok(songs) => self.identify(songs).await?,
                    Err(unindexed) => self.skip(file, unindexed),
                }
            }
            self.batch.commit_if_due().await?;
        }
    }

    fn skip(&mut self, file: Changed, unindexed: Unindexed) {
        if unindexed.stamp.is_none() {
            file.items.iter().for_each(|id| self.candidates.remove(*id));
        }
        self.walk.unindexed.insert(file.path, unindexed);
    }

    async fn identify(&mut self, songs: Vec<ItemDetails>) -> Result<(), ApiError> {
        let mut item = None;
        if !self.candidates.is_empty() {
            let keys: Vec<_> = songs.iter().map(|song| Keys::new(self.source, song)).collect();
            if let [only] = &keys[..] {
                item = self.candidates.take_unmoved(only);
            }
            if item.is_none() && keys.iter().any(|keys| self.candidates.may_match(keys)) {
                self.deferred.push(keys.into_iter().zip(songs).collect());
                return Ok(());
            }
        }
        self.index(songs.into_iter().map(|song| (item, song)).collect()).await
    }

    async fn match_deferred(&mut self) -> Result<(), ApiError> {
        let keys: Vec<_> = self.deferred.iter().flatten().map(|(keys, _)| *keys).collect();
        let mut candidates = take(&mut self.candidates);
        let (items, candidates) =
            self.changes.compute(move || (candidates.assign(&keys), candidates)).await?;
        self.candidates = candidates;
        let mut items = items.into_iter();
        for file in take(&mut self.deferred) {
            let songs = file.into_iter().map(|(_, song)| (items.next().flatten(), song)).collect();
            self.index(songs).await?;
        }
        Ok(())
    }

    async fn index(&mut self, songs: Vec<(Option<ItemId>, ItemDetails)>) -> Result<(), ApiError> {
        let new = songs.iter().filter(|(id, _)| id.is_none()).count();
        if new > self.space {
            self.is_full = true;
            return Ok(());
        }
        self.space -= new;
        self.batch.index(songs).await
    }

    async fn mark_missing(&mut self) -> Result<(), ApiError> {
        let was_present = |id: &ItemId| self.library.item(*id).is_some_and(|item| !item.is_missing);
        let gone: Vec<_> = self.candidates.remaining().filter(was_present).collect();
        if !gone.is_empty() {
            // The disk may have been unmounted during the scan.
            let probe = self.folder.root.clone().run(Lane::Scan, |root| root.probe(None));
            probe.await?.map_err(ApiError::Unavailable)?;
        }
        for id in gone {
            self.batch.mark_missing(id).await?;
        }
        self.batch.commit().await
    }

    fn publish(self, took: Duration) {
        let (source, limit) = (&self.folder.settings.name, self.folder.settings.items_max);
        let mut problem = String::new();
        if self.is_full {
            problem = format!(
                "the scan stopped: the library is at its limit of {limit} songs (--index-max); index a smaller folder, or forget a source"
            );
            tracing::warn!(source, "{problem}");
        }
        let (files, read, took_ms) = (self.walk.files, self.files_read, took.as_millis() as u64);
        tracing::info!(source, files, read, took_ms, "scanned a music folder");
        self.folder.state.send_modify(|state| {
            state.scan_problem = problem;
            state.scanned_unix = self.changes.world.clock.unix_secs();
            state.unindexed = Arc::new(self.walk.unindexed);
        });
    }
}

fn unlistable(error: io::Error) -> ApiError {
    ApiError::Unavailable(format!("the folder can't be read: {error}"))
}
