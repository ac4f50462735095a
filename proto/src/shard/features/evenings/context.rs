//! What the last song may ask of the rest of the shard.

use std::ops::Deref;

use super::Evenings;
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::order::{Order, Row};
use crate::shard::features::orders::RoomOrders;
use crate::shard::features::{Act, View};
use crate::shard::{Core, Times};

/// An operation that appends events takes the evenings as an argument, because every event updates
/// them.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    fn view(&self) -> View<'_>;

    fn orders(&self) -> &RoomOrders;

    /// Appends an event to a room that exists, without any check.
    fn append(
        &mut self,
        evenings: &mut Evenings,
        code: &RoomCode,
        kind: EventKind,
        by: &Author,
        times: Times,
    ) -> Event;

    /// Validates and applies a command. The caller has checked the rights.
    fn edit(
        &mut self,
        evenings: &mut Evenings,
        code: &RoomCode,
        command: &Command,
        by: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection>;

    /// Postpones a room's expiry.
    fn mark_used(&mut self, code: &RoomCode, times: Times);

    /// Lets the stays of the room's guests end a day after this last song.
    fn note_last_song(&mut self, code: &RoomCode, called_unix: i64);

    /// Lets the stays go on that a last song from `since_unix` on would have ended.
    fn cancel_last_song(&mut self, code: &RoomCode, since_unix: i64);

    /// Makes the room's last clear final.
    fn forget_clear(&mut self, code: &RoomCode);

    /// If an announcement is playing, clears all but the song that follows it. Returns `None` if
    /// there is no such song.
    fn clear_after_announced_song(
        &mut self,
        evenings: &mut Evenings,
        act: Act<'_>,
    ) -> Option<Vec<Event>>;

    /// Restores the announcements that a clear has just removed.
    fn keep_announcements(
        &mut self,
        evenings: &mut Evenings,
        rows: Vec<Row>,
        act: Act<'_>,
    ) -> Vec<Event>;

    /// Undoes the room's last clear. Returns the events, and how many requests came back.
    fn undo_clear(
        &mut self,
        evenings: &mut Evenings,
        order: Order,
        act: Act<'_>,
    ) -> Result<(Vec<Event>, usize), Rejection>;
}
