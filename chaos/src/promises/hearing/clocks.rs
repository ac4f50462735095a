//! Compares the clocks that listeners report with the leader's clock.

use std::collections::BTreeMap;

use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::log_entry::Op;

use super::super::replay::Replay;
use super::super::sound::millis;
use super::super::verdict::Findings;
use super::Bounds;
use super::listener::{Listener, SAMPLE_GAP_NS_MAX, STEP_NS, Sample, step_ns};
use crate::history::{History, TimeSample, What};

/// The leader's time is interpolated only between samples that are at most this far apart.
const APART_NS_MAX: i64 = 400_000_000;

/// For this long after a listener first knows the time or starts to play, it may correct a coarse
/// estimate with a step.
const SETTLES_NS: i64 = 6_000_000_000;

/// The shared time that leaders reported during a run.
pub struct Leaders<'a> {
    /// The samples of all leaders, in order.
    samples: Vec<LeaderSample<'a>>,
    /// By term: the sum of the error bounds in its `ClockEpoch` entries, in ns.
    errors: BTreeMap<u64, i64>,
}

/// One reading of a leader's clock.
struct LeaderSample<'a> {
    record: usize,
    /// The true time halfway between the request and its answer.
    at_ns: i64,
    report: &'a TimeSample,
}

impl<'a> Leaders<'a> {
    /// Collects the leaders' samples of shared time, each dated at the middle of its request, and
    /// adds up the error bounds of each term's epochs.
    pub fn of(history: &'a History, replay: &Replay<'_>) -> Self {
        let records = history.records.iter().enumerate();
        let samples = records.filter_map(|(record, recorded)| match &recorded.what {
            What::Time(reported) if reported.leads => {
                let at_ns = reported.asked_ns + (recorded.at_ns - reported.asked_ns) / 2;
                Some(LeaderSample { record, at_ns, report: reported })
            }
            _ => None,
        });

        let mut errors = BTreeMap::new();
        for step in replay.steps() {
            if let Some(Op::ClockEpoch(epoch)) = &step.op {
                *errors.entry(epoch.term).or_default() += epoch.error_bound_ns.max(0);
            }
        }

        Self { samples: samples.collect(), errors }
    }

    /// The true times at which the leader changed.
    pub fn changes(&self) -> impl Iterator<Item = i64> {
        let changes =
            self.samples.windows(2).filter(|pair| pair[0].report.node != pair[1].report.node);
        changes.map(|pair| pair[1].at_ns)
    }

    /// The samples before and after a true time, if they come from the same leader and are close
    /// together.
    fn around(&self, at_ns: i64) -> Option<[&LeaderSample<'a>; 2]> {
        let next = self.samples.partition_point(|sample| sample.at_ns <= at_ns);
        let before = self.samples.get(next.checked_sub(1)?)?;
        let after = self.samples.get(next)?;

        let tenure =
            |reported: &TimeSample| (reported.node, reported.life, reported.term, reported.epoch);
        let is_same_leader = tenure(before.report) == tenure(after.report);
        let is_close = after.at_ns - before.at_ns <= APART_NS_MAX;
        (is_same_leader && is_close).then_some([before, after])
    }
}

/// Checks that a listener's clock, once it has settled, does not step while the epoch lasts and the
/// listener is playing.
pub fn check_no_steps(listener: &Listener<'_>, findings: &mut Findings) {
    let mut since_ns = i64::MAX;
    for pair in listener.samples.windows(2) {
        let before = &pair[0];
        let after = &pair[1];

        let is_new_clock =
            before.report.epoch != after.report.epoch || before.report.shared.is_none();
        let was_paused = after.at_ns - before.at_ns > SAMPLE_GAP_NS_MAX;
        let is_silent = before.report.state != "playing" || after.report.state != "playing";
        if after.report.shared.is_none() || is_new_clock || was_paused || is_silent {
            since_ns = after.at_ns;
            continue;
        }

        since_ns = since_ns.min(before.at_ns);
        findings.count_check();
        let step_ns = step_ns(before, after);
        if step_ns.abs() > STEP_NS && after.at_ns - since_ns > SETTLES_NS {
            findings.violated(
                format!("the clock of {} steps by {}", listener.name(), millis(step_ns)),
                [before.record, after.record],
            );
        }
    }
}

/// Checks that a listener's offset from the leader's time is within the bound that it reports.
pub fn check_error_bound(
    listener: &Listener<'_>,
    leaders: &Leaders<'_>,
    bounds: &Bounds,
    findings: &mut Findings,
) {
    for &Sample { record, at_ns, report: reported } in &listener.samples {
        let Some(shared) = reported.shared else { continue };
        if reported.epoch == 0 {
            continue;
        }
        let Some([before, after]) = leaders.around(at_ns) else { continue };
        let leader = before.report;
        if leader.epoch != reported.epoch {
            continue;
        }

        findings.count_check();
        let share = (at_ns - before.at_ns) as f64 / (after.at_ns - before.at_ns).max(1) as f64;
        let passed = (after.report.shared - leader.shared) as f64 * share;
        let offset_ns = Flicks(shared - leader.shared - passed as i64).as_nanos();

        // Each leader that the listener has not heard of yet adds the error that it declared.
        let unheard = leaders.errors.range(reported.term + 1..=leader.term.max(reported.term + 1));
        let unheard_ns: i64 = unheard.map(|(_, error_ns)| *error_ns).sum();

        // A leader may have read its clock this much before or after the sample's nominal time.
        let uncertainty_ns = [before, after].map(|sample| sample.at_ns - sample.report.asked_ns);
        let slack_ns = bounds.slack_ns + uncertainty_ns[0].max(uncertainty_ns[1]);

        if offset_ns.abs() > reported.bound_ns.saturating_add(unheard_ns + slack_ns) {
            findings.violated(
                format!(
                    "{} says that it is at most {} from the leader's time, and is {} off",
                    listener.name(),
                    millis(reported.bound_ns),
                    millis(offset_ns)
                ),
                [before.record, record, after.record],
            );
        }
    }
}
