//! A leader that hands over while its log has stalled.
//!
//! Its heir is elected within its lease. Raft would end the lease when it hears of that, but first it has to store the heir's vote, and
//! until then it reports nothing new. So such a leader counts itself out for the rest of its term.

use std::sync::atomic::Ordering::Relaxed;

use openraft::RaftMetrics;

use super::handle::Handle;
use super::members::status;
use super::status::GroupStatus;
use super::types::Types;

impl Handle {
    /// Where the group stands, by what Raft has reported.
    pub fn status(&self, metrics: &RaftMetrics<Types>) -> GroupStatus {
        let status = status(metrics, self.timing.lease());
        match status.leader == Some(status.id) && self.has_stood_down(status.term) {
            true => GroupStatus { leader: None, leads_with_lease: false, ..status },
            false => status,
        }
    }

    /// Whether this node, which was elected for `term`, leads no more.
    pub(super) fn has_stood_down(&self, term: u64) -> bool {
        if self.transfers.was_announced_in(term) && self.store.stall().is_some() {
            self.stood_down_in.fetch_max(term, Relaxed);
        }
        self.stood_down_in.load(Relaxed) == term
    }
}
