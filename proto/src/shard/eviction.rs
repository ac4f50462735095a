//! Idle guests make space for new ones when a room or the cluster is full.
//!
//! Who is connected is not in the log. So the leader names candidates in the entry, and `apply`
//! evicts the first that is still there. Owners are never evicted. Banned guests are never
//! forgotten, because their bans would go with them.

use super::Core;
use super::people::EXPIRY_UNKNOWN;
use super::{Shard, Times};
use crate::author::Author;
use crate::denial::Denial;
use crate::event::{Event, EventKind};
use crate::ids::{PersonId, RoomCode};
use crate::people::{Actor, Change, Kind, Person, Purpose, Request};
use crate::room::Room;
use crate::rules::{MemberChange, Role};
use crate::settings::Cap;

/// The most candidates that an entry names for each cap. Entries that are proposed together see the
/// same state, so each names enough candidates for the others too.
const CANDIDATES_MAX: usize = 64;
/// The leader looks at this many of the longest idle guests, and prefers those without a room. The
/// limit bounds its work.
const CONSIDERED_MAX: usize = 512;

type Events = Vec<(RoomCode, Vec<Event>)>;

impl Shard {
    /// Returns the guests who may be evicted for a request, in order. The list is empty unless the
    /// request joins a nearly full room or cluster.
    pub fn eviction_candidates(
        &self,
        request: &Request,
        is_idle: impl Fn(&Person) -> bool,
    ) -> Vec<PersonId> {
        let Some(room) = self.room_joined_by(request) else { return Vec::new() };
        let is_idle_guest = |person: &&Person| person.kind == Kind::Guest && is_idle(person);

        let mut in_room = Vec::new();
        if room.member_count() + CANDIDATES_MAX >= self.core.settings.cap(Cap::Members) {
            let members = room
                .members()
                .into_iter()
                .filter_map(|(member, _)| self.core.people.get(member.id()?));
            in_room.extend(members.filter(is_idle_guest));
            // The guest who was seen longest ago comes first.
            in_room
                .sort_by_cached_key(|guest| guest.devices.values().map(|device| device.seen).max());
        }

        let mut anywhere = Vec::new();
        if self.core.people.guest_count() + CANDIDATES_MAX >= self.core.settings.cap(Cap::Guests) {
            let people = &self.core.people;
            let by_absence = people.logged_out_guests().chain(people.least_recently_seen());
            let idle = by_absence.filter(is_idle_guest);
            anywhere.extend(idle.filter(|guest| self.may_forget(guest)).take(CONSIDERED_MAX));
            // Guests who may not enter any room come first.
            anywhere.sort_by_cached_key(|guest| self.roles_of(guest).any(|role| role.is_ok()));
        }

        anywhere.truncate(CANDIDATES_MAX);
        in_room.truncate(CANDIDATES_MAX);
        anywhere.into_iter().chain(in_room).map(|guest| guest.id).collect()
    }

    /// Evicts as few of the candidates as the request needs, and none if it would fail anyway.
    pub(super) fn evict_for(
        &mut self,
        request: &Request,
        candidates: &[PersonId],
        times: Times,
    ) -> Events {
        if candidates.is_empty() {
            return Events::new();
        }
        let Some(room) = self.room_joined_by(request) else { return Events::new() };
        let code = room.code().clone();

        // The evictions are made in a copy, which is kept only if the request then succeeds.
        let mut trial = self.clone();
        let mut events = Events::new();
        while let Err(denial) = trial.try_out(request.clone()) {
            let evicted = candidates.iter().find_map(|id| trial.evict(*id, &denial, &code, times));
            let Some(evicted) = evicted else { return Events::new() };
            events.extend(evicted);
        }

        *self = trial;
        events
    }

    /// Evicts one guest, or returns `None` if that would not resolve `denial`. A full room never
    /// costs a guest their other rooms.
    fn evict(
        &mut self,
        id: PersonId,
        denial: &Denial,
        code: &RoomCode,
        times: Times,
    ) -> Option<Events> {
        let guest = self.core.people.get(id).filter(|person| person.kind == Kind::Guest)?;
        let cap = denial.cap()?;
        let used = self.used(cap).unwrap_or(self.room(code)?.member_count());
        if self.core.rules.people.is_above_cap(&self.core, cap, used) {
            return None;
        }

        match cap {
            Cap::Members => {
                let role = self.room(code)?.member_role(&guest.author)?;
                if role == Role::Owner {
                    return None;
                }
                // A guest who has other rooms is only removed from this one.
                if self.roles_of(guest).count() > 1 {
                    let person = guest.author.clone();
                    let cluster = Author::default();
                    let kick = EventKind::MemberChanged { person, change: MemberChange::Kick };
                    let event = self.append(code, kick, &cluster, times.without_lead());
                    return Some(vec![(code.clone(), vec![event])]);
                }
            }
            Cap::Guests if self.may_forget(guest) => {}
            _ => return None,
        }

        let forget = Request { actor: Actor::Admin, change: Change::Forget(id) };
        Some(self.apply_request(forget, EXPIRY_UNKNOWN, times).events)
    }

    /// Whether a guest neither owns a room nor is banned from one.
    fn may_forget(&self, guest: &Person) -> bool {
        !self.roles_of(guest).any(|role| matches!(role, Ok(Role::Owner) | Err(Denial::Banned)))
    }

    /// A guest's role in each room that they joined and that still exists.
    fn roles_of(&self, guest: &Person) -> impl Iterator<Item = Result<Role, Denial>> {
        guest.rooms.keys().filter_map(|code| Some(guest.role_in(self.room(code)?)))
    }

    /// The room of the invite that a request uses, if there is one.
    fn room_joined_by(&self, request: &Request) -> Option<&Room> {
        let invite = self.core.people.invite(request.change.used_invite()?)?;
        match &invite.purpose {
            Purpose::Room(code, _) => self.room(code).map(AsRef::as_ref),
            _ => None,
        }
    }
}

impl Core {
    /// Lowering a cap removes nobody: newcomers are refused until the count is back at the cap.
    pub(super) fn is_above_cap(&self, cap: Cap, used: usize) -> bool {
        used > self.settings.cap(cap)
    }
}
