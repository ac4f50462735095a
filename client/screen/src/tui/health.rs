//! The data of the Health view: the sync errors of the last minutes, and the status of the nodes.

use std::collections::VecDeque;
use std::time::Duration;

use jam_audio::PlayerState;
use jam_listener::listener::ListenerSnapshot;
use jam_proto::wire::v1 as wire;

/// How far back the plot goes.
pub(super) const PLOTTED_NS: i64 = 120_000_000_000;

/// The errors of the clock and the output at one moment.
#[derive(Clone, Copy)]
pub(super) struct Sample {
    pub raw_ns: i64,
    pub bound_ns: i64,
    /// `None` if nothing was playing.
    pub error_ns: Option<i64>,
}

pub(super) struct Node {
    pub status: wire::NodeStatus,
    /// How long the node took to answer this machine, or `None` if it did not answer.
    pub round_trip: Option<Duration>,
}

/// The data that the Health view needs in addition to the listener's snapshot.
#[derive(Default)]
pub(super) struct Health {
    pub samples: VecDeque<Sample>,
    /// When another leader took over, by the raw clock.
    pub failovers_ns: Vec<i64>,
    pub nodes: Vec<Node>,
}

impl Health {
    /// Adds a sample, and drops those that are too old for the plot.
    pub fn sample(&mut self, snapshot: &ListenerSnapshot) {
        let raw_ns = snapshot.raw_ns;
        if let Some(clock) = &snapshot.clock {
            let status = &snapshot.status;
            let error_ns = (status.state == PlayerState::Playing).then_some(status.error_ns);
            self.samples.push_back(Sample { raw_ns, bound_ns: clock.bound_ns, error_ns });
        }

        self.samples.retain(|sample| raw_ns - sample.raw_ns <= PLOTTED_NS);
        self.failovers_ns.retain(|at_ns| raw_ns - at_ns <= PLOTTED_NS);
    }
}
