//! The details of an operation that may be logged: its kind, and short hashes of its session and
//! its room.
//!
//! Room codes and session ids grant access, so they are never logged in full. A short hash is
//! enough to find the lines of one room, and is the same on every node.

use std::fmt;

use jam_proto::op_info;
use jam_proto::wire::log::v1::log_entry::Op;

/// Stands for a session or a room in the log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ShortHash([u8; 4]);

impl ShortHash {
    /// Hashes a room code.
    pub fn of_room(code: &str) -> Self {
        Self::of("jam log: room", code.as_bytes())
    }

    /// Hashes a session id.
    pub fn of_session(id: &[u8]) -> Self {
        Self::of("jam log: session", id)
    }

    fn of(context: &str, bytes: &[u8]) -> Self {
        let hash = blake3::derive_key(context, bytes);
        Self([hash[0], hash[1], hash[2], hash[3]])
    }
}

impl fmt::Display for ShortHash {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for ShortHash {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

/// The log fields that describe an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpLabels {
    /// The kind of operation.
    pub what: &'static str,
    /// The session that sent the operation, if there is one.
    pub session: Option<ShortHash>,
    /// The room that the operation concerns, if there is one.
    pub room: Option<ShortHash>,
}

impl OpLabels {
    /// Describes `op`.
    pub fn op(op: &Op) -> Self {
        let session = match op {
            Op::OpenSession(open) => Some(&open.session),
            Op::Command(command) => Some(&command.session),
            _ => None,
        };
        let room = match op {
            Op::Command(command) => Some(&command.room),
            Op::PauseUnheard(pause) => Some(&pause.room),
            _ => None,
        };
        Self {
            what: op_info::name(op),
            session: session.map(|session| ShortHash::of_session(session)),
            room: room.map(|room| ShortHash::of_room(room)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_proto::wire::log::v1::RoomCommand;
    use jam_proto::wire::v1::{Command, CreateRoom, command::Kind};

    #[test]
    fn a_log_has_neither_names_nor_codes_nor_ids() {
        let create = CreateRoom { name: "the-kitchen".into() };
        let command = RoomCommand {
            session: b"a-secret-session".to_vec(),
            room: "ABCDEFGHJK".into(),
            command: Some(Command { kind: Some(Kind::Create(create)) }),
            ..Default::default()
        };
        let about = OpLabels::op(&Op::Command(command.clone()));
        let said = format!("{about:?}");
        for secret in ["kitchen", "ABCDEFGHJK", "secret"] {
            assert!(!said.contains(secret), "{said}");
        }
        assert_eq!((about.what, about), ("create", OpLabels::op(&Op::Command(command))));
        assert_eq!(about.room.expect("a room").to_string().len(), 8);
    }
}
