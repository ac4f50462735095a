//! Events and the entries in them.

use std::sync::Arc;

use super::command::{id_or_zero, optional_id, required_id};
use super::rules::note_text;
use super::{Malformed, check_length, instant, position};
use crate::author::Author;
use crate::event::{Entry, Event, EventKind, Repeat, Replacement, Song};
use crate::fade::Fade;
use crate::ids::{Revision, RoomCode, TrackId};
use crate::live_sound::{Change, Live};
use crate::loudness::Gain;
use crate::rules::{MemberChange, Setting};
use crate::wire::v1 as wire;
use crate::wire::v1::event::Kind;

impl Song {
    fn from_wire(entry: &wire::Entry) -> Result<Self, Malformed> {
        check_length(entry.frames, entry.sample_rate)?;
        Ok(Self {
            track: TrackId::from_wire(&entry.track)?,
            title: entry.title.clone(),
            artist: entry.artist.clone(),
            album: entry.album.clone(),
            album_artist: entry.album_artist.clone(),
            frames: entry.frames,
            sample_rate: entry.sample_rate,
            own_gain: entry.own_gain.map(Gain),
            titled: entry.titled,
        })
    }
}

impl Entry {
    /// Parses the wire message.
    pub fn from_wire(entry: &wire::Entry) -> Result<Self, Malformed> {
        Self::from_wire_with(entry, Arc::new(Song::from_wire(entry)?))
    }

    /// Parses an entry that a message must contain.
    fn from_required(entry: Option<&wire::Entry>) -> Result<Self, Malformed> {
        Self::from_wire(entry.ok_or(Malformed::Missing("the entry"))?)
    }

    /// Like [`Self::from_wire`], but with a song that it shares with other entries.
    pub(crate) fn from_wire_with(entry: &wire::Entry, song: Arc<Song>) -> Result<Self, Malformed> {
        let added_by = Author::from_wire(&entry.added_by_id, &entry.added_by)?;
        Ok(Self { id: required_id(entry.id)?, song, added_by, gain: Gain(entry.gain) })
    }

    /// Converts it to the wire message.
    pub fn to_wire(&self) -> wire::Entry {
        wire::Entry {
            title: self.title.clone(),
            artist: self.artist.clone(),
            frames: self.frames,
            sample_rate: self.sample_rate,
            album: self.album.clone(),
            album_artist: self.album_artist.clone(),
            titled: self.titled,
            own_gain: self.own_gain.map(|gain| gain.0),
            ..self.to_wire_without_song()
        }
    }

    /// Like [`Self::to_wire`], but for a reader that gets the song from elsewhere.
    pub(crate) fn to_wire_without_song(&self) -> wire::Entry {
        wire::Entry {
            id: self.id.0,
            track: self.track.to_wire(),
            added_by: self.added_by.name().to_owned(),
            added_by_id: self.added_by.id_to_wire(),
            gain: self.gain.0,
            ..Default::default()
        }
    }
}

fn replacement_of(replaced: &wire::TrackReplaced) -> Result<Replacement, Malformed> {
    check_length(replaced.frames, replaced.sample_rate)?;
    Ok(Replacement {
        provisional: TrackId::from_wire(&replaced.provisional)?,
        track: TrackId::from_wire(&replaced.track)?,
        frames: replaced.frames,
        sample_rate: replaced.sample_rate,
    })
}

impl Repeat {
    pub(crate) fn from_wire(repeat: i32) -> Result<Self, Malformed> {
        match wire::Repeat::try_from(repeat) {
            Ok(wire::Repeat::Off) => Ok(Self::Off),
            Ok(wire::Repeat::All) => Ok(Self::All),
            Ok(wire::Repeat::One) => Ok(Self::One),
            Err(_) => Err(Malformed::Missing("what is repeated")),
        }
    }

    pub(crate) fn to_wire(self) -> i32 {
        let wire = match self {
            Self::Off => wire::Repeat::Off,
            Self::All => wire::Repeat::All,
            Self::One => wire::Repeat::One,
        };
        wire.into()
    }
}

impl Event {
    /// Parses the wire message.
    pub fn from_wire(event: &wire::Event) -> Result<Self, Malformed> {
        Ok(Self {
            revision: Revision(event.revision),
            stamp: instant("stamp", event.stamp)?,
            effective_at: instant("effective_at", event.effective_at)?,
            by: Author::from_wire(&event.by_id, &event.by)?,
            kind: EventKind::from_wire(
                event.kind.as_ref().ok_or(Malformed::Missing("what happened"))?,
            )?,
        })
    }

    /// Converts it to the wire message.
    pub fn to_wire(&self) -> wire::Event {
        wire::Event {
            revision: self.revision.0,
            stamp: self.stamp.0,
            effective_at: self.effective_at.0,
            by: self.by.name().to_owned(),
            by_id: self.by.id_to_wire(),
            kind: Some(self.kind.to_wire()),
        }
    }
}

impl EventKind {
    fn from_wire(kind: &Kind) -> Result<Self, Malformed> {
        Ok(match kind {
            Kind::Created(created) => {
                Self::Created { code: RoomCode::parse(&created.code)?, name: created.name.clone() }
            }
            Kind::Enqueued(enqueued) => Self::Enqueued {
                entry: Entry::from_required(enqueued.entry.as_ref())?,
                before: optional_id(enqueued.before),
            },
            Kind::Removed(removed) => Self::Removed { entry: required_id(removed.entry)? },
            Kind::Moved(moved) => {
                Self::Moved { entry: required_id(moved.entry)?, before: optional_id(moved.before) }
            }
            Kind::Cleared(wire::Cleared {}) => Self::Cleared,
            Kind::Played(wire::Played {}) => Self::Played,
            Kind::Paused(paused) => Self::Paused { nobody_listening: paused.nobody_listening },
            Kind::Sought(sought) => Self::Sought {
                entry: required_id(sought.entry)?,
                position: position(sought.position)?,
            },
            Kind::Skipped(skipped) => Self::Skipped { entry: required_id(skipped.entry)? },
            Kind::WentBack(back) => Self::WentBack { entry: required_id(back.entry)? },
            Kind::EpochBumped(bumped) => Self::EpochBumped {
                epoch: bumped.epoch,
                floor: instant("an epoch's floor", bumped.floor)?,
            },
            Kind::Renamed(renamed) => Self::Renamed { name: renamed.name.clone() },
            Kind::AuthorChanged(changed) => Self::AuthorChanged {
                was: Author::from_wire(&changed.was_id, &changed.was)?,
                now: Author::from_wire(&changed.now_id, &changed.now)?,
            },
            Kind::Jumped(jumped) => Self::Jumped { entry: required_id(jumped.entry)? },
            Kind::Shuffled(shuffled) => Self::Shuffled { seed: shuffled.seed },
            Kind::RepeatChanged(changed) => {
                Self::RepeatChanged { repeat: Repeat::from_wire(changed.repeat)? }
            }
            &Kind::Voted(wire::Voted { entry, votes, needed }) => {
                Self::Voted { entry: required_id(entry)?, votes, needed }
            }
            Kind::Noted(note) => {
                Self::Noted { entry: required_id(note.entry)?, text: note_text(note)? }
            }
            Kind::Configured(setting) => Self::Configured(Setting::from_wire(setting)?),
            Kind::MemberChanged(member) => {
                let (person, change) = MemberChange::from_wire(member)?;
                Self::MemberChanged { person, change }
            }
            Kind::Closed(wire::RoomClosed {}) => Self::Closed,
            Kind::OrderChanged(wire::OrderChanged {}) => Self::OrderChanged,
            Kind::VoteWithdrawn(vote) => Self::VoteWithdrawn { entry: required_id(vote.entry)? },
            Kind::FadePlanned(planned) => {
                Self::FadePlanned { fade: planned.fade.as_ref().map(Fade::from_wire).transpose()? }
            }
            Kind::LiveChanged(changed) => Self::from_live_changed(changed)?,
            Kind::TrackReplaced(replaced) => Self::TrackReplaced(replacement_of(replaced)?),
            Kind::CutShort(cut) => {
                Self::CutShort { entry: required_id(cut.entry)?, failure: cut.failure() }
            }
            Kind::Retagged(retagged) => {
                Self::Retagged { entry: Entry::from_required(retagged.entry.as_ref())? }
            }
        })
    }

    fn from_live_changed(changed: &wire::LiveChanged) -> Result<Self, Malformed> {
        let change = Change::parse(&changed.change)
            .ok_or(Malformed::Missing("what happened to the live sound"))?;
        let live = changed.live.as_deref().ok_or(Malformed::Missing("the live sound"))?;
        let live = Arc::new(Live::from_wire(live)?);

        Ok(Self::LiveChanged { change, live, problem: changed.problem.clone() })
    }

    fn to_wire(&self) -> Kind {
        match *self {
            Self::Created { ref code, ref name } => {
                Kind::Created(wire::Created { code: code.as_str().to_owned(), name: name.clone() })
            }
            Self::Enqueued { ref entry, before } => Kind::Enqueued(wire::Enqueued {
                entry: Some(entry.to_wire()),
                before: id_or_zero(before),
            }),
            Self::Removed { entry } => Kind::Removed(wire::Removed { entry: entry.0 }),
            Self::Moved { entry, before } => {
                Kind::Moved(wire::Moved { entry: entry.0, before: id_or_zero(before) })
            }
            Self::Cleared => Kind::Cleared(wire::Cleared {}),
            Self::Played => Kind::Played(wire::Played {}),
            Self::Paused { nobody_listening } => Kind::Paused(wire::Paused { nobody_listening }),
            Self::Sought { entry, position } => {
                Kind::Sought(wire::Sought { entry: entry.0, position: position.0 })
            }
            Self::Skipped { entry } => Kind::Skipped(wire::Skipped { entry: entry.0 }),
            Self::WentBack { entry } => Kind::WentBack(wire::WentBack { entry: entry.0 }),
            Self::EpochBumped { epoch, floor } => {
                Kind::EpochBumped(wire::EpochBumped { epoch, floor: floor.0 })
            }
            Self::Renamed { ref name } => Kind::Renamed(wire::Renamed { name: name.clone() }),
            Self::AuthorChanged { ref was, ref now } => Kind::AuthorChanged(wire::AuthorChanged {
                was: was.to_string(),
                was_id: was.id_to_wire(),
                now: now.to_string(),
                now_id: now.id_to_wire(),
            }),
            Self::Jumped { entry } => Kind::Jumped(wire::Jumped { entry: entry.0 }),
            Self::Shuffled { seed } => Kind::Shuffled(wire::Shuffled { seed }),
            Self::RepeatChanged { repeat } => {
                Kind::RepeatChanged(wire::RepeatChanged { repeat: repeat.to_wire() })
            }
            Self::Voted { entry, votes, needed } => {
                Kind::Voted(wire::Voted { entry: entry.0, votes, needed })
            }
            Self::Noted { entry, ref text } => {
                Kind::Noted(wire::Note { entry: entry.0, text: text.clone() })
            }
            Self::Configured(setting) => Kind::Configured(setting.to_wire()),
            Self::MemberChanged { ref person, change } => {
                Kind::MemberChanged(change.to_wire(person))
            }
            Self::TrackReplaced(replacement) => Kind::TrackReplaced(wire::TrackReplaced {
                provisional: replacement.provisional.to_wire(),
                track: replacement.track.to_wire(),
                frames: replacement.frames,
                sample_rate: replacement.sample_rate,
            }),
            Self::CutShort { entry, failure } => {
                Kind::CutShort(wire::CutShort { entry: entry.0, failure: failure.into() })
            }
            Self::Retagged { ref entry } => {
                Kind::Retagged(wire::Retagged { entry: Some(entry.to_wire()) })
            }
            Self::LiveChanged { change, ref live, ref problem } => {
                Kind::LiveChanged(wire::LiveChanged {
                    change: change.as_str().to_owned(),
                    live: Some(Box::new(live.to_wire())),
                    problem: problem.clone(),
                })
            }
            Self::FadePlanned { fade } => {
                Kind::FadePlanned(wire::FadePlanned { fade: fade.map(Fade::to_wire) })
            }
            Self::Closed => Kind::Closed(wire::RoomClosed {}),
            Self::OrderChanged => Kind::OrderChanged(wire::OrderChanged {}),
            Self::VoteWithdrawn { entry } => {
                Kind::VoteWithdrawn(wire::VoteWithdrawn { entry: entry.0 })
            }
        }
    }
}
