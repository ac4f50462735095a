//! The lifetime of rooms: when each was last used, how it expires, and what remains after it is
//! closed.

use imbl::{OrdMap, OrdSet, Vector};

use super::{Applied, Core, Outcome, Shard, Times, weight};
use crate::author::Author;
use crate::convert::{Malformed, instant};
use crate::event::EventKind;
use crate::ids::RoomCode;
use crate::limits::CLOSED_ROOMS_MAX;
use crate::room::Turnover;
use crate::rules::Switch;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

/// The use and the closing of rooms.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Lifetimes {
    /// When each room was last edited or marked as heard, by [`Shard::aged`].
    pub used: OrdMap<RoomCode, SharedTime>,
    /// The codes of closed rooms, oldest first. Clients that ask for one learn that it is closed,
    /// and no new room gets its code.
    pub closed: Vector<RoomCode>,
    /// The same codes as in `closed`, for lookups.
    closed_index: OrdSet<RoomCode>,
}

impl Lifetimes {
    /// Restores which rooms are closed, and when each open room was last used. `rooms_used` is
    /// parallel to `rooms`.
    pub fn read(snapshot: &log::ShardSnapshot) -> Result<Self, Malformed> {
        if snapshot.rooms_used.len() != snapshot.rooms.len() {
            return Err(Malformed::Missing("when a room was last used"));
        }

        let mut lifetimes = Self::default();
        for code in &snapshot.closed {
            lifetimes.close(&RoomCode::parse(code)?);
        }
        for (room, used) in snapshot.rooms.iter().zip(&snapshot.rooms_used) {
            let code = RoomCode::parse(&room.code)?;
            let used = instant("a room's last use", *used)?;
            lifetimes.mark_used(&code, used);
        }
        Ok(lifetimes)
    }

    pub fn mark_used(&mut self, code: &RoomCode, aged: SharedTime) {
        self.used.insert(code.clone(), aged);
    }

    fn close(&mut self, code: &RoomCode) {
        self.used.remove(code);
        self.closed.push_back(code.clone());
        self.closed_index.insert(code.clone());

        if self.closed.len() > CLOSED_ROOMS_MAX
            && let Some(oldest) = self.closed.pop_front()
        {
            self.closed_index.remove(&oldest);
        }
    }
}

impl Shard {
    /// When a room that can expire was last edited or marked as heard, by [`Shard::aged`].
    pub fn last_used(&self, code: &RoomCode) -> Option<SharedTime> {
        let used = *self.core.lifetimes.used.get(code)?;
        let can_expire =
            !self.core.is_personal(code) && !self.features.schedules.is_scheduled(code);
        can_expire.then_some(used)
    }

    pub(super) fn mark_heard(
        &mut self,
        mark: &log::MarkHeard,
        times: Times,
    ) -> Result<Applied, Malformed> {
        let code = RoomCode::parse(&mark.room)?;
        self.core.mark_used(&code, times);
        Ok(Applied::only(Outcome::Nothing))
    }

    /// Closes an idle room, unless it was heard or changed after the leader proposed this.
    pub(super) fn expire(
        &mut self,
        expire: &log::ExpireRoom,
        times: Times,
    ) -> Result<Applied, Malformed> {
        let code = RoomCode::parse(&expire.room)?;
        let is_unchanged = self.last_used(&code) == Some(SharedTime(expire.used))
            && self.room(&code).is_some_and(|room| room.revision().0 == expire.revision);

        let mut applied = Applied::only(Outcome::Nothing);
        if is_unchanged {
            let event = self.append(&code, EventKind::Closed, &Author::default(), times);
            applied.events.push((code, vec![event]));
        }
        Ok(applied)
    }
}

impl Core {
    /// Whether this is the code of a room that was closed or has expired.
    pub(super) fn is_closed(&self, code: &RoomCode) -> bool {
        self.lifetimes.closed_index.contains(code)
    }

    /// A room is personal until its creator is forgotten.
    pub(super) fn is_personal(&self, code: &RoomCode) -> bool {
        self.room(code).is_some_and(|room| {
            room.settings().is_on(Switch::Personal) && room.created_by().id().is_some()
        })
    }

    /// Records that a room is in use, which postpones its expiry.
    pub(super) fn mark_used(&mut self, code: &RoomCode, times: Times) {
        if self.rooms.contains_key(code) {
            self.lifetimes.mark_used(code, times.aged);
        }
    }

    /// Frees all that a closed room held, and ends its invites. The features learn of it from
    /// [`Shard::follow_closing`].
    pub(super) fn remove_room(&mut self, code: &RoomCode, aged: SharedTime) {
        let Some(room) = self.rooms.remove(code) else { return };

        self.rooms_weight -= weight::of(&room);
        let turnover = Turnover { added: Vec::new(), dropped: room.usages().collect() };
        self.count_turnover(code, &turnover, aged);
        self.holdings.remove_room(&room);

        self.lifetimes.close(code);
        for invite in self.people.invites_to(code) {
            self.people.end_invite(invite, aged);
        }
    }
}
