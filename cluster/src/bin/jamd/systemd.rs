//! Tells systemd that the node has started, and that it still works. Without systemd, it does
//! nothing.

use std::sync::Arc;
use std::time::Duration;

use jam_cluster::node::observer::NodeObserver;
use jam_engine::group::shard::Group;
use sd_notify::NotifyState;

/// The watchdog is notified this often within its timeout, so that one late notification does no
/// harm.
const NOTIFICATIONS_PER_TIMEOUT: u32 = 4;

/// Makes the node report readiness once it serves. That needs no quorum, because a restart would
/// not restore one.
pub fn notify_from(observer: &mut NodeObserver) {
    let previous = observer.started.clone();
    observer.started = Arc::new(move |group, clock| {
        previous(group, clock);
        notify(NotifyState::Ready);
        if let Some(timeout) = sd_notify::watchdog_enabled() {
            tokio::spawn(feed_watchdog(group.clone(), timeout / NOTIFICATIONS_PER_TIMEOUT));
        }
    });
}

/// Runs on the runtime that serves clients, and waits for Raft each time. So the notifications stop
/// if either of them hangs.
async fn feed_watchdog(group: Group, every: Duration) {
    while group.responds().await {
        notify(NotifyState::Watchdog);
        tokio::time::sleep(every).await;
    }
}

fn notify(state: NotifyState) {
    if let Err(error) = sd_notify::notify(&[state]) {
        tracing::warn!(%error, "could not notify systemd");
    }
}
