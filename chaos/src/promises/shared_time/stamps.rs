//! Checks the stamps of log entries and events.

use jam_proto::shard::Outcome;
use jam_proto::sync::floor::AHEAD_MAX;
use jam_proto::wire::log::v1::log_entry::Op;

use super::super::replay::{Replay, Step};
use super::super::verdict::Findings;

/// Checks the stamps of all entries and of all events.
pub fn check(replay: &Replay<'_>, findings: &mut Findings) {
    check_entries(replay, findings);
    check_events(replay, findings);
}

/// Checks that each entry's stamp is above the previous one, and that each epoch begins above its
/// floor.
fn check_entries(replay: &Replay<'_>, findings: &mut Findings) {
    let mut before: Option<&Step> = None;
    for step in replay.steps() {
        findings.count_check();
        if let Some(before) = before.filter(|before| before.stamp >= step.stamp) {
            findings.violated(
                format!(
                    "log index {} has a stamp that is not above the one before, of {}: {} and {}",
                    step.index, before.index, step.stamp, before.stamp
                ),
                [before.record, step.record],
            );
        }

        // This applies only to accepted epochs, and not to a floor that is so far ahead that it is
        // clamped.
        if let (Some(Op::ClockEpoch(epoch)), Outcome::Epoch) = (&step.op, &step.outcome)
            && step.stamp <= epoch.floor
            && before.is_none_or(|before| epoch.floor.saturating_sub(before.stamp) <= AHEAD_MAX.0)
        {
            findings.violated(
                format!("epoch {} at log index {} begins below its floor", epoch.epoch, step.index),
                [step.record],
            );
        }
        before = Some(step);
    }
}

/// Checks that each event has the stamp of its entry, and takes effect neither before that stamp
/// nor before the room's previous event.
fn check_events(replay: &Replay<'_>, findings: &mut Findings) {
    for (code, room) in replay.rooms() {
        let mut announced = i64::MIN;
        for (revision, (event, step_index)) in &room.events {
            let Some(step) = replay.steps().get(*step_index) else { continue };
            if event.stamp != step.stamp {
                let message = format!(
                    "event {revision} of {code} is stamped otherwise than the entry that made it"
                );
                findings.violated(message, [step.record]);
            }

            let last = std::mem::replace(&mut announced, event.effective_at);
            if event.effective_at < event.stamp || event.effective_at < last {
                findings.violated(
                    format!("event {revision} of {code} is heard before what was announced"),
                    [step.record],
                );
            }
        }
    }
}
