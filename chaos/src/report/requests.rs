//! The requests of clients, with their kinds and outcomes.

use std::collections::BTreeMap;

use jam_proto::wire::v1::Command;
use prost::Message;

use crate::history::{Answer, Hex, History, Request, What, command_name};

/// The outcome of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RequestOutcome {
    /// It was served.
    Acknowledged,
    /// Its room validated it and rejected it.
    Rejected,
    /// It was not served and never will be.
    Refused,
    /// It may or may not have been served.
    Unknown,
}

impl RequestOutcome {
    pub const ALL: [Self; 4] = [Self::Acknowledged, Self::Rejected, Self::Refused, Self::Unknown];

    /// For people, for scripts, and as a class of the page.
    pub fn name(self) -> &'static str {
        match self {
            Self::Acknowledged => "acknowledged",
            Self::Rejected => "rejected",
            Self::Refused => "refused",
            Self::Unknown => "unknown",
        }
    }

    fn of(answer: &Answer) -> Self {
        match answer {
            Answer::Opened | Answer::Stored | Answer::Room { .. } | Answer::NoRoom => {
                Self::Acknowledged
            }
            Answer::Reply(reply) => match reply_of(reply) {
                Some(reply) if reply.rejection.is_none() => Self::Acknowledged,
                Some(_) => Self::Rejected,
                None => Self::Unknown,
            },
            Answer::Refused { .. } => Self::Refused,
            Answer::Unknown => Self::Unknown,
        }
    }
}

/// A reply, if it can be decoded.
pub(super) fn reply_of(reply: &Hex) -> Option<jam_proto::wire::v1::SubmitReply> {
    jam_proto::wire::v1::SubmitReply::decode(reply.0.as_slice()).ok()
}

/// One request.
#[derive(Clone, Debug)]
pub(super) struct Operation<'a> {
    pub client: &'a str,
    pub kind: String,
    pub at_ns: i64,
    /// The latency in ns, or `None` if there was no answer.
    pub took_ns: Option<i64>,
    pub outcome: RequestOutcome,
}

/// All requests of a history, in the order in which they were sent.
pub(super) fn requests(history: &History) -> Vec<Operation<'_>> {
    let mut all: Vec<Operation<'_>> = Vec::new();
    let mut by_op: BTreeMap<u64, usize> = BTreeMap::new();
    for record in &history.records {
        match &record.what {
            What::Invoked { client, op, request } => {
                by_op.insert(*op, all.len());
                all.push(Operation {
                    client,
                    kind: kind(request),
                    at_ns: record.at_ns,
                    took_ns: None,
                    outcome: RequestOutcome::Unknown,
                });
            }
            What::Answered { op, answer } => {
                if let Some(index) = by_op.remove(op) {
                    let operation = &mut all[index];
                    operation.took_ns = Some(record.at_ns - operation.at_ns);
                    operation.outcome = RequestOutcome::of(answer);
                }
            }
            _ => {}
        }
    }
    all
}

fn kind(request: &Request) -> String {
    match request {
        Request::Open { .. } => "open a session".to_owned(),
        Request::Upload { .. } => "keep a song".to_owned(),
        Request::Read { .. } => "read a room".to_owned(),
        Request::Command { command, .. } => {
            let kind = Command::decode(command.0.as_slice()).ok().and_then(|decoded| decoded.kind);
            format!("command: {}", kind.as_ref().map_or("not decodable", command_name))
        }
    }
}
