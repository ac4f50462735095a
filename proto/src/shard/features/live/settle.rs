//! Adjusts live sound to whatever else happens in its room: requests, chosen songs, the last song,
//! and changes of its starter's rights.
//!
//! Many operations can start a song, and none of them knows about live sound. So this module looks
//! at the room after each operation, and its events take effect at the same instant as the
//! operation's.

use super::{Context, LiveRooms, append_live};
use crate::author::Author;
use crate::convert::within_range;
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::live::{Change, Hold, Kind, Live};
use crate::order::Order;
use crate::rules::Role;
use crate::shard::features::evenings::Evenings;
use crate::shard::features::orders::RoomOrders;
use crate::shard::features::{Act, View};
use crate::shard::{Applied, Core, Times};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::DeferredSong;

/// Songs end without an event, so the leader announces the end of an interruption this far ahead.
const ANNOUNCED_AHEAD: Flicks = Flicks::from_secs(2);
/// A bridge plays up to 2 s ahead of its room, and must learn of the end this long before that.
const BRIDGE_MARGIN: Flicks = Flicks::from_secs(1);
/// Listeners have not fetched a request that interrupts a station, so it begins this much later.
const FETCH_LEAD: Flicks = Flicks::from_secs(1);

/// What a log entry did to a room.
#[derive(Clone, Copy, Default)]
pub(super) struct Happened {
    /// It chose a song to play now.
    pub has_jumped: bool,
    /// It started the room, and did nothing else.
    has_only_played: bool,
}

impl LiveRooms {
    /// Restores the rules for live sound in the rooms that an operation has changed.
    pub(in crate::shard) fn settle_live(
        &mut self,
        cx: &mut dyn Context,
        applied: &mut Applied,
        times: Times,
    ) {
        if self.0.is_empty() {
            return;
        }

        let cluster = Author::default();
        for index in 0..applied.events.len() {
            // A room may be listed several times. It is settled once, after its last events.
            let code = applied.events[index].0.clone();
            let is_listed_again =
                || applied.events[index + 1..].iter().any(|(later, _)| *later == code);
            if !self.0.contains_key(&code) || is_listed_again() {
                continue;
            }

            let own = applied.events.iter().filter(|(room, _)| *room == code);
            let kinds: Vec<&EventKind> =
                own.flat_map(|(_, events)| events).map(|event| &event.kind).collect();
            let happened = Happened {
                has_jumped: kinds.iter().any(|kind| matches!(kind, EventKind::Jumped { .. })),
                has_only_played: kinds.iter().all(|kind| matches!(kind, EventKind::Played)),
            };

            let act = Act { code: &code, by: &cluster, times: times.without_lead() };
            let settled = self.settle_room(cx, happened, act);
            let (_, events) = &mut applied.events[index];
            events.extend(settled);
        }
    }

    /// The rooms in which a clip, or the requests that interrupted a station, are over or about to
    /// be, each with the time at which they end. `played_ahead` says how far a room's bridges play
    /// ahead of it.
    pub fn ending_interruptions(
        &self,
        view: View<'_>,
        orders: &RoomOrders,
        now: SharedTime,
        played_ahead: impl Fn(&RoomCode) -> Flicks,
    ) -> Vec<(RoomCode, SharedTime)> {
        let ending = |code: &RoomCode| {
            let room = view.room(code)?;
            let stored = self.0.get(code)?;
            let is_interrupted = room.live().is_some() && room.current_live().is_none();
            let has_clip = stored.after_clip.is_some();
            if !is_interrupted && !has_clip && stored.deferred.is_none() {
                return None;
            }

            let is_over = |order: Order| {
                let has_left_requests =
                    is_interrupted && !order.is_at_request_since(stored.first_request);
                has_left_requests
                    || (has_clip && !order.is_at_announcement())
                    || stored.deferred.as_ref().is_some_and(|song| order.is_back_at(song))
            };

            // They may be over already, or when the current song ends.
            let present = now.max(room.last_effective());
            let ahead = played_ahead(code) + BRIDGE_MARGIN;
            let ahead = ahead.clamp(ANNOUNCED_AHEAD, announced_ahead_max());
            let song_end = room.at(present).until.filter(|end| *end <= now + ahead);
            let mut times = [present].into_iter().chain(song_end);
            let end = times.find(|at| orders.order_at(view, code, *at).is_some_and(is_over))?;
            Some((code.clone(), end))
        };
        self.0.keys().filter_map(ending).collect()
    }

    /// The song that has made way for the requests that interrupted a station.
    pub fn deferred_song(&self, code: &RoomCode) -> Option<&DeferredSong> {
        self.0.get(code)?.deferred.as_ref()
    }

    /// Settles a room as it will be at `at`, so that the station follows the last request without a
    /// gap.
    pub(super) fn end_interruption(
        &mut self,
        cx: &mut dyn Context,
        at: i64,
        act: Act<'_>,
    ) -> Vec<Event> {
        if !self.0.contains_key(act.code) {
            return Vec::new();
        }

        let at = within_range(at);
        let latest = act.times.stamp + cx.rules.playback.announced_ahead_max();
        let audible = if at > act.times.stamp { at.min(latest) } else { act.times.audible };
        let act = Act { times: Times { audible, ..act.times }, ..act };
        self.settle_room(cx, Happened::default(), act)
    }

    /// Adjusts one room's live sound after an operation: it ends if it may not continue, and
    /// otherwise reacts to what `happened`. A deferred song that is current again returns to its
    /// position.
    fn settle_room(
        &mut self,
        cx: &mut dyn Context,
        happened: Happened,
        act: Act<'_>,
    ) -> Vec<Event> {
        let mut events = self.settle_clip(cx, happened, act);
        let of_live = match cx.rooms[act.code].live().cloned() {
            None => Vec::new(),
            Some(live) if !may_continue(cx, cx.evenings(), &live, act.code) => {
                vec![append_live(cx, Change::Ended, live, act)]
            }
            Some(live) if live.kind == Kind::Station => {
                self.settle_station(cx, live, happened, act)
            }
            Some(live) => Vec::from_iter(keep_queue_waiting(cx, live, happened, act)),
        };
        events.extend(of_live);

        events.extend(self.resume_deferred(cx, act));
        events
    }

    /// Decides whether a station or the queue is heard, after a change of either.
    fn settle_station(
        &mut self,
        cx: &mut dyn Context,
        live: Live,
        happened: Happened,
        act: Act<'_>,
    ) -> Vec<Event> {
        let room = &cx.rooms[act.code];
        let at = act.times.effective_in(room);
        let is_playing = room.is_playing();
        let Some(order) = cx.orders().order_at(cx.view(), act.code, at) else { return Vec::new() };

        let first = self.0[act.code].first_request;
        let is_at_request = order.is_at_request_since(first);
        let is_interrupted = live.hold == Some(Hold::Interrupted);

        let (change, live) = match live.hold {
            // The requests that interrupted the station are still playing.
            _ if is_interrupted && is_at_request => return cx.bring_requests_forward(first, act),
            // They are over, so the station returns.
            _ if is_interrupted && !happened.has_jumped => {
                // New requests that have not played now wait like the older ones. If the queue is
                // empty, they only lack their copies, and so still count as new.
                if order.current.is_some() {
                    self.edit_live(cx, act.code, |stored| stored.first_request = order.next_row);
                }
                if is_playing {
                    (Change::Resumed, live.resumed(at))
                } else {
                    (Change::Held, live.held(Hold::Paused, at))
                }
            }
            // A new request has begun to play.
            _ if is_playing && is_at_request => return interrupt(cx, &live, first, act),
            // A plain *Play* resumes a station that is on hold.
            Some(_) if is_playing && happened.has_only_played => {
                (Change::Resumed, live.resumed(at))
            }
            // Somebody wants other music, which would otherwise never be heard.
            _ if is_playing || is_interrupted => (Change::Ended, live),
            None if !order.is_switching() => {
                return self.interrupt_for_new(cx, &live, &order, first, act);
            }
            _ => return Vec::new(),
        };
        vec![append_live(cx, change, live, act)]
    }

    /// Interrupts a sounding station if a request has come since it began.
    fn interrupt_for_new(
        &mut self,
        cx: &mut dyn Context,
        live: &Live,
        order: &Order,
        first: u64,
        act: Act<'_>,
    ) -> Vec<Event> {
        let audible = act.times.audible.max(act.times.stamp + FETCH_LEAD);
        let act = Act { times: Times { audible, ..act.times }, ..act };
        if order.is_at_request_since(first) {
            return interrupt(cx, live, first, act);
        }

        let Some((mut events, deferred)) = cx.defer_for_request(first, act) else {
            return Vec::new();
        };
        self.edit_live(cx, act.code, |stored| stored.deferred = deferred);
        events.extend(interrupt(cx, live, first, act));
        events
    }
}

pub(in crate::shard) fn announced_ahead_max() -> Flicks {
    ANNOUNCED_AHEAD + BRIDGE_MARGIN
}

/// Whether live sound may go on. It ends with its starter's right to it.
///
/// A station has no end of its own, so the last song ends it.
fn may_continue(core: &Core, evenings: &Evenings, live: &Live, code: &RoomCode) -> bool {
    let is_too_late = live.kind == Kind::Station && evenings.are_requests_closed(code);
    !is_too_late
        && !live.by.is_forgotten()
        && core.expect_role(code, &live.by, Role::FOR_LIVE).is_ok()
}

/// Pauses the queue again if something has started it during a pipe or a capture.
fn keep_queue_waiting(
    cx: &mut dyn Context,
    live: Live,
    happened: Happened,
    act: Act<'_>,
) -> Option<Event> {
    let room = &cx.rooms[act.code];
    if !room.is_playing() {
        return None;
    }

    if live.hold.is_some() && happened.has_only_played {
        let resumed = live.resumed(act.times.effective_in(room));
        return Some(append_live(cx, Change::Resumed, resumed, act));
    }
    Some(append_live(cx, Change::SongDeferred, Live { resumes_queue: true, ..live }, act))
}

/// Puts the station on hold, which starts the current song. That song is a request.
fn interrupt(cx: &mut dyn Context, live: &Live, first: u64, act: Act<'_>) -> Vec<Event> {
    let held = live.held(Hold::Interrupted, act.times.effective_in(&cx.rooms[act.code]));
    let mut events = cx.bring_requests_forward(first, act);
    events.push(append_live(cx, Change::Held, held, act));
    events
}
