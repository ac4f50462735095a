//! Announcements in an order. Each is a pinned row of the announcer, ahead of all requests.

use std::sync::Arc;

use super::Act;
use super::entries::Cause;
use crate::author::Author;
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind, Repeat, Song};
use crate::ids::{RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::order::Row;
use crate::shard::{Shard, Times};
use crate::wire::log::v1::Placement;

impl Shard {
    /// Has a clip play after the current song, unless it waits or plays already.
    pub(in crate::shard::features) fn queue_announcement(
        &mut self,
        clip: &Arc<Song>,
        code: &RoomCode,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        let act = Act { code, by: &Author::announcer(), times };
        let mut order = self.order_for(act)?;
        if self.rooms[code].repeat() == Repeat::One {
            let message =
                "this room repeats one song, so nothing plays next; turn repeat off first";
            return Err(Rejection::other(ErrorCode::Invalid, message));
        }
        if order.current.iter().chain(&order.requests).any(|row| announces(row, clip.track)) {
            return Ok(Vec::new());
        }
        self.expect_entry_fits(clip, act)?;
        let row = Row { placement: Placement::Pinned, ..Row::of_song(clip, None, act.by) };
        let row = order.numbered(row);
        let earlier = order.requests.iter().take_while(|row| row.by.is_announcement()).count();
        order.requests.insert(earlier, row);
        self.features.orders.current.expect_space(code, &order)?;
        Ok(self.store_order(order, Cause::Edit(None), act))
    }

    /// Takes a waiting clip out of the order. One that has begun plays on.
    pub(in crate::shard::features) fn withdraw_announcement(
        &mut self,
        track: TrackId,
        code: &RoomCode,
        times: Times,
    ) -> Vec<Event> {
        let act = Act { code, by: &Author::announcer(), times };
        let Ok(mut order) = self.order_for(act) else { return Vec::new() };
        if !order.requests.iter().any(|row| announces(row, track)) {
            return Vec::new();
        }
        order.requests.retain(|row| !announces(row, track));
        self.store_order(order, Cause::Edit(None), act)
    }

    /// The announcements behind the current song.
    pub(in crate::shard::features) fn waiting_announcements(&self, act: Act<'_>) -> Vec<Row> {
        let requests = self.order_for(act).map(|order| order.requests).unwrap_or_default();
        requests.into_iter().filter(|row| row.by.is_announcement()).collect()
    }

    /// Brings back the announcements that a clear has just removed. Undoing it then leaves them
    /// out.
    pub(in crate::shard::features) fn keep_announcements(
        &mut self,
        rows: Vec<Row>,
        act: Act<'_>,
    ) -> Vec<Event> {
        if rows.is_empty() {
            return Vec::new();
        }
        if let Some(mut cleared) = self.features.orders.cleared.get(act.code).cloned() {
            cleared.requests.retain(|row| !row.by.is_announcement());
            self.features.orders.cleared.insert(act.code, cleared);
        }

        let act = Act { by: &Author::announcer(), ..act };
        let Ok(mut order) = self.order_for(act) else { return Vec::new() };
        order.requests.splice(0..0, rows);
        self.store_order(order, Cause::Edit(None), act)
    }

    /// Clears all but the song that follows the current announcement. `None`: there is no such song, and nothing has changed.
    pub(in crate::shard::features) fn clear_after_announced_song(
        &mut self,
        act: Act<'_>,
    ) -> Option<Vec<Event>> {
        if self.level < FeatureLevel::SCHEDULED {
            return None;
        }
        let mut order = self.order_with_notes(act)?;
        if !order.current.as_ref()?.by.is_announcement() {
            return None;
        }
        let room = &self.rooms[act.code];
        let is_song = |row: &Row| !row.by.is_announcement() && self.is_playable(&order, row, room);
        let song = order.upcoming().find(is_song)?.id;
        self.remember_cleared(act);
        // Undoing the clear must not bring the song a second time.
        if let Some(mut cleared) = self.features.orders.cleared.get(act.code).cloned() {
            cleared.begin(song);
            self.features.orders.cleared.insert(act.code, cleared);
        }
        order.clear_except(song);
        let events = self.store_edit(order, Some(EventKind::Cleared), act);
        self.follow_picks(act);
        Some(events)
    }
}

fn announces(row: &Row, track: TrackId) -> bool {
    row.by.is_announcement() && row.track == Some(track)
}
