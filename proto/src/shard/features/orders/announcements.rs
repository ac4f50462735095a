//! Announcements in an order. Each is a pinned row of the announcer, ahead of all requests.

use std::sync::Arc;

use super::entries::Cause;
use super::{Context, RoomOrders, songs};
use crate::author::Author;
use crate::command::Rejection;
use crate::event::{Event, EventKind, Repeat, Song};
use crate::ids::{RoomCode, TrackId};
use crate::limits::REPEATED_SECS_MIN;
use crate::order::{Order, Row, RowId};
use crate::reject;
use crate::shard::Times;
use crate::shard::features::{Act, View};
use crate::time::Flicks;
use crate::wire::log::v1::Placement;

/// Guests cannot skip a clip, so it must not be a way to play them whole songs.
const CLIP_SECS_MAX: i64 = 120;

impl Song {
    /// Checks the length of a clip that a room keeps. It must suit a queue that repeats.
    pub(in crate::shard::features) fn expect_kept_clip(&self) -> Result<(), Rejection> {
        let lengths = Flicks::from_secs(REPEATED_SECS_MIN)..=Flicks::from_secs(CLIP_SECS_MAX);
        if !lengths.contains(&self.length()) {
            return Err(reject!(
                Invalid::clip_length,
                "an announcement lasts from one second to two minutes; choose another clip"
            ));
        }
        Ok(())
    }

    /// Checks the length of a clip that plays at once, which may be a short chime.
    pub(in crate::shard::features) fn expect_instant_clip(&self) -> Result<(), Rejection> {
        if self.length() > Flicks::from_secs(CLIP_SECS_MAX) {
            return Err(reject!(
                Invalid::clip_too_long,
                "an announcement lasts at most two minutes; choose a shorter clip"
            ));
        }
        Ok(())
    }
}

impl View<'_> {
    /// The song of a track that the author of `act` may announce in its room.
    pub(in crate::shard::features) fn clip_song(
        self,
        track: TrackId,
        title: &str,
        act: Act<'_>,
    ) -> Result<Arc<Song>, Rejection> {
        let may_hear = act.by.id().is_none_or(|person| self.may_hear(person, &track));
        if !may_hear {
            return Err(Rejection::TrackGone(track));
        }
        let song = self.song(&track, title).ok_or(Rejection::TrackGone(track))?;
        self.expect_available(track, act.by, act.code)?;
        Ok(song)
    }
}

impl Order {
    pub(in crate::shard::features) fn is_at_announcement(&self) -> bool {
        self.current.as_ref().is_some_and(|row| row.by.is_announcement())
    }
}

impl RoomOrders {
    /// Queues a clip to play after the current song, unless it is already waiting or playing.
    pub(in crate::shard) fn queue_announcement(
        &mut self,
        cx: &mut dyn Context,
        clip: &Arc<Song>,
        code: &RoomCode,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        let act = Act { code, by: &Author::announcer(), times };
        let mut order = self.order_for(cx.view(), act)?;
        if cx.rooms[code].repeat() == Repeat::One {
            return Err(reject!(
                Invalid::repeats,
                "this room repeats one song, so nothing plays next; turn repeat off first"
            ));
        }
        if order.current.iter().chain(&order.requests).any(|row| announces(row, clip.track)) {
            return Ok(Vec::new());
        }
        songs::expect_entry_fits(cx, clip, act)?;

        // It goes behind the announcements that are already waiting.
        let row = Row { placement: Placement::Pinned, ..Row::of_song(clip, None, act.by) };
        let row = order.numbered(row);
        let earlier = order.requests.iter().take_while(|row| row.by.is_announcement()).count();
        order.requests.insert(earlier, row);

        self.current.expect_space(code, &order)?;
        Ok(self.store_order(cx, order, Cause::Edit(None), act))
    }

    /// Takes a waiting clip out of the order. One that has begun plays on.
    pub(in crate::shard) fn withdraw_announcement(
        &mut self,
        cx: &mut dyn Context,
        track: TrackId,
        code: &RoomCode,
        times: Times,
    ) -> Vec<Event> {
        let act = Act { code, by: &Author::announcer(), times };
        let Ok(mut order) = self.order_for(cx.view(), act) else { return Vec::new() };
        if !order.requests.iter().any(|row| announces(row, track)) {
            return Vec::new();
        }

        order.requests.retain(|row| !announces(row, track));
        self.store_order(cx, order, Cause::Edit(None), act)
    }

    /// The announcements that wait behind the current song.
    pub(in crate::shard::features) fn waiting_announcements(
        &self,
        view: View<'_>,
        act: Act<'_>,
    ) -> Vec<Row> {
        let Ok(order) = self.order_for(view, act) else { return Vec::new() };
        order.requests.into_iter().filter(|row| row.by.is_announcement()).collect()
    }

    /// Restores the announcements that a clear has just removed. Undoing that clear then leaves
    /// them out.
    pub(in crate::shard) fn keep_announcements(
        &mut self,
        cx: &mut dyn Context,
        rows: Vec<Row>,
        act: Act<'_>,
    ) -> Vec<Event> {
        if rows.is_empty() {
            return Vec::new();
        }
        if let Some(mut cleared) = self.cleared.get(act.code).cloned() {
            cleared.requests.retain(|row| !row.by.is_announcement());
            self.cleared.insert(act.code, cleared);
        }

        let act = Act { by: &Author::announcer(), ..act };
        let Ok(mut order) = self.order_for(cx.view(), act) else { return Vec::new() };
        order.requests.splice(0..0, rows);
        self.store_order(cx, order, Cause::Edit(None), act)
    }

    /// If an announcement is playing, clears all but the song that follows it. Returns `None` and
    /// changes nothing if there is no such song.
    pub(in crate::shard) fn clear_after_announced_song(
        &mut self,
        cx: &mut dyn Context,
        act: Act<'_>,
    ) -> Option<Vec<Event>> {
        let order = self.order_with_notes(cx.view(), act)?;
        if !order.current.as_ref()?.by.is_announcement() {
            return None;
        }

        let room = &cx.rooms[act.code];
        let is_song = |row: &Row| {
            !row.by.is_announcement() && songs::is_playable(cx.view(), &order, row, room)
        };
        let song = order.upcoming().find(is_song)?.id;
        self.clear_around(cx, song, act)
    }

    /// Clears all but the current row and `song`. Returns `None` and changes nothing unless that
    /// song is waiting.
    pub(in crate::shard) fn clear_around(
        &mut self,
        cx: &mut dyn Context,
        song: RowId,
        act: Act<'_>,
    ) -> Option<Vec<Event>> {
        let mut order = self.order_with_notes(cx.view(), act)?;
        order.row(song)?;

        self.remember_cleared(cx.view(), act);
        // Undoing the clear must not bring the song a second time.
        if let Some(mut cleared) = self.cleared.get(act.code).cloned() {
            cleared.begin(song);
            self.cleared.insert(act.code, cleared);
        }

        order.clear_except(song);
        let events = self.store_edit(cx, order, Some(EventKind::Cleared), act);
        self.follow_picks(cx, act);
        Some(events)
    }
}

fn announces(row: &Row, track: TrackId) -> bool {
    row.by.is_announcement() && row.track == Some(track)
}
