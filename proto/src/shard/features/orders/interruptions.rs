//! Reorders a room's songs for the requests that interrupt a live station, and for a clip that
//! plays at once. These play ahead of everything that was waiting. The song that was current
//! returns afterwards, at its former position.

use std::sync::Arc;

use super::entries::Cause;
use super::{Context, RoomOrders, songs};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind, Repeat, Song};
use crate::ids::TrackId;
use crate::limits::REPEATED_SECS_MIN;
use crate::order::{Order, Row, RowId};
use crate::room::Sounding;
use crate::shard::features::Act;
use crate::time::Flicks;
use crate::wire::log::v1::{DeferredSong, Placement};

impl Order {
    /// Whether the current song was requested with the number `first` or later.
    pub(in crate::shard::features) fn is_at_request_since(&self, first: u64) -> bool {
        self.current.as_ref().is_some_and(|row| is_new(row, first))
    }

    /// Whether a deferred song is current again.
    pub(in crate::shard::features) fn is_back_at(&self, song: &DeferredSong) -> bool {
        !self.is_switching() && RowId::parse(&song.row).is_some_and(|id| self.is_current(id))
    }

    /// Puts the current song back, behind only the requests from the number `first` on. Returns it
    /// with the position at which it is `heard`.
    pub(in crate::shard) fn set_current_aside(
        &mut self,
        heard: &Sounding,
        first: u64,
    ) -> Option<DeferredSong> {
        // A song of the list that would return behind other songs joins the requests.
        if self.has_requests_before(first) || !self.list_returns_to_current() {
            self.detach_current();
        }
        self.defer_heard(heard)
    }

    pub(in crate::shard) fn has_requests_before(&self, first: u64) -> bool {
        self.requests.iter().any(|row| !is_new(row, first))
    }

    /// Puts the current song back, and returns it with the position at which it is `heard`.
    pub(in crate::shard) fn defer_heard(&mut self, heard: &Sounding) -> Option<DeferredSong> {
        let current = self.current.as_ref().zip(heard.entry.as_ref());
        let deferred = current.map(|(row, entry)| DeferredSong {
            row: row.id.to_string(),
            position: heard.position.0,
            track: entry.track.to_wire(),
            entry: entry.id.0,
        });
        self.defer_current();
        deferred
    }

    /// The request that is pinned behind the playing announcement, which may have interrupted it.
    pub(in crate::shard) fn song_after_announcement(&self) -> Option<&Row> {
        if !self.is_at_announcement() {
            return None;
        }

        let next = self.requests.iter().find(|row| !row.by.is_announcement())?;
        (next.placement == Placement::Pinned).then_some(next)
    }

    /// If a song of the list follows the playing announcement, pins it as a request, so that a
    /// shuffle leaves it there.
    pub fn pin_song_after_announcement(&mut self) {
        if !self.is_at_announcement() {
            return;
        }
        let Some(next) = self.upcoming().next().filter(|row| row.id.is_list_song()) else { return };

        let announcement = self.current.take();
        let switch = self.switch.take();
        self.begin(next.id);
        self.detach_current();
        self.defer_current();
        self.current = announcement;
        self.switch = switch;
    }

    /// Turns the current song into a request, if it is from the list.
    pub(in crate::shard) fn detach_current(&mut self) {
        if let Some(row) = self.current.take_if(|row| matches!(row.id, RowId::List(_))) {
            self.current = Some(self.numbered(Row { is_from_list: true, ..row }));
        }
    }

    /// Whether the current song would be the list's next one if it were put back. A shuffled list
    /// steps back to the song that was played before, which need not be its neighbour.
    fn list_returns_to_current(&self) -> bool {
        let mut deferred = self.clone();
        deferred.defer_current();
        let next = deferred.list_rows(0).next();
        next.is_some_and(|row| self.is_current(row.id))
    }
}

/// Whether a row is a request with the number `first` or a later one.
///
/// Picks, repeated songs and the songs of an ended list also get numbers, but nobody has asked for
/// them. An announcement counts whatever its number, because it stays ahead of all requests.
fn is_new(row: &Row, first: u64) -> bool {
    if row.by.is_announcement() {
        return true;
    }
    matches!(row.id, RowId::Request(number) if number >= first)
        && !matches!(row.placement, Placement::Pick | Placement::Repeated)
        && !row.is_from_list
}

impl RoomOrders {
    /// Gives a room an order, whose row numbers distinguish later requests from earlier ones.
    pub(in crate::shard) fn ensure_order(
        &mut self,
        cx: &mut dyn Context,
        act: Act<'_>,
    ) -> Vec<Event> {
        let Ok(order) = self.order_for(cx.view(), act) else { return Vec::new() };
        self.store_order(cx, order, Cause::Upkeep, act)
    }

    /// Makes the first new request current, if one is ready. The current song goes back to waiting,
    /// and *Previous* does not lead to it. Returns the events, and that song with its position.
    pub(in crate::shard) fn defer_for_request(
        &mut self,
        cx: &mut dyn Context,
        first: u64,
        act: Act<'_>,
    ) -> Option<(Vec<Event>, Option<DeferredSong>)> {
        let mut order = self.order_for(cx.view(), act).ok()?;
        let mut new = order.requests.iter().filter(|row| is_new(row, first)).map(|row| row.id);
        let request = new.find(|id| order.entries.values().any(|queued| queued == id))?;

        let room = &cx.rooms[act.code];
        let waiting = room.at(act.times.effective_in(room));
        waiting.entry.as_ref()?;

        let deferred = cx.rules.orders.set_current_aside(&mut order, &waiting, first);
        order.begin(request);
        Some((self.store_interruption(cx, order, &waiting, act), deferred))
    }

    /// Makes a clip current, and leaves the room playing or paused as it is. Turns off a repeat
    /// mode that the clip does not suit. Returns the events, and the song that has made way with
    /// its position. An announcement that is playing does not return.
    pub(in crate::shard) fn defer_for_clip(
        &mut self,
        cx: &mut dyn Context,
        clip: &Arc<Song>,
        act: Act<'_>,
    ) -> Result<(Vec<Event>, Option<DeferredSong>), Rejection> {
        let announcer = Author::announcer();
        let row = Row { placement: Placement::Pinned, ..Row::of_song(clip, None, &announcer) };
        let mut grown = self.order_for(cx.view(), act)?;
        grown.requests.push(row.clone());
        self.current.expect_space(act.code, &grown)?;
        match songs::expect_entry_fits(cx, clip, Act { by: &announcer, ..act }) {
            // Repeat is turned off for a clip that is too short for it.
            Ok(()) | Err(Rejection::TooShort) => {}
            Err(rejection) => return Err(rejection),
        }

        let mut events = Vec::new();
        let repeat = cx.rooms[act.code].repeat();
        let is_too_short = clip.length() < Flicks::from_secs(REPEATED_SECS_MIN);
        if repeat == Repeat::One || (repeat == Repeat::All && is_too_short) {
            let off = Command::Repeat { repeat: Repeat::Off };
            events = cx.edit(self, act.code, &off, &Author::upkeep(), act.times)?;
        }

        let mut order = self.order_for(cx.view(), act)?;
        let room = &cx.rooms[act.code];
        let heard = room.at(act.times.effective_in(room));
        if order.is_at_announcement() {
            order.leave();
        }

        // A pick would return behind the requests and the list.
        let is_behind_others = !order.requests.is_empty() || order.list().is_some();
        if let Some(current) = &mut order.current
            && current.placement == Placement::Pick
            && is_behind_others
        {
            current.placement = Placement::Pinned;
        }
        let deferred = order.set_current_aside(&heard, u64::MAX);

        let id = order.request(vec![row], true);
        order.begin(id);
        events.extend(self.store_interruption(cx, order, &heard, act));
        Ok((events, deferred))
    }

    /// Takes a clip's row out of the order, if it is waiting.
    pub(in crate::shard) fn withdraw_clip(
        &mut self,
        cx: &mut dyn Context,
        row: &str,
        act: Act<'_>,
    ) -> Vec<Event> {
        let id = RowId::parse(row);
        let is_clip = |row: &Row| Some(row.id) == id && row.by.is_announcement();
        let Ok(mut order) = self.order_for(cx.view(), act) else { return Vec::new() };
        if !order.requests.iter().any(is_clip) {
            return Vec::new();
        }

        order.requests.retain(|row| !is_clip(row));
        self.store_order(cx, order, Cause::Edit(None), act)
    }

    /// Lets a list that has finished while repeat was off for a clip go on.
    pub(in crate::shard) fn reopen_list(
        &mut self,
        cx: &mut dyn Context,
        act: Act<'_>,
    ) -> Vec<Event> {
        let Ok(mut order) = self.order_for(cx.view(), act) else { return Vec::new() };
        let Some(list) = order.list.as_mut().filter(|list| list.is_finished) else {
            return Vec::new();
        };

        list.is_finished = false;
        self.store_order(cx, order, Cause::Upkeep, act)
    }

    /// Stores an order whose current row takes the place of what is `heard`.
    fn store_interruption(
        &mut self,
        cx: &mut dyn Context,
        order: Order,
        heard: &Sounding,
        act: Act<'_>,
    ) -> Vec<Event> {
        // A song that has been heard is skipped rather than removed. A removed entry leaves the
        // room's history and its set list, and the song may never return.
        let mut cause = Cause::Edit(None);
        if let Some(entry) = heard.entry.as_ref().map(|entry| entry.id) {
            let is_played = cx.rules.orders.has_sounded(cx, self, entry, act);
            let left =
                if is_played { EventKind::Skipped { entry } } else { EventKind::Removed { entry } };
            cause = Cause::Skip(left);
        }

        let events = self.store_order(cx, order, cause, act);
        self.follow_picks(cx, act);
        events
    }

    /// Moves the new requests ahead of any older ones. They have to be pinned for that, and so lose
    /// their turns. If they are already ahead, nothing changes.
    pub(in crate::shard) fn bring_requests_forward(
        &mut self,
        cx: &mut dyn Context,
        first: u64,
        act: Act<'_>,
    ) -> Vec<Event> {
        let Ok(mut order) = self.order_for(cx.view(), act) else { return Vec::new() };
        if order.requests.is_sorted_by_key(|row| !is_new(row, first)) {
            return Vec::new();
        }

        order.requests.sort_by_key(|row| !is_new(row, first));
        for row in order.requests.iter_mut().filter(|row| is_new(row, first)) {
            row.placement = Placement::Pinned;
        }
        self.store_order(cx, order, Cause::Edit(None), act)
    }

    /// Seeks to the position of a deferred song once it is current again. Clears `deferred` then,
    /// or if the song has left the order.
    pub(in crate::shard) fn return_to_deferred(
        &mut self,
        cx: &mut dyn Context,
        deferred: &mut Option<DeferredSong>,
        act: Act<'_>,
    ) -> Option<Event> {
        let song = deferred.take()?;
        let order = self.order_for(cx.view(), act).ok()?;
        if !order.is_back_at(&song) {
            let id = RowId::parse(&song.row)?;
            if order.is_current(id) || order.row(id).is_some() {
                *deferred = Some(song);
            }
            return None;
        }

        let room = &cx.rooms[act.code];
        let current = room.at(act.times.effective_in(room));
        // Another list may have a row with the same key.
        let track = TrackId::from_wire(&song.track).ok()?;
        let entry = current.entry.filter(|entry| cx.is_same_song(track, entry.track))?;
        let position = Flicks(song.position);
        if current.position == position {
            return None;
        }

        let sought = EventKind::Sought { entry: entry.id, position };
        Some(cx.append(self, act.code, sought, &Author::upkeep(), act.times))
    }
}
