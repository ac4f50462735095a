//! The lead of commands: how long before taking effect they were announced. Everybody in the room
//! waits that long for a change.

use std::ops::Range;

use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::LogBatch;
use jam_proto::wire::log::v1::log_entry::Op;
use prost::Message;

use super::between_stalls::stalls_of;
use crate::history::{Entry, History, What};

/// The longest lead, in milliseconds, of the commands for `room` that were applied within a span of
/// the run. Returns `None` if there were no such commands outside stalls of the machine.
pub fn max_lead_ms(history: &History, room: &str, span_ns: &Range<i64>) -> Option<f64> {
    let stalls = stalls_of(history);
    let is_measured = |at_ns| span_ns.contains(&at_ns) && !stalls.overlap(at_ns, at_ns);

    // A batch that does not decode has no commands to measure.
    let batches = history.records.iter().filter_map(|record| match &record.what {
        What::Applied { entry: Entry::Batch(bytes), .. } if is_measured(record.at_ns) => {
            LogBatch::decode(bytes.0.as_slice()).ok()
        }
        _ => None,
    });
    let leads = batches.flat_map(|batch| batch.entries).filter_map(|entry| match &entry.op {
        Some(Op::Command(command)) if command.room == room => {
            Some(entry.proposed_effective - entry.proposed_stamp)
        }
        _ => None,
    });

    leads.max().map(|lead| Flicks(lead).as_nanos() as f64 / 1e6)
}

#[cfg(test)]
pub mod tests {
    use jam_proto::wire::log::v1::{LogEntry, RoomCommand};

    use super::*;
    use crate::history::Hex;

    const MS: i64 = 1_000_000;

    /// Records that a node applied a command with a lead of `ahead_ms`.
    pub fn push_command(history: &mut History, at_ms: i64, room: &str, ahead_ms: i64) {
        let command = RoomCommand { room: room.to_owned(), ..RoomCommand::default() };
        let entry = LogEntry {
            proposed_stamp: 5,
            proposed_effective: 5 + Flicks::from_millis(ahead_ms).0,
            op: Some(Op::Command(command)),
            ..LogEntry::default()
        };

        let batch = LogBatch { entries: vec![entry] }.encode_to_vec();
        let entry = Entry::Batch(Hex(batch));
        history.push(at_ms * MS, What::Applied { node: 1, life: 1, index: 7, term: 1, entry });
    }

    #[test]
    fn only_commands_for_the_room_and_within_the_span_count() {
        let mut history = History::default();
        for (at_ms, room, ahead_ms) in
            [(5, "R", 900), (10, "R", 400), (11, "Q", 800), (12, "R", 500), (20, "R", 700)]
        {
            push_command(&mut history, at_ms, room, ahead_ms);
        }

        assert_eq!(max_lead_ms(&history, "R", &(10 * MS..20 * MS)), Some(500.0));
        assert_eq!(max_lead_ms(&history, "Q", &(0..11 * MS)), None);
    }
}
