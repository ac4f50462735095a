//! Certificates that are wrong.

use super::{Fault, FaultKind, Plan, Profile, QUIET_MS};
use crate::harness::certificates::Flaw;
use crate::history::seed::Stream;

impl Plan {
    /// In one run of four, nodes know each other by certificates, and some are wrong for a while.
    /// It has draws of its own, so that a seed has the other faults that it had before.
    pub(super) fn flaw_certificates(&mut self) {
        let mut draws = Stream::new(self.seed, "certificates");
        self.tls = draws.one_in(4);
        if !self.tls || self.profile == Profile::Calm {
            return;
        }
        for _ in 0..=draws.below(4) {
            let flaw = Flaw::ALL[draws.below(Flaw::ALL.len() as u64) as usize];
            let node = draws.below(self.nodes) + 1;
            let restarts = flaw == Flaw::EndsSoon || draws.one_in(2);
            let at_ms = QUIET_MS + draws.below(self.liveness_ms.saturating_sub(QUIET_MS).max(1));
            let until_ms = (at_ms + 1 + draws.below(15_000)).min(self.liveness_ms).max(at_ms + 1);
            let kind = FaultKind::Certificate { node, flaw, restarts };
            self.faults.push(Fault { at_ms, until_ms, kind });
        }
        self.faults.sort_by_key(|fault| fault.at_ms);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificates_are_wrong_in_every_way() {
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
