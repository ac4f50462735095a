//! What orders may ask of the rest of the shard.

use std::ops::Deref;

use super::RoomOrders;
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::{EntryId, RoomCode};
use crate::library::ItemId;
use crate::library::radio::Station;
use crate::shard::features::View;
use crate::shard::{Core, Times};
use crate::time::SharedTime;

/// An operation that reads orders or appends events takes the orders as an argument, because every
/// event updates them.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    fn view(&self) -> View<'_>;

    /// Appends an event to a room that exists, without any check.
    fn append(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event;

    /// Appends the event of a person's command, with what follows from it for spoken entries.
    fn append_command(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Vec<Event>;

    /// Validates and applies a command. The caller has checked the rights.
    fn edit(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        command: &Command,
        by: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection>;

    /// Postpones a room's expiry.
    fn mark_used(&mut self, code: &RoomCode, times: Times);

    /// Records that an item's copy is wanted.
    fn mark_item_used(&mut self, item: ItemId, aged: SharedTime);

    /// Refuses if the room's last song was called.
    fn expect_requests_open(&self, code: &RoomCode) -> Result<(), Rejection>;

    /// Adds the songs that begin before `until` to the room's set list.
    fn extend_set_list(&mut self, orders: &RoomOrders, code: &RoomCode, until: SharedTime);

    /// Whether a room's current entry has been audible.
    fn has_sounded(
        &mut self,
        orders: &RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        times: Times,
    ) -> bool;

    /// Lets the room's radio learn from a person's command, just before its event is appended.
    fn record_feedback(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        kind: &EventKind,
        by: &Author,
        times: Times,
    );

    /// Ends a room's radio, if it has one, and removes its waiting songs.
    fn end_station(&mut self, orders: &mut RoomOrders, code: &RoomCode, times: Times)
    -> Vec<Event>;

    /// Restores a room's radio.
    fn set_station(&mut self, code: &RoomCode, station: Station);

    /// Records the present entries of the picks in a room's radio, if it has one.
    fn set_picks(&mut self, code: &RoomCode, entries: Vec<EntryId>);

    /// Drops the cursors of a room, which its order replaces.
    fn clear_cursors(&mut self, code: &RoomCode);

    /// Makes a new entry of a spoken item start at the position that `by` has saved.
    fn start_at_position(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event>;

    /// Like [`Self::start_at_position`], but uses the position of the entry's author if they saved
    /// theirs later.
    fn return_to_position(
        &mut self,
        orders: &mut RoomOrders,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event>;
}
