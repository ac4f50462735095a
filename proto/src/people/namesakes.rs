//! Numbers the guests who share a name, so that a host can tell them apart: Sam, Sam 2, Sam 3.
//!
//! The number becomes part of the guest's name, so every client shows it.
//! Accounts log in by their names, and are never numbered.

use std::collections::BTreeSet;

use super::Applying;
use super::person::{Kind, Name, Person};
use crate::denial::Denial;
use crate::ids::{PersonId, RoomCode};
use crate::limits::{DERIVED_TEXT_BYTES_MAX, USER_NAME_BYTES_MAX};

/// Enough for a space and a number above any limit on people.
const NUMBER_BYTES_MAX: usize = 8;

impl Applying<'_> {
    /// The name that a guest gets when they ask for `name`. It differs from that of every account,
    /// and from those of the members and the banned people of `rooms`.
    pub(super) fn distinct_name(&self, name: Name, guest: PersonId, rooms: &[RoomCode]) -> Name {
        let stem = name.shortened_for_number();
        let mut taken = BTreeSet::new();
        for other in self.people_in(rooms).filter(|other| other.id != guest) {
            let could_clash = |form: &&String| stem.forms().any(|own| form.starts_with(own));
            taken.extend(other.name.forms().filter(could_clash));
        }
        let is_taken = |form: &String| taken.contains(form) || self.state.names.contains_key(form);

        let mut candidate = name;
        let mut number = 1;
        while candidate.forms().any(is_taken) {
            number += 1;
            candidate = stem.with_number(number);
        }
        candidate
    }

    /// Numbers a guest if somebody in one of their rooms, or an account, has the same name.
    pub(super) fn number_guest(&mut self, id: PersonId) -> Result<(), Denial> {
        let Some(guest) = self.state.get(id).filter(|person| person.kind == Kind::Guest) else {
            return Ok(());
        };

        let name = self.rules.distinct_name(self, guest.name.clone(), id, &guest.room_codes());
        if name == guest.name {
            return Ok(());
        }
        self.set_name(id, name)
    }

    /// Numbers the guests who have the name that an account has just taken.
    pub(super) fn number_namesakes_of(&mut self, account: &Name) -> Result<(), Denial> {
        if self.state.guests == 0 {
            return Ok(());
        }

        let guests = self.state.iter().filter(|person| person.kind == Kind::Guest);
        let namesakes = guests.filter(|guest| guest.name.looks_like(account));
        let ids: Vec<PersonId> = namesakes.map(|guest| guest.id).collect();
        for id in ids {
            self.number_guest(id)?;
        }
        Ok(())
    }

    /// The members and the banned people of these rooms who have a login.
    fn people_in(&self, codes: &[RoomCode]) -> impl Iterator<Item = &Person> {
        let rooms = codes.iter().filter_map(|code| self.room(code));
        let authors = rooms.flat_map(|room| {
            let members = room.members().into_iter().map(|(member, _)| member);
            members.chain(room.banned())
        });
        authors.filter_map(|author| self.state.get(author.id()?))
    }
}

impl Person {
    pub(super) fn room_codes(&self) -> Vec<RoomCode> {
        self.rooms.keys().cloned().collect()
    }
}

impl Name {
    fn looks_like(&self, other: &Self) -> bool {
        self.forms().any(|own| other.forms().any(|form| form == own))
    }

    /// Cuts off what would exceed the limits once a number is appended.
    fn shortened_for_number(&self) -> Self {
        let shorten = |text: &String, limit: usize| {
            let mut short = text.clone();
            while short.len() > limit - NUMBER_BYTES_MAX {
                short.pop();
            }
            short
        };
        let shorten_form = |form: &String| shorten(form, DERIVED_TEXT_BYTES_MAX);

        Self {
            shown: shorten(&self.shown, USER_NAME_BYTES_MAX),
            folded: shorten_form(&self.folded),
            skeletons: self.skeletons.iter().map(shorten_form).collect(),
        }
    }

    fn with_number(&self, number: u32) -> Self {
        let append = |text: &String| format!("{text} {number}");
        Self {
            shown: append(&self.shown),
            folded: append(&self.folded),
            skeletons: self.skeletons.iter().map(append).collect(),
        }
    }
}
