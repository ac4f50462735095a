//! Applies a room command: checks its session, its sender's rights, its room and the limits, and
//! then appends its events.

use super::contexts::with_schedules;
use super::features::Act;
use super::sessions::Admission;
use super::{Applied, Outcome, Shard, Times};
use crate::author::Author;
use crate::command::{Command, Rejection, Reply, RoomCommand};
use crate::command_info::CommandInfo;
use crate::convert::Malformed;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, Revision, RoomCode};
use crate::loudness::Gain;
use crate::people::Person;
use crate::rules::{Access, Role, Setting};
use crate::wire::log::v1 as log;
use crate::wire::v1::command::Kind;

/// The settings of a room that is created as private. If it is opened later, its visitors get only
/// a guest's rights.
const PRIVATE: [Setting; 2] = [Setting::Access(Access::Private), Setting::Visitors(Role::Guest)];

impl Shard {
    /// Applies a room command once. A retry gets the reply that its session has stored.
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
                let reply = self.rejected(&request.room, rejection, times);
                return Ok(Applied::only(Outcome::Command(reply)));
            }
        };

        let code = &request.room;
        let command = &request.command;
        let allowed = self.may(sender, &user, code, command, times.audible);
        let alarms = self.core.rules.schedules.alarms_ended_by(
            &self.features.schedules,
            &self.core,
            &request,
        );
        let (reply, events) = match (allowed, command) {
            (Err(denial), _) => (self.rejected(code, denial.into(), times), Vec::new()),
            (Ok(()), Command::Create { name }) => {
                // A private room requires a login.
                let is_private = logged.private && user.id().is_some();
                let settings = if is_private { &PRIVATE[..] } else { &[] };
                let created = self.room_editor().create(code, name, settings, &user, times);
                let (reply, events) = self.reply(code, created, times);
                (Reply { effective_at: times.audible, ..reply }, events)
            }
            (Ok(()), _) => self.edit_room(logged, &request, &user, times),
        };

        let mut applied = Applied::only(Outcome::Command(reply.clone()));
        if !events.is_empty() {
            self.core.rules.rooms.mark_used(&mut self.core, code, times);
            applied.events.push((code.clone(), events));
            self.room_editor().settle_picks(&mut applied, times);
        }
        if let Some(alarms) = alarms {
            with_schedules(&mut self.core, &mut self.features, |schedules, cx| {
                schedules.move_alarms(cx, alarms, &request, times.without_lead(), &mut applied);
            });
        }

        self.sessions.settle(request, reply, times.aged);
        Ok(applied)
    }

    /// Whether a command was already applied or refused, so that the log would only repeat its
    /// reply.
    pub fn is_settled(&self, request: &RoomCommand) -> bool {
        matches!(self.sessions.admit(request), Admission::Repeated(_))
    }

    /// Admits a command only from the session's own person, on a device that is logged in. To
    /// anybody else the session appears expired. Also returns the device's owner.
    fn admit(
        &self,
        request: &RoomCommand,
        device: Option<DeviceId>,
    ) -> (Admission, Option<&Person>) {
        let sender = device.and_then(|device| self.core.people.of_device(device));
        let owner = self.sessions.user(&request.session).and_then(Author::id);
        let is_logged_out = device.is_some() && sender.is_none();
        if owner != sender.map(|sender| sender.id) || is_logged_out {
            return (Admission::Refused(Rejection::SessionExpired), None);
        }

        // A session stores a person's id without the name, so the current name is filled in here.
        let admission = match (self.sessions.admit(request), sender) {
            (Admission::New(_), Some(sender)) => Admission::New(sender.author.clone()),
            (admission, _) => admission,
        };
        (admission, sender)
    }

    /// Applies an allowed command other than `Create`.
    fn edit_room(
        &mut self,
        logged: &log::RoomCommand,
        request: &RoomCommand,
        user: &Author,
        times: Times,
    ) -> (Reply, Vec<Event>) {
        let RoomCommand { room: code, command, .. } = request;
        let info = CommandInfo::of_message(logged.command.as_ref());
        let has_lead = info.is_some_and(|info| info.is_audible) || self.room(code).is_none();
        let times = if has_lead { times } else { times.without_lead() };

        let edited = match self.clear_during_clip(command, Act { code, by: user, times }) {
            Some(events) => Ok(events),
            None => self.room_editor().edit_at_gain(code, command, album_gain(logged), user, times),
        };
        if let Ok(events) = &edited {
            self.features.live.follow_command(code, command);
            for event in events {
                self.follow_closing(code, event);
            }
        }

        let (mut reply, events) = self.reply(code, edited, times);
        // An order may also queue other songs, so the last event need not be about this command's
        // entry.
        if self.features.orders.stored_order(code).is_some() && !events.is_empty() {
            let is_enqueue = matches!(command, Command::Enqueue { .. });
            reply.entry = if is_enqueue { self.features.orders.newest_entry(code) } else { None };
        }
        (reply, events)
    }

    /// A clear keeps the song that a clip has interrupted, as it keeps any current song. Returns
    /// `None` for another command, and if there is no such song.
    fn clear_during_clip(&mut self, command: &Command, act: Act<'_>) -> Option<Vec<Event>> {
        if *command != Command::Clear {
            return None;
        }

        let song = self.features.live.interrupted_row(act.code)?;
        self.room_editor().with_orders(|orders, cx| orders.clear_around(cx, song, act))
    }

    /// Builds the reply to a command from its last event, and returns it with all of its events.
    fn reply(
        &self,
        code: &RoomCode,
        result: Result<Vec<Event>, Rejection>,
        times: Times,
    ) -> (Reply, Vec<Event>) {
        let events = match result {
            Ok(events) => events,
            Err(rejection) => return (self.rejected(code, rejection, times), Vec::new()),
        };
        let Some(last) = events.last() else {
            return (self.unchanged(code, times), Vec::new());
        };

        let entry = match &last.kind {
            EventKind::Enqueued { entry, .. } => Some(entry.id),
            _ => None,
        };
        let reply = Reply {
            revision: last.revision,
            effective_at: last.effective_at,
            entry,
            rejection: None,
        };
        (reply, events)
    }

    fn rejected(&self, code: &RoomCode, rejection: Rejection, times: Times) -> Reply {
        Reply { rejection: Some(rejection), ..self.unchanged(code, times) }
    }

    /// Builds the reply to a command that had nothing to change.
    fn unchanged(&self, code: &RoomCode, times: Times) -> Reply {
        let room = self.room(code);
        Reply {
            revision: room.map_or(Revision(0), |room| room.revision()),
            effective_at: room.map_or(times.audible, |room| times.effective_in(room)),
            entry: None,
            rejection: None,
        }
    }
}

/// Returns the album gain that an `Enqueue` states. It is read from the message, because
/// [`Command`] has no field for it.
fn album_gain(logged: &log::RoomCommand) -> Option<Gain> {
    let Kind::Enqueue(enqueue) = logged.command.as_ref()?.kind.as_ref()? else { return None };
    enqueue.album_gain.map(Gain)
}
