//! The end of an evening: the last song, and the recap that outlasts it.
//!
//! The last song is a clear and the end of repeat, so every listener falls silent after it by its own arithmetic. What is stored here
//! only keeps further songs out.

mod recap;
mod set_list;
mod table;

use self::recap::{make_recap, next_song};
pub(in crate::shard) use self::table::Evenings;
use self::table::edit_evening;
use super::export::{Field, Value};
use super::orders::Act;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind, Repeat};
use crate::ids::{RoomCode, check_user_name};
use crate::level::FeatureLevel;
use crate::rules::Role;
use crate::shard::answers::Answer;
use crate::shard::{Applied, Shard, Times};
use crate::time::Flicks;
use crate::wire::log::v1 as log;

/// A break of this length separates two evenings.
const BREAK_SECS: i64 = 6 * 3600;

#[derive(Clone, Copy)]
pub(in crate::shard) enum Change<'a> {
    /// `true` calls the last song, and `false` opens requests again.
    LastSong(&'a log::ChangeParty, bool),
    /// A `ChangeParty` without a kind.
    Missing,
}

impl Feature for Evenings {
    type Change<'a> = Change<'a>;

    const STORED_SINCE: FeatureLevel = FeatureLevel::DAILY;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change {
            Change::LastSong(..) | Change::Missing => FeatureLevel::DAILY,
        }
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        let times = proposal.times;
        proposal.answer_once(shard, |shard, sender, applied| {
            let by = &sender.author;
            check_user_name(by).map_err(Malformed::from)?;
            match change {
                Change::LastSong(party, closes) => {
                    set_last_song(shard, party, closes, by, times, applied)
                }
                Change::Missing => Err(Malformed::Missing("the change").into()),
            }
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        snapshot.evenings = shard.features.evenings.to_wire();
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        shard.features.evenings = Self::from_wire(&snapshot.evenings)?;
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if now.is_forgotten() {
            shard.features.evenings.forget(&User::of(was));
        }
    }

    /// The recap outlasts its room. [`Shard::follow_evening`] has dropped the rest while the members were still known.
    fn remove_room(_: &mut Shard, _: &RoomCode) {}

    fn export(shard: &Shard, user: &User) -> Vec<Field> {
        let request = |song: &log::SetListSong| {
            Value::record([
                ("title", Value::text(&song.title)),
                ("artist", Value::text(&song.artist)),
                ("upvotes", Value::Unsigned(song.upvotes.into())),
            ])
        };
        let evenings = shard.evenings_of(user).into_iter().map(|(code, songs)| {
            let requests = Value::list(songs.into_iter().map(request));
            Value::record([("room", Value::text(code)), ("requests", requests)])
        });
        vec![("evenings", Value::list(evenings))]
    }
}

impl Shard {
    /// Whether the last song was called in a room. That holds until a DJ cancels it.
    pub fn are_requests_closed(&self, code: &RoomCode) -> bool {
        self.features.evenings.last_song(code).is_some()
    }

    /// Whether the last song is so long ago that cancelling it brings nothing back.
    pub fn is_new_evening(&self, code: &RoomCode, now_unix: i64) -> bool {
        self.features
            .evenings
            .last_song(code)
            .is_some_and(|it| now_unix.saturating_sub(it.called_unix) >= BREAK_SECS)
    }

    /// Refuses if the last song was called. Everything that could queue a song behind the last one checks this.
    pub(in crate::shard) fn expect_requests_open(&self, code: &RoomCode) -> Result<(), Rejection> {
        if !self.are_requests_closed(code) {
            return Ok(());
        }
        let message = "requests are closed, because the last song was called; a DJ can open them with `jam last-song --cancel`";
        Err(Rejection::other(ErrorCode::NotAllowed, message))
    }
}

/// Closes a room's requests, or opens them again. Answers with 1 if that has changed anything.
pub(super) fn set_last_song(
    shard: &mut Shard,
    change: &log::ChangeParty,
    closes: bool,
    by: &Author,
    times: Times,
    applied: &mut Applied,
) -> Result<Answer, Rejection> {
    let now_unix = change.now_unix;
    let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
    shard.expect_role(code, by, Role::Dj)?;
    let act = Act { code, by, times };
    let begins_evening = shard.is_new_evening(code, now_unix);
    let mut events = match (closes, shard.features.evenings.last_song(code).map(|it| it.repeat)) {
        (true, None) => close_requests(shard, now_unix, act)?,
        (false, Some(repeat)) => open_requests(shard, Repeat::from_wire(repeat)?, now_unix, act),
        _ => return Ok(Answer::default()),
    };
    // Clients learn of a change by the revision.
    events.push(shard.append(code, EventKind::OrderChanged, &Author::upkeep(), times));
    if begins_evening {
        edit_evening(shard, code, |evening| evening.songs = Vec::new());
    }
    shard.mark_used(code, times);
    applied.events.push((code.clone(), events));
    Ok(Answer::of(true))
}

fn close_requests(
    shard: &mut Shard,
    called_unix: i64,
    act: Act<'_>,
) -> Result<Vec<Event>, Rejection> {
    let Act { code, by, times } = act;
    if shard.order_at(code, times.audible).is_some_and(|order| order.is_switching()) {
        let message = "the next song is about to begin; try again";
        return Err(Rejection::other(ErrorCode::Unavailable, message));
    }
    let repeat = shard.rooms[code].repeat().to_wire();
    let mut recap = make_recap(shard, code, called_unix, times);
    let announcements = shard.waiting_announcements(act);
    // Cancelling undoes this clear, and no earlier one.
    shard.features.orders.cleared.remove(code);
    // No room refuses a clear, or the end of repeat.
    let mut events = match shard.clear_after_announced_song(act) {
        Some(events) => {
            recap.songs.extend(next_song(shard, code, times));
            events
        }
        None => shard.edit(code, &Command::Clear, by, times).unwrap_or_default(),
    };
    let repeat_off = Command::Repeat { repeat: Repeat::Off };
    events.extend(shard.edit(code, &repeat_off, by, times).unwrap_or_default());
    if shard.level >= FeatureLevel::ALARMS {
        events.extend(shard.keep_announcements(announcements, act));
    }
    edit_evening(shard, code, |evening| {
        evening.last_song = Some(log::StoredLastSong { called_unix, repeat });
        evening.earlier_recap = evening.recap.replace(recap);
    });
    Ok(events)
}

fn open_requests(shard: &mut Shard, repeat: Repeat, now_unix: i64, act: Act<'_>) -> Vec<Event> {
    let Act { code, by, times } = act;
    let is_new = shard.is_new_evening(code, now_unix);
    let is_over = is_new || shard.rooms[code].queue_len_at(times.audible) == 0;
    edit_evening(shard, code, |evening| {
        let earlier = evening.earlier_recap.take();
        evening.last_song = None;
        if !is_over {
            evening.recap = earlier;
        }
    });
    // The machine may have been turned off during the last song.
    if is_new && shard.level >= FeatureLevel::ALARMS {
        return end_evening(shard, act);
    }
    if is_new {
        let left = shard.rooms[code].at(times.audible).entry;
        let skipped = left.map(|it| shard.edit(code, &Command::Skip { entry: it.id }, by, times));
        return skipped.and_then(Result::ok).unwrap_or_default();
    }
    // Requests open even if a limit keeps something from coming back. The clear can then be undone later.
    let mut events = shard.edit(code, &Command::Repeat { repeat }, by, times).unwrap_or_default();
    let restored = shard.order_at(code, times.audible).map(|order| shard.undo_clear(order, act));
    if let Some(Ok((more, _))) = restored {
        events.extend(more);
    }
    // The room may have been paused during the silence, such as by a host that quit.
    if is_over && shard.level >= FeatureLevel::CONTROLS && !shard.rooms[code].is_playing() {
        events.push(shard.append(code, EventKind::Played, by, times));
    }
    events
}

/// Empties the queue of a room whose evening is over.
pub(super) fn end_evening(shard: &mut Shard, act: Act<'_>) -> Vec<Event> {
    let Act { code, by, times } = act;
    let mut events = Vec::new();
    for _ in 0..shard.rooms[code].queue_len_at(times.audible) {
        let room = &shard.rooms[code];
        let current = room.at(times.effective_in(room));
        let Some(entry) = current.entry.map(|entry| entry.id) else { break };

        // A song that has not begun stays out of the history, and its author is told.
        let has_begun = current.position > Flicks::ZERO;
        let command = if has_begun { Command::Skip { entry } } else { Command::Remove { entry } };
        events.extend(shard.edit(code, &command, by, times).unwrap_or_default());
    }
    events
}
