//! Turns library items into queue entries, either by a person's choice or from a room's cursor.
//!
//! A cursor remembers which songs of an album or a playlist have been queued, and the leader queues
//! the others a few at a time. A *background* cursor plays only while nobody requests anything.
//! Nodes start no more cursors: a room that still has some turns them into an order.

use std::sync::Arc;

use imbl::OrdSet;

use super::evenings::Evenings;
use super::export::Field;
use super::orders::RoomOrders;
use super::{Act, Feature, Position, Queues, Upkeep, View};
use crate::answer::Revised;
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind, Song};
use crate::ids::{EntryId, RoomCode, TrackId, check_user_name};
use crate::library::{Cursor, ItemId, RoomLibraries};
use crate::room::Room;
use crate::rules::{Role, Switch};
use crate::shard::answers::{Proposal, Sender};
use crate::shard::{Applied, Core, Times};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

/// What cursors may ask of the rest of the shard.
pub(in crate::shard) trait Context: Queues {
    /// The cursors' own state, which is stored in the library.
    fn libraries_mut(&mut self) -> &mut RoomLibraries;

    /// Adds a song to the requests of the room's order. Returns the events and the song's entry.
    fn request_song(
        &mut self,
        song: &Arc<Song>,
        item: Option<ItemId>,
        next: bool,
        act: Act<'_>,
    ) -> Result<(Vec<Event>, EntryId), Rejection>;

    /// Ends a list or an album of the room's order after the songs that are already queued.
    fn stop_adding(&mut self, cursor: u64, act: Act<'_>) -> Result<Vec<Event>, Rejection>;

    /// Ends the room's radio, if it has one.
    fn end_station(&mut self, code: &RoomCode, times: Times) -> Vec<Event>;

    /// Makes a new entry of a spoken item start at the position that `by` has saved.
    fn start_at_position(
        &mut self,
        code: &RoomCode,
        entry: EntryId,
        by: &Author,
        times: Times,
    ) -> Option<Event>;

    /// Removes the waiting entries that the room's rules exclude.
    fn remove_unavailable(
        &mut self,
        code: &RoomCode,
        by: &Author,
        times: Times,
        applied: &mut Applied,
    );
}

impl Feature for RoomLibraries {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.rooms = self.to_wire();
        }
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(library) = &snapshot.library {
            *self = Self::from_wire(&library.rooms)?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        self.rename(was, now);
    }

    fn remove_room(&mut self, code: &RoomCode, _: &mut Upkeep<'_>) {
        self.remove(code);
    }

    /// Cursors belong to their rooms.
    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl RoomLibraries {
    /// The first waiting entry of the background cursor, which a person's song goes ahead of.
    /// Returns `None` with fair turns, which sort the queue themselves.
    pub(in crate::shard) fn first_background_entry(
        &self,
        room: &Room,
        at: SharedTime,
    ) -> Option<EntryId> {
        let cursor = self.cursors_of(room.code()).iter().find(|cursor| cursor.plan.background)?;
        let waiting = cursor.queued(room, at).filter(|(_, position)| *position > 0);
        let (first, _) = waiting.min_by_key(|(_, position)| *position)?;
        if room.settings().is_on(Switch::FairTurns) { None } else { Some(first) }
    }

    pub(in crate::shard) fn cursors_of(&self, code: &RoomCode) -> &[Cursor] {
        self.get(code).map_or(&[], |room| &room.cursors)
    }

    /// Drops the cursors of a room whose queue was cleared, or has become an order.
    pub(in crate::shard) fn clear_cursors(&mut self, code: &RoomCode) {
        self.edit(code, |room| room.cursors.clear());
    }
}

/// Queues an item, and starts a cursor if the change has a plan for further songs. Returns the
/// room's revision and the new entry.
///
/// Rights are checked first, so a refusal with [`ErrorCode::NotCopied`] means that it is worth
/// making the copy.
pub(in crate::shard) fn queue_item(
    cx: &mut dyn Context,
    queue: &log::QueueItem,
    proposal: Proposal<'_>,
) -> Result<Revised<EntryId>, Rejection> {
    let Proposal { sender, times, applied, .. } = proposal;
    let code = &RoomCode::parse(&queue.room).map_err(Malformed::from)?;
    let by = &sender.author;
    check_user_name(by).map_err(Malformed::from)?;

    let place = if queue.next { Place::Next } else { Place::Last };
    let room =
        expect_enqueue(cx.view(), cx.orders(), cx.evenings(), place, Act { code, by, times })?;
    expect_may_queue(cx, queue, code, by)?;

    let is_fair = cx.rules.orders.takes_turns(room);
    let has_order = cx.orders().stored_order(code).is_some();
    if has_order && queue.plan.is_some() {
        let message = "the cluster's feature level has just risen; try again";
        return Err(Rejection::other(ErrorCode::Unavailable, message));
    }

    let plays_next = queue.next || queue.now;
    let position = if plays_next {
        Position::Next
    } else if is_background(queue) {
        Position::Before(None)
    } else {
        Position::Before(cx.library.rooms.first_background_entry(room, times.effective_in(room)))
    };

    let song = song_to_queue(cx.view(), queue, code, sender)?;
    let item = (queue.item != 0).then_some(ItemId(queue.item));
    let is_request = has_order || (is_fair && item.is_some() && queue.plan.is_none());
    let (mut events, entry) = if is_request {
        cx.request_song(&song, item, plays_next, Act { code, by, times })?
    } else {
        let (entry, event) = cx.enqueue(code, song, position, by, times)?;
        (vec![event], entry)
    };

    if is_background(queue) {
        events.extend(end_background(cx, code, by, times));
        events.extend(cx.end_station(code, times));
    }
    if queue.now {
        // The song stays queued even if the room refuses the jump.
        events.extend(cx.edit(code, &Command::Jump { entry }, by, times).unwrap_or_default());
    }
    events.extend(cx.start_at_position(code, entry, by, times));

    if let Some(plan) = queue.plan.clone() {
        let by = by.clone();
        let taken = OrdSet::unit(queue.member);
        let cursor = Cursor { id: entry, plan, by, taken, entries: vec![entry], has_ended: false };
        cx.libraries_mut().edit(code, |room| room.cursors.push(cursor));
    }

    cx.mark_item_used(ItemId(queue.item), times.aged);
    cx.mark_used(code, times);
    let revision = events.last().map_or(0, |event| event.revision.0);
    applied.events.push((code.clone(), events));
    Ok(Revised { revision, value: entry })
}

/// Checks what a change needs beyond the right to add one song: a role, or space for a cursor.
fn expect_may_queue(
    core: &Core,
    queue: &log::QueueItem,
    code: &RoomCode,
    by: &Author,
) -> Result<(), Rejection> {
    if queue.now || is_background(queue) {
        core.expect_role(code, by, Role::Dj)?;
    }

    let is_album = queue.plan.is_some() && !is_background(queue);
    if is_album && core.library.rooms.cursors_of(code).len() >= Cursor::COUNT_MAX {
        let what = "albums and playlists waiting in a room";
        return Err(Denial::Full(what, Cursor::COUNT_MAX).into());
    }
    Ok(())
}

/// Whether a change starts a background cursor.
fn is_background(queue: &log::QueueItem) -> bool {
    queue.plan.as_ref().is_some_and(|plan| plan.background)
}

/// Advances a cursor by one song, as proposed by the leader. Returns the new entry, if the song was
/// queued.
pub(in crate::shard) fn refill(
    cx: &mut dyn Context,
    refill: &log::Refill,
    proposal: Proposal<'_>,
) -> Result<Revised<Option<EntryId>>, Rejection> {
    let Proposal { times, applied, .. } = proposal;
    let code = &RoomCode::parse(&refill.room).map_err(Malformed::from)?;
    let cursors = cx.library.rooms.cursors_of(code);
    let running = cursors.iter().find(|cursor| cursor.id.0 == refill.cursor && !cursor.has_ended);
    let mut cursor = running.ok_or(Malformed::Missing("the cursor"))?.clone();

    // After a failover, the new leader may propose the same refill again.
    if cursor.taken() != refill.taken || cursor.taken.contains(&refill.member) {
        return Err(Rejection::Stale { number: refill.taken.into(), last: cursor.taken().into() });
    }
    cursor.taken.insert(refill.member);

    // Item 0 stands for a song that can't be played, and is passed over.
    let mut answer = Revised { revision: 0, value: None };
    if refill.item != 0 && !refill.ends {
        let act = Act { code, by: &cursor.by, times };
        let room = expect_enqueue(cx.view(), cx.orders(), cx.evenings(), Place::Last, act)?;
        let at = times.effective_in(room);
        let position = refill_position(cx, &cursor, room, at);
        cursor.entries = cursor.queued(room, at).map(|(id, _)| id).collect();

        let viewer = cx.view().personal_viewer(cursor.by.id(), Some(code));
        let song = cx.view().item_song(&viewer, ItemId(refill.item))?;
        let (entry, event) = cx.enqueue(code, song, position, &cursor.by, times)?;
        cx.mark_item_used(ItemId(refill.item), times.aged);

        cursor.entries.push(entry);
        answer = Revised { revision: event.revision.0, value: Some(entry) };
        applied.events.push((code.clone(), vec![event]));
    }

    cursor.has_ended = refill.ends || cursor.taken.len() >= Cursor::TAKEN_MAX;
    cx.libraries_mut().put_cursor(code, cursor);
    Ok(answer)
}

/// Changes a room's library settings, or stops one of its cursors.
pub(in crate::shard) fn change_room_library(
    cx: &mut dyn Context,
    change: &log::ChangeRoomLibrary,
    sender: &Sender,
    times: Times,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
    let by = &sender.author;

    let cursors = cx.library.rooms.cursors_of(code);
    let stopped = cursors.iter().find(|cursor| cursor.id.0 == change.stop_cursor).cloned();
    let changes_settings = change.guests_search.is_some() || change.exclude_explicit.is_some();
    let needed = if changes_settings {
        Role::Owner
    } else if stopped.as_ref().is_some_and(|cursor| cursor.by != *by) {
        Role::Dj
    } else {
        Role::Listener
    };
    cx.expect_role(code, by, needed)?;

    if change.stop_cursor != 0 && cx.orders().stored_order(code).is_some() {
        let events = cx.stop_adding(change.stop_cursor, Act { code, by, times })?;
        if !events.is_empty() {
            applied.events.push((code.clone(), events));
        }
    }

    if let Some(is_on) = change.guests_search {
        cx.libraries_mut().edit(code, |room| room.guests_search = is_on);
    }
    if let Some(is_on) = change.exclude_explicit {
        cx.libraries_mut().edit(code, |room| room.excludes_explicit = is_on);
        cx.remove_unavailable(code, by, times, applied);
    }

    if let Some(cursor) = stopped {
        cx.libraries_mut().put_cursor(code, Cursor { has_ended: true, ..cursor });
    }
    Ok(())
}

/// Where a cursor's next song goes. An album stays together, even if other songs were added behind
/// its first one.
fn refill_position(core: &Core, cursor: &Cursor, room: &Room, at: SharedTime) -> Position {
    if cursor.plan.background || room.settings().is_on(Switch::FairTurns) {
        return Position::Before(None);
    }

    let last_position = cursor.queued(room, at).map(|(_, position)| position).max();
    let follower = match last_position {
        Some(last) => room.entry_after(last, at),
        None => core.library.rooms.first_background_entry(room, at),
    };
    Position::Before(follower)
}

/// Removes the room's background cursor and its waiting entries.
pub(in crate::shard) fn end_background(
    cx: &mut dyn Context,
    code: &RoomCode,
    by: &Author,
    times: Times,
) -> Vec<Event> {
    let cursor = cx.library.rooms.cursors_of(code).iter().find(|cursor| cursor.plan.background);
    let Some((cursor, room)) = cursor.zip(cx.room(code)) else { return Vec::new() };
    let waiting: Vec<_> = cursor
        .queued(room, times.effective_in(room))
        .filter(|(_, position)| *position > 0)
        .collect();

    cx.libraries_mut().edit(code, |room| room.cursors.retain(|cursor| !cursor.plan.background));

    let mut events = Vec::new();
    for (entry, _) in waiting {
        events.push(cx.append(code, EventKind::Removed { entry }, by, times));
    }
    events
}

/// Where in the queue a person asks to add a song.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Place {
    Last,
    Next,
}

/// Returns the room, if its rules let a person add a song.
fn expect_enqueue<'a>(
    view: View<'a>,
    orders: &RoomOrders,
    evenings: &Evenings,
    place: Place,
    act: Act<'_>,
) -> Result<&'a Room, Rejection> {
    let code = act.code;
    view.may_add(orders, place == Place::Next, act)?;
    evenings.expect_requests_open(code)?;
    view.core.room(code).map(AsRef::as_ref).ok_or_else(|| Rejection::RoomUnknown(code.clone()))
}

/// The song of the track that a change names, or else that of its item.
fn song_to_queue(
    view: View<'_>,
    queue: &log::QueueItem,
    code: &RoomCode,
    sender: &Sender,
) -> Result<Arc<Song>, Rejection> {
    let by = &sender.author;
    let Some(track) = TrackId::optional(&queue.track).map_err(Malformed::from)? else {
        let viewer = view.viewer(by.id(), sender.operates, Some(code));
        return view.item_song(&viewer, ItemId(queue.item));
    };

    if by.id().is_some_and(|id| !view.rules.rooms.may_queue(view, id, code, &track)) {
        return Err(Rejection::TrackGone(track));
    }
    if let Some(room) = view.core.room(code) {
        view.core.may_queue_file(by, room, &track)?;
    }

    let song = view.song(&track, "").ok_or(Rejection::TrackGone(track))?;
    view.expect_available(track, by, code)?;
    Ok(song)
}
