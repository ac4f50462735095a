//! Applies changes of people, and their effects on rooms, sessions and tracks.

use super::sessions::Admission;
use super::{Applied, Outcome, Shard, Times, VACANT, weight};
use crate::author::Author;
use crate::command::{Rejection, RoomCommand};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, InviteId, PersonId, PublicKey, RoomCode};
use crate::level::FeatureLevel;
use crate::people::{
    Change, Context, IdentityRequest, Kind, NameChange, NewMember, People, Person, Purpose, Request,
};
use crate::rules::{Access, MemberChange, Role};
use crate::settings::Cap;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

impl Shard {
    /// Accounts, guests, devices and invites.
    pub fn people(&self) -> &People {
        &self.core.people
    }

    /// The key that a node signs tokens with. A node that was replaced has none: its disk may be in
    /// other hands.
    pub fn key_of(&self, node: u64) -> Option<PublicKey> {
        self.core.people.key(node).filter(|_| !self.is_superseded(node))
    }

    /// Checks whether a request would succeed if it were applied now. Changes nothing.
    pub fn try_out(&self, request: Request) -> Result<(), Denial> {
        self.check_references(&request)?;
        let now = self.aged(self.core.last_stamp);
        let level = self.core.level;
        self.core
            .people
            .clone()
            .apply(
                request,
                Context {
                    now,
                    level,
                    rooms: &self.core.rooms,
                    settings: &self.core.settings,
                    expires_unix: 0,
                },
            )
            .0
    }

    /// Whether a node whose wall clock reads `now_unix` should propose a request.
    ///
    /// Unlike `apply`, this refuses an invite after its wall-clock end, and a guest who was away
    /// for too long. It accepts a guest for whom the leader may make space.
    pub fn check_proposal(mut self, request: Request, now_unix: i64) -> Result<(), Denial> {
        if self.core.people.is_for_lapsed_guest(&request.change, now_unix) {
            // After `LoggedOut`, a client would delete its login and its downloads.
            return Err(Denial::InviteVoid);
        }
        if let Some(invite) = request.change.used_invite()
            && !self.is_invite_open(invite, self.core.last_stamp, now_unix)
        {
            // End the invite rather than refuse the request, so that the retry of a request that
            // came in time still succeeds.
            self.core.people.end_invite(invite, self.aged(self.core.last_stamp));
        }
        match self.try_out(request) {
            Err(full) if full.is_for_lack_of_space() && self.core.level >= FeatureLevel::GUESTS => {
                Ok(())
            }
            tried => tried,
        }
    }

    /// Whether an invite can be used, by both shared time and the wall clock.
    pub fn is_invite_open(&self, id: InviteId, now: SharedTime, now_unix: i64) -> bool {
        let aged = self.aged(now.max(self.core.last_stamp));
        self.core.people.invite(id).is_some_and(|invite| invite.is_open(aged))
            && self.core.people.invite_expires_unix(id).is_none_or(|end| now_unix < end)
    }

    /// Whether a command was already applied or refused, so that the log would only repeat its
    /// reply.
    pub fn is_settled(&self, request: &RoomCommand) -> bool {
        matches!(self.sessions.admit(request), Admission::Repeated(_))
    }

    /// Admits a command only from the session's own person, on a device that is logged in. To
    /// anybody else the session appears expired. Also returns the device's owner.
    pub(super) fn admit(
        &self,
        request: &RoomCommand,
        device: Option<DeviceId>,
    ) -> (Admission, Option<&Person>) {
        let sender = device.and_then(|device| self.core.people.of_device(device));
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
        if let Some(request) = IdentityRequest::from_wire(change)? {
            return Ok(self.change_identity(request, times));
        }
        let request = Request::from_wire(change)?;
        let hosting = change.hosting.as_ref().filter(|_| change.admin);
        if hosting.is_some_and(|it| self.replacement(it.node) == Some(VACANT)) {
            return Ok(Applied::only(Outcome::People(Err(Denial::NeedsOperator))));
        }
        let idle = change.idle_guests.iter().map(|id| PersonId::from_wire(id));
        let mut events = self.evict_for(&request, &idle.collect::<Result<Vec<_>, _>>()?, times);
        let mut applied = self.apply_request(request.clone(), change.expires_unix, times);
        if applied.outcome == Outcome::People(Ok(())) {
            if let (Some(hosting), Change::Invite { id, .. }) = (hosting, &request.change) {
                self.core.people.record_invite_of(
                    hosting.node,
                    *id,
                    PersonId::from_wire(&hosting.host).ok(),
                );
            }
            self.core.people.record_registration(&request.change);
            if change.now_unix != 0 {
                self.core.people.record_date(&request.change, times.aged, change.now_unix);
            }
        }
        events.append(&mut applied.events);
        Ok(Applied { events, ..applied })
    }

    /// Checks whether a request about an identity would succeed if it were applied now. Changes
    /// nothing.
    ///
    /// # Errors
    /// Among others: `NeedsInvite` for an unknown identity, `NameTaken` for linking one that
    /// another account has, and `WrongPassword` for a locked account, or for unlinking an account
    /// that has no password.
    pub fn check_identity(&self, request: &IdentityRequest) -> Result<(), Denial> {
        self.core.people.plan_identity(request)?.map_or(Ok(()), |login| self.try_out(login))
    }

    fn change_identity(&mut self, request: IdentityRequest, times: Times) -> Applied {
        let applied = match self.core.people.plan_identity(&request) {
            Ok(Some(login)) => self.apply_request(login, 0, times),
            checked => Applied::only(Outcome::People(checked.map(drop))),
        };
        if applied.outcome == Outcome::People(Ok(())) {
            self.core.people.record_identity(request);
        }
        applied
    }

    pub(super) fn apply_request(
        &mut self,
        request: Request,
        expires_unix: i64,
        times: Times,
    ) -> Applied {
        if let Err(denial) = self.check_references(&request) {
            return Applied::only(Outcome::People(Err(denial)));
        }
        let context = Context {
            now: times.aged,
            level: self.core.level,
            rooms: &self.core.rooms,
            settings: &self.core.settings,
            expires_unix,
        };
        // The repeat of a registration must not undo a withdrawal.
        let is_new =
            |device| self.core.people.of_device(device).is_none_or(|it| it.kind == Kind::Guest);
        let invited = match &request.change {
            Change::Register { invite: Some(invite), device, .. } if is_new(device.id) => {
                Some((*invite, device.id))
            }
            _ => None,
        };
        let (changed, effects) = self.core.people.apply(request, context);
        if let Some((invite, device)) = invited.filter(|_| changed.is_ok()) {
            self.features.speakers.share_with_invited(&self.core, invite, device);
        }
        if let Some(person) = effects.reset {
            self.features.playlists.end_invitations_of(&self.core, person);
        }
        let times = times.without_lead();
        let mut events: Vec<_> =
            effects.names.into_iter().flat_map(|name| self.change_name(name, times)).collect();
        if let Some(NewMember { code, person, role }) = effects.joined {
            if self.core.level >= FeatureLevel::GUESTS {
                self.core.mark_used(&code, times);
            }
            // The same request may have found the owner idle, and made this person the heir.
            if self.room(&code).is_some_and(|room| room.owner() != Some(&person)) {
                events.push((
                    code.clone(),
                    vec![self.room_editor().give_role(&code, &person, role, &person, times)],
                ));
            }
        }
        Applied { events, ..Applied::only(Outcome::People(changed)) }
    }

    fn check_references(&self, request: &Request) -> Result<(), Denial> {
        match &request.change {
            Change::Invite { purpose: Purpose::Room(code, _), .. } if self.room(code).is_none() => {
                Err(if self.is_closed(code) { Denial::RoomClosed } else { Denial::RoomUnknown })
            }
            Change::Enter { .. } | Change::Accept(_)
                if self.core.has_rules()
                    && self.core.refusal_to_grow(weight::ENTRY_BYTES).is_some() =>
            {
                Err(Denial::at_cap(Cap::StateMib, self.core.settings.cap(Cap::StateMib)))
            }
            Change::Uploaded(id) => {
                let bytes = self.track(id).ok_or(Denial::TrackGone)?.bytes;
                let sender = self
                    .core
                    .people
                    .person_of(request.actor)
                    .filter(|sender| !sender.uploads.contains(id));
                sender.map_or(Ok(()), |sender| self.core.expect_upload_within_quota(sender, bytes))
            }
            _ => Ok(()),
        }
    }

    /// Gives each room that names the person an event, and an heir if it has lost its owner.
    fn change_name(&mut self, change: NameChange, times: Times) -> Vec<(RoomCode, Vec<Event>)> {
        let NameChange { was, now, rooms } = change;
        let mut codes = rooms.unwrap_or_else(|| self.rooms_mentioning(&was));
        codes.retain(|code| self.room(code).is_some_and(|room| room.mentions(&was)));
        let mut by_room = Vec::new();
        let cluster = Author::default();
        for code in codes {
            // Listening to a personal room is not recorded, so its idle time starts when it can
            // expire.
            if self.core.level >= FeatureLevel::GUESTS && self.core.is_personal(&code) {
                self.core.mark_used(&code, times);
            }
            let owned =
                self.room(&code).filter(|room| now.is_forgotten() && room.owner() == Some(&was));
            let was_owner = owned.is_some();
            let heir = owned.and_then(|room| room.successor().cloned());
            let kind = EventKind::AuthorChanged { was: was.clone(), now: now.clone() };
            let mut events = vec![self.append(&code, kind, &cluster, times)];
            events.extend(heir.map(|heir| {
                self.room_editor().give_role(&code, &heir, Role::Owner, &cluster, times)
            }));
            by_room.push((code.clone(), events));
            if was_owner && self.core.has_household_rules() {
                by_room.extend(self.close_if_abandoned(&code, times));
            }
        }

        self.rename_or_forget_in_features(&was, &now);
        if now.is_forgotten() {
            by_room.extend(self.forget_in_library_and_rooms(&was, times));
        }
        match was.id() {
            None => self.sessions.close_all_of(&was),
            Some(id) if now.is_forgotten() => self.core.holdings.forget(id),
            Some(_) => {}
        }
        by_room
    }

    /// A private room without an owner would otherwise open to the operators.
    pub(super) fn close_if_abandoned(
        &mut self,
        code: &RoomCode,
        times: Times,
    ) -> Option<(RoomCode, Vec<Event>)> {
        let room = self.room(code).filter(|room| room.settings().access == Access::Private)?;
        let is_abandoned = room.owner().is_none() && room.successor().is_none();
        is_abandoned.then(|| {
            (code.clone(), vec![self.append(code, EventKind::Closed, &Author::default(), times)])
        })
    }

    /// If this node was removed, ends what `jam host --join` gave it, including its host's role as
    /// a DJ.
    pub(super) fn end_rights_of_node(&mut self, node: u64, times: Times, applied: &mut Applied) {
        if !self.core.has_household_rules() || node == 0 || self.replacement(node) != Some(VACANT) {
            return;
        }
        let locked = self.core.people.end_rights_of(node, times.aged);
        self.end_roles_of(&locked, times, applied);
    }

    /// Takes from locked accounts the DJ roles that their machines gave them, and ends their
    /// invitations.
    pub(super) fn end_roles_of(
        &mut self,
        locked: &[PersonId],
        times: Times,
        applied: &mut Applied,
    ) {
        for &id in locked {
            self.features.playlists.end_invitations_of(&self.core, id);
            let Some(Person { author, rooms, .. }) = self.core.people.get(id).cloned() else {
                continue;
            };
            for (code, _) in rooms.into_iter().filter(|(_, came)| came.role == Role::Dj) {
                if self.room(&code).is_some_and(|room| room.member_role(&author) == Some(Role::Dj))
                {
                    let kick = EventKind::MemberChanged {
                        person: author.clone(),
                        change: MemberChange::Kick,
                    };
                    let event = self.append(&code, kick, &Author::default(), times.without_lead());
                    applied.events.push((code, vec![event]));
                }
            }
        }
        self.room_editor().settle_picks(applied, times);
    }

    /// The rooms that mention a person. It searches all queues only if the rooms that mention them
    /// elsewhere do not account for all of their entries.
    fn rooms_mentioning(&self, person: &Author) -> Vec<RoomCode> {
        if let Some(id) = person.id() {
            let named: Vec<_> =
                self.rooms().filter(|(_, room)| room.mentions_outside_queue(person)).collect();
            let entries: usize = named.iter().map(|(_, room)| room.added_by(person).count()).sum();
            if entries == self.core.holdings.entries_of(id) {
                return named.into_iter().map(|(code, _)| code.clone()).collect();
            }
        }
        self.rooms()
            .filter(|(_, room)| room.mentions(person))
            .map(|(code, _)| code.clone())
            .collect()
    }

    /// When the level reaches [`FeatureLevel::RULES`], each room's guests become members with the
    /// roles of their invites.
    pub(super) fn make_guests_members(&mut self, times: Times) -> Vec<(RoomCode, Vec<Event>)> {
        let mut by_room = Vec::new();
        for guest in self.core.people.clone().iter() {
            for (code, came) in &guest.rooms {
                if self.room(code).is_some() {
                    let event = self.room_editor().give_role(
                        code,
                        &guest.author,
                        came.role,
                        &guest.author,
                        times.without_lead(),
                    );
                    by_room.push((code.clone(), vec![event]));
                }
            }
        }
        by_room
    }
}
