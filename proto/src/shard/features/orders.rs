//! Keeps each room's [`Order`] and its queue in step.
//!
//! A room gets an order with its first list, album or upvote, or with fair turns. A stored order is
//! as of the room's last event. Songs end without an event, so every reader first advances it to
//! the present: see [`RoomOrders::order_at`].

mod adopt;
pub(in crate::shard) mod albums;
mod announcements;
pub(in crate::shard) mod changes;
pub(in crate::shard) mod commands;
mod context;
mod dropped;
pub(in crate::shard) mod earlier;
pub(in crate::shard) mod entries;
mod interruptions;
mod removed;
pub(in crate::shard) mod requests;
pub(in crate::shard) mod songs;

use std::collections::BTreeSet;

pub(in crate::shard) use self::context::Context;
pub(in crate::shard) use self::earlier::RadioStart;
use self::entries::Cause;
use super::export::Field;
use super::{Act, Feature, Upkeep, View};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::event::{Entry, Event, EventKind, Repeat, Replacement};
use crate::ids::{EntryId, RoomCode};
use crate::limits::HISTORY_ENTRIES_MAX;
use crate::order::{Order, Orders, Row, RowId};
use crate::room::Room;
use crate::rules::{MemberChange, Setting, Switch};
use crate::shard::{Applied, Core, Times};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;
use log::Placement;

/// The orders of all rooms, and what can be restored to them.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RoomOrders {
    current: Orders,
    /// Each room's order as it was before its last clear, or before its list was started.
    cleared: Orders,
    /// The requests that were recently removed from each room.
    removed: Orders,
}

impl Feature for RoomOrders {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.orders = self.current.to_wire();
            library.cleared = self.cleared.to_wire();
            library.removed = self.removed.to_wire();
        }
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(library) = &snapshot.library {
            self.current = Orders::from_wire(&library.orders)?;
            self.cleared = Orders::from_wire(&library.cleared)?;
            self.removed = Orders::from_wire(&library.removed)?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, upkeep: &mut Upkeep<'_>) {
        let forget = |order: &mut Order| upkeep.rules.orders.appoint_stand_in(order, was);
        for table in self.tables() {
            table.rename(was, now, forget);
        }
    }

    fn remove_room(&mut self, code: &RoomCode, _: &mut Upkeep<'_>) {
        for table in self.tables() {
            table.remove(code);
        }
    }

    /// Orders belong to their rooms.
    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl RoomOrders {
    /// What a room plays from `time` on, or from its last event if that is later. For a room
    /// without an order, this builds one that has the queue's entries as its requests.
    pub fn order_at(&self, view: View<'_>, code: &RoomCode, time: SharedTime) -> Option<Order> {
        let room = view.room(code)?;
        let time = time.max(room.last_effective());

        let stored = self.stored_order(code);
        let mut order = stored.cloned().unwrap_or_else(|| self.adopt(view, room, time));
        order.is_fair = room.settings().is_on(Switch::FairTurns);
        order.repeats = room.repeat() == Repeat::All;

        if stored.is_some() {
            advance(view, &mut order, room, time);
            order.settle();
        } else if room.repeat() != Repeat::Off && view.rules.orders.requires_order(view.core, code)
        {
            // A queue that repeats has counted no turns.
            order.begin_turns();
        }

        view.rules.orders.mark_automatic(&mut order);
        Some(order)
    }

    /// Gives the rows of a provisional track its copy.
    pub(in crate::shard) fn replace_track(&mut self, replacement: Replacement) {
        for table in self.tables() {
            table.replace_track(replacement);
        }
    }

    /// A room's order as of its last event, if it has one.
    pub fn stored_order(&self, code: &RoomCode) -> Option<&Order> {
        self.current.get(code)
    }

    /// The rooms that have an order, and those with cursors, which get an order with their next
    /// change.
    pub fn ordered_rooms<'a>(&'a self, core: &'a Core) -> BTreeSet<&'a RoomCode> {
        let cursors = core.library.cursors().map(|(code, _)| code);
        self.current.iter().map(|(code, _)| code).chain(cursors).collect()
    }

    /// The order that undoing a room's last clear would restore.
    pub(super) fn cleared_order(&self, code: &RoomCode) -> Option<&Order> {
        self.cleared.get(code).filter(|order| !order.is_replaced)
    }

    /// A copy of a room's order as of the time of `act`, for editing. This fails only if the room
    /// does not exist.
    fn order_for(&self, view: View<'_>, act: Act<'_>) -> Result<Order, Rejection> {
        let order = self.order_at(view, act.code, act.times.audible);
        let mut order = order.ok_or_else(|| Rejection::RoomUnknown(act.code.clone()))?;
        view.rules.orders.enable_controls(&mut order);
        Ok(order)
    }

    /// Updates a room's order for an event that does not come from the order, just before the event
    /// is appended.
    pub(in crate::shard) fn follow_order(
        &mut self,
        view: View<'_>,
        code: &RoomCode,
        kind: &EventKind,
        times: Times,
    ) {
        if self.stored_order(code).is_none() {
            return;
        }
        let Some(room) = view.room(code) else { return };

        let at = match *kind {
            EventKind::EpochBumped { floor, .. } => floor.min(times.audible),
            _ => times.audible,
        };
        let Some(mut order) = self.order_at(view, code, at) else { return };

        match kind {
            // People's songs are requests before they are entries, so this is a pick.
            EventKind::Enqueued { entry, .. } => follow_pick(&mut order, room, entry, at),
            // A song of the list stays in it, and is copied again if it can be.
            EventKind::Removed { entry } => {
                if let Some(id @ RowId::Request(_)) = order.entries.remove(entry) {
                    let before = order.clone();
                    order.take_request(id);
                    let act = Act { code, by: &Author::default(), times };
                    self.note_removals(view.core, &before, &order, act);
                }
            }
            EventKind::MemberChanged { person, change: MemberChange::Kick | MemberChange::Ban } => {
                for row in &mut order.requests {
                    row.upvotes.remove(person);
                }
            }
            EventKind::Configured(Setting::Switch(Switch::FairTurns, true)) => {
                view.rules.orders.begin_turns(&mut order);
            }
            EventKind::WentBack { entry } => follow_going_back(view.core, &mut order, room, *entry),
            _ => {}
        }

        self.current.insert(code, order);
    }

    /// Brings the queues of the rooms that an operation has changed in step with their orders.
    pub(in crate::shard) fn settle_orders(
        &mut self,
        cx: &mut dyn Context,
        applied: &mut Applied,
        times: Times,
    ) {
        let mut settled = BTreeSet::new();
        let by = Author::default();

        // A room may be listed several times. It is settled once, after its last events.
        for (code, events) in applied.events.iter_mut().rev() {
            if self.stored_order(code).is_none() && !cx.rules.orders.requires_order(cx, code) {
                continue;
            }

            let is_unsettled = settled.insert(code.clone());
            let act = Act { code, by: &by, times: times.without_lead() };
            if is_unsettled && let Ok(order) = self.order_for(cx.view(), act) {
                events.extend(self.store_order(cx, order, Cause::Upkeep, act));
            }
        }
    }

    /// Ends a room's list, and removes its songs from the queue.
    pub(in crate::shard) fn end_list(&mut self, cx: &mut dyn Context, act: Act<'_>) -> Vec<Event> {
        self.cleared.remove(act.code);
        if self.stored_order(act.code).is_none() {
            return Vec::new();
        }

        let Ok(mut order) = self.order_for(cx.view(), act) else { return Vec::new() };
        order.end_list();
        self.store_order(cx, order, Cause::Edit(None), act)
    }

    /// Makes a room's last clear final.
    pub(in crate::shard) fn forget_clear(&mut self, code: &RoomCode) {
        self.cleared.remove(code);
    }

    /// The orders of all rooms, and those that can be restored.
    pub(in crate::shard) fn current_and_cleared(&self) -> impl Iterator<Item = &Order> {
        self.current.iter().chain(self.cleared.iter()).map(|(_, order)| order)
    }

    fn tables(&mut self) -> [&mut Orders; 3] {
        [&mut self.current, &mut self.cleared, &mut self.removed]
    }
}

/// Whether a room needs an order because it has fair turns. A queue without an order takes turns by
/// rules of its own. Listeners apply those rules too, so they cannot change.
pub(in crate::shard) fn requires_order(core: &Core, code: &RoomCode) -> bool {
    core.room(code).is_some_and(|room| takes_turns(room))
}

/// Whether a song of the library joins a room as a request that waits for its turn.
pub(in crate::shard) fn takes_turns(room: &Room) -> bool {
    room.settings().is_on(Switch::FairTurns)
}

/// Adds the entry of a radio or of autoplay to an order.
fn follow_pick(order: &mut Order, room: &Room, entry: &Entry, at: SharedTime) {
    let row = order.numbered(Row { placement: Placement::Pick, ..Row::of_entry(entry) });
    let id = row.id;
    order.entries.insert(entry.id, id);
    order.picks.push(row);

    // An empty room plays it at once, even ahead of a song that waits for its copy.
    if room.queue_len_at(at) == 0 {
        order.defer_current();
        order.begin(id);
        order.switch = None;
    }
}

/// Takes an order one song back, because its room returns to `entry`.
fn follow_going_back(core: &Core, order: &mut Order, room: &Room, entry: EntryId) {
    let mut earlier = order.clone();
    // The room's history has announcements, and the order's does not.
    let is_song = room.entry(entry).is_none_or(|entry| !entry.added_by.is_announcement());
    if is_song && earlier.back().is_ok() {
        *order = earlier;
    }

    // If the two have gone back to different songs, the room has to switch to the order's.
    let track = room.entry(entry).map(|entry| entry.track);
    let is_its_row = |row: &Row| match track {
        Some(track) => songs::is_track_of(core, row, track),
        None => songs::track_of(core, row).is_none(),
    };
    let is_heard = order.current.iter().all(is_its_row);
    order.switch = if is_heard { None } else { Some(Default::default()) };
}

/// Advances an order past the songs that have ended by themselves since the room's last event.
fn advance(view: View<'_>, order: &mut Order, room: &Room, time: SharedTime) {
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
    let steps = if order.is_switching() { 0 } else { steps };
    for step in 1..=steps {
        order.leave();
        let Some(next) = rows[step % rows.len()] else { break };

        // A queue that repeats starts again by itself, which may or may not be what the order has
        // next.
        let is_first_round = step < rows.len();
        let is_in_step =
            is_first_round || (order.repeats && songs::next_row(view, order, room) == Some(next));
        if !is_in_step || !order.begin(next) {
            break;
        }
        order.switch = None;
    }

    // Repeat gives the songs new entries, so each entry is mapped to its row again.
    let rows = rows.iter().cycle().skip(ended % rows.len());
    let queue = room.queue_at(time).into_iter().zip(rows);
    order.entries = queue.filter_map(|(entry, row)| Some((entry.id, (*row)?))).collect();
}
