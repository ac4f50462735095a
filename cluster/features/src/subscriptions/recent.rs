//! Remembers the last downloads, so that the subscribers of one feed share them.

use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_proto::author::Author;
use jam_proto::wire::log::v1::KeepUpload;
use lru::LruCache;
use tokio::time::Instant;

/// Publishers replace files without changing the feed, so an older download is not reused.
const AGE_MAX: Duration = Duration::from_secs(3600);
/// Each takes up to 12 kB for its notes and chapters.
const REMEMBERED: NonZeroUsize = NonZeroUsize::new(256).expect("it is not zero");

pub(super) struct RecentDownloads(Mutex<LruCache<Origin, Recent>>);

/// It has the whole URLs, so nobody gets audio that their own address would not give them.
#[derive(PartialEq, Eq, Hash)]
pub(super) struct Origin {
    pub feed_url: String,
    pub audio_url: String,
    pub published_unix: i64,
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

    pub fn remember(&self, origin: Origin, owner: &Author, keep: &KeepUpload) {
        let recent = Recent { owner: owner.clone(), keep: keep.clone(), at: Instant::now() };
        self.lock().put(origin, recent);
    }

    /// The change that has stored another subscriber's download. Somebody who fetches their own
    /// episode again wants the publisher's current file.
    pub fn of_another(&self, origin: &Origin, asker: &Author) -> Option<KeepUpload> {
        let recent = self.lock().get(origin)?.clone();
        let is_usable = recent.owner != *asker && recent.at.elapsed() <= AGE_MAX;
        is_usable.then_some(recent.keep)
    }

    fn lock(&self) -> MutexGuard<'_, LruCache<Origin, Recent>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
