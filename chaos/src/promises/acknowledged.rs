//! Checks that every acknowledged request is in the log, takes effect once, and has the result that
//! its client received. A refused request is never applied, and the log contains nothing that no
//! client sent.
//!
//! A request with an unknown outcome may or may not be in the log. Whether the rooms match the log
//! is checked wherever their digests appear: in [`super::agreement`] for nodes, in [`super::order`]
//! for reads, and in [`super::streams`] for watchers.

use std::collections::BTreeMap;

use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::event::Kind as EventKind;
use jam_proto::wire::v1::{Enqueue, SubmitReply};
use prost::Message;

use super::operations::{CommandKey, Operation, operations};
use super::replay::{Replay, Step};
use super::verdict::{Findings, Verdict};
use crate::harness::attack::SESSION_MARK;
use crate::history::{Answer, Hex, History, Request, reply_text};

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut findings = Findings::default();
    let operations = operations(history);
    let log = Log::of(replay);

    for operation in &operations {
        check_acknowledged_is_logged(operation, &log, &mut findings);
    }
    check_applied_once(replay, &mut findings);
    check_logged_was_sent(replay, &operations, &mut findings);

    if let Some(why) = replay.open() {
        findings.inconclusive(why);
    }
    findings.verdict("nothing was acknowledged and nothing refused")
}

/// The steps of the log, indexed by the ids that clients know.
struct Log<'a> {
    replay: &'a Replay<'a>,
    commands: BTreeMap<CommandKey, Vec<&'a Step>>,
    sessions: BTreeMap<&'a [u8], &'a Step>,
    tracks: BTreeMap<&'a [u8], &'a Step>,
}

impl<'a> Log<'a> {
    /// Indexes the log: all entries of each command, and the first entry that opens each session or
    /// registers each track.
    fn of(replay: &'a Replay<'a>) -> Self {
        let mut commands: BTreeMap<CommandKey, Vec<&'a Step>> = BTreeMap::new();
        let mut sessions = BTreeMap::new();
        let mut tracks = BTreeMap::new();

        for step in replay.steps() {
            match &step.op {
                Some(Op::Command(command)) => {
                    commands.entry(CommandKey::of_logged(command)).or_default().push(step);
                }
                Some(Op::OpenSession(open)) => {
                    sessions.entry(open.session.as_slice()).or_insert(step);
                }
                Some(Op::RegisterTrack(register)) => {
                    if let Some(track) = &register.track {
                        tracks.entry(track.id.as_slice()).or_insert(step);
                    }
                }
                _ => {}
            }
        }

        Self { replay, commands, sessions, tracks }
    }
}

/// Checks that a request is in the log if it was acknowledged.
fn check_acknowledged_is_logged(operation: &Operation<'_>, log: &Log<'_>, findings: &mut Findings) {
    let Some((_, answer)) = operation.answered else { return };
    let client = operation.client;
    let is_lost = match (operation.request, answer) {
        (Request::Command { .. }, Answer::Reply(reply)) => {
            findings.count_check();
            return check_reply(operation, reply, log, findings);
        }
        (Request::Open { session, .. }, Answer::Opened) => {
            !log.sessions.contains_key(session.0.as_slice())
        }
        (Request::Upload { track }, Answer::Stored) => !log.tracks.contains_key(track.0.as_slice()),
        (_, Answer::Refused { .. }) => {
            findings.count_check();
            return;
        }
        _ => return,
    };

    findings.count_check();
    // If the log has a hole, the request may be in the missing part.
    if is_lost && log.replay.open().is_none() {
        let what = operation.request;
        findings.violated(
            format!(
                "{client} asked {what}, was told that it is done, and the log does not have it"
            ),
            operation.records(),
        );
    }
}

/// Checks that an acknowledged command is in the log, with the reply that its client received.
fn check_reply(operation: &Operation<'_>, reply: &Hex, log: &Log<'_>, findings: &mut Findings) {
    let client = operation.client;
    let Some(key) = CommandKey::of_request(operation.request) else { return };
    let name = key.name();

    let Ok(reply) = SubmitReply::decode(reply.0.as_slice()) else {
        findings.violated(
            format!("{client}'s {name} got a reply that can't be decoded"),
            operation.records(),
        );
        return;
    };

    let steps = log.commands.get(&key).map_or(&[][..], Vec::as_slice);
    let received = reply_text(&reply);
    let Some(first) = steps.first() else {
        if log.replay.open().is_none() {
            findings.violated(
                format!(
                    "{client}'s {name} was acknowledged ({received}), and the log does not have it"
                ),
                operation.records(),
            );
        }
        return;
    };

    if steps.iter().all(|step| step.reply().as_ref() != Some(&reply)) {
        let logged = first.reply().map_or("nothing".to_owned(), |reply| reply_text(&reply));
        let what = if logged == received { "with other particulars".to_owned() } else { logged };
        findings.violated(
            format!(
                "{client}'s {name} was answered: {received}; but by the log (at {}): {what}",
                first.index
            ),
            operation.records().chain(steps.iter().map(|step| step.record)),
        );
    }
}

/// Checks that each numbered command of a session takes effect once, and that all its retries get
/// the same reply.
fn check_applied_once(replay: &Replay<'_>, findings: &mut Findings) {
    for (session, number, positions) in replay.commands() {
        let steps = || positions.iter().filter_map(|&position| replay.steps().get(position));
        let name = format!("command {number} of session {}", Hex(session.to_vec()).short());

        let effects: Vec<&Step> = steps().filter(|step| !step.events.is_empty()).collect();
        if let [first, second, ..] = effects[..] {
            findings.violated(
                format!(
                    "{name} was applied twice, at log index {} and at {}",
                    first.index, second.index
                ),
                [first.record, second.record],
            );
        }

        let mut replies = steps().filter(|step| step.reached_the_room());
        if let Some(first) = replies.next() {
            let other = replies
                .find(|step| step.reply() != first.reply() && step.command() == first.command());
            if let Some(other) = other {
                findings.violated(
                    format!(
                        "the retry of {name} at log index {} has another reply than the first try at {}",
                        other.index, first.index
                    ),
                    [first.record, other.record],
                );
            }

            check_enqueued(replay, first, &name, findings);
        }
    }
}

/// Checks that an `Enqueue` added the requested song, under the entry id in its reply.
fn check_enqueued(replay: &Replay<'_>, step: &Step, name: &str, findings: &mut Findings) {
    let command = step
        .command()
        .and_then(|command| Some((&command.room, command.command.as_ref()?.kind.as_ref()?)));
    let Some((room, Kind::Enqueue(Enqueue { track, .. }))) = command else { return };
    let Some(reply) = step.reply().filter(|reply| reply.rejection.is_none()) else { return };

    // The reply names the command's last event. In a room with a play order, that may be a move
    // which follows the addition.
    let revisions =
        step.events.iter().filter(|(code, _)| code == room).map(|(_, revision)| *revision);
    let first = revisions.min().unwrap_or(reply.revision);
    let events =
        (first..=reply.revision).filter_map(|revision| replay.room(room)?.events.get(&revision));
    let mut added = events.filter_map(|(event, _)| match &event.kind {
        Some(EventKind::Enqueued(enqueued)) => enqueued.entry.as_ref(),
        _ => None,
    });

    if !added.any(|added| (added.id, &added.track) == (reply.entry, track)) {
        findings.violated(
            format!(
                "{name} was to add a song and was told entry {}, which is not what was added",
                reply.entry
            ),
            [step.record],
        );
    }
}

/// Checks that everything in the log was requested before it was applied, and was not refused.
fn check_logged_was_sent(
    replay: &Replay<'_>,
    operations: &[Operation<'_>],
    findings: &mut Findings,
) {
    let mut attempts: BTreeMap<CommandKey, Vec<&Operation<'_>>> = BTreeMap::new();
    let mut opened: BTreeMap<&[u8], usize> = BTreeMap::new();
    for operation in operations {
        if let Some(key) = CommandKey::of_request(operation.request) {
            attempts.entry(key).or_default().push(operation);
        }
        if let Request::Open { session, .. } = operation.request {
            opened.entry(session.0.as_slice()).or_insert(operation.invoked);
        }
    }

    for step in replay.steps() {
        match &step.op {
            Some(Op::Command(command)) if !command.session.starts_with(SESSION_MARK) => {
                let key = CommandKey::of_logged(command);
                let attempts = attempts.get(&key).map_or(&[][..], Vec::as_slice);
                let before: Vec<_> =
                    attempts.iter().filter(|attempt| attempt.invoked < step.record).collect();

                if before.is_empty() {
                    findings.violated(
                        format!(
                            "{} was applied at log index {}, and nobody had sent it",
                            key.name(),
                            step.index
                        ),
                        [step.record],
                    );
                } else if step.reached_the_room()
                    && let Some((_, code)) = before[0].refused()
                    && before.iter().all(|attempt| attempt.refused().is_some())
                {
                    findings.violated(
                        format!(
                            "{} was refused ({code}), and applied at log index {}",
                            key.name(),
                            step.index
                        ),
                        before.iter().flat_map(|attempt| attempt.records()).chain([step.record]),
                    );
                }
            }

            Some(Op::OpenSession(open))
                if !open.session.starts_with(SESSION_MARK)
                    && opened
                        .get(open.session.as_slice())
                        .is_none_or(|&asked| asked > step.record) =>
            {
                let session = Hex(open.session.clone()).short();
                findings.violated(
                    format!(
                        "session {session} was opened at log index {}, and nobody had asked",
                        step.index
                    ),
                    [step.record],
                );
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::command::Command;

    use super::super::story::{Story, TRACK, reply_answer, request};
    use super::*;
    use crate::history::What;

    fn verdict(story: &Story) -> Verdict {
        check(&story.history, &Replay::of(&story.history))
    }

    fn enqueue() -> Command {
        Command::Enqueue { track: TRACK, next: false, title: String::new() }
    }

    #[test]
    fn a_run_with_retries_refusals_and_unknowns_holds() {
        let mut story = Story::begin();
        story.enqueue("ann");
        // The reply is lost, and the retry gets the same reply.
        let command = story.next("ann", enqueue());
        let op = story.send("ann", &command);
        story.commit_command(&command);
        story.answer(op, Answer::Unknown);
        let again = story.send("ann", &command);
        let reply = story.commit_command(&command);
        story.answer(again, reply_answer(&reply));

        // The first attempt is refused.
        let command = story.next("bob", enqueue());
        let op = story.send("bob", &command);
        story.answer(op, Answer::Refused { code: "no_quorum".to_owned() });
        let again = story.send("bob", &command);
        let reply = story.commit_command(&command);
        story.answer(again, reply_answer(&reply));

        // Neither command is answered. Only the second one is applied.
        let command = story.next("bob", enqueue());
        story.send("bob", &command);
        let command = story.next("bob", enqueue());
        story.send("bob", &command);
        story.commit_command(&command);

        // The room rejects this command.
        story.submit("ann", Command::Skip { entry: jam_proto::ids::EntryId(77) });

        verdict(&story).assert_held();
    }

    #[test]
    fn a_lost_acknowledged_command_is_a_violation() {
        let mut story = Story::begin();
        story.enqueue("ann");
        story.forget_last();
        for node in 1..=3 {
            story.restart(node);
        }
        story.elect(2);
        verdict(&story).assert_broken(
            "was acknowledged (done, revision 2, entry 1), and the log does not have it",
        );
    }

    #[test]
    fn a_lost_acknowledged_upload_is_a_violation() {
        let mut story = Story::begin();
        let op = story.ask("bob", Request::Upload { track: Hex(vec![8; 32]) });
        story.answer(op, Answer::Stored);
        verdict(&story).assert_broken("bob asked to keep song 08080808…, was told that it is done");
    }

    #[test]
    fn a_reply_that_differs_from_the_log_is_a_violation() {
        let mut story = Story::begin();
        let command = story.next("ann", enqueue());
        let op = story.send("ann", &command);
        let mut reply = story.commit_command(&command);
        reply.entry = Some(jam_proto::ids::EntryId(9));
        story.answer(op, reply_answer(&reply));
        verdict(&story)
            .assert_broken("was answered: done, revision 2, entry 9; but by the log (at 7): done, revision 2, entry 1");
    }

    #[test]
    fn a_command_applied_twice_is_a_violation() {
        let mut story = Story::begin();
        let command = story.next("ann", enqueue());
        let op = story.send("ann", &command);
        let reply = story.commit_command(&command);
        story.answer(op, reply_answer(&reply));

        // The shard has no such bug, so the test corrupts the steps of the replay.
        let again = story.send("ann", &command);
        let reply = story.commit_command(&command);
        story.answer(again, reply_answer(&reply));
        let mut replay = Replay::of(&story.history);
        replay.repeat_effects();
        check(&story.history, &replay).assert_broken("was applied twice, at log index 7 and at 8");
    }

    #[test]
    fn a_retry_with_a_different_reply_is_a_violation() {
        let mut story = Story::begin();
        let command = story.next("ann", enqueue());
        let op = story.send("ann", &command);
        let reply = story.commit_command(&command);
        story.answer(op, reply_answer(&reply));
        let again = story.send("ann", &command);
        let mut reply = story.commit_command(&command);
        reply.revision.0 += 1;
        story.answer(again, reply_answer(&reply));
        verdict(&story).assert_broken("was answered: done, revision 3, entry 1; but by the log");
    }

    #[test]
    fn applying_a_refused_command_is_a_violation() {
        let mut story = Story::begin();
        let command = story.next("ann", enqueue());
        let op = story.send("ann", &command);
        story.answer(op, Answer::Refused { code: "no_quorum".to_owned() });
        story.commit_command(&command);
        verdict(&story).assert_broken("was refused (no_quorum), and applied at log index 7");
    }

    #[test]
    fn applying_an_unsent_command_is_a_violation() {
        let mut story = Story::begin();
        let command = story.next("ann", enqueue());
        story.commit_command(&command);
        verdict(&story).assert_broken("and nobody had sent it");

        // A request that is sent after it was applied does not count.
        story.ask("ann", request(&command));
        verdict(&story).assert_broken("and nobody had sent it");
    }

    #[test]
    fn a_history_without_answers_is_inconclusive() {
        let mut story = Story::begin();
        story.history.records.retain(|record| !matches!(record.what, What::Answered { .. }));
        verdict(&story).assert_open("nothing was acknowledged");
    }
}
