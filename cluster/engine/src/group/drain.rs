//! Decides whether this node accepts clients. It refuses them while it is drained, is an outdated
//! edge, or is stopping. An edge is a node that serves clients without voting. It is outdated while
//! it has no valid lease, which would confirm that its state is current.
//!
//! A drained node still votes, stores songs and answers clock probes. If it is elected, it hands
//! leadership over again. While no other node can take over, it leads and accepts clients, because
//! playback has priority.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::sleep;

use crate::error::api_error::ApiError;
use crate::group::shard::Group;

/// The interval between a drained leader's attempts to hand leadership over.
const STEP_ASIDE_EVERY: Duration = Duration::from_secs(1);
/// The interval between checks of whether an edge's lease has expired.
const CHECK_LEASE_EVERY: Duration = Duration::from_millis(200);

/// How this node treats clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Intake {
    /// Clients are served.
    #[default]
    Open,
    /// Client streams end, and new requests are refused.
    Drained,
    /// Client streams end, and requests in flight are still answered.
    Stopping,
}

impl Intake {
    /// Returns the error for a client that must switch to another node.
    pub fn refusal(self) -> ApiError {
        let state = if self == Self::Drained { "drained" } else { "stopping" };
        ApiError::Unavailable(format!("this node is {state}; use another node"))
    }
}

/// Waits until this node stops accepting clients, and returns the error to send them.
pub async fn closed(intake: &mut watch::Receiver<Intake>) -> ApiError {
    let closed = intake.wait_for(|intake| *intake != Intake::Open).await;
    closed.map_or(Intake::Stopping, |intake| *intake).refusal()
}

/// Keeps `intake` up to date for as long as the node runs.
pub async fn follow(
    group: Group,
    mut stopping: watch::Receiver<bool>,
    intake: watch::Sender<Intake>,
) {
    tokio::select! {
        biased;
        _ = stopping.wait_for(|stopping| *stopping) => {}
        () = follow_drain(&group, &intake) => {}
    }
    intake.send_replace(Intake::Stopping);
    // The node stops if one of its tasks ends, so this one must not.
    std::future::pending().await
}

/// Closes the intake while this node is drained and does not lead, or is an outdated edge, and
/// opens it otherwise. A drained leader keeps trying to hand leadership over.
async fn follow_drain(group: &Group, intake: &watch::Sender<Intake>) {
    let mut drained = group.drained().subscribe();
    let mut statuses = group.status_changes();
    let mut leases = group.edge_lease().subscribe();
    loop {
        // Only a change of the status from here on is a reason for another round.
        statuses.mark_unchanged();
        let is_drained = *drained.borrow_and_update();
        if is_drained {
            group.step_aside().await;
        }
        let leads = group.status().leads_with_lease;
        let is_closed = (is_drained && !leads) || group.is_outdated();
        let now = if is_closed { Intake::Drained } else { Intake::Open };
        intake.send_if_modified(|before| std::mem::replace(before, now) != now);

        // A drained node also waits for a change of leader and for its next attempt to step aside.
        // An edge also waits for a renewal of its lease, and polls for the expiry, which sends no
        // signal.
        tokio::select! {
            Ok(()) = drained.changed() => {}
            Ok(()) = statuses.changed(), if is_drained => {}
            () = sleep(STEP_ASIDE_EVERY), if is_drained => {}
            Ok(()) = leases.changed(), if group.is_edge() => {}
            () = sleep(CHECK_LEASE_EVERY), if group.is_edge() => {}
            else => return,
        }
    }
}
