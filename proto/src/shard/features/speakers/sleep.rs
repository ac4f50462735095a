//! An account's sleep timer. The cluster keeps it, because the phone that has set it may be locked
//! or off when it ends.

use super::{Context, Edit};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::{PersonId, RoomCode};
use crate::room::Room;
use crate::shard::features::View;
use crate::shard::features::orders::RoomOrders;
use crate::shard::{Core, Times};
use crate::speakers::Speakers;
use crate::time::{Flicks, SharedTime};
use crate::wire::v1::{SetSleepRequest, SleepTimer, Speaker};

const PAUSE: Command = Command::Pause { entry: None };
/// The longest timer.
const AFTER_SECS_MAX: u32 = 24 * 3600;
/// How far ahead the leader may announce the end.
const AHEAD_MAX: Flicks = Flicks::from_secs(2);
/// A timer waits this long for a song to play, or for a cluster that was down. After that it would
/// stop the next day's music.
const GRACE_PERIOD: Flicks = Flicks::from_secs(10 * 60);

impl Speakers {
    /// When a person's sleep timer ends, as far as that is known at `now`.
    pub fn sleep_ends_at(
        &self,
        core: &Core,
        person: PersonId,
        now: SharedTime,
    ) -> Option<SharedTime> {
        let timer = self.of(person)?.sleep.as_ref()?;
        let at = SharedTime::from_millis(timer.at_ms);
        if !timer.after_song {
            return Some(at);
        }
        let Some(room) = room_of_sleep(core, timer) else { return Some(at) };
        if let Some(end) = core.rules.speakers.end_of_awaited_fade(core, timer) {
            return Some(end);
        }

        let time = now.max(room.last_effective());
        let current = room.at(time);
        let is_playing = current.playing && current.entry.is_some();
        let song_end = if is_playing { current.until } else { None };
        let fade_end = core.rules.speakers.end_of_fade(room, at, time, song_end);
        Some(fade_end.or(song_end).unwrap_or(at.max(room.last_effective()) + GRACE_PERIOD))
    }

    /// Sets a person's sleep timer, or cancels it if the request names no room.
    pub(super) fn set_sleep(
        &mut self,
        view: View<'_>,
        orders: &RoomOrders,
        person: PersonId,
        asked: &SetSleepRequest,
        edit: &Edit<'_>,
    ) -> Result<(), Rejection> {
        let mut account = self.speakers_of(person);
        account.sleep = if asked.room.is_empty() {
            None
        } else {
            Some(new_sleep(view, orders, person, asked, edit.times.stamp)?)
        };
        self.put(person, account);
        Ok(())
    }

    /// Turns off a person's sleep timer, if it is for this room.
    pub(in crate::shard) fn cancel_sleep(&mut self, person: PersonId, code: &RoomCode) {
        let mut account = self.speakers_of(person);
        if account.sleep.take_if(|timer| timer.room == code.as_str()).is_some() {
            self.put(person, account);
        }
    }

    /// Ends a person's sleep timer, and pauses its room or mutes their speakers. This does nothing
    /// unless the timer is due, since it may have been changed after the leader looked.
    pub(super) fn end_sleep(
        &mut self,
        cx: &mut dyn Context,
        person: PersonId,
        edit: &mut Edit<'_>,
    ) {
        let now = edit.times.stamp;
        let due_at = self.sleep_ends_at(cx, person, now).filter(|at| *at <= now + AHEAD_MAX);
        let Some(at) = due_at else { return };

        let mut account = self.speakers_of(person);
        let Some(timer) = account.sleep.take() else { return };

        // A pause that cuts the fade also ends the timer, and the next song must still be muted.
        let mutes_after_fade =
            timer.mutes && cx.rules.speakers.end_of_awaited_fade(cx, &timer).is_some();
        let room = room_of_sleep(cx, &timer).filter(|room| room.is_sounding() || mutes_after_fade);
        if let Some(code) = room.map(|room| room.code().clone())
            && now <= at + GRACE_PERIOD
        {
            let times = Times { audible: at.max(now), ..edit.times };
            let has_paused =
                !timer.mutes && pause_for_sleep(cx, person, &code, times, edit).is_ok();
            // Somebody who has lost the right to pause still wants their own speakers quiet.
            if !has_paused {
                for speaker in &mut account.speakers {
                    if self.plays_room(speaker, &code) {
                        speaker.muted = true;
                    }
                }
            }
        }
        self.put(person, account);
    }

    /// Whether a speaker plays a room. A bridge plays its own room without being sent there.
    fn plays_room(&self, speaker: &Speaker, code: &RoomCode) -> bool {
        if speaker.is_wanted() {
            return speaker.room == code.as_str();
        }
        self.house.get(&speaker.house).is_some_and(|record| record.bridged_room == code.as_str())
    }
}

/// Builds a sleep timer for a room that the person may enter. With 0 seconds it ends with the song.
/// A timer that pauses the room needs the right to pause, and one that only mutes does not.
fn new_sleep(
    view: View<'_>,
    orders: &RoomOrders,
    person: PersonId,
    asked: &SetSleepRequest,
    now: SharedTime,
) -> Result<SleepTimer, Rejection> {
    let code = view.entered_room(Some(person), &asked.room)?;
    if asked.after_secs > AFTER_SECS_MAX {
        return Err(Rejection::for_programs(
            ErrorCode::Invalid,
            "a sleep timer runs a day at most",
        ));
    }
    if !asked.mutes {
        expect_may_pause(view, orders, person, &code, now)?;
    }

    Ok(SleepTimer {
        room: code.to_string(),
        at_ms: now.as_millis() + 1000 * i64::from(asked.after_secs),
        after_song: asked.after_secs == 0,
        mutes: asked.mutes,
    })
}

fn pause_for_sleep(
    cx: &mut dyn Context,
    person: PersonId,
    code: &RoomCode,
    times: Times,
    edit: &mut Edit<'_>,
) -> Result<(), Rejection> {
    let author = expect_may_pause(cx.view(), cx.orders(), person, code, times.audible)?;
    let events = cx.edit(code, &PAUSE, &author, times)?;
    if !events.is_empty() {
        edit.applied.events.push((code.clone(), events));
    }
    Ok(())
}

/// Checks that a person may pause a room, and returns them as an author.
fn expect_may_pause(
    view: View<'_>,
    orders: &RoomOrders,
    id: PersonId,
    code: &RoomCode,
    at: SharedTime,
) -> Result<Author, Denial> {
    let person = view.people.get(id).ok_or(Denial::PersonUnknown)?;
    view.may(orders, Some(person), &person.author, code, &PAUSE, at)?;
    Ok(person.author.clone())
}

/// When the fade-out of the song that a timer waits for ends, once that fade has begun. A pause, a
/// skip or a seek ends it early.
pub(in crate::shard) fn end_of_awaited_fade(core: &Core, timer: &SleepTimer) -> Option<SharedTime> {
    if !timer.after_song {
        return None;
    }
    room_of_sleep(core, timer)?.end_of_fade_after(SharedTime::from_millis(timer.at_ms))
}

/// When the song that plays at `now` has faded out, if it fades. A timer that was set during a fade
/// is for the song that fades in.
pub(in crate::shard) fn end_of_fade(
    room: &Room,
    set_at: SharedTime,
    now: SharedTime,
    song_end: Option<SharedTime>,
) -> Option<SharedTime> {
    let running = room.tail_at(now).filter(|tail| tail.from > set_at);
    let tail = running.or_else(|| room.tail_at(song_end?))?;
    Some(tail.from + tail.length)
}

fn room_of_sleep<'a>(core: &'a Core, timer: &SleepTimer) -> Option<&'a Room> {
    core.room(&RoomCode::parse(&timer.room).ok()?).map(AsRef::as_ref)
}
