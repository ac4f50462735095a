//! Counts each person's rooms and queue entries, and enforces their quotas. Unverified people have
//! no quota, because they could take another name.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;

use super::Core;
use super::uses::count_down;
use crate::author::Author;
use crate::denial::Denial;
use crate::event::EventKind;
use crate::ids::{PersonId, RoomCode};
use crate::people::Person;
use crate::room::{Room, Turnover};
use crate::rules::{Setting, Switch};

const GIB_BYTES: u64 = 1 << 30;

/// The rooms and queue entries of each person. People who have none are left out.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Holdings {
    /// A room counts for its creator, also after a handover: nobody can fill another person's
    /// quota.
    rooms: OrdMap<PersonId, Arc<BTreeSet<RoomCode>>>,
    entries: OrdMap<PersonId, usize>,
}

impl Holdings {
    pub fn add_room(&mut self, room: &Room) {
        if let Some(creator) = room.created_by().id() {
            Arc::make_mut(self.rooms.entry(creator).or_default()).insert(room.code().clone());
        }
    }

    pub fn remove_room(&mut self, room: &Room) {
        let Some(creator) = room.created_by().id() else { return };
        let mut rooms = self.rooms.remove(&creator).unwrap_or_default();
        Arc::make_mut(&mut rooms).remove(room.code());
        if !rooms.is_empty() {
            self.rooms.insert(creator, rooms);
        }
    }

    /// Counts the entries that a room has gained and lost.
    pub fn count_turnover(&mut self, turnover: &Turnover) {
        for person in turnover.added.iter().filter_map(|usage| usage.person) {
            *self.entries.entry(person).or_default() += 1;
        }
        for person in turnover.dropped.iter().filter_map(|usage| usage.person) {
            count_down(&mut self.entries, &person);
        }
    }

    pub fn forget(&mut self, person: PersonId) {
        self.rooms.remove(&person);
        self.entries.remove(&person);
    }

    pub fn entries_of(&self, person: PersonId) -> usize {
        self.entries.get(&person).copied().unwrap_or(0)
    }

    pub fn rooms_of(&self, person: &Author) -> impl Iterator<Item = &RoomCode> {
        person.id().and_then(|id| self.rooms.get(&id)).into_iter().flat_map(|rooms| rooms.iter())
    }
}

impl Core {
    /// Checks that what an event adds fits into the user's quota.
    pub(super) fn expect_within_quota(
        &self,
        code: &RoomCode,
        kind: &EventKind,
        user: &Author,
    ) -> Result<(), Denial> {
        // Most events count for no quota, and need not look it up.
        let quota = || self.rules.people.quota(self.people.get(user.id()?)?.kind);
        let own_rooms = || self.holdings.rooms_of(user);
        let own_entries = || self.holdings.entries.get(&user.id()?).copied();

        match kind {
            EventKind::Created { .. } => match quota() {
                Some(quota) if own_rooms().count() >= quota.rooms => {
                    Err(Denial::OverQuota("rooms", quota.rooms))
                }
                _ => Ok(()),
            },
            EventKind::Enqueued { .. } => match quota() {
                Some(quota) if own_entries().is_some_and(|count| count >= quota.entries) => {
                    Err(Denial::OverQuota("entries in all rooms", quota.entries))
                }
                _ => Ok(()),
            },
            EventKind::Configured(Setting::Switch(Switch::Personal, true)) => {
                let is_first_personal = own_rooms().any(|own| own == code)
                    && !own_rooms().any(|own| self.is_personal(own));
                if is_first_personal { Ok(()) } else { Err(Denial::OnePersonalRoom) }
            }
            _ => Ok(()),
        }
    }

    /// Checks that one more upload fits into a person's quota. Looks at all of their uploads.
    pub(super) fn expect_upload_within_quota(
        &self,
        person: &Person,
        bytes: u64,
    ) -> Result<(), Denial> {
        let Some(quota) = self.rules.people.quota(person.kind) else { return Ok(()) };
        if person.uploads.len() >= quota.uploads {
            return Err(Denial::OverQuota("uploaded songs", quota.uploads));
        }

        let tracks = person.uploads.iter().filter_map(|id| self.track(id));
        let total_bytes = tracks.fold(bytes, |sum, track| sum.saturating_add(track.bytes));
        if total_bytes > quota.upload_gib as u64 * GIB_BYTES {
            return Err(Denial::OverQuota("GiB of uploaded songs", quota.upload_gib));
        }
        Ok(())
    }
}
