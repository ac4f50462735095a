//! Where people meet rooms, sessions and tracks.

use super::sessions::Admission;
use super::{Applied, Outcome, Shard, Times, weight};
use crate::author::Author;
use crate::command::{Rejection, RoomCommand};
use crate::convert::Malformed;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, PublicKey, RoomCode};
use crate::limits;
use crate::people::{Change, Denial, Kind, NameChange, People, Person, Purpose, Request};
use crate::rules::{MemberChange, Role};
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
        self.check_references(&request)?;
        let rooms = self.has_rules().then_some(&self.rooms);
        self.people.clone().apply(request, self.aged(self.last_stamp), rooms).0
    }

    /// Whether a command was judged already, so that the log would only repeat its reply.
    pub fn is_settled(&self, request: &RoomCommand) -> bool {
        matches!(self.sessions.admit(request), Admission::Repeated(_))
    }

    /// A session takes commands from its own person only, by a device that is logged in. For all others it is not there.
    /// Also says whose the device is.
    pub(super) fn admit(
        &self,
        request: &RoomCommand,
        device: Option<DeviceId>,
    ) -> (Admission, Option<&Person>) {
        let sender = device.and_then(|device| self.people.of_device(device));
        let owner = self.sessions.user(&request.session).and_then(Author::id);
        if owner != sender.map(|sender| sender.id) || device.is_some() && sender.is_none() {
            return (Admission::Refused(Rejection::SessionExpired), None);
        }
        match (self.sessions.admit(request), sender) {
            (Admission::New(_), Some(sender)) => {
                (Admission::New(sender.author.clone()), Some(sender))
            }
            admitted => admitted,
        }
    }

    pub(super) fn change_people(
        &mut self,
        change: &log::PeopleChange,
        times: Times,
    ) -> Result<Applied, Malformed> {
        let request = Request::from_wire(change)?;
        if let Err(denial) = self.check_references(&request) {
            return Ok(Applied::only(Outcome::People(Err(denial))));
        }
        let rooms = self.has_rules().then_some(&self.rooms);
        let (changed, effects) = self.people.apply(request, times.aged, rooms);
        let times = times.without_lead();
        let mut events: Vec<_> =
            effects.names.into_iter().flat_map(|name| self.change_name(name, times)).collect();
        if let Some((code, person, role)) = effects.joined {
            // The same request may have found the owner idle, and made this person the heir.
            if self.room(&code).is_some_and(|room| room.owner() != Some(&person)) {
                events.push((
                    code.clone(),
                    vec![self.give_role(&code, &person, role, &person, times)],
                ));
            }
        }
        Ok(Applied { events, ..Applied::only(Outcome::People(changed)) })
    }

    fn check_references(&self, request: &Request) -> Result<(), Denial> {
        match &request.change {
            Change::Invite { purpose: Purpose::Room(code, _), .. } if self.room(code).is_none() => {
                Err(if self.is_closed(code) { Denial::RoomClosed } else { Denial::RoomUnknown })
            }
            Change::Enter { .. } | Change::Accept(_)
                if self.has_rules() && self.is_full(weight::ENTRY_BYTES).is_some() =>
            {
                Err(Denial::Full("MiB of rooms", (limits::ROOMS_BYTES_MAX >> 20) as usize))
            }
            Change::Uploaded(id) => {
                let bytes = self.track(id).ok_or(Denial::TrackGone)?.bytes;
                let sender = self
                    .people
                    .person_of(request.actor)
                    .filter(|sender| !sender.uploads.contains(id));
                sender.map_or(Ok(()), |sender| self.expect_upload_within_quota(sender, bytes))
            }
            _ => Ok(()),
        }
    }

    /// Gives each room that names the person an event, and an heir if it has lost its owner.
    fn change_name(&mut self, change: NameChange, times: Times) -> Vec<(RoomCode, Vec<Event>)> {
        let NameChange { was, now, rooms } = change;
        let mut codes = rooms.unwrap_or_else(|| self.rooms.keys().cloned().collect());
        codes.retain(|code| self.room(code).is_some_and(|room| room.mentions(&was)));
        let (mut told, cluster) = (Vec::new(), Author::default());
        for code in codes {
            let owned =
                self.room(&code).filter(|room| now.is_forgotten() && room.owner() == Some(&was));
            let heir = owned.and_then(|room| room.heir().cloned());
            let kind = EventKind::AuthorChanged { was: was.clone(), now: now.clone() };
            let mut events = vec![self.append(&code, kind, &cluster, times)];
            events.extend(
                heir.map(|heir| self.give_role(&code, &heir, Role::Owner, &cluster, times)),
            );
            told.push((code, events));
        }
        match was.id() {
            None => self.sessions.close_all_of(&was),
            Some(id) if now.is_forgotten() => self.holdings.forget(id),
            Some(_) => {}
        }
        told
    }

    /// When rooms get rules, each takes in its guests with the roles of their invites.
    pub(super) fn make_guests_members(&mut self, times: Times) -> Vec<(RoomCode, Vec<Event>)> {
        let mut told = Vec::new();
        for guest in self.people.clone().iter() {
            for (code, came) in &guest.rooms {
                if self.room(code).is_some() {
                    let event = self.give_role(
                        code,
                        &guest.author,
                        came.role,
                        &guest.author,
                        times.without_lead(),
                    );
                    told.push((code.clone(), vec![event]));
                }
            }
        }
        told
    }

    /// A guest who is banned could come back by the same link, as a new person.
    pub(super) fn end_invite_of_guest(&mut self, person: &Author, code: &RoomCode, times: Times) {
        let guest =
            person.id().and_then(|id| self.people.get(id)).filter(|it| it.kind == Kind::Guest);
        if let Some(came) = guest.and_then(|guest| guest.rooms.get(code)) {
            self.people.end_invite(came.invite, times.aged);
        }
    }

    fn give_role(
        &mut self,
        code: &RoomCode,
        person: &Author,
        role: Role,
        by: &Author,
        times: Times,
    ) -> Event {
        let kind =
            EventKind::MemberChanged { person: person.clone(), change: MemberChange::Role(role) };
        self.append(code, kind, by, times)
    }
}
