//! This build reads the messages that an earlier build wrote (`fixtures/messages.txt`), and writes
//! the same bytes.
//!
//! Each line has the name of a message and its bytes in hex. Lines are only added, never
//! regenerated.

use jam_proto::command::{Command, Reply, RoomCommand};
use jam_proto::event::Event;
use jam_proto::room::Room;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1 as wire;
use prost::Message;

const MESSAGES: &str = include_str!("../fixtures/messages.txt");

#[test]
fn messages_of_an_earlier_build_are_read_and_written_as_they_were() {
    for (line, message) in MESSAGES.lines().enumerate() {
        let (name, digits) = message.split_once(' ').expect("a name and digits");
        let bytes = unhex(digits);
        assert_eq!(reencode(name, &bytes), Some(bytes), "line {}: {name}", line + 1);
    }
}

/// Parses the message and encodes it again. `None` if it can't be parsed.
fn reencode(name: &str, bytes: &[u8]) -> Option<Vec<u8>> {
    Some(match name {
        "Command" => {
            Command::from_wire(&wire::Command::decode(bytes).ok()?).ok()?.to_wire().encode_to_vec()
        }
        "SubmitReply" => Reply::from_wire(&wire::SubmitReply::decode(bytes).ok()?)
            .ok()?
            .to_wire()
            .encode_to_vec(),
        "Event" => {
            Event::from_wire(&wire::Event::decode(bytes).ok()?).ok()?.to_wire().encode_to_vec()
        }
        "RoomSnapshot" => Room::from_wire(&wire::RoomSnapshot::decode(bytes).ok()?)
            .ok()?
            .to_wire()
            .encode_to_vec(),
        "RoomCommand" => RoomCommand::from_wire(&log::RoomCommand::decode(bytes).ok()?)
            .ok()?
            .to_wire()
            .encode_to_vec(),
        // The fields of these are used as they are.
        "LogBatch" => log::LogBatch::decode(bytes).ok()?.encode_to_vec(),
        _ => return None,
    })
}

fn unhex(digits: &str) -> Vec<u8> {
    let pairs = (0..digits.len()).step_by(2).map(|at| &digits[at..at + 2]);
    pairs.map(|pair| u8::from_str_radix(pair, 16).expect("hex digits")).collect()
}
