//! Where people meet rooms, sessions and tracks.

use std::sync::Arc;

use super::sessions::Admission;
use super::{Applied, Outcome, Shard, Times, weight};
use crate::author::Author;
use crate::command::{Rejection, RoomCommand};
use crate::convert::Malformed;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, PersonId, PublicKey, RoomCode, TrackId};
use crate::people::{Change, Denial, Kind, NameChange, People, Purpose, Request};
use crate::room::Turnover;
use crate::wire::log::v1 as log;

impl Shard {
    /// Accounts, guests, devices and invites.
    pub fn people(&self) -> &People {
        &self.people
    }

    /// The key that a node signs tokens with. A node that was replaced has none: its disk may be in other hands.
    pub fn key_of(&self, node: u64) -> Option<PublicKey> {
        self.people.key(node).filter(|_| !self.is_superseded(node))
    }

    /// What the log would say to a request now. Changes nothing.
    pub fn try_out(&self, request: Request) -> Result<(), Denial> {
        self.check_references(&request.change)?;
        self.people.clone().apply(request, self.aged(self.last_stamp)).0
    }

    /// Whether a person may fetch a track, and queue it by its hash: they uploaded it, or it is in the queue or the history of a
    /// room that they may enter. For a guest this looks through the guest's rooms.
    pub fn may_hear(&self, person: PersonId, track: &TrackId) -> bool {
        let Some(person) = self.people.get(person) else { return false };
        if person.uploads.contains(track) {
            return true;
        }
        let is_in_a_room = self.tracks.contains_key(track) && self.uses.since(track).is_none();
        let mut rooms = person.rooms.keys().filter_map(|code| self.room(code));
        is_in_a_room
            && (person.kind != Kind::Guest
                || rooms.any(|room| room.tracks().any(|id| id == *track)))
    }

    /// Whether the user's role allows a command.
    pub fn may_send(&self, user: &Author, request: &RoomCommand) -> bool {
        let Some(id) = user.id() else { return true };
        let room = self.room(&request.room).map(Arc::as_ref);
        self.people.get(id).is_some_and(|person| person.may_send(&request.command, room))
    }

    /// A session takes commands from its own person only, by a device that is logged in. For all others it is not there.
    pub(super) fn admit(&self, request: &RoomCommand, device: Option<DeviceId>) -> Admission {
        let sender = device.and_then(|device| self.people.of_device(device));
        let owner = self.sessions.user(&request.session).and_then(Author::id);
        if owner != sender.map(|sender| sender.id) || device.is_some() && sender.is_none() {
            return Admission::Refused(Rejection::SessionExpired);
        }
        match (self.sessions.admit(request), sender) {
            (Admission::New(_), Some(sender)) => Admission::New(sender.author.clone()),
            (admission, _) => admission,
        }
    }

    pub(super) fn change_people(
        &mut self,
        change: &log::PeopleChange,
        times: Times,
    ) -> Result<Applied, Malformed> {
        let request = Request::from_wire(change)?;
        if let Err(denial) = self.check_references(&request.change) {
            return Ok(Applied::only(Outcome::People(Err(denial))));
        }
        let (changed, names) = self.people.apply(request, times.aged);
        let events = names.into_iter().flat_map(|name| self.change_name(name, times)).collect();
        Ok(Applied { events, ..Applied::only(Outcome::People(changed)) })
    }

    fn check_references(&self, change: &Change) -> Result<(), Denial> {
        match change {
            Change::Invite { purpose: Purpose::Room(code, _), .. } if self.room(code).is_none() => {
                Err(Denial::RoomUnknown)
            }
            Change::Uploaded(track) if self.track(track).is_none() => Err(Denial::TrackGone),
            _ => Ok(()),
        }
    }

    /// Gives each room that names the person an event.
    fn change_name(&mut self, change: NameChange, times: Times) -> Vec<(RoomCode, Vec<Event>)> {
        let NameChange { was, now, rooms } = change;
        if was.id().is_none() {
            self.sessions.close_all_of(&was);
        }
        let mut codes = rooms.unwrap_or_else(|| self.rooms.keys().cloned().collect());
        codes.retain(|code| self.room(code).is_some_and(|room| room.mentions(&was)));
        let (mut events, mut turnover) = (Vec::new(), Turnover::default());
        for code in codes {
            let room = Arc::make_mut(self.rooms.get_mut(&code).expect("it was found there"));
            let kind = EventKind::AuthorChanged { was: was.clone(), now: now.clone() };
            // A name makes no sound: nobody needs time to get ready for it.
            let (before, at) = (weight::of(room), times.stamp.max(room.last_effective()));
            let event = room.append(kind, &Author::default(), times.stamp, at, &mut turnover);
            self.held = self.held - before + weight::of(room);
            events.push((code, vec![event]));
        }
        self.uses.turn_over(turnover, times.aged);
        events
    }
}
