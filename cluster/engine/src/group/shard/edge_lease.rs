//! How long an edge may serve after it last confirmed that its state is current.

use std::sync::Arc;
use std::time::Duration;

use jam_world::Clock;
use tokio::sync::watch;

use super::Group;

/// Also the longest time for which an edge honours a revoked login.
const LIFETIME: Duration = Duration::from_secs(5);

/// The edge has applied everything that was acknowledged before this lease began.
pub(crate) struct EdgeLease {
    clock: Arc<dyn Clock>,
    /// The expiry time on `CLOCK_BOOTTIME`, which keeps running while the machine is suspended.
    ends_ns: i64,
}

impl EdgeLease {
    /// A lease that begins now.
    pub fn begin(clock: Arc<dyn Clock>) -> Self {
        Self { ends_ns: clock.boottime_ns() + LIFETIME.as_nanos() as i64, clock }
    }

    fn has_expired(&self) -> bool {
        self.clock.boottime_ns() >= self.ends_ns
    }
}

impl Group {
    /// This node's latest lease as an edge.
    pub(crate) fn edge_lease(&self) -> &watch::Sender<Option<EdgeLease>> {
        &self.inner.edge_lease
    }

    /// Whether this node is an edge that must not serve clients, because its state may be too old.
    pub fn is_outdated(&self) -> bool {
        self.is_edge() && self.edge_lease().borrow().as_ref().is_none_or(EdgeLease::has_expired)
    }
}
