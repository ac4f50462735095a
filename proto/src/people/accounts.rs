//! How people come, change their name or password, and go.

use super::change::{Actor, NewDevice, Purpose};
use super::person::{Kind, Membership, Name, Person};
use super::{Applying, NameChange};
use crate::author::{Author, FORGOTTEN_NAME};
use crate::denial::Denial;
use crate::ids::{InviteId, PersonId};
use crate::level::FeatureLevel;
use crate::settings::Cap;

impl Applying<'_> {
    pub(super) fn register(
        &mut self,
        id: PersonId,
        name: Name,
        password: String,
        invite: Option<InviteId>,
        device: NewDevice,
    ) -> Result<(), Denial> {
        // The invite first: a stranger learns nothing of names.
        let kind = match invite.map(|invite| self.purpose_of(invite)).transpose()? {
            None | Some(Purpose::Account) => Kind::Account,
            Some(Purpose::Claim) if self.state.has_operator() => return Err(Denial::Claimed),
            Some(Purpose::Claim | Purpose::Operator) => Kind::Operator,
            Some(Purpose::Room(..) | Purpose::Reset(_)) => return Err(Denial::InviteVoid),
        };
        if kind == Kind::Account {
            self.expect_within(Cap::Accounts, self.state.account_count() + 1)?;
        }
        let Some(guest) = self.state.of_device(device.id).map(|guest| guest.id) else {
            return self.add(Person::new(id, name, kind, password), invite, device);
        };
        // The id stays, and with it the guest's rooms, songs, invites and bans.
        self.set_name(guest, name)?;
        self.state.guest_dates.remove(&guest);
        self.state.edit(guest, |person| {
            (person.kind, person.password) = (kind, password);
            person.devices.entry(device.id).and_modify(|own| own.name = device.name);
        });
        invite.into_iter().for_each(|invite| self.use_invite(invite));
        Ok(())
    }

    pub(super) fn enter(
        &mut self,
        id: PersonId,
        name: Name,
        invite: InviteId,
        device: NewDevice,
    ) -> Result<(), Denial> {
        let Purpose::Room(room, role) = self.purpose_of(invite)? else {
            return Err(Denial::InviteVoid);
        };
        self.expect_within(Cap::Guests, self.state.guests + 1)?;
        let mut guest = Person::new(id, name, Kind::Guest, String::new());
        let joined = self.judge_joining(&guest, invite, &room, role)?;
        guest.rooms.insert(room, Membership { role, invite });
        self.add(guest, Some(invite), device)?;
        self.effects.joined = joined;
        Ok(())
    }

    fn add(
        &mut self,
        person: Person,
        invite: Option<InviteId>,
        device: NewDevice,
    ) -> Result<(), Denial> {
        let id = person.id;
        if self.state.get(id).is_some() {
            // The same request again, after its device has logged out.
            return Err(Denial::LoggedOut);
        }
        self.expect_free(&person.name, id)?;
        self.state.insert(person);
        self.add_device(id, device);
        invite.into_iter().for_each(|invite| self.use_invite(invite));
        Ok(())
    }

    fn expect_free(&self, name: &Name, person: PersonId) -> Result<(), Denial> {
        let mut holders = name.forms().filter_map(|form| self.state.names.get(form));
        if holders.any(|holder| *holder != person) { Err(Denial::NameTaken) } else { Ok(()) }
    }

    pub(super) fn log_in(
        &mut self,
        id: PersonId,
        password: &str,
        device: NewDevice,
    ) -> Result<(), Denial> {
        let fits = |person: &Person| person.kind != Kind::Guest && person.password == password;
        if !self.state.get(id).is_some_and(fits)
            || password.is_empty() && self.level < FeatureLevel::HOUSEHOLD
        {
            return Err(Denial::WrongPassword);
        }
        self.add_device(id, device);
        Ok(())
    }

    pub(super) fn recover(
        &mut self,
        invite: InviteId,
        password: String,
        device: NewDevice,
    ) -> Result<(), Denial> {
        let Purpose::Reset(id) = self.purpose_of(invite)? else { return Err(Denial::InviteVoid) };
        self.use_invite(invite);
        self.state.edit(id, |person| person.password = password);
        self.add_device(id, device);
        Ok(())
    }

    pub(super) fn set_password(&mut self, password: String) -> Result<(), Denial> {
        let (caller, actor) = (self.caller()?, self.actor);
        if caller.kind == Kind::Guest {
            return Err(Denial::NeedsAccount);
        }
        let id = caller.id;
        self.distrust(id);
        self.state.edit(id, |person| {
            person.password = password;
            person.devices.retain(|device, _| Actor::Device(*device) == actor);
        });
        Ok(())
    }

    pub(super) fn rename(&mut self, name: Name) -> Result<(), Denial> {
        self.set_name(self.caller()?.id, name)
    }

    fn set_name(&mut self, id: PersonId, name: Name) -> Result<(), Denial> {
        let caller = self.state.get(id).ok_or(Denial::LoggedOut)?;
        let author = Author::new(Some(id), &name.shown);
        self.expect_free(&name, id)?;
        if caller.author != author {
            self.effects.names.push(name_change(caller, author.clone()));
            self.state.edit(id, |person| (person.name, person.author) = (name, author));
        }
        Ok(())
    }

    pub(super) fn forget(&mut self, id: PersonId) -> Result<(), Denial> {
        if self.caller().map(|caller| caller.id) != Ok(id) {
            self.expect_operator()?;
        }
        let Some(person) = self.state.get(id) else { return Ok(()) };
        if person.kind == Kind::Operator && self.state.operators == 1 {
            return Err(Denial::LastOperator);
        }
        self.remove(id);
        Ok(())
    }

    /// Whoever may use any name without a login may also have it forgotten.
    pub(super) fn forget_unverified(&mut self, was: Author) -> Result<(), Denial> {
        if self.actor != Actor::Anonymous {
            self.expect_operator()?;
        }
        self.effects.names.push(NameChange { was, now: FORGOTTEN_NAME.into(), rooms: None });
        self.state.forgotten = self.state.forgotten.saturating_add(1);
        Ok(())
    }

    pub(super) fn remove(&mut self, id: PersonId) {
        let Some(person) = self.state.take(id) else { return };
        self.state.guest_dates.remove(&id);
        self.state.joined_hosts.remove(&id);
        self.state.identities.remove(id);
        self.state.forgotten = self.state.forgotten.saturating_add(1);
        for track in &person.uploads {
            self.state.uploads.remove(&(*track, id));
        }
        if person.kind != Kind::Guest {
            self.void_invites_of(id);
        }
        self.effects.names.push(name_change(&person, FORGOTTEN_NAME.into()));
    }
}

fn name_change(person: &Person, now: Author) -> NameChange {
    let rooms = (person.kind == Kind::Guest).then(|| person.rooms.keys().cloned().collect());
    NameChange { was: person.author.clone(), now, rooms }
}
