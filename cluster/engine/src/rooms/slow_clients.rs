//! Drops clients that read their responses too slowly.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::metrics::Metrics;
use crate::net::send_budget::SendBudgets;
use crate::rooms::watch::WatchHub;
use crate::task::poll;

/// Checks every second for watchers and connections that have stopped reading, and logs the counted
/// evictions.
pub async fn drop_slow(hub: Arc<WatchHub>, budgets: Arc<SendBudgets>, metrics: Arc<Metrics>) {
    loop {
        poll::pause(Duration::from_secs(1)).await;
        metrics.slow_watchers(hub.drop_slow(Instant::now()));
        metrics.stuck_connections(budgets.end_stuck(Instant::now()));
        metrics.evictions.log();
    }
}
