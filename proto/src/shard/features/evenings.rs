//! The end of an evening: the last song, and the recap that outlasts it.
//!
//! Calling the last song clears the queue and turns repeat off, so every listener works out by
//! itself that silence follows. The state here only keeps further songs out.

mod context;
pub(in crate::shard) mod recap;
pub(in crate::shard) mod set_list;
mod table;

pub(in crate::shard) use self::context::Context;
pub use self::table::Evenings;
use super::export::{Field, Value};
use super::orders::RoomOrders;
use super::{Act, Feature, Upkeep};
use crate::answer::Effect;
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::event::{Event, EventKind, Repeat};
use crate::ids::{RoomCode, check_user_name};
use crate::reject;
use crate::rules::Role;
use crate::shard::answers::Proposal;
use crate::shard::{Applied, Core, Times};
use crate::time::Flicks;
use crate::wire::log::v1 as log;

/// A break of this length separates two evenings.
const BREAK_SECS: i64 = 6 * 3600;

/// Whether a room is to take requests.
#[derive(Clone, Copy)]
pub(in crate::shard) enum Requests {
    Open,
    Closed,
}

impl Feature for Evenings {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.evenings = self.to_wire();
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        *self = Self::from_wire(&snapshot.evenings)?;
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        if now.is_forgotten() {
            self.forget(&User::of(was));
        }
    }

    /// Does nothing, because the recap outlasts its room. [`Self::follow_evening`] has already
    /// dropped the rest of the evening, while the room's members were still known.
    fn remove_room(&mut self, _: &RoomCode, _: &mut Upkeep<'_>) {}

    fn export(&self, _: &Core, user: &User) -> Vec<Field> {
        let request = |song: &log::SetListSong| {
            Value::record([
                ("title", Value::text(&song.title)),
                ("artist", Value::text(&song.artist)),
                ("upvotes", Value::Unsigned(song.upvotes.into())),
            ])
        };

        let evenings = self.evenings_of(user).into_iter().map(|(code, songs)| {
            let requests = Value::list(songs.into_iter().map(request));
            Value::record([("room", Value::text(code)), ("requests", requests)])
        });
        vec![("evenings", Value::list(evenings))]
    }
}

impl Evenings {
    /// Applies a `ChangeParty` that calls or cancels the last song. Its other kinds concern wishes.
    pub(in crate::shard) fn apply(
        &mut self,
        cx: &mut dyn Context,
        party: &log::ChangeParty,
        proposal: Proposal<'_>,
    ) -> Result<Effect, Rejection> {
        let Proposal { sender, times, applied, .. } = proposal;
        let by = &sender.author;
        check_user_name(by).map_err(Malformed::from)?;

        let Some(log::change_party::Kind::LastSong(closes)) = party.kind else {
            return Err(Malformed::Missing("the change").into());
        };
        let requests = if closes { Requests::Closed } else { Requests::Open };
        self.set_last_song(cx, party, requests, by, times, applied)
    }

    /// Whether the last song was called in a room. That holds until a DJ cancels it.
    pub fn are_requests_closed(&self, code: &RoomCode) -> bool {
        self.last_song(code).is_some()
    }

    /// Whether the last song is so long ago that cancelling it brings nothing back.
    pub fn is_new_evening(&self, code: &RoomCode, now_unix: i64) -> bool {
        self.last_song(code)
            .is_some_and(|last| now_unix.saturating_sub(last.called_unix) >= BREAK_SECS)
    }

    /// Refuses if the last song was called. Everything that could queue a song behind the last one
    /// checks this.
    pub(in crate::shard) fn expect_requests_open(&self, code: &RoomCode) -> Result<(), Rejection> {
        if !self.are_requests_closed(code) {
            return Ok(());
        }
        Err(reject!(
            NotAllowed::requests_closed,
            "requests are closed, because the last song was called; a DJ can open them with `jam last-song --cancel`"
        ))
    }

    /// Whether a room's last clear can be undone.
    pub fn can_undo_clear(&self, orders: &RoomOrders, code: &RoomCode) -> bool {
        orders.cleared_order(code).is_some() && !self.are_requests_closed(code)
    }

    /// Closes a room's requests, or opens them again.
    pub(in crate::shard) fn set_last_song(
        &mut self,
        cx: &mut dyn Context,
        change: &log::ChangeParty,
        requests: Requests,
        by: &Author,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Effect, Rejection> {
        let now_unix = change.now_unix;
        let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
        cx.expect_role(code, by, Role::Dj)?;

        let act = Act { code, by, times };
        let begins_evening = self.is_new_evening(code, now_unix);
        let repeat_before_last_song = self.last_song(code).map(|last| last.repeat);
        let mut events = match (requests, repeat_before_last_song) {
            (Requests::Closed, None) => self.close_requests(cx, now_unix, act)?,
            (Requests::Open, Some(repeat)) => {
                self.open_requests(cx, Repeat::from_wire(repeat)?, now_unix, act)
            }
            _ => return Ok(Effect::Unchanged),
        };

        // Clients learn of a change by the revision.
        events.push(cx.append(self, code, EventKind::OrderChanged, &Author::upkeep(), times));
        if begins_evening {
            self.edit_evening(cx, code, |evening| evening.songs = Vec::new());
        }

        cx.mark_used(code, times);
        applied.events.push((code.clone(), events));
        Ok(Effect::Changed)
    }

    /// Makes the current song the last one, and takes the recap.
    fn close_requests(
        &mut self,
        cx: &mut dyn Context,
        called_unix: i64,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let Act { code, by, times } = act;
        let order = cx.orders().order_at(cx.view(), code, times.audible);
        if order.is_some_and(|order| order.is_switching()) {
            return Err(reject!(
                Unavailable::song_begins,
                "the next song is about to begin; try again"
            ));
        }

        let repeat = cx.rooms[code].repeat().to_wire();
        let mut recap = self.make_recap(cx, cx.orders(), code, called_unix, times);
        let announcements = cx.orders().waiting_announcements(cx.view(), act);

        // Cancelling undoes this clear, and no earlier one.
        cx.forget_clear(code);

        // No error is lost below, because no room refuses a clear or the end of repeat.
        let mut events = match cx.rules.evenings.clear_after_announced_song(cx, self, act) {
            Some(events) => {
                recap.songs.extend(recap::next_song(cx, cx.orders(), code, times));
                events
            }
            None => cx.edit(self, code, &Command::Clear, by, times).unwrap_or_default(),
        };

        let repeat_off = Command::Repeat { repeat: Repeat::Off };
        events.extend(cx.edit(self, code, &repeat_off, by, times).unwrap_or_default());
        events.extend(cx.rules.evenings.keep_announcements(cx, self, announcements, act));

        cx.note_last_song(code, called_unix);
        self.edit_evening(cx, code, |evening| {
            evening.last_song = Some(log::StoredLastSong { called_unix, repeat });
            evening.earlier_recap = evening.recap.replace(recap);
        });
        Ok(events)
    }

    /// Cancels the last song. Within the same evening, this restores the queue and `repeat`. After
    /// a long break, it discards what is left in the queue instead.
    fn open_requests(
        &mut self,
        cx: &mut dyn Context,
        repeat: Repeat,
        now_unix: i64,
        act: Act<'_>,
    ) -> Vec<Event> {
        let Act { code, by, times } = act;
        let is_new = self.is_new_evening(code, now_unix);
        let is_over = is_new || cx.rooms[code].queue_len_at(times.audible) == 0;

        // A new evening is not for the guests of the last one, unless they have come again.
        let called_unix = self.last_song(code).map_or(now_unix, |last| last.called_unix);
        let since_unix = if is_new { called_unix.saturating_add(BREAK_SECS) } else { called_unix };
        cx.cancel_last_song(code, since_unix);

        // If the last song has not ended yet, its recap is withdrawn.
        self.edit_evening(cx, code, |evening| {
            let earlier = evening.earlier_recap.take();
            evening.last_song = None;
            if !is_over {
                evening.recap = earlier;
            }
        });

        // The machine may have been turned off during the last song.
        if is_new {
            return cx.rules.evenings.end_evening(self, cx, act);
        }

        // Requests open even if a limit keeps something from coming back. The clear can then be
        // undone later.
        let mut events =
            cx.edit(self, code, &Command::Repeat { repeat }, by, times).unwrap_or_default();
        let order = cx.orders().order_at(cx.view(), code, times.audible);
        if let Some(order) = order
            && let Ok((restored, _)) = cx.undo_clear(self, order, act)
        {
            events.extend(restored);
        }

        if is_over {
            events.extend(cx.rules.evenings.play_on(self, cx, act));
        }
        events
    }

    /// Resumes a room that was paused during the silence, such as by a host that quit.
    pub(in crate::shard) fn play_on(
        &mut self,
        cx: &mut dyn Context,
        act: Act<'_>,
    ) -> Option<Event> {
        let is_paused = !cx.rooms[act.code].is_playing();
        is_paused.then(|| cx.append(self, act.code, EventKind::Played, act.by, act.times))
    }

    /// Empties the queue of a room whose evening is over.
    pub(in crate::shard) fn end_evening(
        &mut self,
        cx: &mut dyn Context,
        act: Act<'_>,
    ) -> Vec<Event> {
        let Act { code, by, times } = act;
        let mut events = Vec::new();
        for _ in 0..cx.rooms[code].queue_len_at(times.audible) {
            let room = &cx.rooms[code];
            let current = room.at(times.effective_in(room));
            let Some(entry) = current.entry.map(|entry| entry.id) else { break };

            // A song that has not begun is removed, so that it stays out of the history and its
            // author is notified.
            let has_begun = current.position > Flicks::ZERO;
            let command =
                if has_begun { Command::Skip { entry } } else { Command::Remove { entry } };
            // The evening ends even if the room refuses a command.
            events.extend(cx.edit(self, code, &command, by, times).unwrap_or_default());
        }
        events
    }
}
