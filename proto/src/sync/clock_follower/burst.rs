//! Groups the exchanges with one node into a burst.

use super::TimeSource;
use crate::sync::{MapId, Probe};
use crate::wire::v1::TimeReply;

/// The number of probes in a burst. The filter uses the fastest one.
pub const PROBES: usize = 8;

/// Exchanges with one node, all within one term and one map of that node.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Burst {
    /// The timestamps of the exchanges.
    pub probes: Vec<Probe>,
    /// The last reply, which supplies everything other than the timestamps.
    pub last: TimeReply,
}

impl Burst {
    /// Adds an exchange. If the node has a new term or map, the earlier probes measured a different
    /// clock and are discarded.
    pub fn take(&mut self, probe: Probe, reply: TimeReply) {
        let clock_of = |reply: &TimeReply| (reply.term, MapId::of(reply));
        if clock_of(&reply) != clock_of(&self.last) {
            self.probes.clear();
        }
        self.probes.push(probe);
        self.last = reply;
    }

    /// The time source that the burst measured, provided that the node was the leader.
    pub fn source(&self) -> TimeSource {
        let TimeReply { node, term, epoch, .. } = self.last;
        TimeSource { node, term, epoch }
    }
}
