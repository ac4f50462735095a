//! Collects the operations of each room, with the times of their calls and returns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jam_proto::command::RoomCommand;
use jam_proto::event::Event;
use jam_proto::shard::Outcome;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::{Command, SubmitReply, Track};
use prost::Message;

use super::super::operations::{CommandKey, Operation, operations};
use super::super::replay::{Replay, Step, reached_the_room};
use super::super::verdict::Findings;
use super::model::{Action, AnsweredCommand};
use crate::harness::attack::SESSION_MARK;
use crate::history::{Answer, History, Request, reply_text};

/// One operation in one room.
pub(super) struct RoomOperation {
    /// The operation's name in findings.
    pub name: String,
    pub action: Arc<Action>,
    /// The room's revision after the operation.
    pub revision: u64,
    /// The record of the request. `None` if the cluster acted by itself, at an unknown time.
    pub called: Option<usize>,
    /// The record of the answer. `None` counts as after all records.
    pub returned: Option<usize>,
    /// The record that first applied it. Findings show this one if there is no answer.
    pub applied: Option<usize>,
}

impl RoomOperation {
    /// The records that a finding shows for this operation.
    pub fn records(&self) -> Vec<usize> {
        [self.called, self.returned.or(self.applied)].into_iter().flatten().collect()
    }
}

/// The operations of each room, by its code.
type Rooms = BTreeMap<String, Vec<RoomOperation>>;

/// All attempts of one command, and its entry in the log.
struct Attempts {
    command: log::RoomCommand,
    invoked: Option<usize>,
    /// The first reply that arrived, with its record.
    reply: Option<(usize, SubmitReply)>,
    logged: Option<Logged>,
}

/// The facts about a command that only the log has.
struct Logged {
    record: usize,
    stamp: i64,
    track: Option<Track>,
    reply: SubmitReply,
}

/// Collects all operations of a history by room. Records that are inconsistent or cannot be decoded
/// are added to `findings`.
pub(super) fn gather(history: &History, replay: &Replay<'_>, findings: &mut Findings) -> Rooms {
    let operations = operations(history);
    let mut rooms = Rooms::new();
    for (room, read) in operations.iter().filter_map(read) {
        rooms.entry(room.to_owned()).or_default().push(read);
    }

    let mut commands = sent_commands(&operations, findings);
    let songs = add_log(replay, &mut commands, &mut rooms);
    let users = users(&operations);

    for (key, attempts) in commands {
        let known = attempts.logged.as_ref().map(|logged| &logged.reply);
        let Some(received) = attempts.reply.as_ref().map(|(_, reply)| reply).or(known).cloned()
        else {
            // The command has no reply and is not in the log, so it never happened.
            continue;
        };
        let asked = RoomCommand::from_wire(&attempts.command).ok();
        let Some((command, user)) = asked.zip(users.get(attempts.command.session.as_slice()))
        else {
            findings.inconclusive(format!(
                "{} can't be read, or nobody opened its session",
                key.name()
            ));
            continue;
        };

        let (stamp, track) = match &attempts.logged {
            Some(logged) => (logged.stamp, logged.track.clone()),
            // The command is missing from the log, so its effective time stands in for its stamp.
            None => (
                received.effective_at,
                enqueued_track(&attempts.command).and_then(|id| songs.get(id)).cloned(),
            ),
        };

        rooms.entry(key.room.clone()).or_default().push(RoomOperation {
            name: format!("{} ({})", key.name(), reply_text(&received)),
            revision: received.revision,
            action: Arc::new(Action::Command(Box::new(AnsweredCommand {
                command,
                user: (*user).to_owned(),
                track,
                stamp: SharedTime(stamp),
                received,
            }))),
            called: attempts.invoked,
            returned: attempts.reply.map(|(record, _)| record),
            applied: attempts.logged.map(|logged| logged.record),
        });
    }
    rooms
}

/// Converts an answered read, and returns it with the code of its room.
fn read<'a>(operation: &Operation<'a>) -> Option<(&'a str, RoomOperation)> {
    let Request::Read { room } = operation.request else { return None };
    let (returned, answer) = operation.answered?;
    let (revision, digest) = match answer {
        Answer::Room { revision, digest } => (*revision, Some(*digest)),
        Answer::NoRoom => (0, None),
        _ => return None,
    };

    let gathered = RoomOperation {
        name: format!("{}'s read at revision {revision}", operation.client),
        action: Arc::new(Action::Read(digest)),
        revision,
        called: Some(operation.invoked),
        returned: Some(returned),
        applied: None,
    };
    Some((room, gathered))
}

/// Maps each session to its user.
fn users<'a>(operations: &[Operation<'a>]) -> BTreeMap<&'a [u8], &'a str> {
    operations
        .iter()
        .filter_map(|operation| match operation.request {
            Request::Open { session, user } => Some((session.0.as_slice(), user.as_str())),
            _ => None,
        })
        .collect()
}

/// Collects the commands that clients sent, with their replies.
fn sent_commands(
    operations: &[Operation<'_>],
    findings: &mut Findings,
) -> BTreeMap<CommandKey, Attempts> {
    let mut commands: BTreeMap<CommandKey, Attempts> = BTreeMap::new();
    for operation in operations {
        let Request::Command { session, number, room, command } = operation.request else {
            continue;
        };
        let Some(key) = CommandKey::of_request(operation.request) else { continue };
        let name = key.name();

        let attempts = commands.entry(key).or_insert_with(|| Attempts {
            command: log::RoomCommand {
                private: false,
                session: session.0.clone(),
                number: *number,
                room: room.clone(),
                command: Command::decode(command.0.as_slice()).ok(),
                device: Vec::new(),
            },
            invoked: Some(operation.invoked),
            reply: None,
            logged: None,
        });

        let Some((record, Answer::Reply(bytes))) = operation.answered else { continue };
        let Ok(reply) = SubmitReply::decode(bytes.0.as_slice()) else {
            findings.inconclusive(format!("a reply to {name} can't be decoded"));
            continue;
        };
        // A command that its session rejected is not an operation on the room.
        if !reached_the_room(&reply) {
            continue;
        }

        match &mut attempts.reply {
            Some((first, known)) if *known != reply => findings.violated(
                format!(
                    "{name} got two replies: {}; and: {}",
                    reply_text(known),
                    reply_text(&reply)
                ),
                [*first, operation.invoked, record],
            ),
            Some((first, _)) => *first = record.min(*first),
            none => *none = Some((record, reply)),
        }
    }
    commands
}

/// Adds the logged facts to `commands`, and the events that the cluster caused itself to `rooms`.
/// Returns the songs that are registered at the end of the log.
fn add_log(
    replay: &Replay<'_>,
    commands: &mut BTreeMap<CommandKey, Attempts>,
    rooms: &mut Rooms,
) -> BTreeMap<Vec<u8>, Track> {
    let mut songs: BTreeMap<Vec<u8>, Track> = BTreeMap::new();
    let mut unrecorded = BTreeSet::new();
    let mut events = Rooms::new();

    for step in replay.steps() {
        match &step.op {
            Some(Op::RegisterTrack(log::RegisterTrack { track: Some(track), .. })) => {
                songs.entry(track.id.clone()).or_insert_with(|| track.clone());
            }
            // `ForgetTrack` has no effect if the song is still in use.
            Some(Op::ForgetTrack(forget)) if step.outcome == Outcome::Forgotten => {
                songs.remove(&forget.track);
            }
            // The attack and party workloads use their own rooms, and do not record their requests.
            Some(Op::Command(command)) if command.session.starts_with(SESSION_MARK) => {
                unrecorded.insert(command.room.as_str());
            }
            Some(Op::Command(command)) => {
                let Some(reply) = step.reply().filter(reached_the_room) else { continue };
                let attempts =
                    commands.entry(CommandKey::of_logged(command)).or_insert_with(|| Attempts {
                        command: command.clone(),
                        invoked: None,
                        reply: None,
                        logged: None,
                    });
                let track = enqueued_track(command).and_then(|id| songs.get(id)).cloned();
                // Only the first entry counts, because a retry changes nothing.
                attempts.logged.get_or_insert(Logged {
                    record: step.record,
                    stamp: step.stamp,
                    track,
                    reply,
                });
            }
            _ => add_events(replay, step, &mut events),
        }
    }

    for (room, events) in events {
        // In a room with unrecorded commands, the cluster's events follow operations that the
        // search does not have.
        if !unrecorded.contains(room.as_str()) {
            rooms.entry(room).or_default().extend(events);
        }
    }
    songs
}

fn add_events(replay: &Replay<'_>, step: &Step, rooms: &mut Rooms) {
    for (room, revision) in &step.events {
        let event = replay.room(room).and_then(|replayed| replayed.events.get(revision));
        // The replay encoded this event itself, so it always decodes.
        let Some(Ok(event)) = event.map(|(event, _)| Event::from_wire(event)) else { continue };
        rooms.entry(room.clone()).or_default().push(RoomOperation {
            name: format!("the cluster's own event {revision}"),
            action: Arc::new(Action::Event(event)),
            revision: *revision,
            called: None,
            returned: None,
            applied: Some(step.record),
        });
    }
}

/// The id of the song that a command enqueues, if it is an `Enqueue`.
fn enqueued_track(command: &log::RoomCommand) -> Option<&[u8]> {
    match command.command.as_ref()?.kind.as_ref()? {
        Kind::Enqueue(enqueue) => Some(&enqueue.track),
        _ => None,
    }
}
