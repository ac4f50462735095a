//! The condition of one direction of a link.

use serde::{Deserialize, Serialize};

/// Whether bytes pass at all.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Gate {
    /// They pass.
    #[default]
    Open,
    /// They are kept, and delivered in order once the gate opens: a partition that ends before TCP
    /// gives up.
    Hold,
    /// They are discarded, and so are FIN and RST.
    Blackhole,
}

/// The condition of one direction of a link. A field that is 0 has no effect, so the default is
/// healthy.
///
/// Limits apply to each connection separately. Stalls hit all connections of the link at once.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LinkCondition {
    /// Whether bytes pass at all.
    pub gate: Gate,
    /// The fixed delay of all bytes.
    pub delay_ms: u64,
    /// The maximum of an additional, uniformly distributed delay. Bytes stay in order.
    pub jitter_ms: u64,
    /// Each period of this length has one stall, at a random moment.
    pub stall_every_ms: u64,
    /// How long a stall blocks all bytes. It is capped at `stall_every_ms`.
    pub stall_ms: u64,
    /// The bandwidth limit.
    pub bytes_per_sec: u64,
    /// Bytes arrive in slices of at most this size, a millisecond apart.
    pub slice_bytes: u64,
}

impl LinkCondition {
    /// Discards all bytes.
    pub fn blackhole() -> Self {
        Self { gate: Gate::Blackhole, ..Self::default() }
    }

    /// Holds all bytes back until the condition changes.
    pub fn hold() -> Self {
        Self { gate: Gate::Hold, ..Self::default() }
    }

    /// Delays all bytes.
    pub fn delay(delay_ms: u64, jitter_ms: u64) -> Self {
        Self { delay_ms, jitter_ms, ..Self::default() }
    }

    /// Whether bytes pass as they arrive, so that no clock is needed.
    pub(super) fn is_healthy(&self) -> bool {
        *self == Self::default()
    }
}
