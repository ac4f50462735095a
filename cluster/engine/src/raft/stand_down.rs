//! A leader that hands over while its log has stalled.
//!
//! Its heir is elected within its lease. Raft would end the lease when it hears of that, but first it has to store the heir's vote, and
//! until then it reports nothing new. So such a leader counts itself out for the rest of its term.

use std::sync::atomic::Ordering::Relaxed;

use openraft::RaftMetrics;
use tokio::time::Instant;

use super::handle::Handle;
use super::members::{brief_status, status};
use super::status::GroupStatus;
use super::type_config::TypeConfig;

impl<C: TypeConfig> Handle<C> {
    /// Where the group stands, by what Raft has reported.
    pub fn status(&self, metrics: &RaftMetrics<C>) -> GroupStatus {
        self.corrected(status(metrics, self.timing.lease()), metrics)
    }

    /// As [`Self::status`], without the members.
    pub(crate) fn brief_status(&self, metrics: &RaftMetrics<C>) -> GroupStatus {
        self.corrected(brief_status(metrics, self.timing.lease()), metrics)
    }

    fn corrected(&self, mut status: GroupStatus, metrics: &RaftMetrics<C>) -> GroupStatus {
        status.leads_with_lease = status.leads_with_lease || self.has_granted_lease(metrics);
        match status.leader == Some(status.id) && self.has_stood_down(status.term) {
            true => GroupStatus { leader: None, leads_with_lease: false, ..status },
            false => status,
        }
    }

    /// Whether this node leads by a lease that is longer than the configured one. A transfer releases the followers from it.
    fn has_granted_lease(&self, metrics: &RaftMetrics<C>) -> bool {
        let term = metrics.current_term;
        let now = Instant::now();
        let voters = metrics.membership_config.membership().get_joint_config();
        metrics.state.is_leader()
            && metrics.current_leader == Some(metrics.id)
            && !self.transfers.is_pending_in(term, now)
            && self.pace().has_lease(metrics.id, term, voters, now)
    }

    /// Whether this node, which was elected for `term`, leads no more.
    pub(super) fn has_stood_down(&self, term: u64) -> bool {
        if self.transfers.was_announced_in(term) && self.store.stall().is_some() {
            self.stood_down_in.fetch_max(term, Relaxed);
        }
        self.stood_down_in.load(Relaxed) == term
    }
}
