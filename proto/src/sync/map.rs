//! An affine map from a machine's raw clock to shared time.

use crate::time::{Flicks, SharedTime};
use crate::wire::v1::TimeReply;

/// `shared = anchor_shared + (raw - anchor_raw) * (1 + drift)`. Only the product with the drift
/// uses floating point.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SharedMap {
    /// Raw clock at the anchor, nanoseconds.
    pub raw_ns: i64,
    /// Shared time at the anchor.
    pub shared: SharedTime,
    /// How much faster shared time runs than the raw clock, as a ratio: 1e-6 is 1 ppm.
    pub drift: f64,
}

impl SharedMap {
    /// Shared time at a raw reading.
    pub fn at(&self, raw_ns: i64) -> SharedTime {
        let span = raw_ns - self.raw_ns;
        // The integer part is exact; only the ppm-sized correction goes through a float.
        self.shared + Flicks::from_nanos(span + (span as f64 * self.drift).round() as i64)
    }

    /// The raw reading at a shared instant, to about a nanosecond.
    pub fn raw_at(&self, shared: SharedTime) -> i64 {
        let span = shared.since(self.shared).as_nanos();
        self.raw_ns + span - (span as f64 * self.drift / (1.0 + self.drift)).round() as i64
    }

    /// The same map anchored at another raw reading, so that floats stay small.
    pub fn anchored(&self, raw_ns: i64) -> Self {
        Self { raw_ns, shared: self.at(raw_ns), drift: self.drift }
    }
}

/// Identifies one of a node's successive maps. Measurements of one map do not apply to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MapId {
    /// The node's clock epoch.
    pub epoch: u64,
    /// The node's raw clock when it set the map, ns.
    pub set_raw_ns: i64,
}

impl MapId {
    /// Returns the id of the map that produced a reply's timestamps.
    pub fn of(reply: &TimeReply) -> Self {
        Self { epoch: reply.epoch, set_raw_ns: reply.set_raw_ns }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raw_at_is_the_inverse_of_at() {
        let map = SharedMap { raw_ns: 5_000_000_000, shared: SharedTime(77), drift: 80e-6 };
        for raw in [5_000_000_000, 5_000_000_001, 3_000_000_000, 90_000_000_000_000] {
            assert!((map.raw_at(map.at(raw)) - raw).abs() <= 2, "{raw}");
        }
        let hour = map.at(5_000_000_000 + 3_600_000_000_000).since(map.shared).as_nanos();
        assert_eq!(hour, 3_600_000_000_000 + 288_000_000);
    }
}
