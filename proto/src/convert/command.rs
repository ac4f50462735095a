//! Commands and their replies.

use super::rules::note_text;
use super::{Malformed, instant, position, session_user};
use crate::command::{Command, Rejection, Reply, RoomCommand};
use crate::error_code::ErrorCode;
use crate::event::Repeat;
use crate::ids::{
    EntryId, InvalidName, Revision, RoomCode, SessionId, TrackId, check_room_name, check_text,
};
use crate::limits;
use crate::phrase::Phrase;
use crate::rules::{MemberChange, Setting};
use crate::time::Flicks;
use crate::wire::log::v1 as log;
use crate::wire::v1 as wire;
use crate::wire::v1::command::Kind;

impl Command {
    /// Parses and validates the wire message.
    pub fn from_wire(command: &wire::Command) -> Result<Self, Malformed> {
        let kind = command.kind.as_ref().ok_or(Malformed::Missing("what the command does"))?;

        Ok(match kind {
            Kind::Create(create) => {
                check_room_name(&create.name)?;
                Self::Create { name: create.name.clone() }
            }
            Kind::Enqueue(enqueue) => {
                let title = enqueue.title.clone();
                if !title.is_empty() {
                    check_text("a song's title", limits::TAG_BYTES_MAX, &title)?;
                }
                let track = TrackId::from_wire(&enqueue.track)?;
                Self::Enqueue { track, next: enqueue.next, title }
            }
            Kind::Remove(remove) => Self::Remove { entry: required_id(remove.entry)? },
            Kind::Move(moved) => {
                Self::Move { entry: required_id(moved.entry)?, before: optional_id(moved.before) }
            }
            Kind::Clear(wire::ClearQueue {}) => Self::Clear,

            Kind::Play(play) => Self::Play { entry: optional_id(play.entry) },
            Kind::Pause(pause) => Self::Pause { entry: optional_id(pause.entry) },
            Kind::Seek(seek) => {
                Self::Seek { entry: required_id(seek.entry)?, position: position(seek.position)? }
            }
            Kind::Skip(skip) => Self::Skip { entry: required_id(skip.entry)? },
            Kind::Back(back) => Self::Back { entry: optional_id(back.entry) },

            Kind::Rename(rename) => {
                check_room_name(&rename.name)?;
                Self::Rename { name: rename.name.clone() }
            }
            Kind::Jump(jump) => Self::Jump { entry: required_id(jump.entry)? },
            Kind::Shuffle(shuffle) => Self::Shuffle { seed: shuffle.seed },
            Kind::Repeat(set) => Self::Repeat { repeat: Repeat::from_wire(set.repeat)? },
            Kind::Vote(vote) => {
                Self::Vote { entry: required_id(vote.entry)?, present: vote.present }
            }
            Kind::Note(note) => {
                Self::Note { entry: required_id(note.entry)?, text: note_text(note)? }
            }
            Kind::Configure(setting) => Self::Configure(Setting::from_wire(setting)?),
            Kind::Member(member) => {
                let (person, change) = MemberChange::from_wire(member)?;
                // As in a session, a person who has an id is stored without their name.
                let person = session_user(&person.id_to_wire(), &person)?;
                Self::Member { person, change }
            }
            Kind::Close(wire::CloseRoom {}) => Self::Close,
        })
    }

    /// Converts it to the wire message.
    pub fn to_wire(&self) -> wire::Command {
        let kind = match *self {
            Self::Create { ref name } => Kind::Create(wire::CreateRoom { name: name.clone() }),
            Self::Enqueue { track, next, ref title } => Kind::Enqueue(wire::Enqueue {
                track: track.to_wire(),
                next,
                title: title.clone(),
                album_gain: None,
            }),
            Self::Remove { entry } => Kind::Remove(wire::RemoveEntry { entry: entry.0 }),
            Self::Move { entry, before } => {
                Kind::Move(wire::MoveEntry { entry: entry.0, before: id_or_zero(before) })
            }
            Self::Clear => Kind::Clear(wire::ClearQueue {}),
            Self::Play { entry } => Kind::Play(wire::Play { entry: id_or_zero(entry) }),
            Self::Pause { entry } => Kind::Pause(wire::Pause { entry: id_or_zero(entry) }),
            Self::Seek { entry, position } => {
                Kind::Seek(wire::Seek { entry: entry.0, position: position.0 })
            }
            Self::Skip { entry } => Kind::Skip(wire::Skip { entry: entry.0 }),
            Self::Back { entry } => Kind::Back(wire::Back { entry: id_or_zero(entry) }),
            Self::Rename { ref name } => Kind::Rename(wire::RenameRoom { name: name.clone() }),
            Self::Jump { entry } => Kind::Jump(wire::JumpTo { entry: entry.0 }),
            Self::Shuffle { seed } => Kind::Shuffle(wire::ShuffleQueue { seed }),
            Self::Repeat { repeat } => Kind::Repeat(wire::SetRepeat { repeat: repeat.to_wire() }),
            Self::Vote { entry, present } => Kind::Vote(wire::Vote { entry: entry.0, present }),
            Self::Note { entry, ref text } => {
                Kind::Note(wire::Note { entry: entry.0, text: text.clone() })
            }
            Self::Configure(setting) => Kind::Configure(setting.to_wire()),
            Self::Member { ref person, change } => Kind::Member(change.to_wire(person)),
            Self::Close => Kind::Close(wire::CloseRoom {}),
        };

        wire::Command { kind: Some(kind) }
    }
}

impl RoomCommand {
    /// Parses a command from the log.
    pub fn from_wire(command: &log::RoomCommand) -> Result<Self, Malformed> {
        Self::parse(&command.session, command.number, &command.room, command.command.as_ref())
    }

    /// Converts it for the log, as a command of somebody without a login.
    pub fn to_wire(&self) -> log::RoomCommand {
        log::RoomCommand {
            session: self.session.to_wire(),
            number: self.number,
            room: self.room.as_str().to_owned(),
            command: Some(self.command.to_wire()),
            device: Vec::new(),
            private: false,
        }
    }

    /// Parses a client's request.
    pub fn from_request(request: &wire::SubmitRequest) -> Result<Self, Malformed> {
        Self::parse(&request.session, request.number, &request.room, request.command.as_ref())
    }

    /// Builds the request that submits it to a node.
    pub fn to_request(&self, deadline_ms: u32) -> wire::SubmitRequest {
        let log::RoomCommand { session, number, room, command, .. } = self.to_wire();
        wire::SubmitRequest { session, number, room, command, deadline_ms }
    }

    /// Validates the fields of a room command as they come from the wire. A session numbers its
    /// commands from 1.
    fn parse(
        session: &[u8],
        number: u64,
        room: &str,
        command: Option<&wire::Command>,
    ) -> Result<Self, Malformed> {
        if number == 0 {
            return Err(Malformed::OutOfRange {
                what: "a command's number",
                range: "1 or more".into(),
                got: 0,
            });
        }

        Ok(Self {
            session: SessionId::from_wire(session)?,
            number,
            room: RoomCode::parse(room)?,
            command: Command::from_wire(command.ok_or(Malformed::Missing("the command"))?)?,
        })
    }
}

impl Reply {
    /// Parses the wire message.
    pub fn from_wire(reply: &wire::SubmitReply) -> Result<Self, Malformed> {
        Ok(Self {
            revision: Revision(reply.revision),
            effective_at: instant("effective_at", reply.effective_at)?,
            entry: optional_id(reply.entry),
            rejection: reply.rejection.as_ref().map(Rejection::from_wire),
        })
    }

    /// Converts it to the wire message.
    pub fn to_wire(&self) -> wire::SubmitReply {
        wire::SubmitReply {
            link_closed: false,
            closed_link: None,
            revision: self.revision.0,
            effective_at: self.effective_at.0,
            entry: id_or_zero(self.entry),
            rejection: self.rejection.as_ref().map(Rejection::to_wire),
        }
    }
}

impl From<Malformed> for Rejection {
    fn from(malformed: Malformed) -> Self {
        let phrase = match &malformed {
            Malformed::Name(InvalidName::RoomCode(_)) => Some(Phrase::new("room_code")),
            Malformed::Name(InvalidName::Text { limit, .. }) => {
                Some(Phrase::new("text_length").with("limit", limit))
            }
            _ => None,
        };
        Self::other(ErrorCode::Invalid.with_phrase(phrase), malformed.to_string())
    }
}

impl Rejection {
    /// Parses the wire message. A rejection that this version does not know, or whose fields are
    /// invalid, becomes [`Self::Other`] and keeps its code and its message.
    pub fn from_wire(rejection: &wire::Rejection) -> Self {
        let code = ErrorCode::from(rejection.code.as_str());
        let other = || Self::other(code.clone(), rejection.message.clone());
        let room = RoomCode::parse(&rejection.room).ok();
        let limit = usize::try_from(rejection.limit).unwrap_or(usize::MAX);

        match code {
            ErrorCode::RoomUnknown => room.map_or_else(other, Self::RoomUnknown),
            ErrorCode::RoomExists => room.map_or_else(other, Self::RoomExists),
            // An unknown row has the same code, and no entry.
            ErrorCode::EntryUnknown => {
                optional_id(rejection.entry).map_or_else(other, Self::EntryUnknown)
            }
            ErrorCode::NotCurrent => Self::NotCurrent { current: optional_id(rejection.entry) },
            ErrorCode::AlreadySkipped => Self::AlreadySkipped(EntryId(rejection.entry)),
            ErrorCode::EntryCurrent => Self::EntryCurrent(EntryId(rejection.entry)),
            ErrorCode::PastEnd => Self::PastEnd { length: Flicks(rejection.length) },
            ErrorCode::NoHistory => Self::NoHistory,
            ErrorCode::TrackGone => {
                TrackId::from_wire(&rejection.track).map_or_else(|_| other(), Self::TrackGone)
            }
            ErrorCode::TooShort => Self::TooShort,
            ErrorCode::QueueFull => Self::QueueFull { limit },
            ErrorCode::RoomsFull => Self::RoomsFull { limit },
            ErrorCode::StateFull => Self::StateFull { limit: rejection.limit },
            ErrorCode::SessionExpired => Self::SessionExpired,
            ErrorCode::Stale => Self::Stale { number: rejection.number, last: rejection.last },
            ErrorCode::NumberReused => Self::NumberReused(rejection.number),
            _ => other(),
        }
    }

    /// Converts it to the wire message.
    pub fn to_wire(&self) -> wire::Rejection {
        let mut wire = wire::Rejection {
            code: self.code().to_string(),
            message: self.to_string(),
            phrase: self.phrase().map(|phrase| phrase.to_wire()).unwrap_or_default(),
            ..Default::default()
        };

        match *self {
            Self::RoomUnknown(ref room) | Self::RoomExists(ref room) => {
                wire.room = room.as_str().to_owned()
            }
            Self::EntryUnknown(entry) | Self::EntryCurrent(entry) | Self::AlreadySkipped(entry) => {
                wire.entry = entry.0;
            }
            Self::NotCurrent { current } => wire.entry = id_or_zero(current),
            Self::PastEnd { length } => wire.length = length.0,
            Self::TrackGone(track) => wire.track = track.to_wire(),
            Self::QueueFull { limit } | Self::RoomsFull { limit } => wire.limit = limit as u64,
            Self::StateFull { limit } => wire.limit = limit,
            Self::Stale { number, last } => {
                wire.number = number;
                wire.last = last;
            }
            Self::NumberReused(number) => wire.number = number,
            Self::NoHistory | Self::TooShort | Self::SessionExpired | Self::Other { .. } => {}
        }

        wire
    }
}

/// Parses an entry id that must be present.
pub(super) fn required_id(entry: u64) -> Result<EntryId, Malformed> {
    optional_id(entry).ok_or(Malformed::Missing("the entry's id"))
}

/// Parses an entry id. On the wire, 0 means that there is none.
pub(super) fn optional_id(entry: u64) -> Option<EntryId> {
    (entry != 0).then_some(EntryId(entry))
}

pub(super) fn id_or_zero(entry: Option<EntryId>) -> u64 {
    entry.map_or(0, |entry| entry.0)
}
