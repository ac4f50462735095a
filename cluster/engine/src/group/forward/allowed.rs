//! Checks that a forwarded operation is allowed and well-formed. All other operations come only
//! from the leader's own process.

use jam_proto::command::RoomCommand;
use jam_proto::convert::{Malformed, check_track, session_user};
use jam_proto::ids::{DeviceId, SessionId};
use jam_proto::limits::{NODE_ID_MAX, SONG_BYTES_MAX, TAG_BYTES_MAX};
use jam_proto::op_info;
use jam_proto::people::{IdentityRequest, Request};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{OpenSession, RegisterTrack};
use jam_proto::wire::v1::Track;

use crate::error::api_error::ApiError;

/// Checks an operation that another node forwarded to the leader.
///
/// # Errors
/// Any error means that the operation was not accepted and will never be applied.
pub fn check(op: &Op) -> Result<(), ApiError> {
    if let Some(name) = op_info::leader_only_name(op) {
        let sentence = format!("{name} comes from the leader itself, never from another node");
        return Err(ApiError::bad_caller(sentence));
    }
    Ok(parse(op)?)
}

/// Checks that the fields of an operation can be parsed, and discards the result. Kinds that are
/// not listed here pass.
fn parse(op: &Op) -> Result<(), Malformed> {
    match op {
        Op::OpenSession(OpenSession { session, user, person, .. }) => {
            SessionId::from_wire(session)?;
            session_user(person, user).map(drop)
        }
        Op::Command(command) => {
            DeviceId::optional(&command.device)?;
            RoomCommand::from_wire(command).map(drop)
        }
        Op::People(change) => match IdentityRequest::from_wire(change) {
            Ok(None) => Request::from_wire(change).map(drop),
            read => read.map(drop),
        },
        Op::RegisterTrack(RegisterTrack { track, .. }) => {
            parse_track(track.as_ref().ok_or(Malformed::Missing("the track"))?)
        }
        Op::ReplaceNode(replace) => range("a node id", replace.node, 1, NODE_ID_MAX),
        _ => Ok(()),
    }
}

fn parse_track(track: &Track) -> Result<(), Malformed> {
    check_track(track)?;
    let tags = [&track.title, &track.artist, &track.album, &track.album_artist, &track.codec];
    for tag in tags {
        range("the length of a tag", tag.len() as u64, 0, TAG_BYTES_MAX as u64)?;
    }
    range("a song's size", track.bytes, 1, SONG_BYTES_MAX)
}

fn range(what: &'static str, got: u64, least: u64, most: u64) -> Result<(), Malformed> {
    if (least..=most).contains(&got) {
        return Ok(());
    }
    Err(Malformed::OutOfRange { what, range: format!("{least} to {most}"), got: got.into() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_proto::wire::log::v1 as log;
    use jam_proto::wire::log::v1::{
        ClockEpoch, ForgetTrack, MarkLost, PauseUnheard, RaiseLevel, ReplaceNode, SetDerived,
        TimeMark,
    };
    use jam_proto::wire::v1::{Command, Skip, command::Kind};

    fn open(session: usize, user: &str, origin: &[u8]) -> Op {
        let session = vec![1; session];
        Op::OpenSession(OpenSession {
            session,
            user: user.to_owned(),
            origin: origin.to_vec(),
            person: Vec::new(),
        })
    }

    fn command(number: u64, entry: u64) -> Op {
        let command = Some(Command { kind: Some(Kind::Skip(Skip { entry })) });
        let room = "ABCD-EFGH-JKMN".to_owned();
        Op::Command(log::RoomCommand {
            private: false,
            session: vec![1; 16],
            number,
            room,
            command,
            device: Vec::new(),
        })
    }

    fn register(change: impl FnOnce(&mut Track)) -> Op {
        let mut track = Track {
            id: vec![1; 32],
            title: "a song".to_owned(),
            frames: 44_100,
            sample_rate: 44_100,
            channels: 2,
            bytes: 1000,
            ..Track::default()
        };
        change(&mut track);
        Op::RegisterTrack(RegisterTrack { track: Some(track), ..RegisterTrack::default() })
    }

    fn code(op: &Op) -> String {
        check(op).map_or_else(|refusal| refusal.code().to_string(), |()| "ok".to_owned())
    }

    #[test]
    fn leader_only_operations_are_refused_by_name() {
        for (op, name) in [
            (Op::ClockEpoch(ClockEpoch::default()), "ClockEpoch"),
            (Op::SetDerived(SetDerived::default()), "SetDerived"),
            (Op::ForgetTrack(ForgetTrack::default()), "ForgetTrack"),
            (Op::PauseUnheard(PauseUnheard::default()), "PauseUnheard"),
            (Op::MarkHeard(Default::default()), "MarkHeard"),
            (Op::ExpireRoom(Default::default()), "ExpireRoom"),
            (Op::AddNode(Default::default()), "AddNode"),
            (Op::RemoveNode(Default::default()), "RemoveNode"),
            (Op::RaiseLevel(RaiseLevel { level: 1 }), "RaiseLevel"),
            (Op::TimeMark(TimeMark {}), "TimeMark"),
            (Op::EndOutage(Default::default()), "EndOutage"),
            (Op::MarkLost(MarkLost::default()), "MarkLost"),
        ] {
            assert_eq!(code(&op), "forbidden", "{name}");
            let Err(refusal) = check(&op) else {
                panic!("{name} is refused");
            };
            assert!(refusal.to_string().starts_with(name), "{refusal}");
        }
    }

    #[test]
    fn forwarded_operations_must_be_well_formed() {
        let long = |track: &mut Track| track.title = "x".repeat(TAG_BYTES_MAX + 1);
        for (op, wanted) in [
            (open(16, "ann", &[]), "ok"),
            (open(15, "ann", &[]), "invalid"),
            (open(16, "", &[]), "invalid"),
            (command(1, 7), "ok"),
            (command(0, 7), "invalid"),
            (command(1, 0), "invalid"),
            (register(|_| ()), "ok"),
            (register(|track| track.frames = 0), "invalid"),
            (register(|track| track.id = vec![1; 31]), "invalid"),
            (register(|track| track.bytes = SONG_BYTES_MAX + 1), "invalid"),
            (register(long), "invalid"),
            (Op::RegisterTrack(RegisterTrack::default()), "invalid"),
            (Op::ReplaceNode(ReplaceNode { node: 3, holder: 3 }), "ok"),
            (Op::ReplaceNode(ReplaceNode { node: 0, holder: 3 }), "invalid"),
        ] {
            assert_eq!(code(&op), wanted, "{op:?}");
        }
    }
}
