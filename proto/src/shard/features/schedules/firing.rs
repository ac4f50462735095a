//! Fires one occurrence of a weekly time, or records that it was missed.
//!
//! A time acts through the code that applies people's commands, with the rights of the person who has saved it.

use super::speakers;
use super::times::Action;
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::EventKind;
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::live::Kind;
use crate::shard::answers::Sender;
use crate::shard::features::evenings::set_last_song;
use crate::shard::features::orders::Act;
use crate::shard::{Applied, Outcome, Shard, Times};
use crate::time::SharedTime;
use crate::wire::log::v1::{
    ChangeLive, ChangeParty, FireTime, SavedStation, StartLive, StoredTime, change_live,
};
use crate::wire::v1::{MissedTime, WeeklyTime};

/// A month of a daily time. A list rather than the last date, so that a clock that was far ahead once blocks nothing afterwards.
const SETTLED_DATES_MAX: usize = 32;
const MISSES_MAX: usize = 20;
const REASON_CHARS_MAX: usize = 400;
const TOO_LATE: &str =
    "it was over ten minutes late; the server may have been off, asleep or without a majority";

impl FireTime {
    /// An occurrence that is later than this does not fire, unless it closes the room.
    #[doc(hidden)]
    pub const LATE_SECS_MAX: i64 = 10 * 60;
}

impl Shard {
    /// The person in whose name a time fires, if they still may schedule in its room.
    #[doc(hidden)]
    pub fn scheduler_of(&self, code: &RoomCode, time: &StoredTime) -> Result<Author, Rejection> {
        let user = User::parse(&time.by).ok_or(Malformed::Missing("who set a time"))?;
        let author = Author::new(user.id(), self.name_of(&user));
        self.may_schedule(code, &author).map_err(|_| {
            let message = "the person who set it no longer owns the room; set it again";
            Rejection::other(ErrorCode::NotAllowed, message)
        })?;
        Ok(author)
    }
}

/// If the action is refused, the occurrence stays pending. The leader then tries again, or proposes its failure.
pub(super) fn fire(
    shard: &mut Shard,
    fire: &FireTime,
    now_unix: i64,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let Act { code, times, .. } = act;
    let is_pending = |it: &StoredTime| {
        it.id() == fire.id && it.version == fire.version && it.is_pending(fire.date, fire.due_unix)
    };
    let schedule = shard.features.schedules.of_room(code);
    let Some(at) = schedule.times.iter().position(is_pending) else {
        return Err(Rejection::other(ErrorCode::Stale, "this time has fired or was changed"));
    };
    let stored = schedule.times[at].clone();
    let time = stored.time.clone().unwrap_or_default();
    // The proposal may have waited for a leader since the clock was read.
    let waited_ms = times.stamp.as_millis() - SharedTime(fire.read_at).as_millis();
    let now_unix = now_unix.saturating_add(waited_ms.max(0) / 1000);
    let is_late = now_unix.saturating_sub(fire.due_unix) > FireTime::LATE_SECS_MAX;
    let times = Times { is_scheduled: shard.level >= FeatureLevel::SCHEDULED, ..times };
    let mut has_fired = fire.failure.is_empty() && !is_late;
    let problems = if has_fired {
        let by = &shard.scheduler_of(code, &stored)?;
        perform(shard, &time, fire, now_unix, Act { code, by, times }, applied)?
    } else if !fire.failure.is_empty() {
        vec![fire.failure.clone()]
    } else if close_late(shard, &stored, fire, Act { times, ..act }, applied) {
        has_fired = true;
        Vec::new()
    } else {
        vec![TOO_LATE.to_owned()]
    };

    let schedule = shard.features.schedules.of_room(code);
    let stored = &mut schedule.times[at];
    push_bounded(&mut stored.settled_dates, fire.date, SETTLED_DATES_MAX);
    if let Some(time) = stored.time.as_mut().filter(|_| has_fired) {
        time.fired_unix = now_unix;
    }
    if !problems.is_empty() {
        schedule.last_miss += 1;
        let miss = MissedTime {
            number: schedule.last_miss,
            time: time.id,
            due_unix: fire.due_unix,
            action: time.action,
            partly: has_fired,
            reason: problems.join("; ").chars().take(REASON_CHARS_MAX).collect(),
        };
        push_bounded(&mut schedule.misses, miss, MISSES_MAX);
    }
    Ok(())
}

/// Leaves the room as a pause or a last song would have if it had fired in time. Returns whether it has done that.
fn close_late(
    shard: &mut Shard,
    stored: &StoredTime,
    fire: &FireTime,
    act: Act<'_>,
    applied: &mut Applied,
) -> bool {
    let Some(time) = &stored.time else { return false };
    let Ok(action) = Action::of(time) else { return false };
    if shard.level < FeatureLevel::SCHEDULED || action == Action::Start {
        return false;
    }
    let Ok(by) = shard.scheduler_of(act.code, stored) else { return false };
    let act = Act { by: &by, ..act };
    // A refusal must become a miss. An occurrence that stayed pending would hold up the room's later ones.
    let mut closed = shard.clone();
    let mut steps = Applied::only(Outcome::Nothing);
    if perform(&mut closed, time, fire, fire.due_unix, act, &mut steps).is_err() {
        return false;
    }
    // The last song would be over by now.
    let room = &closed.rooms[act.code];
    let current = room.at(act.times.effective_in(room)).entry.map(|entry| entry.id);
    if let Some(entry) = current.filter(|_| action == Action::LastSong)
        && send(&mut closed, &Command::Skip { entry }, act, &mut steps).is_err()
    {
        return false;
    }
    *shard = closed;
    applied.events.extend(steps.events);
    true
}

/// Returns what had to be left out.
fn perform(
    shard: &mut Shard,
    time: &WeeklyTime,
    fire: &FireTime,
    now_unix: i64,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<Vec<String>, Rejection> {
    let Act { code, by, times } = act;
    let action = Action::of(time)?;
    if action == Action::Pause {
        return pause(shard, Act { by: &Author::schedule(), ..act }, applied).map(|()| Vec::new());
    }
    // A start opens the requests that the last song has closed.
    let party = ChangeParty { room: code.to_string(), now_unix, kind: None };
    set_last_song(shard, &party, action == Action::LastSong, by, times, applied)?;
    if action == Action::LastSong {
        return Ok(Vec::new());
    }
    let kind = by.id().and_then(|id| shard.people.get(id)).map(|person| person.kind);
    let sender = Sender { author: by.clone(), kind, operates: false };
    let mut problems = Vec::new();
    if time.list.is_empty() {
        let room = &shard.rooms[code];
        let entry = room.at(times.effective_in(room)).entry.map(|entry| entry.id);
        send(shard, &Command::Play { entry }, act, applied)?;
        if entry.is_none() && !has_more_to_play(shard, act) {
            problems.push("the room had nothing to play; choose music for this time".to_owned());
        }
    } else if let Some(station) = shard.scheduled_station(time, by)?.cloned() {
        start_station(shard, station, &sender, act, applied)?;
    } else {
        let list = fire.list.as_ref().ok_or(Malformed::Missing("the list"))?;
        problems.extend(end_paused_pipe(shard, act, applied)?);
        shard.change_order(list, &sender, times, applied)?;
    }
    problems.extend(speakers::send_all(shard, time, act, applied));
    Ok(problems)
}

/// It also takes over an earlier pause, because some of those end by themselves: an idle one, and that of a host that quit.
fn pause(shard: &mut Shard, act: Act<'_>, applied: &mut Applied) -> Result<(), Rejection> {
    send(shard, &Command::Pause { entry: None }, act, applied)?;
    let is_own = shard.rooms[act.code].stopped().is_some_and(|pause| pause.by.is_schedule());
    if shard.level >= FeatureLevel::SCHEDULED && !is_own {
        let paused = EventKind::Paused { nobody_listening: false };
        let event = shard.append(act.code, paused, act.by, act.times);
        applied.events.push((act.code.clone(), vec![event]));
    }
    Ok(())
}

fn start_station(
    shard: &mut Shard,
    station: SavedStation,
    sender: &Sender,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let start = StartLive {
        kind: Kind::Station.as_str().to_owned(),
        name: station.name,
        url: station.url,
        delay_ms: Kind::Station.default_delay_ms(&[]),
    };
    let kind = Some(change_live::Kind::Start(start));
    let change = ChangeLive { room: act.code.to_string(), stream: 0, kind };
    let events = shard.change_live(&change, sender, Vec::new(), act)?;
    applied.events.push((act.code.clone(), events));
    Ok(())
}

/// A list waits for a pipe or a capture, so a paused one would keep an alarm silent. Returns why the list waits, if it does.
fn end_paused_pipe(
    shard: &mut Shard,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<Option<String>, Rejection> {
    let live = shard.rooms[act.code].live().filter(|live| live.kind != Kind::Station);
    let Some(live) = live else { return Ok(None) };
    if live.hold.is_none() {
        return Ok(Some(format!("its music had to wait for the live sound '{}'", live.name)));
    }
    let skip = Command::Skip { entry: live.stream };
    send(shard, &skip, act, applied).map(|()| None)
}

fn send(
    shard: &mut Shard,
    command: &Command,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let events = shard.edit(act.code, command, act.by, act.times)?;
    applied.events.push((act.code.clone(), events));
    Ok(())
}

/// Whether a room with an empty queue has live sound, or is about to be filled by the leader.
fn has_more_to_play(shard: &Shard, act: Act<'_>) -> bool {
    let radio = shard.library.radio.room(act.code);
    radio.is_some_and(|radio| radio.autoplay || radio.station.is_some())
        || shard.rooms[act.code].live().is_some()
        || shard.has_unqueued_songs(act.code, act.times.audible)
}

fn push_bounded<T>(list: &mut Vec<T>, item: T, max: usize) {
    list.push(item);
    if list.len() > max {
        list.remove(0);
    }
}
