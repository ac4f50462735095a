//! Applies a room command: checks its session, its sender's rights, its room and the limits, and then appends its events.

use std::sync::Arc;

use super::features::orders::Act;
use super::sessions::Admission;
use super::{Applied, Outcome, Shard, Times, weight};
use crate::author::Author;
use crate::command::{Command, Rejection, Reply, RoomCommand};
use crate::command_info::CommandInfo;
use crate::convert::Malformed;
use crate::event::{Event, EventKind, Repeat};
use crate::ids::{DeviceId, Revision, RoomCode};
use crate::loudness::Gain;
use crate::room::Room;
use crate::rules::{Access, MemberChange, Role, Setting};
use crate::settings::Cap;
use crate::wire::log::v1 as log;
use crate::wire::v1::command::Kind;

/// The settings of a room that is created as private. If it is opened later, its visitors get only a guest's rights.
const PRIVATE: [Setting; 2] = [Setting::Access(Access::Private), Setting::Visitors(Role::Guest)];

impl Shard {
    pub(super) fn command(
        &mut self,
        logged: &log::RoomCommand,
        times: Times,
    ) -> Result<Applied, Malformed> {
        let request = RoomCommand::from_wire(logged)?;
        let device = DeviceId::optional(&logged.device)?;
        self.sessions.expire(times.aged, Some(request.session));
        let (admission, sender) = self.admit(&request, device);
        let user = match admission {
            Admission::New(user) => user,
            Admission::Repeated(reply) => return Ok(Applied::only(Outcome::Command(reply))),
            Admission::Refused(rejection) => {
                let reply = self.unchanged(&request.room, Some(rejection), times);
                return Ok(Applied::only(Outcome::Command(reply)));
            }
        };
        let code = &request.room;
        let command = &request.command;
        let allowed = self.may(sender, &user, code, command, times.audible);
        let alarms = self.alarms_ended_by(&request);
        let (reply, events) = match (allowed, command) {
            (Err(denial), _) => (self.unchanged(code, Some(denial.into()), times), Vec::new()),
            (Ok(()), Command::Create { name }) => {
                let settings =
                    if logged.private && user.id().is_some() { &PRIVATE[..] } else { &[] };
                let created = self.create(code, name, settings, &user, times);
                let (reply, events) = self.reply(code, created, times);
                (Reply { effective_at: times.audible, ..reply }, events)
            }
            (Ok(()), _) => {
                let info = CommandInfo::of_message(logged.command.as_ref());
                let has_lead =
                    info.is_some_and(|info| info.is_audible) || self.room(code).is_none();
                let times = if has_lead { times } else { times.without_lead() };
                let edited = self.edit_at_gain(code, command, album_gain(logged), &user, times);
                let (mut reply, events) = self.reply(code, edited, times);
                // An order may queue other songs along the way.
                if self.stored_order(code).is_some() && !events.is_empty() {
                    let is_enqueue = matches!(command, Command::Enqueue { .. });
                    reply.entry = self.newest_entry(code).filter(|_| is_enqueue);
                }
                (reply, events)
            }
        };
        let mut applied = Applied::only(Outcome::Command(reply.clone()));
        if !events.is_empty() {
            self.mark_used(code, times);
            applied.events.push((code.clone(), events));
            self.settle_all_picks(&mut applied, times);
        }
        if let Some(alarms) = alarms {
            self.move_alarms(alarms, &request, times.without_lead(), &mut applied);
        }
        self.sessions.settle(request, reply, times.aged);
        Ok(applied)
    }

    fn reply(
        &self,
        code: &RoomCode,
        done: Result<Vec<Event>, Rejection>,
        times: Times,
    ) -> (Reply, Vec<Event>) {
        let Ok([.., Event { revision, effective_at, kind, .. }]) = done.as_deref() else {
            return (self.unchanged(code, done.err(), times), Vec::new());
        };
        let entry = match kind {
            EventKind::Enqueued { entry, .. } => Some(entry.id),
            _ => None,
        };
        (
            Reply { revision: *revision, effective_at: *effective_at, entry, rejection: None },
            done.unwrap_or_default(),
        )
    }

    fn unchanged(&self, code: &RoomCode, rejection: Option<Rejection>, times: Times) -> Reply {
        let room = self.room(code);
        Reply {
            revision: room.map_or(Revision(0), |room| room.revision()),
            effective_at: room.map_or(times.audible, |room| times.effective_in(room)),
            entry: None,
            rejection,
        }
    }

    pub(super) fn create(
        &mut self,
        code: &RoomCode,
        name: &str,
        settings: &[Setting],
        user: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        if self.rooms.contains_key(code) || self.is_closed(code) {
            return Err(Rejection::RoomExists(code.clone()));
        }
        let limit = self.settings.cap(Cap::Rooms);
        if self.rooms.len() >= limit {
            return Err(Rejection::RoomsFull { limit });
        }
        let kind = EventKind::Created { code: code.clone(), name: name.to_owned() };
        self.expect_within_limits(code, &kind, user)?;
        let created = Event {
            revision: Revision(1),
            stamp: times.stamp,
            effective_at: times.audible,
            by: user.clone(),
            kind,
        };
        // The code may be that of a room that was closed long ago.
        self.features.evenings.remove(code);
        self.insert_room(Room::begin(&created).expect("a Created event begins a room"));
        let configure =
            |setting: &Setting| self.append(code, EventKind::Configured(*setting), user, times);
        Ok([created].into_iter().chain(settings.iter().map(configure)).collect())
    }

    /// Inserts a room. The caller counts its entries.
    pub(super) fn insert_room(&mut self, room: Room) {
        self.held += weight::of(&room);
        self.holdings.add_room(&room);
        self.rooms.insert(room.code().clone(), Arc::new(room));
    }

    pub(super) fn edit(
        &mut self,
        code: &RoomCode,
        command: &Command,
        user: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        self.edit_at_gain(code, command, None, user, times)
    }

    /// `album_gain` is for the song of an `Enqueue`.
    fn edit_at_gain(
        &mut self,
        code: &RoomCode,
        command: &Command,
        album_gain: Option<Gain>,
        user: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        let room = self.room(code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        if let Command::Enqueue { .. }
        | Command::Back { .. }
        | Command::Repeat { repeat: Repeat::All | Repeat::One } = command
        {
            self.expect_requests_open(code)?;
        }
        let song = match command {
            Command::Enqueue { track, title, .. } => {
                self.expect_available(*track, user, code)?;
                self.song(track, title).map(|song| match album_gain {
                    Some(gain) => self.with_album_gain(song, gain),
                    None => song,
                })
            }
            Command::Back { .. } if self.is_previous_hidden(user.id(), room, times) => {
                return Err(Rejection::NoHistory);
            }
            _ => None,
        };
        let command = self.with_name(code, command)?;
        let validated = match &*command {
            Command::Member { person, change } => {
                Ok(room.validate_member(person, *change, self.settings.cap(Cap::Members))?)
            }
            command => room.judge(self.level, command, user, song, times.effective_in(room)),
        };
        let act = Act { code, by: user, times };
        if room.is_about_live(&command) {
            return self.command_live(validated?, act);
        }
        if self.stored_order(code).is_some()
            && let Some(events) = self.command_order(&command, &validated, act)?
        {
            return Ok(events);
        }
        let room = &self.rooms[code];
        let mut validated = validated?;
        validated.iter().try_for_each(|kind| self.expect_confirmed(room, kind))?;
        if let Some(EventKind::Enqueued { before: before @ None, .. }) = &mut validated {
            *before = self.first_background_entry(room, times.effective_in(room));
        }
        if *command == Command::Clear {
            if self.has_lists() && validated.is_some() {
                self.remember_cleared(act);
            }
            self.library.rooms.edit(code, |room| room.cursors.clear());
        }
        let Some(kind) = validated else { return Ok(Vec::new()) };
        self.expect_within_limits(code, &kind, user)?;
        if let EventKind::MemberChanged { person, change: MemberChange::Ban } = &kind {
            self.end_invite_of_banned(person, code, times);
        }
        self.record_feedback(code, &kind, user, times);
        self.note_removed_entries(&kind, act);
        Ok(self.append_command(code, kind, user, times))
    }

    pub(super) fn expect_within_limits(
        &self,
        code: &RoomCode,
        kind: &EventKind,
        user: &Author,
    ) -> Result<(), Rejection> {
        self.expect_within_quota(code, kind, user)?;
        weight::added_by(kind).and_then(|more| self.refusal_to_grow(more)).map_or(Ok(()), Err)
    }
}

/// The released [`Command`] has no field for it.
fn album_gain(logged: &log::RoomCommand) -> Option<Gain> {
    let Kind::Enqueue(enqueue) = logged.command.as_ref()?.kind.as_ref()? else { return None };
    enqueue.album_gain.map(Gain)
}
