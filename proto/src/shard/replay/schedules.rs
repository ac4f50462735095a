//! The replaced rules of weekly times and alarms.

use crate::command::{Command, Rejection, RoomCommand};
use crate::ids::RoomCode;
use crate::phrase::Phrased;
use crate::replay::rules;
use crate::shard::features::Act;
use crate::shard::features::schedules::alarms::Alarms;
use crate::shard::features::schedules::open_start::{self, Begun};
use crate::shard::features::schedules::{Context, Schedules, firing, speakers};
use crate::shard::features::speakers::HouseCall;
use crate::shard::{Applied, Core, Times};
use crate::wire::log::v1::{FireTime, OpenStart, StoredTime};
use crate::wire::v1::{ScheduledSpeaker, WeeklyTime};

rules! {
    pub(in crate::shard) struct Rules;

    /// A time could start neither a station nor the daily mix.
    fn has_station_or_mix(time: &WeeklyTime) -> bool {
        ..SCHEDULED => false,
        _ => time.has_station_or_mix(),
    }

    /// The person who had saved a time was the author of its events.
    fn as_scheduled(times: Times) -> Times {
        ..SCHEDULED => times,
        _ => Times { is_scheduled: true, ..times },
    }

    /// A late pause or last song was missed.
    fn close_late(
        schedules: &Schedules,
        cx: &mut dyn Context,
        stored: &StoredTime,
        fire: &FireTime,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Option<Vec<Phrased>> {
        ..SCHEDULED => None,
        _ => schedules.close_late(cx, stored, fire, act, applied),
    }

    /// A scheduled pause did nothing in a paused room.
    fn take_over_pause(cx: &mut dyn Context, act: Act<'_>, applied: &mut Applied) {
        ..SCHEDULED => (),
        _ => firing::take_over_pause(cx, act, applied),
    }

    /// A start called its speakers once, and counted as fired whether or not anybody heard it.
    fn open_start(
        schedules: &mut Schedules,
        cx: &mut dyn Context,
        begun: Begun<'_>,
        act: Act<'_>,
        applied: &mut Applied,
    ) {
        ..ALARMS => call_speakers_once(schedules, cx, begun, act, applied),
        _ => schedules.open_start(cx, begun, act, applied),
    }

    /// A late last song skipped only the current entry.
    fn end_last_song(
        cx: &mut dyn Context,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<Vec<Phrased>, Rejection> {
        ..ALARMS => skip_current(cx, act, applied).map(|()| Vec::new()),
        _ => Ok(firing::end_last_song(cx, act, applied)),
    }

    /// A pipe or a capture played on after the last song.
    fn end_pipe(
        cx: &mut dyn Context,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        ..ALARMS => Ok(()),
        _ => firing::end_pipe(cx, act, applied),
    }

    /// A start did not report the announcements of the evening before.
    fn dropped_announcements(core: &Core, act: Act<'_>) -> Vec<Phrased> {
        ..ALARMS => Vec::new(),
        _ => firing::dropped_announcements(core, act),
    }

    /// An interrupted station outlasted a scheduled list.
    fn end_interrupted_station(
        cx: &mut dyn Context,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        ..ALARMS => Ok(()),
        _ => firing::end_interrupted_station(cx, act, applied),
    }

    /// Alarms ended with their personal room.
    fn alarms_ended_by(
        schedules: &Schedules,
        core: &Core,
        request: &RoomCommand,
    ) -> Option<Alarms> {
        ..ALARMS => None,
        _ => schedules.alarms_ended_by(core, request),
    }

    /// The miss of a start did not name a failed station.
    fn station_problem(cx: &dyn Context, time: &WeeklyTime, code: &RoomCode) -> Option<Phrased> {
        ..CROSSFADE => None,
        _ => open_start::station_problem(cx, time, code),
    }

    /// An alarm was a start like any other.
    fn begin_alarm(schedules: &mut Schedules, cx: &mut dyn Context, fire: &FireTime, act: Act<'_>) {
        ..SNOOZE => (),
        _ => schedules.begin_alarm(cx, fire, act),
    }

    /// The problems of a start had no phrases.
    fn add_problem(start: &mut OpenStart, problem: Phrased) {
        ..PHRASES => start.problems.push(problem.english),
        _ => start.add_problem(problem),
    }
}

fn call_speakers_once(
    schedules: &mut Schedules,
    cx: &mut dyn Context,
    mut begun: Begun<'_>,
    act: Act<'_>,
    applied: &mut Applied,
) {
    if let Some((person, time)) = act.by.id().zip(begun.stored.time.as_ref()) {
        for ScheduledSpeaker { id, name } in &time.speakers {
            let call = HouseCall { person, speaker: id, room: act.code, volume: time.volume };
            if let Err(refusal) = cx.send_house_speaker(call, act.times, applied) {
                begun.problems.push(speakers::problem(name, refusal.into()));
            }
        }
    }

    let has_fired = true;
    schedules.record_outcome(cx, act.code, begun, has_fired);
}

fn skip_current(
    cx: &mut dyn Context,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let room = &cx.rooms[act.code];
    let Some(entry) = room.at(act.times.effective_in(room)).entry else { return Ok(()) };
    firing::apply_command(cx, &Command::Skip { entry: entry.id }, act, applied)
}
