//! Remembers the last downloads, so that the subscribers of one feed share them.

use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_proto::author::Author;
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::KeepUpload;
use lru::LruCache;
use tokio::time::Instant;

use super::download::Download;

/// Publishers replace files without changing the feed, so an older download is not reused.
const AGE_MAX: Duration = Duration::from_secs(3600);
/// Each takes up to 12 kB for its notes and chapters.
const REMEMBERED: NonZeroUsize = NonZeroUsize::new(256).expect("it is not zero");

pub(super) struct RecentDownloads(Mutex<LruCache<Origin, Recent>>);

/// It has the whole URLs, so nobody gets audio that their own address would not give them.
#[derive(PartialEq, Eq, Hash)]
struct Origin {
    feed_url: String,
    audio_url: String,
    published_unix: i64,
}

#[derive(Clone)]
struct Recent {
    owner: Author,
    keep: KeepUpload,
    at: Instant,
}

impl RecentDownloads {
    pub fn new() -> Self {
        Self(Mutex::new(LruCache::new(REMEMBERED)))
    }

    pub fn remember(&self, download: &Download<'_>, keep: &KeepUpload) {
        let owner = download.owner.clone();
        let recent = Recent { owner, keep: keep.clone(), at: Instant::now() };
        self.lock().put(Origin::of(download), recent);
    }

    /// The change that gives the owner what another subscriber has just downloaded. Somebody who
    /// fetches their own episode again wants the publisher's current file.
    pub fn reuse(&self, download: &Download<'_>) -> Option<KeepUpload> {
        let recent = self.lock().get(&Origin::of(download))?.clone();
        if recent.owner == *download.owner || recent.at.elapsed() > AGE_MAX {
            return None;
        }

        let track = TrackId::from_wire(&recent.keep.track).ok()?;
        let is_stored = |state: &Shard| state.track(&track).is_some() && !state.is_lost(&track);
        if !download.client.changes.group.read(is_stored) {
            return None;
        }

        let mut file = recent.keep.details?;
        let chapters = file.spoken.take()?.chapters;
        Some(download.describe(track, file, chapters))
    }

    fn lock(&self) -> MutexGuard<'_, LruCache<Origin, Recent>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Origin {
    fn of(download: &Download<'_>) -> Self {
        Self {
            feed_url: download.show.url.clone(),
            audio_url: download.episode.audio_url.clone(),
            published_unix: download.episode.published_unix,
        }
    }
}
