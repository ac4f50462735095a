//! Faults that give a node a flawed certificate.

use super::{Fault, FaultKind, Plan, Profile};
use crate::harness::certificates::Flaw;
use crate::history::seed::Stream;

const FAULT_MS_MAX: u64 = 15_000;

impl Plan {
    /// Makes the nodes of one plan in four use TLS. Unless the profile is calm, some of their
    /// certificates are then flawed for a while.
    pub(super) fn add_certificate_faults(&mut self) {
        let mut draws = Stream::new(self.seed, "certificates");
        self.tls = draws.one_in(4);
        if !self.tls || self.profile == Profile::Calm {
            return;
        }

        for _ in 0..=draws.below(4) {
            let flaw = Flaw::ALL[draws.below(Flaw::ALL.len() as u64) as usize];
            let node = self.draw_voter(&mut draws);
            let restarts = flaw == Flaw::EndsSoon || draws.one_in(2);
            let at_ms = self.draw_fault_start_ms(&mut draws);
            let until_ms = self.draw_fault_end_ms(at_ms, FAULT_MS_MAX, &mut draws);
            let kind = FaultKind::Certificate { node, flaw, restarts };
            self.faults.push(Fault { at_ms, until_ms, kind });
        }
        self.sort_faults();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plans_cover_every_certificate_flaw() {
        let mut drawn = Vec::new();
        for seed in 0..200 {
            let plan = Plan::new(seed, Profile::Rough, 60_000);
            for fault in plan.faults {
                if let FaultKind::Certificate { flaw, .. } = fault.kind {
                    assert!(plan.tls && fault.until_ms <= plan.liveness_ms);
                    drawn.push(flaw);
                }
            }
        }
        assert!(Flaw::ALL.iter().all(|flaw| drawn.contains(flaw)), "{drawn:?}");
    }
}
