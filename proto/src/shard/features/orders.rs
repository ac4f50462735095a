//! Keeps each room's [`Order`] and its queue in step.
//!
//! A room gets an order with its first list, album or upvote, or with fair turns. A stored order is as of the room's last event.
//! Songs end without an event, so whoever reads it first plays it on ([`Shard::order_at`]).

mod adopt;
mod albums;
mod announcements;
mod changes;
mod commands;
mod dropped;
mod earlier;
mod entries;
mod interruptions;
mod removed;
mod requests;
mod songs;

use std::collections::BTreeSet;

use self::entries::Cause;
use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::event::{Event, EventKind, Repeat};
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::limits::HISTORY_ENTRIES_MAX;
use crate::order::{Order, Orders, Row, RowId};
use crate::room::Room;
use crate::rules::{MemberChange, Setting, Switch};
use crate::shard::{Applied, Shard, Times};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;
use log::Placement;

/// The orders of all rooms, and what can be restored to them.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct RoomOrders {
    pub current: Orders,
    /// Each room's order as it was before its last clear, or before its list was started.
    pub cleared: Orders,
    /// The requests that were removed from each room lately.
    removed: Orders,
}

impl Feature for RoomOrders {
    type Change<'a> = &'a log::ChangeOrder;

    const STORED_SINCE: FeatureLevel = FeatureLevel::LIBRARY;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        use log::change_order::Kind;
        match &change.kind {
            _ if change.undoes != 0 => FeatureLevel::CONTROLS,
            Some(Kind::Move(moved)) if moved.unpin => FeatureLevel::CONTROLS,
            Some(Kind::StartList(start)) => {
                let is_arranged =
                    start.plan.as_ref().is_some_and(|plan| plan.arrangement.is_some());
                if is_arranged { FeatureLevel::DAILY } else { FeatureLevel::LISTS }
            }
            Some(Kind::UndoList(_)) => FeatureLevel::CONTROLS,
            None
            | Some(
                Kind::RequestSongs(_)
                | Kind::Fill(_)
                | Kind::Play(_)
                | Kind::Remove(_)
                | Kind::Move(_)
                | Kind::Next(_)
                | Kind::Upvote(_)
                | Kind::WithdrawUpvote(_)
                | Kind::RemoveGroup(_)
                | Kind::Shuffle(_)
                | Kind::UndoClear(_)
                | Kind::WithdrawVote(_)
                | Kind::EndList(_)
                | Kind::Restore(_),
            ) => FeatureLevel::LISTS,
        }
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        let times = proposal.times;
        proposal.answer_once(shard, |shard, sender, applied| {
            shard.change_order(change, sender, times, applied)
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            let Self { current, cleared, removed } = &shard.features.orders;
            library.orders = current.to_wire();
            library.cleared = cleared.to_wire();
            library.removed = removed.to_wire();
        }
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let Some(library) = &snapshot.library else { return Ok(()) };
        shard.features.orders = Self {
            current: Orders::from_wire(&library.orders)?,
            cleared: Orders::from_wire(&library.cleared)?,
            removed: Orders::from_wire(&library.removed)?,
        };
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        let keeps_songs = shard.owns_requests();
        shard.features.orders.tables().into_iter().for_each(|it| it.rename(was, now, keeps_songs));
    }

    fn remove_room(shard: &mut Shard, code: &RoomCode) {
        shard.features.orders.tables().into_iter().for_each(|it| it.remove(code));
    }

    /// Orders belong to their rooms.
    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl RoomOrders {
    fn tables(&mut self) -> [&mut Orders; 3] {
        [&mut self.current, &mut self.cleared, &mut self.removed]
    }
}

/// Who changes which room, and when.
#[derive(Clone, Copy)]
pub(in crate::shard) struct Act<'a> {
    pub code: &'a RoomCode,
    pub by: &'a Author,
    pub times: Times,
}

impl Shard {
    /// What a room plays from `time` on, or from its last event if that is later. A room without an order has its queue as requests.
    pub fn order_at(&self, code: &RoomCode, time: SharedTime) -> Option<Order> {
        let room = self.room(code)?;
        let time = time.max(room.last_effective());
        let stored = self.stored_order(code);
        let mut order = stored.cloned().unwrap_or_else(|| self.adopt(room, time));
        order.is_fair = room.settings().is_on(Switch::FairTurns);
        order.repeats = room.repeat() == Repeat::All;
        if stored.is_some() {
            self.play_on(&mut order, room, time);
            order.settle();
        } else if room.repeat() != Repeat::Off && self.requires_order(code) {
            // A queue that repeats has counted no turns.
            order.begin_turns();
        }
        if self.level >= FeatureLevel::TRUST {
            order.mark_automatic();
        }
        Some(order)
    }

    /// A room's order as of its last event, if it has one.
    pub fn stored_order(&self, code: &RoomCode) -> Option<&Order> {
        self.features.orders.current.get(code)
    }

    /// The rooms that have an order, or cursors from which the next change makes one.
    pub fn ordered_rooms(&self) -> BTreeSet<&RoomCode> {
        let cursors = self.library.cursors().map(|(code, _)| code);
        self.features.orders.current.iter().map(|(code, _)| code).chain(cursors).collect()
    }

    /// Whether a room's last clear can be undone.
    pub fn can_undo_clear(&self, code: &RoomCode) -> bool {
        self.cleared_order(code).is_some() && !self.are_requests_closed(code)
    }

    fn cleared_order(&self, code: &RoomCode) -> Option<&Order> {
        self.features.orders.cleared.get(code).filter(|order| !order.is_replaced)
    }

    fn has_controls(&self) -> bool {
        self.level >= FeatureLevel::CONTROLS
    }

    /// A queue without an order takes turns by rules of its own, which released listeners share and which thus cannot change.
    fn requires_order(&self, code: &RoomCode) -> bool {
        self.has_controls()
            && self.room(code).is_some_and(|room| room.settings().is_on(Switch::FairTurns))
    }

    pub(in crate::shard) fn has_lists(&self) -> bool {
        self.level >= FeatureLevel::LISTS
    }

    /// Whether a request belongs to its room, and no longer depends on its author.
    pub fn owns_requests(&self) -> bool {
        self.level >= FeatureLevel::RESUME
    }

    fn order_for(&self, act: Act<'_>) -> Result<Order, Rejection> {
        let order = self.order_at(act.code, act.times.audible);
        let mut order = order.ok_or_else(|| Rejection::RoomUnknown(act.code.clone()))?;
        order.has_controls = self.has_controls();
        Ok(order)
    }

    /// Follows the songs that have ended by themselves.
    fn play_on(&self, order: &mut Order, room: &Room, time: SharedTime) {
        let ended = room.ended_by(time);
        if ended == 0 {
            return;
        }
        let queue = room.queue_at(room.last_effective());
        let rows: Vec<_> = queue.iter().map(|entry| order.row_of(entry.id)).collect();
        let ended = if room.repeat() == Repeat::One { 0 } else { ended };
        // After two rounds of a repeated queue and a full history, further rounds change nothing.
        let rounds = HISTORY_ENTRIES_MAX.div_ceil(rows.len()).max(2);
        let steps = ended.min(rounds * rows.len() + ended % rows.len());
        for step in 1..=if order.is_switching() { 0 } else { steps } {
            order.leave();
            // A queue that repeats goes round by itself, which may or may not be what the order has next.
            let again = || self.next_row(order, room).filter(|_| order.repeats);
            let next =
                rows[step % rows.len()].filter(|id| step < rows.len() || again() == Some(*id));
            if !next.is_some_and(|id| order.begin(id)) {
                break;
            }
            order.switch = None;
        }
        let rows = rows.iter().cycle().skip(ended % rows.len());
        let queue = room.queue_at(time).into_iter().zip(rows);
        order.entries = queue.filter_map(|(entry, row)| Some((entry.id, (*row)?))).collect();
    }

    /// Follows an event that does not come from the order, just before it is appended.
    pub(in crate::shard) fn follow_order(
        &mut self,
        code: &RoomCode,
        kind: &EventKind,
        times: Times,
    ) {
        let Some(room) = self.stored_order(code).and(self.room(code)) else { return };
        let at = match *kind {
            EventKind::EpochBumped { floor, .. } => floor.min(times.audible),
            _ => times.audible,
        };
        let Some(mut order) = self.order_at(code, at) else { return };
        match kind {
            // People's songs are requests before they are entries, so this is a pick.
            EventKind::Enqueued { entry, .. } => {
                let row =
                    order.numbered(Row { placement: Placement::Pick, ..Row::of_entry(entry) });
                let id = row.id;
                let is_dry = room.queue_len_at(at) == 0;
                order.entries.insert(entry.id, id);
                order.picks.push(row);
                // An empty room plays it at once, also ahead of a song that waits for its copy.
                if is_dry {
                    order.defer_current();
                    order.begin(id);
                    order.switch = None;
                }
            }
            // A song of the list stays in it, and is copied again if it can be.
            EventKind::Removed { entry } => {
                if let Some(id @ RowId::Request(_)) = order.entries.remove(entry) {
                    let before = order.clone();
                    order.take_request(id);
                    self.note_removals(
                        &before,
                        &order,
                        Act { code, by: &Author::default(), times },
                    );
                }
            }
            EventKind::MemberChanged { person, change: MemberChange::Kick | MemberChange::Ban } => {
                for row in &mut order.requests {
                    row.upvotes.remove(person);
                }
            }
            EventKind::Configured(Setting::Switch(Switch::FairTurns, true))
                if self.has_controls() =>
            {
                order.begin_turns();
            }
            EventKind::WentBack { entry } => {
                let mut earlier = order.clone();
                // The room's history has announcements, and the order's does not.
                let is_song = room.entry(*entry).is_none_or(|it| !it.added_by.is_announcement());
                if is_song && earlier.back().is_ok() {
                    order = earlier;
                }
                let track = room.entry(*entry).map(|entry| entry.track);
                let is_heard = order.current.iter().all(|row| self.track_of(row) == track);
                order.switch = (!is_heard).then(Default::default);
            }
            _ => {}
        }
        self.features.orders.current.insert(code, order);
    }

    /// Brings the queues of the rooms that an operation has changed in step with their orders.
    pub(in crate::shard) fn settle_orders(&mut self, applied: &mut Applied, times: Times) {
        let mut settled = BTreeSet::new();
        let by = Author::default();
        for (code, events) in applied.events.iter_mut().rev() {
            let act = Act { code, by: &by, times: times.without_lead() };
            if (self.stored_order(code).is_some() || self.requires_order(code))
                && settled.insert(code.clone())
                && let Ok(order) = self.order_for(act)
            {
                events.extend(self.store_order(order, Cause::Upkeep, act));
            }
        }
    }

    /// Ends a room's list, with its queued songs.
    pub(super) fn end_list(&mut self, act: Act<'_>) -> Vec<Event> {
        self.features.orders.cleared.remove(act.code);
        let order = self.stored_order(act.code).and_then(|_| self.order_for(act).ok());
        let Some(mut order) = order else { return Vec::new() };
        order.end_list();
        self.store_order(order, Cause::Edit(None), act)
    }
}
