//! The times of a personal room are its owner's alarms. If that room stops being personal or is
//! closed, they move to a new personal room.

use super::{Context, Schedules};
use crate::author::{Author, User};
use crate::command::{Command, RoomCommand};
use crate::event::EventKind;
use crate::ids::RoomCode;
use crate::rules::{Setting, Switch};
use crate::shard::{Applied, Core, Times};
use crate::wire::log::v1::{StoredSchedule, StoredTime};

/// The alarms of a personal room that a command is about to end.
pub(in crate::shard) struct Alarms {
    owner: Author,
    /// The room's schedule before the command.
    schedule: StoredSchedule,
}

impl Schedules {
    /// Whether a room's times would move to a new personal room if it ended.
    pub fn keeps_times(&self, core: &Core, code: &RoomCode) -> bool {
        let may_schedule = |creator: &Author| self.may_schedule(core, code, creator).is_ok();
        core.is_personal(code) && may_schedule(core.rooms[code].created_by())
    }

    /// The alarms that would lose their room if this command succeeded.
    pub(in crate::shard) fn alarms_ended_by(
        &self,
        core: &Core,
        request: &RoomCommand,
    ) -> Option<Alarms> {
        let ends_room = matches!(
            request.command,
            Command::Close | Command::Configure(Setting::Switch(Switch::Personal, false))
        );
        if !ends_room || !self.keeps_times(core, &request.room) {
            return None;
        }

        let owner = core.rooms[&request.room].created_by().clone();
        let schedule = self.schedule(&request.room)?.clone();
        Some(Alarms { owner, schedule })
    }

    /// Moves alarms into a new personal room, if the command has ended theirs.
    pub(in crate::shard) fn move_alarms(
        &mut self,
        cx: &mut dyn Context,
        alarms: Alarms,
        request: &RoomCommand,
        times: Times,
        applied: &mut Applied,
    ) {
        let Alarms { owner, schedule } = alarms;
        let person = User::of(&owner).to_string();
        let is_own = |time: &StoredTime| time.by == person;
        let own: Vec<StoredTime> = schedule.times.into_iter().filter(is_own).collect();
        if own.is_empty() || cx.is_personal(&request.room) {
            return;
        }

        // At the limit of rooms, the times stay where they are. Closing a room makes space.
        let new_room = new_code(request);
        if cx.create_personal(&new_room, &owner, times, applied).is_err() {
            return;
        }

        let moved = self.schedule_mut(&new_room);
        moved.times = own;
        moved.last_id = schedule.last_id;
        moved.misses = schedule.misses;
        moved.last_miss = schedule.last_miss;

        if cx.room(&request.room).is_some() {
            self.forget_times(&request.room, is_own);

            // Clients learn of a change by the revision.
            let event = cx.append(&request.room, EventKind::OrderChanged, &Author::upkeep(), times);
            let earlier = applied.events.iter_mut().find(|(code, _)| *code == request.room);
            if let Some((_, events)) = earlier {
                events.push(event);
            }
        }
    }

    fn forget_times(&mut self, code: &RoomCode, is_moved: impl Fn(&StoredTime) -> bool) {
        let schedule = self.schedule_mut(code);
        schedule.times.retain(|time| !is_moved(time));
        schedule.misses.clear();
        schedule.open_start = None;
        schedule.begun_alarm = None;
    }
}

/// Derives the code of a new personal room from the command's session, because `apply` has no
/// random numbers. A session's id is random, and the room's guests never see it.
fn new_code(request: &RoomCommand) -> RoomCode {
    let mut hasher = blake3::Hasher::new_derive_key("jam: the code of a new personal room");
    hasher.update(&request.session.0).update(&request.number.to_le_bytes());

    let mut bits = [0; 8];
    hasher.finalize_xof().fill(&mut bits);
    RoomCode::from_random(u64::from_le_bytes(bits))
}
