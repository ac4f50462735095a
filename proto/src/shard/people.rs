//! Applies changes of people, and their effects on rooms, sessions and tracks.

use imbl::OrdSet;

use super::library::Catalog;
use super::sessions::Admission;
use super::{Applied, Outcome, Shard, Times, VACANT, weight};
use crate::author::Author;
use crate::command::{Rejection, RoomCommand};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::event::{Event, EventKind};
use crate::ids::{DeviceId, InviteId, PersonId, PublicKey, RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::people::{
    Change, Context, IdentityRequest, Kind, NameChange, NewMember, People, Person, Purpose, Request,
};
use crate::rules::{Access, MemberChange, Role};
use crate::settings::Cap;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;
use crate::wire::v1::LinkKind;

/// The `expires_unix` of a request that makes no invite, or whose invite has no known wall-clock
/// end.
pub(super) const EXPIRY_UNKNOWN: i64 = 0;

impl Shard {
    /// Accounts, guests, devices and invites.
    pub fn people(&self) -> &People {
        &self.core.people
    }

    /// The key that a node signs tokens with. A node that was replaced has none, because somebody
    /// else may have its disk now.
    pub fn key_of(&self, node: u64) -> Option<PublicKey> {
        if self.is_superseded(node) { None } else { self.core.people.key(node) }
    }

    /// As [`Self::key_of`], but also for a node that was replaced. Its signature alone proves
    /// nothing.
    pub fn last_key_of(&self, node: u64) -> Option<PublicKey> {
        self.core.people.key(node)
    }

    /// Checks whether a request would succeed if it were applied now. Changes nothing.
    pub fn try_out(&self, request: Request) -> Result<(), Denial> {
        self.check_references(&request)?;

        let context = Context {
            now: self.aged(self.core.last_stamp),
            level: self.core.level,
            rooms: &self.core.rooms,
            settings: &self.core.settings,
            expires_unix: EXPIRY_UNKNOWN,
        };
        let mut trial = self.core.people.clone();
        let (outcome, _effects) = trial.apply(request, context);
        outcome
    }

    /// Checks whether a node whose wall clock reads `now_unix` should propose a request.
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
            outcome => outcome,
        }
    }

    /// Whether an invite can be used, by both shared time and the wall clock.
    pub fn is_invite_open(&self, id: InviteId, now: SharedTime, now_unix: i64) -> bool {
        let aged = self.aged(now.max(self.core.last_stamp));
        self.core.people.invite(id).is_some_and(|invite| invite.is_open(aged))
            && self.core.people.invite_expires_unix(id).is_none_or(|end| now_unix < end)
    }

    /// Whether an invite leads to a room, to which the person who made it may still invite.
    pub fn is_invite_backed(&self, id: InviteId) -> bool {
        let people = &self.core.people;
        let purpose = people.invite(id).map(|invite| &invite.purpose);
        let Some(Purpose::Room(code, role)) = purpose else { return false };
        self.room(code).is_some_and(|room| people.may_maker_invite(id, room, *role))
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

    /// Applies a change to people. Idle guests that the entry names are evicted first if the change
    /// needs their space. A success also records the date, and the machine that an invite is for.
    pub(super) fn change_people(
        &mut self,
        change: &log::PeopleChange,
        times: Times,
    ) -> Result<Applied, Malformed> {
        if let Some(request) = IdentityRequest::from_wire(change)? {
            return Ok(self.change_identity(request, times));
        }

        let request = Request::from_wire(change)?;
        // An invite counts as a joined machine's only if it is made with the admin token.
        let hosting = if change.admin { change.hosting.as_ref() } else { None };
        if hosting.is_some_and(|hosting| self.replacement(hosting.node) == Some(VACANT)) {
            return Ok(Applied::only(Outcome::People(Err(Denial::NeedsOperator))));
        }
        if self.is_late_link(change, &request) {
            return Ok(Applied::only(Outcome::People(Ok(()))));
        }

        let idle_guests = change.idle_guests.iter().map(|id| PersonId::from_wire(id));
        let idle_guests = idle_guests.collect::<Result<Vec<_>, _>>()?;
        let mut events = self.evict_for(&request, &idle_guests, times);
        let uploads = self.uploads_erased_by(&request);
        let mut applied = self.apply_request(request.clone(), change.expires_unix, times);

        if applied.outcome == Outcome::People(Ok(())) {
            if let Some(uploads) = uploads {
                let mut catalog = Catalog::new(&mut self.core, &mut self.features);
                applied.gone = catalog.erase_leftovers(&uploads);
            }
            if let (Some(hosting), Change::Invite { id, .. }) = (hosting, &request.change) {
                // Without a valid id of a host, only the machine is recorded.
                let host = PersonId::from_wire(&hosting.host).ok();
                // The rights of the party's host do not depend on a machine.
                let host = host.filter(|host| !self.hostings.is_host(*host));
                self.core.people.record_invite_of(hosting.node, *id, host);
            }
            if let Some(log::people_change::Kind::Invite(invite)) = &change.kind
                && let Some(label) = &invite.label
            {
                let displaced = self.core.people.set_label(InviteId::from_wire(&invite.id)?, label);
                if self.core.level >= FeatureLevel::MACHINES {
                    // Nothing shows an earlier link any more, so nobody could replace it.
                    for earlier in displaced {
                        self.core.people.end_invite(earlier, times.aged);
                    }
                }
            }
            self.core.people.record_registration(&request.change);
            if change.now_unix != 0 {
                self.core.people.record_date(&request.change, times.aged, change.now_unix);
            }
        }

        events.append(&mut applied.events);
        Ok(Applied { events, ..applied })
    }

    /// Whether a change would replace a standing link that its proposer has not seen.
    fn is_late_link(&self, change: &log::PeopleChange, request: &Request) -> bool {
        let Some(log::people_change::Kind::Invite(invite)) = &change.kind else { return false };
        let Some(seen) = &invite.replaces else { return false };
        let Change::Invite { purpose: Purpose::Room(room, _), .. } = &request.change else {
            return false;
        };

        let standing = self.core.people.links_of_kind(room, LinkKind::Standing);
        standing.iter().any(|id| id.to_wire() != *seen)
    }

    /// The uploads of the account that a request would delete. Those of a guest expire as usual.
    fn uploads_erased_by(&self, request: &Request) -> Option<OrdSet<TrackId>> {
        if self.core.level < FeatureLevel::ERASED_UPLOADS {
            return None;
        }

        match &request.change {
            Change::Forget(id) => {
                let account = self.core.people.get(*id).filter(|it| it.kind != Kind::Guest)?;
                Some(account.uploads.clone())
            }
            // A name without a login has episodes, but no record of its uploads.
            Change::ForgetUnverified(name) => {
                let episodes = self.core.library.spoken().filter(|item| item.is_episode_of(name));
                Some(episodes.filter_map(|item| item.track).collect())
            }
            _ => None,
        }
    }

    /// Checks whether a request about an identity would succeed if it were applied now. Changes
    /// nothing.
    ///
    /// # Errors
    /// Among others: `NeedsInvite` for an unknown identity, `NameTaken` for linking one that
    /// another account has, and `WrongPassword` for a locked account, or for unlinking an account
    /// that has no password.
    pub fn check_identity(&self, request: &IdentityRequest) -> Result<(), Denial> {
        match self.core.people.plan_identity(request)? {
            Some(login) => self.try_out(login),
            None => Ok(()),
        }
    }

    fn change_identity(&mut self, request: IdentityRequest, times: Times) -> Applied {
        let applied = match self.core.people.plan_identity(&request) {
            Ok(Some(login)) => self.apply_request(login, EXPIRY_UNKNOWN, times),
            Ok(None) => Applied::only(Outcome::People(Ok(()))),
            Err(denial) => Applied::only(Outcome::People(Err(denial))),
        };
        if applied.outcome == Outcome::People(Ok(())) {
            self.core.people.record_identity(request);
        }
        applied
    }

    /// Applies a request to the people, and then its effects to rooms and features.
    pub(super) fn apply_request(
        &mut self,
        request: Request,
        expires_unix: i64,
        times: Times,
    ) -> Applied {
        if let Err(denial) = self.check_references(&request) {
            return Applied::only(Outcome::People(Err(denial)));
        }

        if let Some(guest) = self.guest_kept_at_logout(&request) {
            self.core.people.log_out_and_keep(guest, times.aged);
            return Applied::only(Outcome::People(Ok(())));
        }

        let registration = self.first_registration(&request);
        let context = Context {
            now: times.aged,
            level: self.core.level,
            rooms: &self.core.rooms,
            settings: &self.core.settings,
            expires_unix,
        };
        let (outcome, effects) = self.core.people.apply(request, context);

        if let Some((invite, device)) = registration
            && outcome.is_ok()
        {
            self.features.speakers.share_with_invited(&self.core, invite, device);
        }
        if let Some(person) = effects.reset {
            self.features.playlists.end_invitations_of(&self.core, person);
        }

        let times = times.without_lead();
        let mut events = Vec::new();
        for name_change in effects.names {
            events.extend(self.change_name(name_change, times));
        }
        if let Some(member) = effects.joined {
            events.extend(self.add_member(member, times));
        }
        Applied { events, ..Applied::only(Outcome::People(outcome)) }
    }

    /// Returns the invite and the device of a request that registers a new account by an invite. A
    /// repeated registration does not count, because it must not share a speaker again that was
    /// withdrawn since.
    fn first_registration(&self, request: &Request) -> Option<(InviteId, DeviceId)> {
        let Change::Register { invite: Some(invite), device, .. } = &request.change else {
            return None;
        };
        let owner = self.core.people.of_device(device.id);
        let is_new = owner.is_none_or(|person| person.kind == Kind::Guest);
        is_new.then_some((*invite, device.id))
    }

    /// Gives a person who has accepted an invite their role in its room.
    fn add_member(&mut self, member: NewMember, times: Times) -> Option<(RoomCode, Vec<Event>)> {
        let NewMember { code, person, role } = member;
        if self.core.level >= FeatureLevel::GUESTS {
            self.core.mark_used(&code, times);
        }
        // The same request may have found the owner idle, and made this person the new owner.
        if self.room(&code)?.owner() == Some(&person) {
            return None;
        }

        let event = self.room_editor().give_role(&code, &person, role, &person, times);
        Some((code, vec![event]))
    }

    /// Checks the parts of a request that depend on rooms, tracks or the size of the state.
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
                match self.core.people.person_of(request.actor) {
                    Some(sender) if !sender.uploads.contains(id) => {
                        self.core.expect_upload_within_quota(sender, bytes)
                    }
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    /// Renames or forgets a person everywhere, and returns the events of the rooms that mention
    /// them.
    fn change_name(&mut self, change: NameChange, times: Times) -> Vec<(RoomCode, Vec<Event>)> {
        let NameChange { was, now, rooms } = change;
        let mut codes = rooms.unwrap_or_else(|| self.rooms_mentioning(&was));
        codes.retain(|code| self.room(code).is_some_and(|room| room.mentions(&was)));

        let mut by_room = Vec::new();
        for code in codes {
            by_room.extend(self.change_name_in_room(&code, &was, &now, times));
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

    /// Renames or forgets a person in one room. If that leaves the room without its owner, a member
    /// succeeds them.
    fn change_name_in_room(
        &mut self,
        code: &RoomCode,
        was: &Author,
        now: &Author,
        times: Times,
    ) -> Vec<(RoomCode, Vec<Event>)> {
        // Listening to a personal room is not recorded, so its idle time starts when it can expire.
        if self.core.level >= FeatureLevel::GUESTS && self.core.is_personal(code) {
            self.core.mark_used(code, times);
        }

        let orphaned =
            self.room(code).filter(|room| now.is_forgotten() && room.owner() == Some(was));
        let loses_owner = orphaned.is_some();
        let successor = orphaned.and_then(|room| room.successor().cloned());

        let cluster = Author::default();
        let kind = EventKind::AuthorChanged { was: was.clone(), now: now.clone() };
        let mut events = vec![self.append(code, kind, &cluster, times)];
        if let Some(successor) = successor {
            let event =
                self.room_editor().give_role(code, &successor, Role::Owner, &cluster, times);
            events.push(event);
        }

        let mut by_room = vec![(code.clone(), events)];
        if loses_owner && self.core.has_household_rules() {
            by_room.extend(self.close_if_abandoned(code, times));
        }
        by_room
    }

    /// Closes a private room that has neither an owner nor a successor. It would otherwise open to
    /// the operators.
    pub(super) fn close_if_abandoned(
        &mut self,
        code: &RoomCode,
        times: Times,
    ) -> Option<(RoomCode, Vec<Event>)> {
        let room = self.room(code).filter(|room| room.settings().access == Access::Private)?;
        let is_abandoned = room.owner().is_none() && room.successor().is_none();
        if !is_abandoned {
            return None;
        }

        let event = self.append(code, EventKind::Closed, &Author::default(), times);
        Some((code.clone(), vec![event]))
    }

    /// If this node was removed, ends what `jam host --join` gave it, including its host's role as
    /// a DJ.
    pub(super) fn end_rights_of_node(&mut self, node: u64, times: Times, applied: &mut Applied) {
        if !self.core.has_household_rules() || node == 0 || self.replacement(node) != Some(VACANT) {
            return;
        }

        self.end_hosting(node);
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

            let dj_rooms = rooms.into_iter().filter(|(_, membership)| membership.role == Role::Dj);
            for (code, _) in dj_rooms {
                let is_still_dj = self
                    .room(&code)
                    .is_some_and(|room| room.member_role(&author) == Some(Role::Dj));
                if is_still_dj {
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

        let mentioning = self.rooms().filter(|(_, room)| room.mentions(person));
        mentioning.map(|(code, _)| code.clone()).collect()
    }

    /// When the level reaches [`FeatureLevel::RULES`], each room's guests become members with the
    /// roles of their invites.
    pub(super) fn make_guests_members(&mut self, times: Times) -> Vec<(RoomCode, Vec<Event>)> {
        let times = times.without_lead();
        let mut by_room = Vec::new();
        for guest in self.core.people.clone().iter() {
            let author = &guest.author;
            for (code, membership) in &guest.rooms {
                if self.room(code).is_some() {
                    let event =
                        self.room_editor().give_role(code, author, membership.role, author, times);
                    by_room.push((code.clone(), vec![event]));
                }
            }
        }
        by_room
    }
}
