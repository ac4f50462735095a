//! Decides whether the machine, and not the nodes, may have put a latency on its side of the limit.

use super::{SLOWDOWN_MAX, TimedRequest, p99_ms};
use crate::harness::attack::Attack;
use crate::live::attackers::Attacked;
use crate::live::contention::Contention;

/// Nodes that use more of the processors wait for each other, which is their own fault.
const NODES_SHARE_MAX: f64 = 0.75;

/// What a run shows about the latency that its machine causes without any attack.
pub(super) struct Noise<'a> {
    requests: &'a [TimedRequest],
    /// The p99 of each control during which other programs left the processors alone.
    controls_ms: Vec<f64>,
}

impl<'a> Noise<'a> {
    pub fn new(
        requests: &'a [TimedRequest],
        attacked: &[Attacked],
        contention: &[Contention],
    ) -> Self {
        let mut controls_ms = Vec::new();
        for (index, stretch) in attacked.iter().enumerate() {
            let is_busy = contention.get(index).is_some_and(Contention::is_busy);
            if stretch.attack == Attack::Burn && !is_busy {
                controls_ms.extend(p99_ms(requests, stretch));
            }
        }
        Self { requests, controls_ms }
    }

    /// Why the comparison of an attack with its control can't be trusted, as the end of a sentence
    /// about its latency. A doubt makes a pass or a failure inconclusive.
    pub fn doubt(
        &self,
        stretch: &Attacked,
        contention: &Contention,
        control_ms: f64,
    ) -> Option<&'static str> {
        let attack_ms = p99_ms(self.requests, stretch)?;
        let limit_ms = control_ms * SLOWDOWN_MAX;

        if attack_ms <= limit_ms {
            let calmest_ms = self.controls_ms.iter().copied().reduce(f64::min)?;
            let calm_limit_ms = calmest_ms * SLOWDOWN_MAX;
            let is_weak = control_ms > calm_limit_ms && attack_ms > calm_limit_ms;
            return is_weak.then_some("is within its limit only because its control was disturbed");
        }

        if self.controls_ms.iter().any(|other_ms| *other_ms >= attack_ms) {
            return Some("is over its limit, but a control was as slow");
        }

        let is_starved = !nodes_fill_machine(stretch, contention)
            && self.p99_without_waits_ms(stretch, contention)? <= limit_ms;
        is_starved.then_some("is over its limit by less than threads waited for a processor")
    }

    fn p99_without_waits_ms(&self, stretch: &Attacked, contention: &Contention) -> Option<f64> {
        let mut requests = self.requests.to_vec();
        for request in &mut requests {
            request.ended_ns -= contention.delay_ns(request.sent_ns, request.ended_ns);
        }
        p99_ms(&requests, stretch)
    }
}

fn nodes_fill_machine(stretch: &Attacked, contention: &Contention) -> bool {
    let secs = (stretch.until_ns - stretch.from_ns) as f64 / 1e9;
    stretch.nodes_secs > secs * contention.processors as f64 * NODES_SHARE_MAX
}
