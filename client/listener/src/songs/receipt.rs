//! Gets a receipt for a listener that plays from its disk alone.
//!
//! Only a listener that has fetched sound influences how far ahead changes are announced. If no
//! listener has a receipt, each key press takes 400 ms.

use std::time::Duration;

use tokio::time::sleep;

use super::cache::SongCache;

/// The pause before each attempt. A download that is due goes first, and brings a receipt itself.
const PAUSE: Duration = Duration::from_secs(2);

impl SongCache {
    /// Fetches one segment that is cached already, unless another download has brought a receipt.
    pub(super) async fn earn_receipt(&self) {
        loop {
            let received = self.fetcher.received();
            sleep(PAUSE).await;
            if !self.receipt().is_empty() {
                return;
            }

            let is_idle = self.fetcher.received() == received;
            if is_idle
                && let Some((segment, rendition)) = self.next_ready(None)
                && self.fetcher.segment(segment.track, &rendition, segment.index).await.is_ok()
            {
                return;
            }
        }
    }
}
