//! Renames or forgets a person in rooms, features and sessions.

use crate::author::Author;
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::people::NameChange;
use crate::rules::{Access, Role};
use crate::shard::{Shard, Times};

impl Shard {
    /// Renames or forgets a person everywhere, and returns the events of the rooms that mention
    /// them.
    pub(super) fn change_name(
        &mut self,
        change: NameChange,
        times: Times,
    ) -> Vec<(RoomCode, Vec<Event>)> {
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
        if self.core.is_personal(code) {
            self.core.rules.people.mark_used(&mut self.core, code, times);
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
        if loses_owner {
            by_room.extend(self.core.rules.people.close_if_abandoned(self, code, times));
        }
        by_room
    }

    /// Closes a private room that has neither an owner nor a successor. It would otherwise open to
    /// the operators.
    pub(in crate::shard) fn close_if_abandoned(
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
}
