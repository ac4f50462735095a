//! Checks that each room is linearizable: every command and every read appears to happen at one
//! instant between its request and its answer.
//!
//! The log gives the order, so no search is needed. [`super::acknowledged`] checks that this order
//! explains each answer. What remains is to check that it respects real time: a request that was
//! answered before another was sent must come first. A read is ordered after the event of the
//! revision that it returns, and must match the room at that revision.

#[cfg(test)]
mod against_search;

use std::collections::BTreeMap;

use super::operations::{CommandKey, Operation, operations};
use super::replay::{Replay, RoomReplay};
use super::verdict::{Findings, Verdict};
use crate::history::{Answer, Digest, History, Request};

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut findings = Findings::default();
    let operations = operations(history);

    let mut rooms: BTreeMap<String, Room> = BTreeMap::new();
    add_commands(&operations, replay, &mut rooms);
    for operation in &operations {
        if let Some((room, read)) = Read::of(operation) {
            rooms.entry(room.to_owned()).or_default().reads.push(read);
        }
    }

    let unknown = RoomReplay::default();
    for (code, room) in &rooms {
        let replayed = replay.room(code).unwrap_or(&unknown);
        room.check_command_order(code, &mut findings);
        room.check_read_contents(code, replayed, replay.open().is_none(), &mut findings);
        room.check_nothing_is_stale(code, &mut findings);
        room.check_no_read_of_the_future(code, replayed, &mut findings);
    }

    if let Some(why) = replay.open() {
        findings.inconclusive(why);
    }
    findings.verdict("no command and no read was answered")
}

/// What clients did in one room.
#[derive(Default)]
struct Room {
    /// The commands, in log order.
    commands: Vec<LoggedCommand>,
    /// The reads, in the order in which they were sent.
    reads: Vec<Read>,
}

/// A command that is in the log. Its attempts count as one operation, from the first request to the
/// first reply.
struct LoggedCommand {
    name: String,
    /// Its index among the steps of the replay.
    step: usize,
    /// The room's revision after it.
    revision: u64,
    /// The record that first applied it.
    applied: usize,
    invoked: usize,
    answered: Option<usize>,
}

/// A read that was answered.
struct Read {
    client: String,
    revision: u64,
    /// The digest of the room that it saw, or `None` if there was no such room.
    digest: Option<Digest>,
    invoked: usize,
    answered: usize,
}

/// A revision that a client learned from an answer. The derived order sorts by record first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Observation {
    record: usize,
    revision: u64,
    /// The name of the operation that returned the revision.
    source: String,
}

impl Read {
    fn of<'a>(operation: &Operation<'a>) -> Option<(&'a str, Self)> {
        let Request::Read { room } = operation.request else { return None };
        let (answered, answer) = operation.answered?;
        let (revision, digest) = match answer {
            Answer::Room { revision, digest } => (*revision, Some(*digest)),
            Answer::NoRoom => (0, None),
            _ => return None,
        };

        let client = operation.client.to_owned();
        Some((
            room.as_str(),
            Self { client, revision, digest, invoked: operation.invoked, answered },
        ))
    }

    fn name(&self) -> String {
        format!("{}'s read at revision {}", self.client, self.revision)
    }
}

/// Adds each command that a client sent and that is in the log to its room.
fn add_commands(
    operations: &[Operation<'_>],
    replay: &Replay<'_>,
    rooms: &mut BTreeMap<String, Room>,
) {
    // By command: the records of its first request and of its first reply.
    let mut attempts: BTreeMap<CommandKey, (usize, Option<usize>)> = BTreeMap::new();
    for operation in operations {
        let Some(key) = CommandKey::of_request(operation.request) else { continue };
        let (_, answered) = attempts.entry(key).or_insert((operation.invoked, None));
        if let Some((record, Answer::Reply(_))) = operation.answered {
            *answered = Some(answered.map_or(record, |known| known.min(record)));
        }
    }

    for (index, step) in replay.steps().iter().enumerate() {
        let Some((command, reply)) = step.command().zip(step.reply()) else { continue };
        // A command happens once, at the step where it first reached its room.
        if !step.reached_the_room() {
            continue;
        }

        let key = CommandKey::of_logged(command);
        let Some((invoked, answered)) = attempts.remove(&key) else { continue };
        rooms.entry(command.room.clone()).or_default().commands.push(LoggedCommand {
            name: key.name(),
            step: index,
            revision: reply.revision,
            applied: step.record,
            invoked,
            answered,
        });
    }
}

impl Room {
    /// Checks that a command that was answered before another was sent precedes it in the log.
    fn check_command_order(&self, code: &str, findings: &mut Findings) {
        // Among the commands so far, the one that was sent last.
        let mut latest: Option<&LoggedCommand> = None;
        for command in &self.commands {
            if let Some(answered) = command.answered {
                findings.count_check();
                if let Some(later) = latest.filter(|later| later.invoked > answered) {
                    findings.violated(
                        format!(
                            "in {code}, {} was answered before {} was sent, but stands behind it in the log",
                            command.name, later.name
                        ),
                        [command.invoked, answered, later.invoked, later.applied, command.applied],
                    );
                }
            }

            if latest.is_none_or(|latest| latest.invoked < command.invoked) {
                latest = Some(command);
            }
        }
    }

    /// Checks that each read matches the room at its revision.
    fn check_read_contents(
        &self,
        code: &str,
        replayed: &RoomReplay,
        is_log_complete: bool,
        findings: &mut Findings,
    ) {
        for read in &self.reads {
            findings.count_check();
            let Some(digest) = read.digest else { continue };

            if read.revision > replayed.last() {
                if is_log_complete {
                    findings.violated(
                        format!(
                            "{} of {code} tells more than the log holds, {}",
                            read.name(),
                            replayed.last()
                        ),
                        [read.invoked, read.answered],
                    );
                }
            } else if replayed.digests.get(&read.revision) != Some(&digest) {
                findings.violated(
                    format!("{} of {code} is not what the room was at that revision", read.name()),
                    [read.invoked, read.answered],
                );
            }
        }
    }

    /// Lists all answers in order, each with the highest revision that any answer had returned by
    /// then.
    fn highest_observations(&self) -> Vec<Observation> {
        let mut known = Vec::new();
        for command in &self.commands {
            if let Some(record) = command.answered {
                known.push(Observation {
                    record,
                    revision: command.revision,
                    source: command.name.clone(),
                });
            }
        }
        for read in &self.reads {
            known.push(Observation {
                record: read.answered,
                revision: read.revision,
                source: read.name(),
            });
        }
        known.sort();

        for at in 1..known.len() {
            if known[at].revision < known[at - 1].revision {
                known[at].revision = known[at - 1].revision;
                known[at].source = known[at - 1].source.clone();
            }
        }
        known
    }

    /// Checks that neither a read nor a command returns a lower revision than any client knew when
    /// it was sent.
    fn check_nothing_is_stale(&self, code: &str, findings: &mut Findings) {
        let known = self.highest_observations();
        let before = |invoked: usize| {
            let end = known.partition_point(|observation| observation.record < invoked);
            known[..end].last()
        };

        for read in &self.reads {
            let newer = before(read.invoked).filter(|known| known.revision > read.revision);
            if let Some(Observation { record: at, revision, source }) = newer {
                findings.violated(
                    format!(
                        "{} of {code} is stale: {source} had told of revision {revision} before it was sent",

                        read.name()
                    ),
                    [*at, read.invoked, read.answered],
                );
            }
        }

        for command in &self.commands {
            let newer = before(command.invoked).filter(|known| known.revision > command.revision);
            if let Some(Observation { record: at, revision, source }) = newer {
                findings.violated(
                    format!(
                        "{} was sent after {source} had told of revision {revision} of {code}, but led to revision {}",
                        command.name, command.revision
                    ),
                    [*at, command.invoked, command.applied],
                );
            }
        }
    }

    /// Checks that no read shows the effect of a command that was sent after the read was answered.
    fn check_no_read_of_the_future(
        &self,
        code: &str,
        replayed: &RoomReplay,
        findings: &mut Findings,
    ) {
        let sent: BTreeMap<usize, &LoggedCommand> =
            self.commands.iter().map(|command| (command.step, command)).collect();

        // For each revision, the command that was sent last among those that led up to it.
        let mut latest: Vec<(u64, &LoggedCommand)> = Vec::new();
        for (revision, (_, step)) in &replayed.events {
            let Some(command) = sent.get(step) else { continue };
            if latest.last().is_none_or(|(_, latest)| latest.invoked < command.invoked) {
                latest.push((*revision, command));
            }
        }

        for read in &self.reads {
            let until = latest.partition_point(|(revision, _)| *revision <= read.revision);
            let early =
                latest[..until].last().filter(|(_, command)| command.invoked > read.answered);
            if let Some((_, command)) = early {
                findings.violated(
                    format!(
                        "{} of {code} was answered before {} was sent, and tells of it",
                        read.name(),
                        command.name
                    ),
                    [read.invoked, read.answered, command.invoked],
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::command::Command;

    use super::super::story::{ROOM, Story, TRACK, reply_answer};
    use super::*;

    fn verdict(story: &Story) -> Verdict {
        check(&story.history, &Replay::of(&story.history))
    }

    fn enqueue() -> Command {
        Command::Enqueue { track: TRACK, next: false, title: String::new() }
    }

    #[test]
    fn overlapping_commands_and_reads_hold() {
        let mut story = Story::begin();
        story.read("cat");
        let a = story.next("ann", enqueue());
        let b = story.next("bob", enqueue());
        let asked = [story.send("ann", &a), story.send("bob", &b)];
        let read = story.ask("cat", Request::Read { room: ROOM.to_owned() });

        let second = story.commit_command(&b);
        let seen = story.room();
        let first = story.commit_command(&a);

        story.answer(asked[0], reply_answer(&first));
        story.answer(read, seen);
        story.answer(asked[1], reply_answer(&second));
        story.read("cat");

        // A client gives up on a request, and its retry is answered.
        let c = story.next("ann", enqueue());
        story.send("ann", &c);
        let reply = story.commit_command(&c);
        story.read("cat");
        let again = story.send("ann", &c);
        story.commit_command(&c);
        story.answer(again, reply_answer(&reply));
        verdict(&story).assert_held();
    }

    #[test]
    fn a_log_order_that_contradicts_real_time_is_a_violation() {
        let mut story = Story::begin();
        let a = story.next("ann", enqueue());
        let b = story.next("bob", enqueue());

        // Ann gets her reply at once, although her command is committed later.
        let op = story.send("ann", &a);
        let mut early = story.clone();
        let reply = {
            early.commit_command(&b);
            early.commit_command(&a)
        };
        story.answer(op, reply_answer(&reply));
        let op = story.send("bob", &b);
        let reply = story.commit_command(&b);
        story.commit_command(&a);
        story.answer(op, reply_answer(&reply));
        let verdict = verdict(&story);
        verdict.assert_broken(
            "was answered before command 1 of session 62626262… in ABCD-EFGH-JKMN was sent",
        );
        verdict.assert_broken("stands behind it in the log");
    }

    #[test]
    fn a_stale_read_is_a_violation() {
        let mut story = Story::begin();
        let old = story.room();
        story.enqueue("ann");
        let op = story.ask("cat", Request::Read { room: ROOM.to_owned() });
        story.answer(op, old);
        verdict(&story).assert_broken("cat's read at revision 1 of ABCD-EFGH-JKMN is stale");
    }

    #[test]
    fn a_read_older_than_an_earlier_read_is_a_violation() {
        let mut story = Story::begin();
        let old = story.room();
        let command = story.next("ann", enqueue());
        story.send("ann", &command);
        story.commit_command(&command);
        story.read("cat");
        let op = story.ask("dan", Request::Read { room: ROOM.to_owned() });
        story.answer(op, old);
        verdict(&story)
            .assert_broken("cat's read at revision 2 had told of revision 2 before it was sent");
    }

    #[test]
    fn a_read_that_misses_an_existing_room_is_a_violation() {
        let mut story = Story::begin();
        let op = story.ask("cat", Request::Read { room: ROOM.to_owned() });
        story.answer(op, Answer::NoRoom);
        verdict(&story).assert_broken("cat's read at revision 0 of ABCD-EFGH-JKMN is stale");
    }

    #[test]
    fn a_read_of_the_future_is_a_violation() {
        let mut story = Story::begin();
        let mut later = story.clone();
        later.enqueue("ann");
        let op = story.ask("cat", Request::Read { room: ROOM.to_owned() });
        story.answer(op, later.room());
        story.enqueue("ann");
        verdict(&story).assert_broken("and tells of it");
    }

    #[test]
    fn a_read_of_a_state_that_never_existed_is_a_violation() {
        let mut story = Story::begin();
        let mut other = story.clone();
        other.submit("ann", Command::Rename { name: "Saturday".to_owned() });
        story.enqueue("ann");
        let op = story.ask("cat", Request::Read { room: ROOM.to_owned() });
        story.answer(op, other.room());
        verdict(&story).assert_broken("is not what the room was at that revision");
        other.enqueue("ann");
        let op = story.ask("cat", Request::Read { room: ROOM.to_owned() });
        story.answer(op, other.room());
        verdict(&story).assert_broken("tells more than the log holds, 2");
    }
}
