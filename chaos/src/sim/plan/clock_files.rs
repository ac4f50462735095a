//! Faults that damage the file in which a node saves its clock.

use super::{Fault, FaultKind, Plan, Profile};
use crate::harness::clock_file::Harm;
use crate::history::seed::Stream;

const FAULT_MS_MAX: u64 = 5_000;

impl Plan {
    /// Adds up to three faults in which a clock file is lost, corrupted, wrong or outdated.
    pub(super) fn add_clock_file_faults(&mut self) {
        if self.profile == Profile::Calm {
            return;
        }

        let mut draws = Stream::new(self.seed, "clock files");
        for _ in 0..draws.below(4) {
            let node = self.draw_voter(&mut draws);
            let harm = match draws.below(4) {
                0 => Some(Harm::Lost),
                1 => Some(Harm::Flipped),
                2 => Some(Harm::Wrong),
                _ => None,
            };
            let all = draws.one_in(2);

            let at_ms = self.draw_fault_start_ms(&mut draws);
            let until_ms = self.draw_fault_end_ms(at_ms, FAULT_MS_MAX, &mut draws);
            let kind = FaultKind::ClockFile { node, harm, all };
            self.faults.push(Fault { at_ms, until_ms, kind });
        }
        self.sort_faults();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plans_cover_every_kind_of_clock_file_damage() {
        let mut drawn = Vec::new();
        for seed in 0..100 {
            let plan = Plan::new(seed, Profile::Hell, 60_000);
            assert!(plan.faults.is_sorted_by_key(|fault| fault.at_ms));
            for Fault { at_ms, until_ms, kind } in plan.faults {
                if let FaultKind::ClockFile { harm, all, .. } = kind {
                    assert!(at_ms < until_ms && until_ms <= plan.liveness_ms);
                    drawn.push((harm, all));
                }
            }
        }

        for harm in [None, Some(Harm::Lost), Some(Harm::Flipped), Some(Harm::Wrong)] {
            assert!([true, false].into_iter().all(|all| drawn.contains(&(harm, all))), "{harm:?}");
        }

        let calm = Plan::new(3, Profile::Calm, 60_000);
        let is_harm = |fault: &Fault| matches!(fault.kind, FaultKind::ClockFile { .. });
        assert!(!calm.faults.iter().any(is_harm));
    }
}
