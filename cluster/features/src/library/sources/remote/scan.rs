//! Brings a source's items up to date with its server.
//!
//! A song is marked missing only after two complete listings lack it, and never because the server
//! lists nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::library::{DETAILS_BYTES_MAX, Item, ItemId, Library, SourceId};
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_subsonic::client::{Client, Error, Listing, Song};
use prost::Message;
use tokio::time::{sleep, timeout};

use super::{entry, playlists};
use crate::changes::Changes;
use crate::library::details::albums::{self, Regrouper};
use crate::library::sources::batch::{Batch, ScannedSong};
use crate::library::sources::folder::{Folder, Unindexed};

/// The pause before each retry of a failed request.
const REQUEST_PAUSES_MS: [u64; 2] = [50, 500];
/// The first pause before a failed scan is retried. It doubles with each failure.
const RETRY_MIN: Duration = Duration::from_secs(2);
const RETRY_MAX: Duration = Duration::from_secs(900);

/// Scans whenever that is requested while this node reads the source.
pub(super) async fn run(
    changes: &Changes,
    regrouper: &Regrouper,
    folder: &Folder,
    server: &Client,
) {
    let mut retry = RETRY_MIN;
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
            scanned = scan(changes, regrouper, folder, server, source) => scanned,
        };

        let has_failed = scanned.is_err();
        let problem = scanned.unwrap_or_else(|error| {
            phrase!(scan_interrupted, "the scan was interrupted, and will be repeated: {error}")
                .because(error.into())
        });
        if !problem.english.is_empty() {
            tracing::warn!(source = folder.settings.name, "{problem}");
        }
        folder.state.send_modify(|state| {
            state.answered = state.answered.max(request);
            state.scan_problem = problem;
        });

        if has_failed {
            let requested = folder.until(|state| state.requested > request);
            if timeout(retry, requested).await.is_err() {
                folder.request_scan();
            }
        }
        retry = if has_failed { RETRY_MAX.min(retry * 2) } else { RETRY_MIN };
    }
}

/// Returns a problem that another scan would not fix, or an empty text.
async fn scan(
    changes: &Changes,
    regrouper: &Regrouper,
    folder: &Folder,
    server: &Client,
    source: SourceId,
) -> Result<Phrased, ApiError> {
    let library = changes.current().await?.library().clone();
    regrouper.resume().await?;

    let mut batch =
        Batch::new(changes, source, library.source(source).map_or(0, |source| source.batches));
    let limit = folder.settings.items_max;
    let earlier = library.clone();
    let mut diff = changes.compute(move || Diff::new(&library, source, limit)).await?;

    // If songs seem to be gone, a second listing must confirm that.
    for _ in 0..2 {
        let listed = index(changes, folder, server, &mut diff, &mut batch).await?;
        batch.commit().await?;
        listed?;
        if diff.gone().is_empty() {
            break;
        }
    }
    for id in diff.gone() {
        batch.mark_missing(id).await?;
    }
    batch.commit().await?;

    regrouper.after_scan(earlier).await?;
    let problem = playlists::mirror(changes, server, source).await?;

    tracing::info!(
        source = folder.settings.name,
        songs = diff.seen.len(),
        "scanned a Subsonic server"
    );
    let unindexed = Arc::new(diff.unindexed);
    folder.state.send_modify(|state| {
        state.scanned_unix = changes.world.clock.unix_secs();
        state.unindexed = unindexed;
    });
    Ok(match diff.is_full {
        true => phrase!(
            library_full,
            "some songs were left out: the library is at its limit of {limit} songs (--index-max)",
            limit
        ),
        false => problem,
    })
}

/// Indexes one complete listing. The inner error is the server's, after which the batch is still
/// valid.
async fn index(
    changes: &Changes,
    folder: &Folder,
    server: &Client,
    diff: &mut Diff,
    batch: &mut Batch,
) -> Result<Result<(), ApiError>, ApiError> {
    let mut listing = Listing::default();
    let mut count = 0_u32;
    loop {
        let songs = match advance(&mut listing, server).await {
            Ok(Some(songs)) => songs,
            Ok(None) if count > 0 => return Ok(Ok(())),
            Ok(None) => {
                return Ok(Err(refuse!(
                    Unavailable::subsonic_empty,
                    "the Subsonic server lists no songs; check its music folder, and what the account may see"
                )));
            }
            Err(error) => return Ok(Err(ApiError::Unavailable(error.to_string()))),
        };
        count += songs.len() as u32;

        let mut owned = take(diff);
        let compare = move || {
            let changed: Vec<_> =
                songs.into_iter().filter_map(|song| owned.compare(song)).collect();
            (changed, owned)
        };
        let (changed, owned) = changes.compute(compare).await?;
        *diff = owned;

        for song in changed {
            batch.index(vec![song]).await?;
        }
        batch.commit_if_due().await?;
        folder.state.send_modify(|state| state.files_seen = count);
    }
}

async fn advance(listing: &mut Listing, server: &Client) -> Result<Option<Vec<Song>>, Error> {
    for pause_ms in REQUEST_PAUSES_MS {
        match listing.advance(server).await {
            Err(error) if error != Error::Login => sleep(Duration::from_millis(pause_ms)).await,
            page => return page,
        }
    }
    listing.advance(server).await
}

/// How the server differs from the catalog.
#[derive(Default)]
struct Diff {
    source: u32,
    /// By remote id.
    unseen: BTreeMap<String, Vec<Arc<Item>>>,
    /// The remote ids that songs had at the start, by their fingerprints.
    earlier_ids: BTreeMap<u64, Vec<String>>,
    seen: BTreeSet<String>,
    unindexed: BTreeMap<PathBuf, Unindexed>,
    /// How many more items the library may get.
    space: usize,
    is_full: bool,
}

impl Diff {
    fn new(library: &Library, source: SourceId, items_max: usize) -> Self {
        let space = items_max.saturating_sub(library.item_count());
        let mut diff = Self { source: source.0, space, ..Self::default() };
        // The newest first, since an older one with the same id has gone missing.
        for item in library.items().rev().filter(|item| item.source == Some(source)) {
            let file = item.details().file.unwrap_or_default();
            // Without a path, other songs of the same size and length have its fingerprint.
            if !file.path.is_empty() {
                diff.earlier_ids.entry(file.fingerprint).or_default().push(file.remote_id.clone());
            }
            diff.unseen.entry(file.remote_id).or_default().push(item.clone());
        }
        diff
    }

    /// What to index for a song, if anything.
    fn compare(&mut self, song: Song) -> Option<ScannedSong> {
        if !self.seen.insert(song.id.clone()) {
            return None;
        }
        let item = self.unseen.get_mut(&song.id).and_then(|items| {
            let at = items.iter().position(|item| entry::is_same(&item.details(), &song))?;
            Some(items.remove(at))
        });

        let path = PathBuf::from(&song.path);
        let details = entry::of(SourceId(self.source), song);
        if details.encoded_len() > DETAILS_BYTES_MAX {
            let reason = Some(phrase!(long_tags, "its path and tags are too long; shorten them"));
            self.unindexed.insert(path, Unindexed { stamp: None, reason });
            return None;
        }

        if let Some(item) = item.or_else(|| self.take_renumbered(details.fingerprint())) {
            let has_changed = item.is_missing || !albums::is_current(item.details(), &details);
            return has_changed.then_some(ScannedSong { item: Some(item.id), details });
        }
        self.is_full |= self.space == 0;
        self.space = self.space.checked_sub(1)?;
        Some(ScannedSong { item: None, details })
    }

    /// Takes the item of a file that has another id since the server rebuilt its database.
    fn take_renumbered(&mut self, fingerprint: u64) -> Option<Arc<Item>> {
        self.earlier_ids.get(&fingerprint)?.iter().find_map(|id| {
            let items = self.unseen.get_mut(id)?;
            let at = items.iter().position(|item| item.details().fingerprint() == fingerprint)?;
            Some(items.remove(at))
        })
    }

    fn gone(&self) -> Vec<ItemId> {
        self.unseen.values().flatten().filter(|item| !item.is_missing).map(|item| item.id).collect()
    }
}
