//! The end of an evening: the last song, and the recap that outlasts it.
//!
//! The last song is a clear and the end of repeat, so every listener falls silent after it by its own arithmetic. What is stored here
//! only keeps further songs out.

mod recap;
mod set_list;
mod table;

pub(in crate::shard) use self::table::Evenings;
use super::orders::Act;
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind, Repeat};
use crate::ids::{RoomCode, check_user_name};
use crate::rules::Role;
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Shard, Times};
use crate::wire::log::v1 as log;
use log::change_party::Kind;

/// So long a break separates two evenings.
const BREAK_SECS: i64 = 6 * 3600;

impl Shard {
    /// Whether the last song was called in a room. That holds until a DJ cancels it.
    pub fn are_requests_closed(&self, code: &RoomCode) -> bool {
        self.last_song(code).is_some()
    }

    /// Whether the last song is so long ago that cancelling it brings nothing back.
    pub fn is_new_evening(&self, code: &RoomCode, now_unix: i64) -> bool {
        self.last_song(code).is_some_and(|it| now_unix.saturating_sub(it.called_unix) >= BREAK_SECS)
    }

    fn last_song(&self, code: &RoomCode) -> Option<&log::StoredLastSong> {
        self.evenings.get(code)?.last_song.as_ref()
    }

    /// Everything that could put a song behind the last one asks this.
    pub(in crate::shard) fn expect_requests_open(&self, code: &RoomCode) -> Result<(), Rejection> {
        if !self.are_requests_closed(code) {
            return Ok(());
        }
        let message = "requests are closed, because the last song was called; a DJ can open them with `jam last-song --cancel`";
        Err(Rejection::other(ErrorCode::NotAllowed, message))
    }

    /// Answers with the id of a wish, or with the number of things that have changed.
    pub(in crate::shard) fn change_party(
        &mut self,
        change: &log::ChangeParty,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        let by = &sender.author;
        let now_unix = change.now_unix;
        check_user_name(by).map_err(Malformed::from)?;
        let closes = match change.kind.as_ref().ok_or(Malformed::Missing("the change"))? {
            Kind::Wish(text) => return self.add_wish(&change.room, text, by, now_unix),
            Kind::RemoveWishes(wishes) => return self.remove_wishes(&change.room, &wishes.ids, by),
            Kind::LastSong(closes) => *closes,
        };
        let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
        self.expect_role(code, by, Role::Dj)?;
        let act = Act { code, by, times };
        let begins_evening = self.is_new_evening(code, now_unix);
        let mut events = match (closes, self.last_song(code).map(|it| it.repeat)) {
            (true, None) => self.close_requests(now_unix, act)?,
            (false, Some(repeat)) => self.open_requests(Repeat::from_wire(repeat)?, now_unix, act),
            _ => return Ok(Answer::default()),
        };
        // Clients learn of a change by the revision.
        events.push(self.append(code, EventKind::OrderChanged, &Author::upkeep(), times));
        if begins_evening {
            self.edit_evening(code, |evening| evening.songs = Vec::new());
        }
        self.mark_used(code, times);
        applied.events.push((code.clone(), events));
        Ok(Answer::of(true))
    }

    fn close_requests(&mut self, called_unix: i64, act: Act<'_>) -> Result<Vec<Event>, Rejection> {
        let Act { code, by, times } = act;
        if self.order_at(code, times.audible).is_some_and(|order| order.is_switching()) {
            let message = "the next song is about to begin; try again";
            return Err(Rejection::other(ErrorCode::Unavailable, message));
        }
        let repeat = self.rooms[code].repeat().to_wire();
        let recap = self.make_recap(code, called_unix, times);
        // Cancelling undoes this clear, and no earlier one.
        self.cleared.remove(code);
        let mut events = Vec::new();
        for command in [Command::Clear, Command::Repeat { repeat: Repeat::Off }] {
            // No room refuses these.
            events.extend(self.edit(code, &command, by, times).unwrap_or_default());
        }
        self.edit_evening(code, |evening| {
            evening.last_song = Some(log::StoredLastSong { called_unix, repeat });
            evening.earlier_recap = evening.recap.replace(recap);
        });
        Ok(events)
    }

    fn open_requests(&mut self, repeat: Repeat, now_unix: i64, act: Act<'_>) -> Vec<Event> {
        let Act { code, by, times } = act;
        let is_new = self.is_new_evening(code, now_unix);
        let is_over = is_new || self.rooms[code].queue_len_at(times.audible) == 0;
        self.edit_evening(code, |evening| {
            let earlier = evening.earlier_recap.take();
            evening.last_song = None;
            if !is_over {
                evening.recap = earlier;
            }
        });
        if is_new {
            // The machine may have been turned off during the last song.
            let left = self.rooms[code].at(times.audible).entry;
            let skipped =
                left.map(|it| self.edit(code, &Command::Skip { entry: it.id }, by, times));
            return skipped.and_then(Result::ok).unwrap_or_default();
        }
        // Requests open even if a limit keeps something from coming back. The clear can then be undone later.
        let mut events =
            self.edit(code, &Command::Repeat { repeat }, by, times).unwrap_or_default();
        let restored = self.order_at(code, times.audible).map(|order| self.undo_clear(order, act));
        if let Some(Ok((more, _))) = restored {
            events.extend(more);
        }
        events
    }
}
