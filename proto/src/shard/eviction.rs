//! Idle guests make space for new ones when a room or the cluster is full.
//!
//! Who is connected is not in the log. So the leader names candidates in the entry, and `apply`
//! evicts the first that is still there. Owners are never evicted. Banned guests are never
//! forgotten, because their bans would go with them.

use super::{Shard, Times};
use crate::author::Author;
use crate::denial::Denial;
use crate::event::{Event, EventKind};
use crate::ids::{PersonId, RoomCode};
use crate::level::FeatureLevel;
use crate::people::{Actor, Change, Kind, Person, Purpose, Request};
use crate::room::Room;
use crate::rules::{MemberChange, Role};
use crate::settings::Cap;

/// Entries that are proposed together see the same state, so each names enough candidates for the
/// others too.
const CANDIDATES: usize = 64;
/// Guests without a room are preferred among this many of the longest idle. It bounds the leader's
/// work.
const CONSIDERED: usize = 512;

type Events = Vec<(RoomCode, Vec<Event>)>;

impl Shard {
    /// The guests who may be evicted for a request, in order. Empty unless it joins a nearly full
    /// room or cluster.
    pub fn eviction_candidates(
        &self,
        request: &Request,
        is_idle: impl Fn(&Person) -> bool,
    ) -> Vec<PersonId> {
        let Some(room) =
            self.joined_by(request).filter(|_| self.core.level >= FeatureLevel::GUESTS)
        else {
            return Vec::new();
        };
        let is_idle_guest = |person: &&Person| person.kind == Kind::Guest && is_idle(person);
        let mut in_room = Vec::new();
        let mut anywhere = Vec::new();
        if room.member_count() + CANDIDATES >= self.core.settings.cap(Cap::Members) {
            let members =
                room.members().into_iter().filter_map(|(it, _)| self.core.people.get(it.id()?));
            in_room.extend(members.filter(is_idle_guest));
            in_room.sort_by_cached_key(|guest| guest.devices.values().map(|it| it.seen).max());
        }
        if self.core.people.guest_count() + CANDIDATES >= self.core.settings.cap(Cap::Guests) {
            let idle = self.core.people.least_recently_seen().filter(is_idle_guest);
            anywhere.extend(idle.filter(|guest| self.may_forget(guest)).take(CONSIDERED));
            anywhere.sort_by_cached_key(|guest| self.roles_of(guest).any(|role| role.is_ok()));
        }
        let lists = [anywhere, in_room].into_iter();
        lists.flat_map(|guests| guests.into_iter().take(CANDIDATES)).map(|guest| guest.id).collect()
    }

    /// Evicts as few of the candidates as the request needs, and none if it would fail anyway.
    pub(super) fn evict_for(
        &mut self,
        request: &Request,
        candidates: &[PersonId],
        times: Times,
    ) -> Events {
        let Some(room) = self.joined_by(request).filter(|_| !candidates.is_empty()) else {
            return Events::new();
        };
        let code = room.code().clone();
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

    /// Evicts one guest, if that helps against `denial`. A full room never costs a guest their
    /// other rooms.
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
        // Lowering a cap removes nobody: newcomers are refused until the count is back at the cap.
        if self.core.level >= FeatureLevel::LIBRARY && used > self.core.settings.cap(cap) {
            return None;
        }
        if cap == Cap::Members {
            self.room(code)?.member_role(&guest.author).filter(|role| *role != Role::Owner)?;
            if self.roles_of(guest).count() > 1 {
                let person = guest.author.clone();
                let cluster = Author::default();
                let kick = EventKind::MemberChanged { person, change: MemberChange::Kick };
                let event = self.append(code, kick, &cluster, times.without_lead());
                return Some(vec![(code.clone(), vec![event])]);
            }
        } else if cap != Cap::Guests || !self.may_forget(guest) {
            return None;
        }
        let forget = Request { actor: Actor::Admin, change: Change::Forget(id) };
        Some(self.apply_request(forget, 0, times).events)
    }

    fn may_forget(&self, guest: &Person) -> bool {
        !self.roles_of(guest).any(|role| matches!(role, Ok(Role::Owner) | Err(Denial::Banned)))
    }

    /// A guest's role in each room that they joined and that still exists.
    fn roles_of(&self, guest: &Person) -> impl Iterator<Item = Result<Role, Denial>> {
        guest.rooms.keys().filter_map(|code| Some(guest.role_in(self.room(code)?)))
    }

    fn joined_by(&self, request: &Request) -> Option<&Room> {
        match &self.core.people.invite(request.change.used_invite()?)?.purpose {
            Purpose::Room(code, _) => self.room(code).map(AsRef::as_ref),
            _ => None,
        }
    }
}
