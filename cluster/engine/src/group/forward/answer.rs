//! Converts the result of a forwarded proposal to and from its wire form.

use jam_proto::command::Reply;
use jam_proto::error_code::ErrorCode;
use jam_proto::level::FeatureLevel;
use jam_proto::phrase::Phrase;
use jam_proto::shard::{Holder, Outcome};
use jam_proto::wire::peer::v1::answer::Answer as Wire;
use jam_proto::wire::peer::v1::{Answer, Refused, SessionAnswer};
use tonic::{Code, Status};

use crate::error::api_error::ApiError;
use crate::net::peers::classify_code;

/// Encodes a result for the node that forwarded the proposal.
pub fn to_wire(proposed: Result<Outcome, ApiError>) -> Answer {
    let answer = match proposed {
        Ok(Outcome::SessionOpened { existed: None }) => Wire::SessionOpened(true),
        Ok(Outcome::SessionOpened { existed: Some(existed) }) => {
            Wire::Session(SessionAnswer { existed, full: 0 })
        }
        Ok(Outcome::SessionsFull(limit)) => {
            Wire::Session(SessionAnswer { existed: false, full: limit as u64 })
        }
        Ok(Outcome::Command(reply)) => Wire::Command(reply.to_wire()),
        Ok(Outcome::Track(track)) => Wire::Track(track),
        Ok(Outcome::TracksFull(limit)) => Wire::TracksFull(limit as u64),
        Ok(Outcome::Forgotten) => Wire::Forgotten(true),
        Ok(Outcome::Lost) => Wire::Lost(true),
        Ok(Outcome::Epoch) => Wire::Epoch(true),
        Ok(Outcome::Node(node)) => Wire::Node(node),
        Ok(Outcome::Vacant) => Wire::Node(Holder::Vacant.to_wire()),
        Ok(Outcome::Level(level)) => Wire::Level(level.0),
        Ok(Outcome::People(Ok(()))) => Wire::People(true),
        Ok(Outcome::People(Err(denial))) => return to_wire(Err(denial.into())),
        Ok(Outcome::Nothing) => Wire::Nothing(true),
        Err(refusal) => {
            let status = Status::from(refusal);
            Wire::Refused(Refused {
                grpc_code: status.code() as i32,
                code: ErrorCode::of(&status).map_or_else(String::new, |code| code.to_string()),
                message: status.message().to_owned(),
                phrase: Phrase::of(&status)
                    .map(|phrase| phrase.to_wire())
                    .unwrap_or_default()
                    .into(),
            })
        }
    };
    Answer { answer: Some(answer) }
}

/// Decodes the leader's answer. A malformed answer leaves the outcome unknown.
pub fn from_wire(answer: Answer) -> Result<Outcome, ApiError> {
    Ok(match answer.answer.ok_or(ApiError::Unknown)? {
        Wire::SessionOpened(_) => Outcome::SessionOpened { existed: None },
        Wire::Session(SessionAnswer { existed, full: 0 }) => {
            Outcome::SessionOpened { existed: Some(existed) }
        }
        Wire::Session(SessionAnswer { full, .. }) => {
            Outcome::SessionsFull(usize::try_from(full).map_err(|_| ApiError::Unknown)?)
        }
        Wire::Command(sent) => {
            let phrase = sent.rejection.as_ref().and_then(|it| Phrase::from_wire(&it.phrase));
            let mut reply = Reply::from_wire(&sent).map_err(|_| ApiError::Unknown)?;
            reply.rejection = reply.rejection.map(|rejection| rejection.with_phrase(phrase));
            Outcome::Command(reply)
        }
        Wire::Track(track) => Outcome::Track(track),
        Wire::TracksFull(limit) => {
            Outcome::TracksFull(usize::try_from(limit).map_err(|_| ApiError::Unknown)?)
        }
        Wire::Forgotten(_) => Outcome::Forgotten,
        Wire::Lost(_) => Outcome::Lost,
        Wire::Epoch(_) => Outcome::Epoch,
        Wire::Node(node) => Holder::from_wire(node).into(),
        Wire::Level(level) => Outcome::Level(FeatureLevel(level)),
        Wire::People(_) => Outcome::People(Ok(())),
        Wire::Nothing(_) => Outcome::Nothing,
        Wire::Refused(Refused { grpc_code, code, message, phrase }) => {
            let code = ErrorCode::from(code.as_str()).with_phrase(Phrase::from_wire(&phrase));
            return Err(classify_code(Code::from_i32(grpc_code), code, &message));
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_proto::command::Rejection;
    use jam_proto::ids::{EntryId, Revision};
    use jam_proto::time::SharedTime;

    #[test]
    fn a_forwarded_error_keeps_its_phrase() {
        for code in [ErrorCode::Forbidden, ErrorCode::Unavailable] {
            let message = jam_proto::phrase!(blocked, "ask {name}", name = "Tom and Ann");
            let sent = ApiError::phrased(code.clone(), message.clone());
            let received = from_wire(to_wire(Err(sent))).expect_err("a refusal");

            assert_eq!(received.code(), code);
            assert_eq!(received.to_string(), "ask Tom and Ann");
            assert_eq!(Phrase::of(&Status::from(received)), Some(message.phrase));
        }
    }

    #[test]
    fn answers_survive_a_round_trip() {
        let reply = Reply {
            revision: Revision(7),
            effective_at: SharedTime(9),
            entry: Some(EntryId(3)),
            rejection: Some(Rejection::NoHistory),
        };
        for answer in [
            Ok(Outcome::SessionOpened { existed: None }),
            Ok(Outcome::SessionOpened { existed: Some(true) }),
            Ok(Outcome::SessionOpened { existed: Some(false) }),
            Ok(Outcome::SessionsFull(3)),
            Ok(Outcome::Command(reply)),
            Ok(Outcome::Track(Default::default())),
            Ok(Outcome::TracksFull(3)),
            Ok(Outcome::Forgotten),
            Ok(Outcome::Lost),
            Ok(Outcome::Epoch),
            Ok(Outcome::Node(4)),
            Ok(Outcome::Vacant),
            Ok(Outcome::Level(FeatureLevel(1))),
            Ok(Outcome::Nothing),
            Err(ApiError::Unknown),
            Err(ApiError::NotLeader),
            Err(ApiError::Unavailable("it stops".to_owned())),
        ] {
            assert_eq!(from_wire(to_wire(answer.clone())), answer);
        }
        assert_eq!(from_wire(Answer { answer: None }), Err(ApiError::Unknown));
    }
}
