//! Registering, logging in, changing a name or a password, and being forgotten.

use super::change::{Actor, NewDevice, Purpose};
use super::person::{Kind, Membership, Name, Person};
use super::{Applying, NameChange};
use crate::author::{Author, FORGOTTEN_NAME};
use crate::denial::Denial;
use crate::ids::{InviteId, PersonId};
use crate::settings::Cap;

impl Applying<'_> {
    /// Creates an account. If the device belongs to a guest, that guest becomes the account.
    pub(super) fn register(
        &mut self,
        id: PersonId,
        name: Name,
        password: String,
        invite: Option<InviteId>,
        device: NewDevice,
    ) -> Result<(), Denial> {
        // The invite is checked first, so that a client without one cannot find out which names are
        // taken.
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
            self.add(Person::new(id, name.clone(), kind, password), invite, device)?;
            return self.number_namesakes_of(&name);
        };

        // The id stays, and with it the guest's rooms, songs, invites and bans.
        self.set_name(guest, name.clone())?;
        self.state.guest_dates.remove(&guest);
        self.state.edit(guest, |person| {
            person.kind = kind;
            person.password = password;
            person.devices.entry(device.id).and_modify(|own| own.name = device.name);
            for membership in person.rooms.values_mut() {
                membership.stay = None;
            }
        });

        if let Some(invite) = invite {
            self.use_invite(invite);
        }
        self.number_namesakes_of(&name)
    }

    /// Creates a guest, who enters a room by an invite.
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

        let name = self.rules.distinct_name(self, name, id, std::slice::from_ref(&room));
        let mut guest = Person::new(id, name, Kind::Guest, String::new());
        let joined = self.rules.validate_joining(self, &guest, invite, &room, role)?;
        guest.rooms.insert(room, Membership { role, invite, stay: None });

        self.add(guest, Some(invite), device)?;
        self.effects.joined = joined;
        Ok(())
    }

    /// Adds a new person with their first device, and spends one use of the invite.
    fn add(
        &mut self,
        person: Person,
        invite: Option<InviteId>,
        device: NewDevice,
    ) -> Result<(), Denial> {
        let id = person.id;
        if self.state.get(id).is_some() {
            // This is a retry of the request, after its device has logged out.
            return Err(Denial::LoggedOut);
        }
        self.expect_name_free(&person.name, id)?;

        self.state.insert(person);
        self.add_device(id, device);
        if let Some(invite) = invite {
            self.use_invite(invite);
        }
        Ok(())
    }

    /// Checks that no other person has this name, or one that looks like it.
    fn expect_name_free(&self, name: &Name, person: PersonId) -> Result<(), Denial> {
        let mut holders = name.forms().filter_map(|form| self.state.names.get(form));
        if holders.any(|holder| *holder != person) { Err(Denial::NameTaken) } else { Ok(()) }
    }

    /// Adds a device to an account. `password` is the stored hash against which the node has
    /// checked the login, so the login fails if the password has changed since.
    pub(super) fn log_in(
        &mut self,
        id: PersonId,
        password: &str,
        device: NewDevice,
    ) -> Result<(), Denial> {
        let has_password =
            |person: &Person| person.kind != Kind::Guest && person.password == password;
        if !self.state.get(id).is_some_and(has_password) {
            return Err(Denial::WrongPassword);
        }

        self.add_device(id, device);
        Ok(())
    }

    /// Gives an account that was reset a new password and a device.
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

    /// Sets the caller's password, and logs out their other devices.
    pub(super) fn set_password(&mut self, password: String) -> Result<(), Denial> {
        let caller = self.caller()?;
        if caller.kind == Kind::Guest {
            return Err(Denial::NeedsAccount);
        }

        let id = caller.id;
        let actor = self.actor;
        self.revoke_indirect_access(id);
        self.state.edit(id, |person| {
            person.password = password;
            person.devices.retain(|device, _| Actor::Device(*device) == actor);
        });
        Ok(())
    }

    pub(super) fn rename(&mut self, name: Name) -> Result<(), Denial> {
        let caller = self.caller()?;
        let id = caller.id;
        if caller.kind == Kind::Guest {
            let name = self.rules.distinct_name(self, name, id, &caller.room_codes());
            return self.set_name(id, name);
        }

        self.set_name(id, name.clone())?;
        self.number_namesakes_of(&name)
    }

    pub(super) fn set_name(&mut self, id: PersonId, name: Name) -> Result<(), Denial> {
        let caller = self.state.get(id).ok_or(Denial::LoggedOut)?;
        let author = Author::new(Some(id), &name.shown);
        self.expect_name_free(&name, id)?;

        if caller.author != author {
            self.effects.names.push(name_change(caller, author.clone()));
            self.state.edit(id, |person| {
                person.name = name;
                person.author = author;
            });
        }
        Ok(())
    }

    /// Removes a person. People may remove themselves, and operators may remove anybody.
    pub(super) fn forget(&mut self, id: PersonId) -> Result<(), Denial> {
        let is_own_account = self.caller().is_ok_and(|caller| caller.id == id);
        if !is_own_account {
            self.expect_operator()?;
        }

        let Some(person) = self.state.get(id) else { return Ok(()) };
        if person.kind == Kind::Operator && self.rules.is_last_operator(self, id) {
            return Err(Denial::LastOperator);
        }

        self.remove(id);
        Ok(())
    }

    /// Forgets a name that was used without a login. An anonymous caller may use any such name, and
    /// so may also have any of them forgotten.
    pub(super) fn forget_unverified(&mut self, was: Author) -> Result<(), Denial> {
        if self.actor != Actor::Anonymous {
            self.expect_operator()?;
        }

        self.effects.names.push(NameChange { was, now: FORGOTTEN_NAME.into(), rooms: None });
        self.state.forgotten = self.state.forgotten.saturating_add(1);
        Ok(())
    }

    /// Deletes a person with their uploads' records and an account's invites, and records that
    /// their name must be erased everywhere else.
    pub(super) fn remove(&mut self, id: PersonId) {
        let Some(person) = self.state.take(id) else { return };

        self.state.guest_dates.remove(&id);
        self.state.logged_out_guests.remove(&id);
        self.state.joined_hosts.remove(&id);
        self.state.identities.remove(id);
        self.state.erase_link_names_of(id);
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

/// A guest can appear only in the rooms of their invites, so the change is limited to those.
fn name_change(person: &Person, now: Author) -> NameChange {
    let rooms = (person.kind == Kind::Guest).then(|| person.rooms.keys().cloned().collect());
    NameChange { was: person.author.clone(), now, rooms }
}
