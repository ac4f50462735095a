//! Checks that once all faults are healed, no listener waits long for what it needs to play: its
//! room, the time, and its song.

use super::super::sound::millis;
use super::super::verdict::Findings;
use super::Bounds;
use super::due::Rooms;
use super::listener::{Listener, Sample};

/// Checks one listener of a run whose faults were healed at the true time `healed_ns`.
pub fn check(
    listener: &Listener<'_>,
    healed_ns: i64,
    rooms: &mut Rooms<'_>,
    bounds: &Bounds,
    findings: &mut Findings,
) {
    // The first sample of the current wait.
    let mut wait_start: Option<&Sample<'_>> = None;
    for sample in &listener.samples {
        let Sample { record, at_ns, report } = *sample;
        if at_ns < healed_ns {
            continue;
        }

        let lacks = if report.revision == 0 {
            Some("its room")
        } else if report.shared.is_none() {
            Some("the time")
        } else {
            let plays = listener.due_at(at_ns, rooms).is_some_and(|due| due.playing);
            (plays && !report.song_here).then_some("its song")
        };
        let Some(lacks) = lacks else {
            wait_start = None;
            continue;
        };

        // Waiting for one thing and then for another counts as a single wait.
        let start = *wait_start.get_or_insert(sample);
        let waited_ns = at_ns - start.at_ns;
        if waited_ns > bounds.waits_ns {
            findings.count_check();
            findings.violated(
                format!(
                    "{} waits for {lacks} since {}, and nothing is broken; {} is the limit",
                    listener.name(),
                    millis(waited_ns),
                    millis(bounds.waits_ns)
                ),
                [start.record, record],
            );
            return;
        }
    }
}
