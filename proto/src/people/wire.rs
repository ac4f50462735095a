//! People in snapshots. Their app passwords are a feature of the shard, which writes and reads
//! them.

use std::num::NonZeroU64;

use super::People;
use super::change::Purpose;
use super::identities::Identities;
use super::invite_table::Invite;
use super::invites::Terms;
use super::joined_hosts::{JoinedHost, Machine};
use super::person::{Device, Kind, Membership, Name, Person};
use super::stay::Stay;
use crate::convert::{Malformed, instant};
use crate::ids::{DeviceId, InviteId, PersonId, PublicKey, TokenHash, TrackId};
use crate::rules::Role;
use crate::wire::log::v1 as log;
use crate::wire::v1;

impl People {
    pub(crate) fn to_wire(&self) -> log::People {
        let invites = self.invites.all().iter().map(|(id, invite)| log::Invite {
            id: id.to_wire(),
            purpose: Some(invite.purpose.to_wire()),
            uses_left: invite.uses_left,
            expires: invite.expires.0,
            by: invite.by.map(PersonId::to_wire).unwrap_or_default(),
            expires_unix: self.terms(*id).expires_unix,
            by_unverified: self.terms(*id).by_unverified,
            node: self.terms(*id).node.map_or(0, NonZeroU64::get),
            uses_at_ban: self.terms(*id).uses_at_ban,
            label: self.invite_label(*id).cloned(),
        });
        let keys = self.keys.iter().map(|(&node, key)| log::NodeKey { node, key: key.to_wire() });
        let dates = self
            .guest_dates
            .iter()
            .map(|(id, &seen_unix)| log::GuestDate { guest: id.to_wire(), seen_unix });
        let hosts = self.joined_hosts.iter().map(|(id, host)| log::JoinedHost {
            person: id.to_wire(),
            node: host.machine.to_wire(),
            password: host.password.clone(),
        });
        let logged_out = self
            .logged_out_guests
            .iter()
            .map(|(id, at)| log::LoggedOutGuest { guest: id.to_wire(), at: at.0 });

        log::People {
            logged_out_guests: logged_out.collect(),
            guest_dates: dates.collect(),
            has_stays: self.has_stays,
            joined_hosts: hosts.collect(),
            identities: self.identities.to_wire(),
            people: self.iter().map(Person::to_wire).collect(),
            invites: invites.collect(),
            keys: keys.collect(),
            forgotten: self.forgotten,
            app_passwords: Vec::new(),
            api_tokens: Vec::new(),
        }
    }

    /// Restores the people from a snapshot, and rebuilds the indexes. A person, name or device that
    /// occurs twice is refused.
    pub(crate) fn from_wire(wire: &log::People) -> Result<Self, Malformed> {
        let mut people =
            Self { forgotten: wire.forgotten, has_stays: wire.has_stays, ..Self::default() };

        for person in &wire.people {
            let person = Person::from_wire(person)?;
            if people.get(person.id).is_some()
                || person.reserved_names().any(|form| people.names.contains_key(form))
                || person.devices.keys().any(|device| people.devices.contains_key(device))
            {
                return Err(Malformed::Contradiction("a person, a name or a device stands twice"));
            }

            people.uploads.extend(person.uploads.iter().map(|track| (*track, person.id)));
            people.insert(person);
        }

        for invite in &wire.invites {
            let parsed = Invite {
                purpose: Purpose::from_wire(invite.purpose.as_ref())?,
                uses_left: invite.uses_left,
                expires: instant("an invite's end", invite.expires)?,
                by: PersonId::optional(&invite.by)?,
            };
            let id = InviteId::from_wire(&invite.id)?;
            let log::Invite { expires_unix, by_unverified, node, uses_at_ban, .. } = *invite;
            let node = NonZeroU64::new(node);
            people.invites.insert(id, parsed);
            people.set_terms(id, Terms { expires_unix, by_unverified, node, uses_at_ban });
            if let Some(label) = &invite.label {
                people.labels.insert(id, label.clone());
            }
        }

        for log::NodeKey { node, key } in &wire.keys {
            people.keys.insert(*node, PublicKey::from_wire(key)?);
        }
        for log::GuestDate { guest, seen_unix } in &wire.guest_dates {
            people.guest_dates.insert(PersonId::from_wire(guest)?, *seen_unix);
        }
        for log::LoggedOutGuest { guest, at } in &wire.logged_out_guests {
            let at = instant("a guest's logout", *at)?;
            people.logged_out_guests.insert(PersonId::from_wire(guest)?, at);
        }
        for log::JoinedHost { person, node, password } in wire.joined_hosts.iter().cloned() {
            let person = PersonId::from_wire(&person)?;
            let machine = Machine::from_wire(node);
            people.joined_hosts.insert(person, JoinedHost { machine, password });
        }

        people.identities = Identities::from_wire(&wire.identities)?;
        Ok(people)
    }
}

impl Person {
    /// The part of a person that is sent to clients.
    pub fn summary(&self) -> v1::Person {
        v1::Person {
            id: self.id.to_wire(),
            name: self.name.shown.clone(),
            kind: self.kind.as_str().to_owned(),
        }
    }

    fn to_wire(&self) -> log::Person {
        let Name { shown, folded, skeletons } = self.name.clone();
        let devices = self.devices.iter().map(|(id, device)| log::Device {
            id: id.to_wire(),
            name: device.name.clone(),
            seen: device.seen.0,
            refresh: device.refresh.iter().map(|hash| hash.to_wire()).collect(),
        });
        let rooms = self.rooms.iter().map(|(room, membership)| log::Membership {
            role: Some(membership.role.to_wire(room)),
            invite: membership.invite.to_wire(),
            stay: membership.stay.map(Stay::to_wire),
        });

        log::Person {
            id: self.id.to_wire(),
            name: Some(log::Name { shown, folded, skeletons }),
            kind: self.kind.as_str().to_owned(),
            password: self.password.clone(),
            generation: self.generation,
            devices: devices.collect(),
            rooms: rooms.collect(),
            uploads: self.uploads.iter().map(|track| track.to_wire()).collect(),
        }
    }

    fn from_wire(wire: &log::Person) -> Result<Self, Malformed> {
        let kind = Kind::parse(&wire.kind).ok_or(Malformed::Missing("the kind of a person"))?;
        let id = PersonId::from_wire(&wire.id)?;
        let name = Name::from_wire(wire.name.as_ref())?;
        let mut person = Self::new(id, name, kind, wire.password.clone());
        person.generation = wire.generation;

        for device in &wire.devices {
            let refresh = device.refresh.iter().map(|hash| TokenHash::from_wire(hash));
            let parsed = Device {
                name: device.name.clone(),
                seen: instant("when a device was seen", device.seen)?,
                refresh: refresh.collect::<Result<_, _>>()?,
            };
            person.devices.insert(DeviceId::from_wire(&device.id)?, parsed);
        }

        for log::Membership { role, invite, stay } in &wire.rooms {
            let (room, role) = Role::from_wire(role.as_ref().ok_or(Malformed::Missing("a role"))?)?;
            let invite = InviteId::from_wire(invite)?;
            person.rooms.insert(room, Membership { role, invite, stay: stay.map(Stay::from_wire) });
        }

        for track in &wire.uploads {
            person.uploads.insert(TrackId::from_wire(track)?);
        }
        Ok(person)
    }
}
