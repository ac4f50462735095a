//! How well this listener was in step in the last minutes, and what the nodes say of each other.

use std::collections::VecDeque;
use std::time::Duration;

use jam_audio::PlayerState;
use jam_listener::listener::ListenerSnapshot;
use jam_proto::wire::v1 as wire;

/// How far back the plot goes.
pub(super) const PLOTTED_NS: i64 = 120_000_000_000;

/// One look at the clock and the output.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    pub raw_ns: i64,
    pub bound_ns: i64,
    /// `None`: nothing sounded.
    pub error_ns: Option<i64>,
}

/// A node, and how long it took to answer this machine; `None`: it did not.
pub(super) type Node = (wire::NodeStatus, Option<Duration>);

/// What the Health view shows beyond the present moment.
#[derive(Default)]
pub(super) struct Health {
    pub samples: VecDeque<Sample>,
    /// When another leader took over, by the raw clock.
    pub failovers_ns: Vec<i64>,
    pub nodes: Vec<Node>,
}

impl Health {
    /// Takes a look, and forgets what has left the plot.
    pub fn sample(&mut self, look: &ListenerSnapshot) {
        let (raw_ns, status) = (look.raw_ns, &look.status);
        let error_ns = (status.state == PlayerState::Playing).then_some(status.error_ns);
        let sample =
            look.clock.as_ref().map(|it| Sample { raw_ns, bound_ns: it.bound_ns, error_ns });
        self.samples.extend(sample);
        self.samples.retain(|sample| raw_ns - sample.raw_ns <= PLOTTED_NS);
        self.failovers_ns.retain(|at_ns| raw_ns - at_ns <= PLOTTED_NS);
    }
}
