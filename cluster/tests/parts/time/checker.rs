//! Checks the invariants against true time, which no simulated machine knows.

use std::collections::BTreeMap;
use std::sync::Arc;

use jam_proto::sync::{Estimate, SharedMap, Succession};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::ClockEpoch;

use crate::time::listener::View;
use crate::time::machine::Machine;
use crate::time::statistics::Statistics;

/// The tolerance in ns for maps that are repeatedly re-anchored, each time to the nearest flick.
const ROUNDING_NS: i64 = 20;
/// How far the leaders of one epoch can drift apart in two minutes, including filter errors, in ns.
const AHEAD_NS_MAX: i64 = 100_000_000;
/// The number of violations that are recorded. More would add no information.
const FAULTS_MAX: usize = 8;

/// One leader's time. It runs at a constant rate during the leadership, and is extrapolated
/// afterwards.
#[derive(Clone, Debug)]
pub struct Tenure {
    pub machine: Arc<Machine>,
    pub map: SharedMap,
    pub succession: Succession,
    /// How long the machine's clocks had been frozen when it began to lead. The reference time
    /// keeps running if they freeze later.
    pub stood_ns: i64,
}

impl Tenure {
    fn at(&self, true_ns: i64) -> SharedTime {
        self.map.at(self.machine.raw_without(true_ns, self.stood_ns))
    }

    /// How far `shared` is ahead of this leader's time, ns.
    fn error_ns(&self, shared: SharedTime, true_ns: i64) -> i64 {
        shared.since(self.at(true_ns)).as_nanos()
    }
}

/// An epoch and a term in it.
pub type Reign = (u64, u64);

/// The last clock reading of a leader.
struct LeaderReading {
    reign: Reign,
    shared: SharedTime,
}

/// Checks the run of one seed.
#[derive(Default)]
pub struct Checker {
    tenures: BTreeMap<Reign, Tenure>,
    reported: Option<LeaderReading>,
    stamp: SharedTime,
    pub statistics: Statistics,
    pub faults: Vec<String>,
}

impl Checker {
    fn fault(&mut self, true_ns: i64, what: String) {
        if self.faults.len() < FAULTS_MAX {
            self.faults.push(format!("at {:.3} s {what}", true_ns as f64 * 1e-9));
        }
    }

    /// Checks that a new leader is as close to the previous one as it claims. `asked` says whether
    /// it has read the voters' clocks.
    pub fn opens(
        &mut self,
        opened: &ClockEpoch,
        map: &SharedMap,
        machine: &Machine,
        asked: bool,
        true_ns: i64,
    ) {
        let before = self.tenures.last_key_value().filter(|(reign, _)| reign.0 == opened.epoch);
        let Some((_, before)) = before else {
            self.statistics.bumped += 1;
            return self.check_new_epoch(opened, true_ns);
        };
        self.statistics.continued += 1;
        self.statistics.adopted += u64::from(asked);
        let phase_ns = before.error_ns(map.at(machine.raw_at(true_ns)), true_ns);
        self.statistics.phases.bound(phase_ns, opened.error_bound_ns + ROUNDING_NS);
        if phase_ns.abs() > opened.error_bound_ns + ROUNDING_NS {
            let (term, bound_ns) = (opened.term, opened.error_bound_ns);
            self.fault(
                true_ns,
                format!("term {term} begins {phase_ns} ns off, not {bound_ns} at most"),
            );
        }
    }

    /// Checks that a new epoch does not begin later than the previous one would be by now. Time may
    /// stand still between epochs, but never jumps ahead.
    fn check_new_epoch(&mut self, opened: &ClockEpoch, true_ns: i64) {
        let Some((_, before)) = self.tenures.last_key_value() else { return };
        let ahead_ns = before.error_ns(SharedTime(opened.floor), true_ns);
        if ahead_ns > AHEAD_NS_MAX {
            let epoch = opened.epoch;
            self.fault(true_ns, format!("epoch {epoch} begins {ahead_ns} ns ahead of time"));
        }
    }

    /// Records a leader whose `ClockEpoch` is committed.
    pub fn committed(&mut self, tenure: Tenure, true_ns: i64) {
        let reign = (tenure.succession.epoch, tenure.succession.term);
        self.tenures.insert(reign, tenure);
        self.sums(reign, true_ns);
    }

    /// Checks the last leader's distance from each earlier leader of its epoch against the bound
    /// that the log accumulates.
    fn sums(&mut self, reign: Reign, true_ns: i64) {
        let Some(last) = self.tenures.get(&reign).cloned() else { return };
        let shared = last.at(true_ns);
        let mut far = Vec::new();
        for (of, earlier) in self.tenures.range((reign.0, 0)..reign) {
            let bound_ns = last.succession.error_bound_from(&earlier.succession, shared).bound_ns;
            let (error_ns, bound_ns) =
                (earlier.error_ns(shared, true_ns), bound_ns.saturating_add(ROUNDING_NS));
            self.statistics.sums.bound(error_ns, bound_ns);
            if error_ns.abs() > bound_ns {
                far.push(format!("{reign:?} is {error_ns} ns off {of:?}, not {bound_ns} at most"));
            }
        }
        for what in far {
            self.fault(true_ns, what);
        }
    }

    /// Checks that the stamps in the log increase.
    pub fn stamped(&mut self, stamp: SharedTime, true_ns: i64) {
        self.statistics.stamps += 1;
        if stamp <= self.stamp {
            self.fault(true_ns, format!("{stamp:?} is stamped after {:?}", self.stamp));
        }
        self.stamp = stamp;
    }

    /// Checks a clock reading of a leader that holds its lease.
    pub fn reported(&mut self, reign: Reign, shared: SharedTime, true_ns: i64) {
        self.statistics.reported += 1;
        let last = self.reported.replace(LeaderReading { reign, shared });
        if let Some(last) = last.filter(|last| last.reign.0 == reign.0 && last.shared > shared) {
            let back_ns = last.shared.since(shared).as_nanos();
            self.fault(true_ns, format!("{reign:?} tells {back_ns} ns less than {:?}", last.reign));
        }
        if shared.0 + 1 < self.stamp.0 && !self.is_overtaken(reign) {
            self.fault(true_ns, format!("{reign:?} tells {shared:?}, below {:?}", self.stamp));
        }
        let Some(tenure) = self.tenures.get(&reign) else {
            return self.fault(true_ns, format!("{reign:?} is told and not committed"));
        };
        let error_ns = tenure.error_ns(shared, true_ns);
        if error_ns.abs() > ROUNDING_NS {
            self.fault(true_ns, format!("the reference {reign:?} moved by {error_ns} ns"));
        }
    }

    /// Whether the log has the entry of a later leader, which this one has not seen.
    fn is_overtaken(&self, reign: Reign) -> bool {
        self.tenures.last_key_value().is_some_and(|(last, _)| *last > reign)
    }

    /// Records a follower's distance from the leader's time, and its stated bound.
    pub fn node(&mut self, reign: Reign, shared: SharedTime, bound_ns: i64, true_ns: i64) {
        let Some(tenure) = self.tenures.get(&reign).filter(|_| bound_ns < i64::MAX) else { return };
        let error_ns = tenure.error_ns(shared, true_ns);
        self.statistics.nodes.bound(error_ns, bound_ns.saturating_add(ROUNDING_NS));
    }

    /// Records a filter's estimate of a leader's time. `unseen_ns` is the error that path asymmetry
    /// causes.
    pub fn filter(
        &mut self,
        is_node: bool,
        reign: Reign,
        estimate: &Estimate,
        unseen_ns: i64,
        true_ns: i64,
    ) {
        let Some(tenure) = self.tenures.get(&reign) else { return };
        let error_ns = tenure.error_ns(estimate.map.shared, true_ns);
        let statistics = &mut self.statistics;
        let coverage = if is_node {
            &mut statistics.follower_filters
        } else {
            &mut statistics.listener_filters
        };
        coverage.bound(error_ns, estimate.bound_ns());
        coverage.sigma(error_ns - unseen_ns, estimate.sigma_ns);
    }

    /// Records the error of the time that a listener plays by.
    pub fn view(&mut self, view: &View, raw_ns: i64, true_ns: i64) {
        let Some(tenure) = self.tenures.get(&view.reign) else { return };
        let error_ns = tenure.error_ns(view.map.at(raw_ns), true_ns);
        self.statistics.listeners.bound(error_ns, view.bound_ns);
    }

    /// Checks the change from a listener's previous published time to its new one.
    pub fn republished(&mut self, old: &View, new: &View, true_ns: i64) {
        if !old.sounding || old.reign.0 != new.reign.0 {
            return;
        }
        let here = old.map.at(new.map.raw_ns);
        self.check_monotonic("a listener's time", old.map.shared, here, true_ns);
        let step_ns = new.map.shared.since(here).as_nanos();
        if step_ns == 0 {
            return;
        }
        if new.settling {
            self.statistics.coarse_steps += 1;
        } else {
            self.fault(true_ns, format!("a listener's time steps by {step_ns} ns while it sounds"));
        }
    }

    /// Checks that a clock does not go backwards within an epoch.
    pub fn check_monotonic(
        &mut self,
        who: &str,
        before: SharedTime,
        after: SharedTime,
        true_ns: i64,
    ) {
        if after < before {
            let back_ns = before.since(after).as_nanos();
            self.fault(true_ns, format!("{who} goes back by {back_ns} ns"));
        }
    }
}
