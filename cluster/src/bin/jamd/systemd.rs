//! Tells systemd that the node has started, and that it still works. Without systemd, it does
//! nothing.

use std::sync::Arc;
use std::time::Duration;

use jam_cluster::group::shard::Group;
use jam_cluster::node::observer::NodeObserver;
use sd_notify::NotifyState;

/// So many signs of life are due within the watchdog's timeout: one that is late ends nothing.
const SIGNS_PER_TIMEOUT: u32 = 4;

/// Has a node say that it is ready once it serves. That takes no quorum: a restart would not bring
/// one back.
pub fn notify_from(observer: &mut NodeObserver) {
    let before = observer.started.clone();
    observer.started = Arc::new(move |group, clock| {
        before(group, clock);
        notify(NotifyState::Ready);
        if let Some(timeout) = sd_notify::watchdog_enabled() {
            tokio::spawn(feed_watchdog(group.clone(), timeout / SIGNS_PER_TIMEOUT));
        }
    });
}

/// Runs where clients are served, and waits for Raft each time. So systemd hears nothing if either
/// of them hangs.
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
