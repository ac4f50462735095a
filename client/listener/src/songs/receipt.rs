//! Gets a receipt for a listener that plays from its disk alone.
//!
//! Only a listener that has fetched sound has a say in how far ahead changes are announced. Where
//! nobody has one, each key takes 400 ms.

use std::time::Duration;

use tokio::time::sleep;

use super::cache::SongCache;

/// Before each attempt. A download that is due goes first, and brings a receipt by itself.
const PAUSE: Duration = Duration::from_secs(2);

impl SongCache {
    /// Fetches one segment that is here already, unless another one was fetched.
    pub(super) async fn earn_receipt(&self) {
        loop {
            let received = self.fetcher.received();
            sleep(PAUSE).await;
            if !self.receipt().is_empty() {
                return;
            }
            let is_line_free = self.fetcher.received() == received;
            if is_line_free
                && let Some(((track, _, index), rendition)) = self.next_ready(None)
                && self.fetcher.segment(track, &rendition, index).await.is_ok()
            {
                return;
            }
        }
    }
}
