//! What was heard in a personal room stays its creator's. For a member, the room's history begins
//! with their arrival. For everybody else, it begins when the room is opened.

use super::{GuestAccess, RoomGuests};
use crate::author::Author;
use crate::event::{Event, EventKind};
use crate::ids::{PersonId, RoomCode};
use crate::room::Room;
use crate::rules::{Access, MemberChange, Setting, Switch};
use crate::time::SharedTime;

impl GuestAccess {
    /// Hides a personal room's past from whom an event lets in. The room has just applied it.
    pub(in crate::shard) fn follow_personal_room(&mut self, room: &Room, event: &Event) {
        let at = event.effective_at;
        match &event.kind {
            EventKind::Configured(Setting::Switch(Switch::Personal, false)) => {
                self.edit(room.code(), |guests| guests.open_up(room, at));
            }
            _ if !is_personal(room) => {}
            EventKind::Configured(Setting::Access(_) | Setting::Switch(Switch::Personal, true)) => {
                self.edit(room.code(), |guests| guests.follow_access(room, at));
            }
            EventKind::MemberChanged { person, change: MemberChange::Role(_) } => {
                self.edit(room.code(), |guests| guests.admit_to_personal(room, person, at));
            }
            _ => {}
        }
    }

    /// If a room is personal, everybody who may enter it counts as arriving now.
    pub(in crate::shard) fn hide_personal_past(&mut self, room: &Room, at: SharedTime) {
        if !is_personal(room) {
            return;
        }

        self.edit(room.code(), |guests| {
            guests.follow_access(room, at);
            for (member, _) in room.members() {
                guests.admit_to_personal(room, member, at);
            }
        });
    }

    /// When a personal room was opened.
    pub(in crate::shard) fn opening_time(&self, code: &RoomCode) -> Option<SharedTime> {
        Some(self.0.get(code)?.opening?.at)
    }
}

impl RoomGuests {
    fn open_up(&mut self, room: &Room, at: SharedTime) {
        self.opening = Some(self.arrive(room, at));
    }

    /// A personal room is open while its code is enough to enter it.
    fn follow_access(&mut self, room: &Room, at: SharedTime) {
        if room.settings().access == Access::Private {
            self.opening = None;
        } else {
            self.open_up(room, at);
        }
    }

    /// Gives a member an arrival that holds even if they have an account, or register later.
    fn admit_to_personal(&mut self, room: &Room, member: &Author, at: SharedTime) {
        let Some(id) = member.id().filter(|id| !is_creator(room, Some(*id))) else { return };
        let mut arrival = match self.arrivals.get(&id) {
            Some(earlier) => *earlier,
            None => self.arrive(room, at),
        };
        arrival.is_in_personal_room = true;
        self.arrivals.insert(id, arrival);
    }
}

/// The setting outlasts the room's creator, and so does the secrecy of what they heard.
pub(super) fn is_personal(room: &Room) -> bool {
    room.settings().is_on(Switch::Personal)
}

pub(super) fn is_creator(room: &Room, person: Option<PersonId>) -> bool {
    person.is_some() && person == room.created_by().id()
}
