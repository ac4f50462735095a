//! Fires one occurrence of a weekly time, or records that it was missed.
//!
//! A time acts through the code that applies people's commands, with the rights of the person who
//! has saved it.

use super::context::atomically;
use super::misses::reason_of;
use super::open_start::Begun;
use super::times::Action;
use super::{Context, Schedules};
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::EventKind;
use crate::ids::RoomCode;
use crate::live::{Hold, Kind};
use crate::phrase;
use crate::phrase::Phrased;
use crate::reject;
use crate::shard::answers::{Proposal, Sender};
use crate::shard::features::evenings::Requests;
use crate::shard::features::orders::RoomOrders;
use crate::shard::features::{Act, View};
use crate::shard::{Applied, Core, Outcome, Times};
use crate::time::SharedTime;
use crate::wire::log::v1::{
    ChangeLive, ChangeParty, FireTime, SavedStation, StartLive, StoredTime, change_live,
};
use crate::wire::v1::{MissedTime, WeeklyTime};

const TOO_LATE: &str =
    "it was over ten minutes late; the server may have been off, asleep or without a majority";

impl FireTime {
    /// An occurrence that is later than this does not fire, unless it closes the room.
    pub const LATE_SECS_MAX: i64 = 10 * 60;
    /// The `date` of the occurrence with which a snoozed alarm rings again.
    pub const SNOOZE_DATE: i32 = 0;
}

impl Schedules {
    /// The person in whose name a time fires, if they still may schedule in its room.
    pub fn scheduler_of(
        &self,
        core: &Core,
        code: &RoomCode,
        time: &StoredTime,
    ) -> Result<Author, Rejection> {
        let user = User::parse(&time.by).ok_or(Malformed::Missing("who set a time"))?;
        let author = Author::new(user.id(), core.name_of(&user));
        self.may_schedule(core, code, &author).map_err(|_| {
            reject!(
                NotAllowed::former_owner,
                "the person who set it no longer owns the room; set it again"
            )
        })?;
        Ok(author)
    }

    /// Fires an occurrence that the leader has proposed, and records a miss if it fails in whole or
    /// in part.
    ///
    /// If the action is refused, the occurrence stays pending. The leader then tries again, or
    /// proposes its failure.
    pub(super) fn fire(
        &mut self,
        cx: &mut dyn Context,
        fire: &FireTime,
        now_unix: i64,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<(), Rejection> {
        let Act { code, times, .. } = act;
        let stored = self.mark_occurrence_done(code, fire)?;
        let time = stored.time.clone().unwrap_or_default();

        let now_unix = now_unix.saturating_add(secs_waited(fire, times));
        let is_late = now_unix.saturating_sub(fire.due_unix) > FireTime::LATE_SECS_MAX;
        let times = cx.rules.schedules.as_scheduled(times);

        let (has_fired, problems) = if !fire.failure.is_empty() {
            (false, vec![Phrased::from_wire(&fire.failure, &fire.failure_phrase)])
        } else if is_late {
            let act = Act { times, ..act };
            match cx.rules.schedules.close_late(self, cx, &stored, fire, act, applied) {
                Some(left_out) => (true, left_out),
                None => (false, vec![phrase!(too_late, "{TOO_LATE}")]),
            }
        } else {
            let by = &self.scheduler_of(cx, code, &stored)?;
            let act = Act { code, by, times };
            let problems = self.perform(cx, &time, fire, now_unix, act, applied)?;

            // The room has moved on, so an earlier start calls no more speakers.
            self.schedule_mut(code).open_start = None;
            if Action::of(&time)? == Action::Start {
                // The open start records its own outcome.
                let begun = Begun { stored: &stored, fire, now_unix, problems };
                cx.rules.schedules.open_start(self, cx, begun, act, applied);
                cx.rules.schedules.begin_alarm(self, cx, fire, act);
                return Ok(());
            }
            (true, problems)
        };

        let begun = Begun { stored: &stored, fire, now_unix, problems };
        self.record_outcome(cx, code, begun, has_fired);
        Ok(())
    }

    /// Records when a time has fired, if it has, and a miss if there were problems.
    pub(in crate::shard) fn record_outcome(
        &mut self,
        core: &Core,
        code: &RoomCode,
        begun: Begun<'_>,
        has_fired: bool,
    ) {
        let Begun { stored, fire, now_unix, problems } = begun;
        let schedule = self.schedule_mut(code);
        let mut times = schedule.times.iter_mut().filter_map(|stored| stored.time.as_mut());
        if has_fired && let Some(time) = times.find(|time| time.id == fire.id) {
            time.fired_unix = now_unix;
        }

        if let Some(reason) = reason_of(problems) {
            let time = stored.time.clone().unwrap_or_default();
            let miss = MissedTime {
                time: time.id,
                due_unix: fire.due_unix,
                action: time.action,
                partly: has_fired,
                ..MissedTime::default()
            };
            schedule.add_miss(core, miss, reason);
        }
    }

    /// Marks a pending occurrence as done. Returns its time as it was before.
    fn mark_occurrence_done(
        &mut self,
        code: &RoomCode,
        fire: &FireTime,
    ) -> Result<StoredTime, Rejection> {
        let is_pending = |stored: &StoredTime| {
            stored.id() == fire.id
                && stored.version == fire.version
                && stored.is_pending(fire.date, fire.due_unix)
        };
        let schedule = self.schedule_mut(code);
        let Some(at) = schedule.times.iter().position(is_pending) else {
            return Err(Rejection::other(ErrorCode::Stale, "this time has fired or was changed"));
        };

        let stored = schedule.times[at].clone();
        schedule.times[at].settle(fire.date);
        Ok(stored)
    }

    /// Leaves the room as a pause or a last song would have if it had fired in time. Returns what
    /// had to be left out, or `None` if the time is a start or can't be performed, which the caller
    /// records as a miss.
    pub(in crate::shard) fn close_late(
        &self,
        cx: &mut dyn Context,
        stored: &StoredTime,
        fire: &FireTime,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Option<Vec<Phrased>> {
        let time = stored.time.as_ref()?;
        let action = Action::of(time).ok()?;
        if action == Action::Start {
            return None;
        }
        let by = self.scheduler_of(cx, act.code, stored).ok()?;
        let act = Act { by: &by, ..act };

        // A refusal must become a miss. An occurrence that stayed pending would hold up the room's
        // later ones.
        let mut steps = Applied::only(Outcome::Nothing);
        let problems = atomically(cx, |cx| self.close(cx, time, fire, act, &mut steps)).ok()?;
        applied.events.extend(steps.events);
        Some(problems)
    }

    /// Performs a pause or a last song as of the time when it was due.
    fn close(
        &self,
        cx: &mut dyn Context,
        time: &WeeklyTime,
        fire: &FireTime,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<Vec<Phrased>, Rejection> {
        let mut problems = self.perform(cx, time, fire, fire.due_unix, act, applied)?;
        if Action::of(time)? == Action::LastSong {
            problems.extend(cx.rules.schedules.end_last_song(cx, act, applied)?);
        }
        Ok(problems)
    }

    /// Performs a time's action, but does not make any speaker play the room. Returns what had to
    /// be left out.
    fn perform(
        &self,
        cx: &mut dyn Context,
        time: &WeeklyTime,
        fire: &FireTime,
        now_unix: i64,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<Vec<Phrased>, Rejection> {
        let Act { code, by, times } = act;
        let party = ChangeParty { room: code.to_string(), now_unix, kind: None };

        let mut problems = Vec::new();
        match Action::of(time)? {
            Action::Pause => {
                let act = Act { by: &Author::schedule(), ..act };
                apply_command(cx, &Command::Pause { entry: None }, act, applied)?;
                cx.rules.schedules.take_over_pause(cx, act, applied);
            }
            Action::LastSong => {
                cx.set_last_song(&party, Requests::Closed, by, times, applied)?;
                cx.rules.schedules.end_pipe(cx, act, applied)?;
            }
            Action::Start => {
                if cx.evenings().is_new_evening(code, now_unix) {
                    problems.extend(cx.rules.schedules.dropped_announcements(cx, act));
                }
                // A start opens the requests that the last song has closed.
                cx.set_last_song(&party, Requests::Open, by, times, applied)?;
                problems.extend(self.start_music(cx, time, fire, act, applied)?);
                cx.play_on_after_clip(code);
            }
        }
        Ok(problems)
    }

    /// Starts a time's station or list, or resumes the queue if it has neither. Returns why the
    /// music does not play, if it does not.
    fn start_music(
        &self,
        cx: &mut dyn Context,
        time: &WeeklyTime,
        fire: &FireTime,
        act: Act<'_>,
        applied: &mut Applied,
    ) -> Result<Option<Phrased>, Rejection> {
        let Act { code, by, times } = act;
        if time.list.is_empty() {
            let room = &cx.rooms[code];
            let entry = room.at(times.effective_in(room)).entry.map(|entry| entry.id);
            apply_command(cx, &Command::Play { entry }, act, applied)?;

            let is_silent =
                entry.is_none() && !has_more_to_play(cx.view(), cx.orders(), code, times.audible);
            let problem = phrase!(
                nothing_to_play,
                "the room had nothing to play; choose music for this time"
            );
            return Ok(is_silent.then_some(problem));
        }

        let kind = by.id().and_then(|id| cx.people.get(id)).map(|person| person.kind);
        let sender = Sender { author: by.clone(), kind, operates: false };
        if let Some(station) = self.scheduled_station(cx.stations(), time, by)?.cloned() {
            start_station(cx, station, &sender, act, applied)?;
            return Ok(None);
        }

        let list = fire.list.as_ref().ok_or(Malformed::Missing("the list"))?;
        let problem = end_paused_pipe(cx, act, applied)?;
        cx.rules.schedules.end_interrupted_station(cx, act, applied)?;
        cx.change_order(list, Proposal { sender: &sender, caller: None, times, applied })?;
        Ok(problem)
    }
}

/// How long ago the leader read the clock for this proposal, which may have waited for a leader
/// since.
fn secs_waited(fire: &FireTime, times: Times) -> i64 {
    let waited_ms = times.stamp.as_millis() - SharedTime(fire.read_at).as_millis();
    waited_ms.max(0) / 1000
}

/// Describes the announcements that are dropped unplayed when an evening ends.
pub(in crate::shard) fn dropped_announcements(core: &Core, act: Act<'_>) -> Vec<Phrased> {
    let room = &core.rooms[act.code];
    let queue = room.queue_at(act.times.effective_in(room));
    let announcements = queue.iter().filter(|entry| entry.added_by.is_announcement());
    announcements
        .map(|entry| {
            phrase!(
                evening_over,
                "the evening was over before the announcement '{title}'",
                title = entry.title
            )
        })
        .collect()
}

/// Makes the schedule the author of a room's pause, because some pauses end by themselves: an idle
/// one, and that of a host that quit.
pub(in crate::shard) fn take_over_pause(cx: &mut dyn Context, act: Act<'_>, applied: &mut Applied) {
    let is_own = cx.rooms[act.code].stopped().is_some_and(|pause| pause.by.is_schedule());
    if !is_own {
        let paused = EventKind::Paused { nobody_listening: false };
        let event = cx.append(act.code, paused, act.by, act.times);
        applied.events.push((act.code.clone(), vec![event]));
    }
}

/// Ends the evening of a last song that would be over by now. Returns what had to be left out.
pub(in crate::shard) fn end_last_song(
    cx: &mut dyn Context,
    act: Act<'_>,
    applied: &mut Applied,
) -> Vec<Phrased> {
    let dropped = dropped_announcements(cx, act);
    let events = cx.end_evening(act);
    applied.events.push((act.code.clone(), events));
    dropped
}

/// Ends a pipe or a capture, because nobody may be there to stop its sender at closing time.
pub(in crate::shard) fn end_pipe(
    cx: &mut dyn Context,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let pipe = cx.rooms[act.code].live().filter(|live| live.kind != Kind::Station);
    let Some(entry) = pipe.map(|live| live.stream) else { return Ok(()) };
    apply_command(cx, &Command::Skip { entry }, act, applied)
}

/// Starts a saved radio station as the room's live sound, with the default delay.
fn start_station(
    cx: &mut dyn Context,
    station: SavedStation,
    sender: &Sender,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let start = StartLive {
        kind: Kind::Station.as_str().to_owned(),
        name: station.name,
        url: station.url,
        sealed: station.sealed,
        delay_ms: Kind::Station.default_delay_ms(&[]),
    };
    let kind = Some(change_live::Kind::Start(start));
    let change =
        ChangeLive { room: act.code.to_string(), stream: 0, kind, ..ChangeLive::default() };

    let events = cx.change_live(&change, sender, act)?;
    applied.events.push((act.code.clone(), events));
    Ok(())
}

/// Ends a pipe or a capture that is paused. A list waits for such live sound, so it would keep an
/// alarm silent. If the live sound is playing, this returns a message that the list has to wait.
fn end_paused_pipe(
    cx: &mut dyn Context,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<Option<Phrased>, Rejection> {
    let live = cx.rooms[act.code].live().filter(|live| live.kind != Kind::Station);
    let Some(live) = live else { return Ok(None) };
    if live.hold.is_none() {
        return Ok(Some(phrase!(
            waited_for_live,
            "its music had to wait for the live sound '{name}'",
            name = live.name
        )));
    }

    let skip = Command::Skip { entry: live.stream };
    apply_command(cx, &skip, act, applied)?;
    Ok(None)
}

/// Ends a station that a request has interrupted. That request makes way for the list, and the
/// station would then resume.
pub(in crate::shard) fn end_interrupted_station(
    cx: &mut dyn Context,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let station = cx.rooms[act.code].live().filter(|live| live.hold == Some(Hold::Interrupted));
    match station.map(|live| live.stream) {
        Some(entry) => apply_command(cx, &Command::Skip { entry }, act, applied),
        None => Ok(()),
    }
}

pub(in crate::shard) fn apply_command(
    cx: &mut dyn Context,
    command: &Command,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let events = cx.edit(act.code, command, act.by, act.times)?;
    applied.events.push((act.code.clone(), events));
    Ok(())
}

/// Whether a room with an empty queue has live sound, or is about to be filled by the leader.
pub(super) fn has_more_to_play(
    view: View<'_>,
    orders: &RoomOrders,
    code: &RoomCode,
    at: SharedTime,
) -> bool {
    let radio = view.library.radio.room(code);
    radio.is_some_and(|radio| radio.autoplay || radio.station.is_some())
        || view.rooms[code].live().is_some()
        || orders.has_unqueued_songs(view, code, at)
}
