//! Checks that a watcher, over all its streams, receives each event of its room once and in order,
//! and nothing else. All events of one log entry come in one message. A snapshot matches the room
//! at its revision, and is followed by the event after that revision. A watcher's revision never
//! goes back.

use std::collections::BTreeMap;

use jam_proto::wire::v1::{Event, RoomSnapshot};
use prost::Message;

use super::page_rooms::ExpectedRoom;
use super::replay::{Replay, RoomReplay};
use super::verdict::{Findings, Verdict};
use crate::history::{Digest, Got, Hex, History, PageRoom, What};

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut findings = Findings::default();
    let unknown = RoomReplay::default();
    let mut watchers: BTreeMap<u64, Stream<'_>> = BTreeMap::new();
    // For each watcher whose stream has ended: its revision, and the record that brought it there.
    let mut ended: BTreeMap<u64, (u64, usize)> = BTreeMap::new();

    for (record, what) in history.records.iter().map(|record| &record.what).enumerate() {
        match what {
            What::Watch { watcher, node, room, after } => {
                let stream = Stream {
                    name: format!("watcher {watcher} at node {node}"),
                    code: room,
                    replay,
                    room: replay.room(room).unwrap_or(&unknown),
                    received: *after,
                    last: record,
                    page_room: ExpectedRoom::default(),
                };

                let before = watchers.remove(watcher).map(|before| (before.received, before.last));
                let (received, since) = before.or(ended.remove(watcher)).unwrap_or((0, record));
                if *after > received {
                    let what = format!("it asks for what comes after {after}, and has {received}");
                    findings
                        .violated(format!("{} of {room}: {what}", stream.name), [since, record]);
                }
                watchers.insert(*watcher, stream);
            }
            What::Watched { watcher, got } => match watchers.get_mut(watcher) {
                Some(stream) => stream.receive(got, record, &mut findings),
                None => findings.violated(
                    format!("watcher {watcher} gets a message, and had not asked for any"),
                    [record],
                ),
            },
            // No message may follow the end of a stream.
            What::WatchEnded { watcher, .. } => {
                if let Some(stream) = watchers.remove(watcher) {
                    ended.insert(*watcher, (stream.received, stream.last));
                }
            }
            _ => {}
        }
    }

    if let Some(why) = replay.open() {
        findings.inconclusive(why);
    }
    findings.verdict("nobody watched")
}

/// The state of one watcher's open stream.
struct Stream<'a> {
    name: String,
    code: &'a str,
    replay: &'a Replay<'a>,
    room: &'a RoomReplay,
    /// The revision that the watcher has, or 0 if it has nothing.
    received: u64,
    /// The record that brought the watcher to this revision.
    last: usize,
    /// The room that a web page should receive. Other watchers do not use it.
    page_room: ExpectedRoom,
}

impl Stream<'_> {
    fn receive(&mut self, got: &Got, record: usize, findings: &mut Findings) {
        findings.count_check();
        match got {
            Got::Snapshot(bytes) => self.check_snapshot(bytes, record, findings),
            Got::Events(events) => self.check_events(events, record, findings),
            Got::Progress { revision, applied } => {
                self.check_progress(*revision, *applied, record, findings)
            }
            Got::Page(room) => self.check_page(room, record, findings),
        }
    }

    fn report(&self, what: &str, record: usize, findings: &mut Findings) {
        let Self { name, code, .. } = self;
        findings.violated(format!("{name} of {code}: {what}"), [self.last, record]);
    }

    /// Whether the replay can decide on this revision. It cannot if the revision comes after a hole
    /// in the log.
    fn is_replayed(&self, revision: u64) -> bool {
        self.replay.open().is_none() || revision <= self.room.last()
    }

    /// Checks that a snapshot is of the watched room, does not go back, and equals the replayed
    /// room. The watcher then continues from its revision.
    fn check_snapshot(&mut self, bytes: &Hex, record: usize, findings: &mut Findings) {
        let Ok(snapshot) = RoomSnapshot::decode(bytes.0.as_slice()) else {
            return self.report("its snapshot can't be decoded", record, findings);
        };

        let revision = snapshot.revision;
        if snapshot.code != self.code {
            self.report(&format!("its snapshot is of {}", snapshot.code), record, findings);
        } else if revision < self.received {
            let what =
                format!("its snapshot goes back to revision {revision} from {}", self.received);
            self.report(&what, record, findings);
        } else if self.is_replayed(revision)
            && self.room.digests.get(&revision) != Some(&Digest::of_snapshot(&snapshot))
        {
            let what = format!("its snapshot is not what the room was at revision {revision}");
            self.report(&what, record, findings);
        }

        self.received = revision;
        self.last = record;
    }

    /// A page may skip revisions, and receives the same revision again when a song has ended.
    fn check_page(&mut self, sent: &PageRoom, record: usize, findings: &mut Findings) {
        let revision = sent.revision;
        if revision < self.received {
            let what = format!("its room goes back to revision {revision} from {}", self.received);
            return self.report(&what, record, findings);
        }

        if self.is_replayed(revision)
            && let Some(fault) = self.page_room.fault(self.room, sent)
        {
            self.report(&format!("at revision {revision}, {fault}"), record, findings);
        }

        self.received = revision;
        self.last = record;
    }

    /// Checks one message of events. It must come after a snapshot, must not be empty, and must
    /// hold all events of each log entry.
    fn check_events(&mut self, events: &[Hex], record: usize, findings: &mut Findings) {
        if self.received == 0 {
            self.report(
                "it has nothing of the room, and gets events before a snapshot",
                record,
                findings,
            );
        }
        if events.is_empty() {
            self.report("it gets a message without events", record, findings);
        }

        for bytes in events {
            let Ok(event) = Event::decode(bytes.0.as_slice()) else {
                self.report("its event can't be decoded", record, findings);
                continue;
            };
            self.check_event(&event, record, findings);
        }

        // A message must not end in the middle of one entry's events.
        let step = |revision: u64| self.room.events.get(&revision).map(|(_, step)| *step);
        if let (Some(step), Some(next)) = (step(self.received), step(self.received + 1))
            && step == next
        {
            let what = format!(
                "a message ends at revision {}, within the events of one entry",
                self.received
            );
            self.report(&what, record, findings);
        }
    }

    /// Checks that an event directly follows the last revision received, and equals the one that
    /// the log produced.
    fn check_event(&mut self, event: &Event, record: usize, findings: &mut Findings) {
        let received = self.received;
        let revision = event.revision;
        if revision <= received {
            let what = format!("event {revision} comes, and it has all up to {received}");
            return self.report(&what, record, findings);
        }

        if received > 0 && revision > received + 1 {
            let missed = match revision - received {
                2 => format!("event {} is missing", received + 1),
                _ => format!("events {} to {} are missing", received + 1, revision - 1),
            };
            self.report(
                &format!("{missed}: it has {received} and gets {revision}"),
                record,
                findings,
            );
        } else if self.is_replayed(revision) {
            match self.room.events.get(&revision) {
                None => {
                    let what = format!("event {revision} comes, and the log has no such event");
                    self.report(&what, record, findings);
                }
                Some((logged, _)) if logged != event => {
                    let what = format!("event {revision} is not the one that the log made");
                    self.report(&what, record, findings);
                }
                Some(_) => {}
            }
        }

        self.received = revision;
        self.last = record;
    }

    /// Checks a progress mark, which claims that the watcher has all events up to the log index
    /// `applied`.
    fn check_progress(
        &mut self,
        revision: u64,
        applied: u64,
        record: usize,
        findings: &mut Findings,
    ) {
        if revision != self.received {
            let what = format!(
                "a mark says that it has revision {revision}, and it has {}",
                self.received
            );
            return self.report(&what, record, findings);
        }

        let steps = self.replay.steps();
        let applied_steps = steps.partition_point(|step| step.index <= applied);
        let logged = applied_steps.checked_sub(1).map_or(0, |last| self.room.revision_after(last));
        if logged > self.received {
            let what = format!(
                "a mark says that nothing is missing up to log index {applied}, but event {} is",
                self.received + 1
            );
            self.report(&what, record, findings);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::story::Story;
    use super::*;

    fn verdict(story: &Story) -> Verdict {
        check(&story.history, &Replay::of(&story.history))
    }

    /// Watcher 1 sees the room start playing, disconnects, and resumes. Watcher 2 joins later.
    fn watched() -> Story {
        let mut story = Story::begin();
        story.watch(1, 2, 0);
        story.enqueue("ann");
        story.play("bob");
        let revision = 3;
        let applied = story.index;
        story.note(What::Watched { watcher: 1, got: Got::Progress { revision, applied } });
        story.unwatch(1);
        story.enqueue("bob");
        story.watch(1, 3, 3);
        story.enqueue("ann");
        story.watch(2, 3, 0);
        story.enqueue("ann");
        story
    }

    /// The record indexes of the event messages that `watcher` received.
    fn messages(story: &Story, watcher: u64) -> Vec<usize> {
        let records = story.history.records.iter().enumerate();
        let theirs = records.filter(|(_, record)| {
            matches!(&record.what, What::Watched { watcher: of, got: Got::Events(_) } if *of == watcher)
        });
        theirs.map(|(position, _)| position).collect()
    }

    #[test]
    fn a_resumed_watcher_holds() {
        let story = watched();
        assert_eq!(messages(&story, 1).len(), 5);
        verdict(&story).assert_held();
    }

    #[test]
    fn a_dropped_event_is_a_violation() {
        let mut story = watched();
        let position = messages(&story, 1)[0];
        story.history.records.remove(position);
        verdict(&story).assert_broken(
            "watcher 1 at node 2 of ABCD-EFGH-JKMN: event 2 is missing: it has 1 and gets 3",
        );
    }

    #[test]
    fn an_event_dropped_before_a_progress_mark_is_a_violation() {
        let mut story = watched();
        let position = messages(&story, 1)[1];
        story.history.records.remove(position);
        for record in &mut story.history.records {
            if let What::Watched { got: Got::Progress { revision, .. }, .. } = &mut record.what {
                *revision = 2;
            }
        }
        verdict(&story).assert_broken("nothing is missing up to log index 8, but event 3 is");
    }

    #[test]
    fn an_event_dropped_after_a_snapshot_is_a_violation() {
        let mut story = watched();
        let position = messages(&story, 2)[0];
        story.history.records.remove(position);
        story.enqueue("bob");
        verdict(&story).assert_broken("watcher 2 at node 3 of ABCD-EFGH-JKMN: event 6 is missing");
    }

    #[test]
    fn an_event_dropped_on_resumption_is_a_violation() {
        let mut story = watched();
        let position = messages(&story, 1)[2];
        story.history.records.remove(position);
        verdict(&story).assert_broken("watcher 1 at node 3 of ABCD-EFGH-JKMN: event 4 is missing");
    }

    #[test]
    fn resuming_after_an_unreceived_revision_is_a_violation() {
        let mut story = watched();
        story.unwatch(2);
        story.enqueue("bob");
        story.watch(2, 1, 7);
        verdict(&story).assert_broken("it asks for what comes after 7, and has 6");
    }

    #[test]
    fn duplicated_and_reordered_events_are_violations() {
        let mut story = watched();
        let positions = messages(&story, 1);
        let again = story.history.records[positions[0]].clone();
        story.history.records.insert(positions[0] + 1, again);
        verdict(&story).assert_broken("event 2 comes, and it has all up to 2");

        let mut story = watched();
        let one = positions[0];
        let two = positions[1];
        let what = story.history.records[one].what.clone();
        story.history.records[one].what =
            std::mem::replace(&mut story.history.records[two].what, what);
        verdict(&story).assert_broken("it has 1 and gets 3");
    }

    #[test]
    fn an_event_that_differs_from_the_log_is_a_violation() {
        let mut story = watched();
        let position = messages(&story, 1)[1];
        if let What::Watched { got: Got::Events(events), .. } =
            &mut story.history.records[position].what
        {
            let mut event = Event::decode(events[0].0.as_slice()).expect("an event");
            event.stamp -= 1;
            events[0] = Hex(event.encode_to_vec());
        }
        verdict(&story).assert_broken("event 3 is not the one that the log made");
    }

    #[test]
    fn an_outdated_snapshot_is_a_violation() {
        let mut story = watched();
        let mut old = Story::begin();
        old.watch(9, 1, 0);
        let snapshot = old.history.records.last().expect("the snapshot").what.clone();
        let What::Watched { got, .. } = snapshot else { panic!("a snapshot is what it gets") };
        story.note(What::Watched { watcher: 2, got: got.clone() });
        verdict(&story).assert_broken("its snapshot goes back to revision 1 from 6");

        // This snapshot has the right revision, but the state of an earlier one.
        let Got::Snapshot(bytes) = got else { panic!("a snapshot is what it gets") };
        let mut room = RoomSnapshot::decode(bytes.0.as_slice()).expect("a room");
        room.revision = 6;
        let mut story = watched();
        let got = Got::Snapshot(Hex(room.encode_to_vec()));
        story.note(What::Watched { watcher: 2, got });
        verdict(&story).assert_broken("its snapshot is not what the room was at revision 6");
    }

    #[test]
    fn a_message_that_splits_an_entry_is_a_violation() {
        let story = watched();
        let mut replay = Replay::of(&story.history);
        replay.join_events("ABCD-EFGH-JKMN", 3);
        check(&story.history, &replay)
            .assert_broken("a message ends at revision 2, within the events of one entry");
    }

    #[test]
    fn a_history_without_watchers_is_inconclusive() {
        verdict(&Story::begin()).assert_open("nobody watched");
    }
}
