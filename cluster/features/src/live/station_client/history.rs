//! What a station's connections have shown, so that the next one goes on where the last one ended,
//! and tries the HLS playlists that have failed last.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_sender::hls::Position;
use tokio::time::Instant;

/// After this, a new connection prefers the best playlist again.
const FAILURE_MEMORY: Duration = Duration::from_secs(300);

#[derive(Default)]
pub(crate) struct History {
    pub failures: Failures,
    pub(super) position: Position,
    /// The playlist whose sequence numbers `position` has, or `None` if any may continue it.
    pub(super) followed: Option<Route>,
}

/// The index in each list on the way from a station's address to a playlist. Unlike the playlist's
/// address, it has no token that changes with each connection.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route(Vec<usize>);

impl Route {
    pub(super) fn then(&self, index: usize) -> Self {
        let mut indices = self.0.clone();
        indices.push(index);
        Self(indices)
    }
}

/// The recent failures of HLS playlists. The mirrors that are asked at the same time share it.
#[derive(Default)]
pub(crate) struct Failures(Mutex<Recent>);

#[derive(Default)]
struct Recent {
    failed_at: BTreeMap<Route, Instant>,
    slow_link: Option<SlowLink>,
    /// The newest sequence number of the playlist that has stopped last.
    stopped_sequence: Option<u64>,
    /// The newest sequence number of each variant, when the variants were last compared.
    sequences: BTreeMap<Route, u64>,
}

struct SlowLink {
    /// The variant that was too slow.
    route: Route,
    bandwidth_max: u32,
    at: Instant,
}

impl Failures {
    /// Makes the smallest variant come first.
    pub(super) fn assuming_slow_link() -> Self {
        let failures = Self::default();
        failures.record_slow_link(&Route::default(), 0);
        failures
    }

    pub(super) fn record(&self, route: &Route) {
        self.recent().failed_at.insert(route.clone(), Instant::now());
    }

    /// Records that `route` was too slow, and that the link is trusted with no more than this many
    /// bits per second.
    pub(super) fn record_slow_link(&self, route: &Route, bandwidth_max: u32) {
        let link = SlowLink { route: route.clone(), bandwidth_max, at: Instant::now() };
        self.recent().slow_link = Some(link);
    }

    /// When `route` was too slow, if no other variant has been since.
    pub(super) fn slow_at(&self, route: &Route) -> Option<Instant> {
        let recent = self.recent();
        recent.slow_link.as_ref().filter(|link| link.route == *route).map(|link| link.at)
    }

    /// Records the newest sequence number of a playlist that has stopped advancing.
    pub(super) fn record_stop(&self, newest: Option<u64>) {
        self.recent().stopped_sequence = newest;
    }

    /// Records a variant's newest sequence number, and returns whether the variant seems to have
    /// stopped: it ends where it did before, or where a stopped one does.
    pub(super) fn record_sequence(&self, route: &Route, newest: u64) -> bool {
        let mut recent = self.recent();
        let before = recent.sequences.insert(route.clone(), newest);
        before == Some(newest) || recent.stopped_sequence == Some(newest)
    }

    /// Forgets which playlists at or behind `route` have failed.
    pub(super) fn forget_behind(&self, route: &Route) {
        self.recent().failed_at.retain(|failed, _| !failed.0.starts_with(&route.0));
    }

    pub(super) fn forget(&self) {
        *self.recent() = Recent::default();
    }

    /// When a playlist at or behind `route` has last failed. It sorts in the order to try them in.
    pub(super) fn latest(&self, route: &Route) -> Option<Instant> {
        let recent = self.recent();
        let behind = recent.failed_at.iter().filter(|(failed, _)| failed.0.starts_with(&route.0));
        behind.map(|(_, at)| *at).max()
    }

    pub(super) fn bandwidth_max(&self) -> u32 {
        self.recent().slow_link.as_ref().map_or(u32::MAX, |link| link.bandwidth_max)
    }

    fn recent(&self) -> MutexGuard<'_, Recent> {
        let mut recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        recent.failed_at.retain(|_, at| at.elapsed() < FAILURE_MEMORY);
        recent.slow_link.take_if(|link| link.at.elapsed() >= FAILURE_MEMORY);
        recent
    }
}
