//! Checks where new clock epochs begin: neither far ahead of the last stamp, nor far behind the
//! time that a leader had reported.

use jam_proto::level::FeatureLevel;
use jam_proto::shard::Outcome;
use jam_proto::sync::floor::AHEAD_MAX;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::log_entry::Op;

use super::super::replay::{Replay, Step};
use super::super::sound::millis;
use super::super::verdict::Findings;
use super::Bounds;
use crate::history::{History, What};

/// The tolerance for stamps that count up from a floor, by one flick for each entry.
const COUNTED_UP: Flicks = Flicks(1_000);

/// Checks each epoch after the first one. Its starting time is checked only at feature level 1 or
/// above, because the older rules guarantee nothing about it.
pub fn check(history: &History, replay: &Replay<'_>, bounds: &Bounds, findings: &mut Findings) {
    let mut level = FeatureLevel::FIRST;
    let mut epoch = 0;
    let mut bumps = 0;
    let mut before: Option<&Step> = None;

    for step in replay.steps() {
        if let Outcome::Level(raised) = step.outcome {
            level = raised;
        }

        if let (Some(Op::ClockEpoch(opened)), Outcome::Epoch) = (&step.op, &step.outcome) {
            if epoch > 0 && opened.epoch > epoch {
                bumps += 1;
            }
            if opened.epoch > epoch && bumps > bounds.bumps_max {
                let epoch = opened.epoch;
                let message = format!("epoch {epoch} begins, and time could have been continued");
                findings.violated(message, [step.record]);
            }

            if let Some(before) = before
                && opened.epoch > epoch
                && level >= FeatureLevel::GUARDED
            {
                findings.count_check();
                check_jump_is_clamped(opened.epoch, before, step, findings);
                // After an outage, rooms resume where they were last heard, whatever the new time
                // is.
                if step.mid_song && opened.stopped_at.is_none() {
                    check_continuity(history, epoch, step, bounds, findings);
                }
            }

            epoch = epoch.max(opened.epoch);
        }
        before = Some(step);
    }
}

/// Checks that a wrong clock has not moved shared time far ahead of the last stamp.
fn check_jump_is_clamped(epoch: u64, before: &Step, step: &Step, findings: &mut Findings) {
    let jump = SharedTime(step.stamp).since(SharedTime(before.stamp));
    if jump > AHEAD_MAX + COUNTED_UP {
        findings.violated(
            format!(
                "epoch {epoch} begins {} after the last stamp; {} is the limit",
                millis(jump.as_nanos()),
                millis(AHEAD_MAX.as_nanos())
            ),
            [before.record, step.record],
        );
    }
}

/// Checks that the epoch after `epoch` begins close to the last time that a leader reported, so
/// that listeners neither repeat nor skip much.
fn check_continuity(
    history: &History,
    epoch: u64,
    step: &Step,
    bounds: &Bounds,
    findings: &mut Findings,
) {
    let records = history.records.iter().take(step.record).enumerate();
    let samples = records.filter_map(|(record, recorded)| match &recorded.what {
        What::Time(sample) if sample.leads && sample.epoch == epoch => Some((sample, record)),
        _ => None,
    });
    let Some((last, record)) = samples.max_by_key(|(sample, _)| sample.shared) else { return };

    let offset_ns = SharedTime(step.stamp).since(SharedTime(last.shared)).as_nanos();
    let passed_ns = history.records[step.record].at_ns - last.asked_ns;
    let back_ns = -offset_ns;
    let ahead_ns = offset_ns - passed_ns;
    let shown = [record, step.record];

    if back_ns > bounds.back_ns {
        let by = millis(back_ns);
        let limit = millis(bounds.back_ns);
        let message =
            format!("where epoch {epoch} ends shared time goes back by {by}; {limit} is the limit");
        findings.violated(message, shown);
    }

    if ahead_ns > bounds.ahead_ns {
        let by = millis(ahead_ns);
        let limit = millis(bounds.ahead_ns);
        let message = format!(
            "where epoch {epoch} ends shared time goes ahead by {by}; {limit} is the limit"
        );
        findings.violated(message, shown);
    }
}
