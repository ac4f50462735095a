//! Keeps a node within the rate limit of each ListenBrainz server.
//!
//! By default a server allows an address 30 requests in 10 s, whichever accounts they are for.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jam_proto::wire::log::v1::StoredScrobbler;
use tokio::time::Instant;

const WINDOW: Duration = Duration::from_secs(10);
/// Listens can wait, so they leave a part of the limit to "now playing", which cannot.
pub(super) const FOR_LISTENS: usize = 20;
/// The rest of the limit is for the checks of tokens.
pub(super) const FOR_NOW_PLAYING: usize = 28;

/// The times of the recent requests, by the server's URL. Clones share them.
#[derive(Clone, Default)]
pub struct Budget(Arc<Mutex<BTreeMap<String, Vec<Instant>>>>);

impl Budget {
    /// Counts a request, or returns `false` if its server has had `requests_max` in the window.
    pub(super) fn take(&self, scrobbler: &StoredScrobbler, requests_max: usize) -> bool {
        if scrobbler.is_lastfm {
            return true;
        }

        let now = Instant::now();
        let mut servers = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        servers.retain(|_, times| times.last().is_some_and(|last| now < *last + WINDOW));

        let times = servers.entry(scrobbler.url.clone()).or_default();
        times.retain(|time| now < *time + WINDOW);
        if times.len() >= requests_max {
            return false;
        }
        times.push(now);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_accounts_of_a_server_share_its_limit() {
        let budget = Budget::default();
        let granted = |url: &str, requests_max: usize| {
            let account = |id| StoredScrobbler { id, url: url.into(), ..Default::default() };
            (0..100).filter(|id| budget.take(&account(*id), requests_max)).count()
        };

        assert_eq!(granted("https://a.example", FOR_LISTENS), 20);
        assert_eq!(granted("https://a.example", FOR_NOW_PLAYING), 8);
        assert_eq!(granted("https://b.example", FOR_NOW_PLAYING), 28);

        tokio::time::sleep(WINDOW).await;
        assert_eq!(granted("https://a.example", FOR_LISTENS), 20);
    }
}
