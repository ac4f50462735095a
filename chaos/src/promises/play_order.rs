//! Checks that after each control, a room has the same current and upcoming songs as the reference
//! player.
//!
//! Songs without a copy are passed over while their source is offline or does not answer. The
//! reference knows no copies, so a difference is excused if the log shows such an outage during
//! that control. It knows no time either, so a room is no longer compared once a wrong clock file
//! has moved shared time far enough to end its song.

use std::ops::Range;

use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{FolderChange, folder_change};
use serde::{Deserialize, Serialize};

use super::replay::Replay;
use super::verdict::{Findings, Verdict};
use crate::history::History;

pub(crate) const TOPIC: &str = "djs";
/// The name of a counter.
pub(crate) const COMPARED: &str = "room played as the reference";
/// The longest that a control may take after all faults are healed.
const CONTROL_NS_MAX: i64 = 15_000_000_000;
/// A smaller leap of shared time cannot end a song, because at least this much (half of it) is
/// always left.
const LEAP_SECS_MIN: i64 = 180;

/// What the DJs record.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    Sent {
        room: String,
        control: String,
        at_ns: i64,
    },
    /// One attempt of a call failed.
    Failed {
        error: String,
    },
    /// The current and upcoming songs of the reference (`expected`) and of the room (`shown`).
    Compared {
        expected: Vec<String>,
        shown: Vec<String>,
    },
    Ended {
        healed_ns: i64,
        at_ns: i64,
    },
}

/// Whether the DJs ran.
pub(crate) fn is_recorded(history: &History) -> bool {
    history.notes::<Step>(TOPIC).next().is_some()
}

pub(crate) fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let leap_min = Flicks::from_secs(LEAP_SECS_MIN).0;
    let leaps = replay.steps().windows(2).filter(|pair| pair[1].stamp - pair[0].stamp >= leap_min);
    let steps = without_leaps(history.notes(TOPIC), leaps.map(|pair| pair[1].record));
    check_steps(steps, |room, records| had_outage(replay, room, records))
}

/// Leaves out the steps after a leap of shared time, until the DJs move to another room. `leaps`
/// are record indexes, in order.
fn without_leaps(
    steps: impl Iterator<Item = (usize, Step)>,
    leaps: impl Iterator<Item = usize>,
) -> impl Iterator<Item = (usize, Step)> {
    let mut leaps = leaps.peekable();
    let mut current = String::new();
    let mut has_leapt = false;

    steps.filter(move |(index, step)| {
        while leaps.next_if(|leap| leap < index).is_some() {
            has_leapt = true;
        }
        if let Step::Sent { room, .. } = step
            && *room != current
        {
            current = room.clone();
            has_leapt = false;
        }
        !has_leapt
    })
}

/// Whether the source was offline, or the room's order had unavailable songs, at any time during
/// `records`.
fn had_outage(replay: &Replay<'_>, room: &str, records: Range<usize>) -> bool {
    let mut is_offline = false;
    let mut lacks_songs = false;

    for step in replay.steps().iter().take_while(|step| step.record < records.end) {
        if step.record >= records.start && (is_offline || lacks_songs) {
            break;
        }

        let Some(Op::Library(change)) = &step.op else { continue };
        match &change.kind {
            Some(Kind::SetSource(source)) => is_offline = !source.online,
            Some(Kind::Folder(FolderChange { kind: Some(folder_change::Kind::Claim(claim)) })) => {
                is_offline = claim.set.as_ref().is_some_and(|source| !source.online);
            }
            Some(Kind::ChangeOrder(change)) if change.room == room => {
                if let Some(excerpt) = &change.excerpt {
                    lacks_songs = excerpt.unavailable > 0;
                }
            }
            _ => {}
        }
    }

    is_offline || lacks_songs
}

/// A control that was sent, and whose result has not been compared yet.
struct Pending {
    record: usize,
    room: String,
    control: String,
    sent_ns: i64,
}

/// Checks that the room matches the reference after each control, and that the last control does
/// not stay pending once all is healed.
fn check_steps(
    steps: impl Iterator<Item = (usize, Step)>,
    had_outage: impl Fn(&str, Range<usize>) -> bool,
) -> Verdict {
    let mut findings = Findings::default();
    let mut pending = None;
    let mut last_error = String::new();

    for (index, step) in steps {
        match step {
            Step::Sent { room, control, at_ns } => {
                pending = Some(Pending { record: index, room, control, sent_ns: at_ns });
                last_error = String::new();
            }
            Step::Failed { error } => last_error = format!("; the last error was: {error}"),
            Step::Compared { expected, shown } => {
                // A difference is excused if there was an outage during the control.
                let answered = pending.take();
                if expected == shown {
                    findings.count_check();
                } else if let Some(Pending { record, room, control, .. }) = answered
                    && !had_outage(&room, record..index)
                {
                    let message = format!(
                        "after {control}, {room} has {shown:?} and the reference {expected:?}{last_error}"
                    );
                    findings.violated(message, [record, index]);
                }
            }
            Step::Ended { healed_ns, at_ns } => {
                if let Some(Pending { record, room, control, sent_ns }) = pending.take()
                    && at_ns - sent_ns.max(healed_ns) > CONTROL_NS_MAX
                {
                    let message = format!("{control} never took effect in {room}{last_error}");
                    findings.violated(message, [record, index]);
                }
            }
        }
    }

    findings.verdict("no control was compared with the reference")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(last: Step, had_outage: bool) -> Verdict {
        let sent = Step::Sent { room: "R".into(), control: "Skip".into(), at_ns: 0 };
        check_steps([sent.clone(), compared("1"), sent, last].into_iter().enumerate(), |_, _| {
            had_outage
        })
    }

    fn compared(shown: &str) -> Step {
        Step::Compared { expected: vec!["1".into()], shown: vec![shown.into()] }
    }

    #[test]
    fn different_songs_and_stuck_controls_are_violations() {
        let ended = |healed_ns| Step::Ended { healed_ns, at_ns: CONTROL_NS_MAX + 1 };
        verdict(compared("1"), false).assert_held();
        verdict(compared("2"), false).assert_broken("after Skip");
        verdict(compared("2"), true).assert_held();
        verdict(ended(0), true).assert_broken("never took effect");
        verdict(ended(1), false).assert_held();
    }

    #[test]
    fn a_leap_of_time_excuses_only_the_room_that_was_playing() {
        let sent = |room: &str| Step::Sent { room: room.into(), control: "skip".into(), at_ns: 0 };
        let differs = Step::Compared { expected: vec!["1".into()], shown: Vec::new() };
        let steps = [sent("A"), differs.clone(), sent("A"), differs.clone(), sent("B"), differs];
        let kept = without_leaps((0..).step_by(10).zip(steps), [15].into_iter());
        assert_eq!(Vec::from_iter(kept.map(|(index, _)| index)), [0, 10, 40, 50]);
    }
}
