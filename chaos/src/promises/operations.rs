//! Pairs each request of a history with its answer, and identifies the attempts of one command.

use std::collections::BTreeMap;

use jam_proto::wire::log::v1::RoomCommand;
use jam_proto::wire::v1::Command;
use prost::Message;

use crate::history::{Answer, Hex, History, Request, What};

/// One request and its answer.
#[derive(Clone, Copy, Debug)]
pub(super) struct Operation<'a> {
    pub client: &'a str,
    pub request: &'a Request,
    /// The index of the request's record.
    pub invoked: usize,
    /// The index of the answer's record, and the answer. `None` if no answer was recorded.
    pub answered: Option<(usize, &'a Answer)>,
}

/// All requests of a history, in the order in which they were sent.
pub(super) fn operations(history: &History) -> Vec<Operation<'_>> {
    let mut operations: Vec<Operation<'_>> = Vec::new();
    let mut by_op = BTreeMap::new();

    for (record, what) in history.records.iter().map(|record| &record.what).enumerate() {
        match what {
            What::Invoked { client, op, request } => {
                by_op.insert(*op, operations.len());
                operations.push(Operation { client, request, invoked: record, answered: None });
            }
            What::Answered { op, answer } => {
                if let Some(&index) = by_op.get(op) {
                    operations[index].answered.get_or_insert((record, answer));
                }
            }
            _ => {}
        }
    }
    operations
}

impl Operation<'_> {
    /// The record and the error code of the refusal, if the request was refused. A refused request
    /// is never applied.
    pub fn refused(&self) -> Option<(usize, &str)> {
        match self.answered {
            Some((record, Answer::Refused { code })) => Some((record, code.as_str())),
            _ => None,
        }
    }

    /// The records of the request and of its answer.
    pub fn records(&self) -> impl Iterator<Item = usize> + use<> {
        [self.invoked].into_iter().chain(self.answered.map(|(record, _)| record))
    }
}

/// Identifies a command. All its attempts have the same session, number, room and payload.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CommandKey {
    pub session: Vec<u8>,
    pub number: u64,
    pub room: String,
    /// The command is encoded again, so that equal commands have equal bytes.
    payload: Vec<u8>,
}

impl CommandKey {
    /// The key of a request, if it is a command. A command that cannot be decoded matches none in
    /// the log.
    pub fn of_request(request: &Request) -> Option<Self> {
        let Request::Command { session, number, room, command } = request else { return None };
        let payload = Command::decode(command.0.as_slice())
            .map_or_else(|_| command.0.clone(), |command| command.encode_to_vec());
        Some(Self { session: session.0.clone(), number: *number, room: room.clone(), payload })
    }

    /// The key of a command in the log.
    pub fn of_logged(command: &RoomCommand) -> Self {
        Self {
            session: command.session.clone(),
            number: command.number,
            room: command.room.clone(),
            payload: command.command.as_ref().map(Message::encode_to_vec).unwrap_or_default(),
        }
    }

    /// The command's name in findings.
    pub fn name(&self) -> String {
        let session = Hex(self.session.clone()).short();
        format!("command {} of session {session} in {}", self.number, self.room)
    }
}
