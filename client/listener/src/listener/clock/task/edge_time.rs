//! Supplies what the time from an edge lacks: the edge's own error against the leader, and the
//! leader's id.

use std::collections::VecDeque;

use jam_proto::node_id;
use jam_proto::wire::v1::TimeReply;

use crate::net::news::News;

/// The filter averages over past bursts, so the edge's worst bound in this window counts, ns.
const WINDOW_NS: i64 = 30_000_000_000;
/// An edge corrects an error over this long, ns.
const SLEWED_OVER_NS: i64 = 2_000_000_000;

#[derive(Default)]
pub(super) struct EdgeTime {
    /// The leader that an edge named last.
    pub leader: Option<u64>,
    term_and_epoch: (u64, u64),
    /// One for each recent burst, oldest first.
    bounds: VecDeque<Bound>,
}

/// The edge's own error bound at one burst.
struct Bound {
    /// The raw clock at that burst.
    at_ns: i64,
    error_ns: i64,
}

impl EdgeTime {
    /// Records a reply from the edge that is the source. Returns news if the term or the epoch has
    /// changed.
    pub fn observe(&mut self, reply: &TimeReply, raw_ns: i64) -> Option<News> {
        let &TimeReply { leader, term, epoch, error_bound_ns, .. } = reply;
        self.bounds.retain(|bound| raw_ns - bound.at_ns < WINDOW_NS);
        self.bounds.push_back(Bound { at_ns: raw_ns, error_ns: error_bound_ns.max(0) });

        let leader = node_id::from_wire(leader)?;
        self.leader = Some(leader);
        let before = std::mem::replace(&mut self.term_and_epoch, (term, epoch));
        (before != (term, epoch)).then(|| News::Leader { node: node_id::of(leader), term, epoch })
    }

    /// What to add to the bound against the edge, ns. It grows while the edge is silent, because
    /// the edge's corrections were measured as drift.
    pub fn bound_ns(&self, raw_ns: i64) -> i64 {
        let (Some(first), Some(last)) = (self.bounds.front(), self.bounds.back()) else {
            return 0;
        };

        let worst_ns = self.bounds.iter().map(|bound| bound.error_ns).max().unwrap_or(0);
        let silent_ns = (raw_ns - last.at_ns).max(0);
        let measured_over_ns = SLEWED_OVER_NS.max(last.at_ns - first.at_ns);
        let growth = silent_ns as f64 / measured_over_ns as f64;
        (worst_ns as f64 * (1.0 + growth)) as i64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_worst_recent_bound_counts_and_grows_in_silence() {
        const SECOND: i64 = 1_000_000_000;
        let mut time = EdgeTime::default();
        let reply = |error_bound_ns| TimeReply { error_bound_ns, ..TimeReply::default() };
        time.observe(&reply(900), 0);
        time.observe(&reply(100), 10 * SECOND);
        assert_eq!([10, 20].map(|secs| time.bound_ns(secs * SECOND)), [900, 1800]);
        time.observe(&reply(200), 35 * SECOND);
        assert_eq!(time.bound_ns(35 * SECOND), 200);
    }
}
