//! An edge serves clients only while it can confirm that its state is current.
//!
//! Heartbeats can't confirm that: they may have waited in a buffer, and they arrive while the log
//! lags. So the edge makes a linearizable read, and counts its lease from before that read.

use std::sync::Arc;
use std::time::Duration;

use jam_world::Clock;
use tokio::time::sleep;

use super::forward::Forwarder;
use super::shard::{EdgeLease, Group};
use crate::error::api_error::ApiError;

const RENEW_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the error that an outdated edge sends to its clients.
pub fn refusal() -> ApiError {
    ApiError::Unavailable(
        "this edge is outdated: it is cut off from the leader, or lags behind it; use another node"
            .to_owned(),
    )
}

/// Renews the lease for as long as the edge runs.
pub async fn renew_lease(group: Group, forwarder: Forwarder, clock: Arc<dyn Clock>) {
    let mut was_outdated = true;
    loop {
        let lease = EdgeLease::begin(clock.clone());
        let pause = match forwarder.catch_up(READ_TIMEOUT).await {
            Ok(()) => {
                group.edge_lease().send_replace(Some(lease));
                if std::mem::take(&mut was_outdated) {
                    tracing::info!("this edge is current, and serves clients");
                }
                RENEW_INTERVAL
            }
            Err(reason) => {
                if group.is_outdated() && !std::mem::replace(&mut was_outdated, true) {
                    tracing::warn!(%reason, "this edge is outdated, and refuses clients");
                }
                RETRY_INTERVAL
            }
        };
        sleep(pause).await;
    }
}
