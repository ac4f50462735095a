//! Writes a shard to a snapshot, and restores it.

use std::collections::BTreeSet;
use std::sync::Arc;

use prost::Message;

use super::answers::Answers;
use super::lifetimes::Lifetimes;
use super::sessions::{Session, Sessions, Settled};
use super::{Core, Shard};
use crate::author::Author;
use crate::command::{Command, Reply};
use crate::convert::{self, Malformed};
use crate::event::{Entry, Song};
use crate::ids::{Origin, RoomCode, SessionId, TrackId};
use crate::level::FeatureLevel;
use crate::people::People;
use crate::room::{Room, Turnover};
use crate::sync::Succession;
use crate::time::Flicks;
use crate::wire::log::v1 as log;
use crate::wire::v1::{self as wire, SubmitReply};

impl Shard {
    /// The whole state, for snapshots.
    pub fn to_wire(&self) -> log::ShardSnapshot {
        let mut snapshot = log::ShardSnapshot {
            level: self.core.level.0,
            is_level_held: self.is_level_held,
            settings: self.core.settings.to_wire(),
            last_stamp: self.core.last_stamp.0,
            skipped: self.core.skipped.0,
            epoch: Some(self.epoch),
            succession: Some(self.succession.to_wire()),
            rooms: self
                .core
                .rooms
                .values()
                .map(|room| room.write(|entry| self.write_entry(entry)))
                .collect(),
            sessions: self.sessions.iter().map(|(id, session)| session.to_wire(*id)).collect(),
            tracks: self.core.tracks.values().map(|track| track.as_ref().clone()).collect(),
            replacements: self
                .replacements
                .iter()
                .map(|(&place, &node)| log::Replacement { place, node })
                .collect(),
            next_node: self.next_node,
            lineage: self.lineage.clone(),
            machines: self.machines.values().cloned().collect(),
            unused: self
                .core
                .uses
                .unused()
                .map(|(id, since)| log::UnusedTrack { track: id.to_wire(), since: since.0 })
                .collect(),
            lost: self.lost().map(|id| id.to_wire()).collect(),
            people: (self.core.level >= FeatureLevel::PEOPLE).then(|| self.core.people.to_wire()),
            library: (self.core.level >= FeatureLevel::LIBRARY)
                .then(|| self.core.library.to_wire()),
            answers: self.answers.to_wire(),

            rooms_used: self.core.lifetimes.used.values().map(|used| used.0).collect(),
            closed: self.core.lifetimes.closed.iter().map(RoomCode::to_string).collect(),
            ..Default::default()
        };
        self.write_features(&mut snapshot);
        snapshot
    }

    /// Restores a shard, and refuses an inconsistent snapshot. The caller refuses a snapshot above
    /// the feature level of its build: see [`crate::level::check_snapshot`].
    pub fn from_wire(snapshot: &log::ShardSnapshot) -> Result<Self, Malformed> {
        let core = Core {
            level: FeatureLevel(snapshot.level),
            last_stamp: convert::instant("last_stamp", snapshot.last_stamp)?,
            skipped: Flicks(snapshot.skipped.max(0)),
            ..Core::default()
        };
        let mut shard = Self {
            core,
            is_level_held: snapshot.is_level_held && snapshot.level >= FeatureLevel::HOLD.0,
            epoch: snapshot.epoch.unwrap_or_default(),
            succession: snapshot.succession.as_ref().map(Succession::from_wire).unwrap_or_default(),
            next_node: snapshot.next_node,
            lineage: snapshot.lineage.clone(),
            ..Self::default()
        };
        if let Some(people) =
            snapshot.people.as_ref().filter(|_| shard.core.level >= FeatureLevel::PEOPLE)
        {
            shard.core.people = People::from_wire(people)?;
        }
        for track in &snapshot.tracks {
            let id = convert::check_track(track)?;
            shard.core.tracks.insert(id, Arc::new(track.clone()));
            shard.core.songs.insert(id, Arc::new(Song::of(id, track)));
            shard.core.derived.add(id, track);
        }
        shard.read_rooms(snapshot)?;
        if shard.core.has_rules() {
            shard.core.lifetimes = Lifetimes::read(snapshot)?;
        }
        shard.sessions =
            snapshot.sessions.iter().try_fold(Sessions::default(), |mut sessions, wire| {
                sessions.insert(SessionId::from_wire(&wire.session)?, Session::from_wire(wire)?);
                Ok::<_, Malformed>(sessions)
            })?;
        shard.read_unused(&snapshot.unused)?;
        if shard.core.level >= FeatureLevel::LIBRARY {
            snapshot.settings.iter().try_for_each(|setting| shard.set_setting(setting))?;
            shard.answers = Answers::from_wire(&snapshot.answers);

            snapshot.library.iter().try_for_each(|library| shard.core.read_library(library))?;
        }
        if shard.core.level >= FeatureLevel::HOUSEHOLD {
            snapshot.machines.iter().try_for_each(|it| shard.set_machine(it).map(drop))?;
        }
        shard.read_features(snapshot)?;
        for lost in &snapshot.lost {
            shard.core.lost.insert(TrackId::from_wire(lost)?);
        }
        shard.replacements =
            snapshot.replacements.iter().map(|wire| (wire.place, wire.node)).collect();
        Ok(shard)
    }

    fn read_rooms(&mut self, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let mut names = BTreeSet::new();
        for room in &snapshot.rooms {
            let room = Room::read(room, &mut |entry| self.read_entry(entry, &mut names))?;
            if self.room(room.code()).is_some() {
                return Err(Malformed::Contradiction("a room stands twice"));
            }
            let turnover = Turnover { came: room.usages().collect(), gone: Vec::new() };
            self.core.count_turnover(room.code(), &turnover, self.core.last_stamp);
            self.core.insert_room(room);
        }
        Ok(())
    }

    /// From [`FeatureLevel::BOUNDED`] on, an entry whose song is that of its track is written
    /// without it. An entry of somebody who has logged in is written without the name.
    fn write_entry(&self, entry: &Entry) -> wire::Entry {
        let is_of_track =
            || self.core.songs.get(&entry.track).is_some_and(|song| *song == entry.song);
        let mut wire = if self.core.level >= FeatureLevel::BOUNDED && is_of_track() {
            entry.to_wire_without_song()
        } else {
            entry.to_wire()
        };
        if entry.added_by.id().is_some() {
            wire.added_by.clear();
        }
        wire
    }

    /// Entries of one track share its song, and entries of one person the name.
    fn read_entry(
        &self,
        wire: &wire::Entry,
        names: &mut BTreeSet<Author>,
    ) -> Result<Entry, Malformed> {
        let known = self.core.songs.get(&TrackId::from_wire(&wire.track)?);
        let mut entry = if self.core.level >= FeatureLevel::BOUNDED && wire.frames == 0 {
            let song = known.ok_or(Malformed::Missing("the track of an entry"))?;
            Entry::from_wire_with(wire, Arc::clone(song))?
        } else {
            Entry::from_wire(wire)?
        };
        if let Some(song) = known.filter(|song| **song == entry.song) {
            entry.song = Arc::clone(song);
        }
        if entry.added_by.is_announcement() {
            entry.added_by = Author::announcer();
        } else if let Some(id) = entry.added_by.id() {
            let person =
                self.core.people.get(id).ok_or(Malformed::Missing("who added an entry"))?;
            entry.added_by = person.author.clone();
        } else if let Some(name) = names.get(&entry.added_by) {
            entry.added_by = name.clone();
        } else {
            names.insert(entry.added_by.clone());
        }
        Ok(entry)
    }

    /// Restores since when tracks have been unused. References are recounted from the rooms. An
    /// unused track that is not listed comes from a version that did not record this, so its grace
    /// period starts now.
    fn read_unused(&mut self, unused: &[log::UnusedTrack]) -> Result<(), Malformed> {
        for wire in unused {
            let id = TrackId::from_wire(&wire.track)?;
            let since = convert::instant("since when a track is unused", wire.since)?;
            if self.core.tracks.contains_key(&id) {
                self.core.uses.mark_unused(id, since);
            }
        }
        for id in self.core.tracks.keys() {
            if self.core.uses.since(id).is_none() {
                self.core.uses.mark_unused(*id, self.aged(self.core.last_stamp));
            }
        }
        Ok(())
    }
}

impl Session {
    fn to_wire(&self, id: SessionId) -> log::Session {
        let (number, payload, reply) = match self.last.as_deref() {
            Some(last) => {
                let room = last.room.as_str().to_owned();
                let payload = log::RoomCommand {
                    room,
                    command: Some(last.command.to_wire()),
                    ..Default::default()
                };
                (last.number, payload.encode_to_vec(), last.reply.to_wire().encode_to_vec())
            }
            None => Default::default(),
        };
        let session = id.to_wire();
        let user = self.user.to_string();
        let person = self.user.id_to_wire();
        let origin = self.origin.map_or(Vec::new(), Origin::to_wire);
        log::Session { session, user, number, payload, reply, used: self.used.0, origin, person }
    }

    fn from_wire(wire: &log::Session) -> Result<Self, Malformed> {
        Ok(Self {
            user: convert::session_user(&wire.person, &wire.user)?,
            origin: Origin::optional(&wire.origin)?,
            used: convert::instant("a session's last use", wire.used)?,
            last: if wire.number == 0 { None } else { Some(Arc::new(Settled::from_wire(wire)?)) },
        })
    }
}

impl Settled {
    fn from_wire(wire: &log::Session) -> Result<Self, Malformed> {
        let payload = log::RoomCommand::decode(wire.payload.as_slice()).map_err(|source| {
            Malformed::Undecodable { what: "a session's last command", source }
        })?;
        let reply = SubmitReply::decode(wire.reply.as_slice())
            .map_err(|source| Malformed::Undecodable { what: "a session's last reply", source })?;
        Ok(Self {
            number: wire.number,
            room: RoomCode::parse(&payload.room)?,
            command: Command::from_wire(
                &payload.command.ok_or(Malformed::Missing("the command"))?,
            )?,
            reply: Reply::from_wire(&reply)?,
        })
    }
}
