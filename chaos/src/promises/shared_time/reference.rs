//! Compares the shared time that nodes report with true time and with the leader's time.

use std::collections::BTreeMap;

use jam_proto::shard::Outcome;
use jam_proto::sync::Succession;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::log_entry::Op;

use super::super::replay::Replay;
use super::super::sound::millis;
use super::super::verdict::Findings;
use super::Bounds;
use crate::history::{History, TimeSample, What};

/// One reading of a node's clock, with the index and the true time of its record.
#[derive(Clone, Copy)]
struct Reading<'a> {
    sample: &'a TimeSample,
    record: usize,
    at_ns: i64,
}

impl Reading<'_> {
    /// The shared time that has passed since `earlier`, in ns.
    fn since_ns(&self, earlier: &Self) -> i64 {
        Flicks(self.sample.shared.saturating_sub(earlier.sample.shared)).as_nanos()
    }

    /// The minimum and the maximum of the true time that has passed since `earlier`, in ns.
    fn true_ns(&self, earlier: &Self) -> (i64, i64) {
        (self.sample.asked_ns - earlier.at_ns, self.at_ns - earlier.sample.asked_ns)
    }

    /// How much shared time has gained on true time since `earlier`, and the maximum length of that
    /// interval, both in ns.
    fn ahead_ns(&self, earlier: &Self) -> (i64, i64) {
        let shared = self.since_ns(earlier);
        let (least, most) = self.true_ns(earlier);
        (outside(shared, least, most), most)
    }
}

/// How far `value` is outside a range. The result is negative below the range, and 0 within it.
fn outside(value: i64, least: i64, most: i64) -> i64 {
    if value > most { value - most } else { (value - least).min(0) }
}

/// One leader in one term and epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Tenure {
    epoch: u64,
    term: u64,
    node: u64,
    life: u32,
}

impl Tenure {
    fn of(sample: &TimeSample) -> Self {
        let TimeSample { epoch, term, node, life, .. } = *sample;
        Self { epoch, term, node, life }
    }
}

/// The samples of each leader, in the order in which they were recorded.
type Tenures<'a> = BTreeMap<Tenure, Vec<Reading<'a>>>;

/// Checks the leaders' clocks, each by itself and across leader changes, and then every other
/// node's error bound against them.
pub fn check(history: &History, replay: &Replay<'_>, bounds: &Bounds, findings: &mut Findings) {
    let records = history.records.iter().enumerate();
    let readings: Vec<Reading<'_>> = records
        .filter_map(|(record, recorded)| match &recorded.what {
            What::Time(sample) => Some(Reading { sample, record, at_ns: recorded.at_ns }),
            _ => None,
        })
        .collect();

    let opened = successions(replay);
    let mut tenures = Tenures::new();
    for reading in readings.iter().filter(|reading| reading.sample.leads) {
        tenures.entry(Tenure::of(reading.sample)).or_default().push(*reading);
    }

    for (tenure, readings) in &tenures {
        check_epoch_committed(tenure, readings, &opened, replay, findings);
        check_rate(tenure, readings, bounds, findings);
    }

    check_leader_changes(&tenures, bounds, findings);
    check_single_leader(&readings, findings);
    for reading in readings.iter().filter(|reading| !reading.sample.leads) {
        check_error_bound(reading, &tenures, &opened, bounds, findings);
    }
}

/// By epoch and term: the succession of leaders up to the one that opened it.
type Successions = BTreeMap<(u64, u64), Succession>;

fn successions(replay: &Replay<'_>) -> Successions {
    let mut opened = Successions::new();
    let mut succession = Succession::default();
    for step in replay.steps() {
        if let (Some(Op::ClockEpoch(epoch)), Outcome::Epoch) = (&step.op, &step.outcome) {
            succession = succession.followed_by(epoch);
            opened.insert((succession.epoch, succession.term), succession);
        }
    }
    opened
}

/// Checks that a leader's epoch was committed in its term.
fn check_epoch_committed(
    tenure: &Tenure,
    readings: &[Reading<'_>],
    opened: &Successions,
    replay: &Replay<'_>,
    findings: &mut Findings,
) {
    if replay.open().is_none() && !opened.contains_key(&(tenure.epoch, tenure.term)) {
        let Tenure { node, epoch, .. } = tenure;
        findings.violated(
            format!("node {node} leads in epoch {epoch}, which is not committed in its term"),
            readings.first().map(|reading| reading.record),
        );
    }
}

/// Checks that one leader's time advances at the rate of true time, both between consecutive
/// samples and since its first sample.
fn check_rate(tenure: &Tenure, readings: &[Reading<'_>], bounds: &Bounds, findings: &mut Findings) {
    let Some(first) = readings.first() else { return };
    for pair in readings.windows(2) {
        let before = &pair[0];
        let reading = &pair[1];
        findings.count_check();
        if report_if_backward(before, reading, findings) {
            continue;
        }

        for earlier in [before, first] {
            let (ahead_ns, span_ns) = reading.ahead_ns(earlier);
            if ahead_ns.abs() <= drift_ns(span_ns, bounds) + bounds.slack_ns {
                continue;
            }

            let ppm = (ahead_ns as f64 * 1e6 / span_ns.max(1) as f64).round();
            let direction = if ppm < 0.0 { "slow" } else { "fast" };
            let node = tenure.node;
            let span = millis(span_ns);
            findings.violated(
                format!(
                    "shared time of node {node} in term {} runs {} ppm {direction}: {} in {span}",
                    tenure.term,
                    ppm.abs(),
                    millis(ahead_ns)
                ),
                [earlier.record, reading.record],
            );
            // One finding is enough, because the later samples would only repeat it.
            return;
        }
    }
}

/// Adds a finding if shared time goes back between two samples, and returns whether it does.
fn report_if_backward(
    before: &Reading<'_>,
    reading: &Reading<'_>,
    findings: &mut Findings,
) -> bool {
    // If the two requests overlap, the sample that was recorded later may be the older one.
    let (least_elapsed_ns, _) = reading.true_ns(before);
    let is_backward = reading.since_ns(before) < 0 && least_elapsed_ns >= 0;
    if is_backward {
        findings.violated(
            format!(
                "shared time goes back by {} in epoch {}, from node {} to node {}",
                millis(-reading.since_ns(before)),
                reading.sample.epoch,
                before.sample.node,
                reading.sample.node
            ),
            [before.record, reading.record],
        );
    }
    is_backward
}

/// Checks that within an epoch, each leader continues the time of the previous one.
fn check_leader_changes(tenures: &Tenures<'_>, bounds: &Bounds, findings: &mut Findings) {
    // The map is ordered by epoch and term.
    for ((old, before), (new, after)) in tenures.iter().zip(tenures.iter().skip(1)) {
        let (Some(before), Some(after)) = (before.last(), after.first()) else { continue };
        if old.epoch != new.epoch || report_if_backward(before, after, findings) {
            continue;
        }

        let (ahead_ns, span_ns) = after.ahead_ns(before);
        if ahead_ns.abs() > drift_ns(span_ns, bounds) + bounds.slack_ns + bounds.phase_ns {
            findings.violated(
                format!(
                    "from node {} to node {} in epoch {} shared time steps by {}; {} is the limit",
                    old.node,
                    new.node,
                    old.epoch,
                    millis(ahead_ns),
                    millis(bounds.phase_ns)
                ),
                [before.record, after.record],
            );
        }
    }
}

/// Checks that once a node has led in a term, no node leads in a lower term.
fn check_single_leader(readings: &[Reading<'_>], findings: &mut Findings) {
    let mut highest: Option<Reading<'_>> = None;
    for reading in readings.iter().filter(|reading| reading.sample.leads) {
        if let Some(newer) = highest.filter(|newer| newer.sample.term > reading.sample.term) {
            if reading.sample.asked_ns >= newer.at_ns {
                findings.violated(
                    format!(
                        "node {} still leads in term {}, after node {} led in term {}",
                        reading.sample.node,
                        reading.sample.term,
                        newer.sample.node,
                        newer.sample.term
                    ),
                    [newer.record, reading.record],
                );
            }
        } else if highest.is_none_or(|highest| highest.sample.term < reading.sample.term) {
            highest = Some(*reading);
        }
    }
}

/// Checks that a follower's offset from the leader's time is within the bound that it reports.
fn check_error_bound(
    reading: &Reading<'_>,
    tenures: &Tenures<'_>,
    opened: &Successions,
    bounds: &Bounds,
    findings: &mut Findings,
) {
    let TimeSample { node, epoch, bound_ns, bound_term, .. } = *reading.sample;
    if epoch == 0 || bound_ns == i64::MAX {
        return;
    }

    let term = reading.sample.term.max(bound_term);
    // The node may not have heard of the latest leaders yet. Then the error of each of them
    // relative to its predecessor counts too.
    let unheard_ns = match (opened.get(&(epoch, bound_term)), opened.get(&(epoch, term))) {
        (Some(heard), Some(last)) => {
            last.error_bound_from(heard, SharedTime(reading.sample.shared)).bound_ns
        }
        _ => return,
    };

    let lowest = Tenure { epoch, term, node: 0, life: 0 };
    let highest = Tenure { epoch, term, node: u64::MAX, life: u32::MAX };
    let Some((_, leaders)) = tenures.range(lowest..=highest).next() else { return };

    // Finds the leader's samples just before and just after the follower's.
    let after = leaders.partition_point(|leader| leader.at_ns <= reading.sample.asked_ns);
    let Some(before) = after.checked_sub(1).and_then(|at| leaders.get(at)) else { return };
    let Some(next) = leaders.get(after) else { return };

    findings.count_check();
    // Each of the two samples limits the leader's time at this instant to a range. The smaller
    // distance from the two ranges counts.
    let distance = |leader: &Reading<'_>, least: i64, most: i64| {
        let shared = reading.since_ns(leader);
        outside(shared, least - drift_ns(least.abs(), bounds), most + drift_ns(most.abs(), bounds))
            .abs()
    };
    let (least, most) = reading.true_ns(before);
    let (next_least, next_most) = next.true_ns(reading);
    let offset_ns = distance(before, least, most).min(distance(next, -next_most, -next_least));

    if offset_ns > bound_ns.saturating_add(unheard_ns).saturating_add(bounds.slack_ns) {
        findings.violated(
            format!(
                "node {node} says that it is at most {} from the leader's time, and is {} off",
                millis(bound_ns),
                millis(offset_ns)
            ),
            [before.record, reading.record, next.record],
        );
    }
}

/// The most that a clock may drift during a span of time.
fn drift_ns(span_ns: i64, bounds: &Bounds) -> i64 {
    (i128::from(span_ns) * i128::from(bounds.rate_ppm) / 1_000_000) as i64
}
