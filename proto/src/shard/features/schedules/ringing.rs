//! An alarm that rings, and how its owner stops or snoozes it.
//!
//! Only the beginning is stored. Whether the alarm still rings follows from its room, so every way
//! of pausing that room also ends it. A snooze is one more occurrence of the alarm's time, which
//! any leader fires like the others.

use super::{Context, Schedules};
use crate::command::{Command, Rejection};
use crate::ids::{PersonId, RoomCode};
use crate::reject;
use crate::room::Room;
use crate::shard::features::Act;
use crate::shard::{Applied, Core};
use crate::speakers::Speakers;
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::{BegunAlarm, FireTime, SnoozeAlarm, StoredSchedule, StoredTime};
use crate::wire::v1::Alarm;

/// After this long, the music plays on as if somebody had started it.
const RINGING_MAX: Flicks = Flicks::from_secs(3600);
/// As on most alarm clocks.
const SNOOZE_MINUTES: u32 = 9;
const SNOOZE_MINUTES_MAX: u32 = 60;
/// As the id of a time, this means whichever alarm is current.
const ANY_TIME: u64 = 0;

impl Schedules {
    /// The alarm of a person that rings at `now`, or else the snoozed one that is due first.
    pub fn alarm_of(
        &self,
        core: &Core,
        speakers: &Speakers,
        person: PersonId,
        now: SharedTime,
    ) -> Option<Alarm> {
        let room = core.personal_room(person)?;
        let schedule = self.schedule(room.code())?;

        if let Some((begun, stored)) = ringing(schedule, room, now) {
            let speakers = speakers.names_playing(core, person, room.code());
            return Some(Alarm { due_unix: begun.due_unix, speakers, ..describe(room, stored) });
        }

        let stored = first_snoozed(schedule, ANY_TIME)?;
        let due_unix = stored.snoozed_until_unix;
        Some(Alarm { due_unix, snoozed_until_unix: due_unix, ..describe(room, stored) })
    }

    /// Records that a start has begun, if it is an alarm. Its owner's sleep timer must not end it.
    pub(in crate::shard) fn begin_alarm(
        &mut self,
        cx: &mut dyn Context,
        fire: &FireTime,
        act: Act<'_>,
    ) {
        if !cx.is_personal(act.code) {
            return;
        }
        if let Some(owner) = act.by.id() {
            cx.cancel_sleep(owner, act.code);
        }

        let sounds_from = act.times.effective_in(&cx.rooms[act.code]).0;
        let begun = BegunAlarm { time: fire.id, due_unix: fire.due_unix, sounds_from };
        self.schedule_mut(act.code).begun_alarm = Some(begun);
    }

    /// Silences an alarm that rings, or cancels its snooze. Otherwise this does nothing, so that a
    /// second device's *Stop* pauses no other music.
    pub(super) fn stop_alarm(
        &mut self,
        cx: &mut dyn Context,
        time: u64,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        let silenced = self.silence(cx, time, act, applied)?;
        let stopped = silenced.or_else(|| self.snoozed_id(act.code, time));
        if let Some(id) = stopped {
            self.set_snooze(act.code, id, 0);
        }
        Ok(())
    }

    /// Silences an alarm that rings, and has it ring again. One that is snoozed already gets the
    /// new end.
    pub(super) fn snooze_alarm(
        &mut self,
        cx: &mut dyn Context,
        snooze: &SnoozeAlarm,
        now_unix: i64,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        let minutes = match snooze.minutes {
            0 => SNOOZE_MINUTES,
            1..=SNOOZE_MINUTES_MAX => snooze.minutes,
            _ => return Err(reject!(Invalid::snooze_length, "a snooze lasts an hour at most")),
        };

        let silenced = self.silence(cx, snooze.time, act, applied)?;
        let Some(id) = silenced.or_else(|| self.snoozed_id(act.code, snooze.time)) else {
            return Err(reject!(Invalid::no_alarm, "no alarm is ringing"));
        };

        // The leader looks for due times at full minutes.
        let nearest_minute = now_unix.saturating_add(30).div_euclid(60);
        let until_unix = (nearest_minute + i64::from(minutes)).saturating_mul(60);
        self.set_snooze(act.code, id, until_unix);
        Ok(())
    }

    /// Pauses the room if this time rings in it. Returns the id of the time that rang.
    fn silence(
        &mut self,
        cx: &mut dyn Context,
        time: u64,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<Option<u64>, Rejection> {
        let Act { code, by, times } = act;
        let schedule = self.schedule_mut(code);
        let rings = ringing(schedule, &cx.rooms[code], times.stamp).map(|(begun, _)| begun.time);
        let Some(id) = rings.filter(|id| is_meant(*id, time)) else { return Ok(None) };

        schedule.begun_alarm = None;
        schedule.open_start = None;
        let events = cx.edit(code, &Command::Pause { entry: None }, by, times)?;
        applied.events.push((code.clone(), events));
        Ok(Some(id))
    }

    fn snoozed_id(&self, code: &RoomCode, time: u64) -> Option<u64> {
        first_snoozed(self.schedule(code)?, time).map(StoredTime::id)
    }

    fn set_snooze(&mut self, code: &RoomCode, id: u64, until_unix: i64) {
        let mut times = self.schedule_mut(code).times.iter_mut();
        if let Some(stored) = times.find(|stored| stored.id() == id) {
            stored.snoozed_until_unix = until_unix;
        }
    }
}

/// The alarm that has begun in a room and its time, if it still rings.
fn ringing<'a>(
    schedule: &'a StoredSchedule,
    room: &Room,
    now: SharedTime,
) -> Option<(&'a BegunAlarm, &'a StoredTime)> {
    let begun = schedule.begun_alarm.as_ref()?;
    let stored = schedule.times.iter().find(|stored| stored.id() == begun.time)?;
    let sounds_from = SharedTime(begun.sounds_from);

    // Somebody who skips a song, or pauses and resumes, is awake.
    let last_action = room.last_action().filter(|last| last.by.id().is_some());
    let is_taken_over = last_action.is_some_and(|last| last.at > sounds_from);
    let has_music = room.live().is_some() || room.queue_len_at(now.max(room.last_effective())) > 0;

    let rings = room.is_sounding() && has_music && !is_taken_over;
    (rings && now < sounds_from + RINGING_MAX).then_some((begun, stored))
}

fn first_snoozed(schedule: &StoredSchedule, time: u64) -> Option<&StoredTime> {
    let meant = schedule.times.iter().filter(|stored| is_meant(stored.id(), time));
    let snoozed = meant.filter(|stored| stored.snoozed_until_unix != 0);
    snoozed.min_by_key(|stored| stored.snoozed_until_unix)
}

fn is_meant(id: u64, asked: u64) -> bool {
    asked == ANY_TIME || asked == id
}

fn describe(room: &Room, stored: &StoredTime) -> Alarm {
    let title = stored.time.as_ref().map(|time| time.list_title.clone()).unwrap_or_default();
    Alarm { room: room.code().to_string(), time: stored.id(), title, ..Alarm::default() }
}
