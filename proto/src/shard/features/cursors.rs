//! Items become queue entries: by a person's choice, or from a room's cursor.

use std::sync::Arc;

use imbl::OrdSet;

use super::export::Field;
use super::orders::Act;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind, Song};
use crate::ids::{EntryId, RoomCode, TrackId, check_user_name};
use crate::level::FeatureLevel;
use crate::library::{Cursor, ItemId, RoomLibraries, Viewer};
use crate::room::Room;
use crate::rules::{Role, Switch};
use crate::shard::answers::{Answer, Sender};
use crate::shard::{Applied, Shard, Times};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

#[derive(Clone, Copy)]
pub(in crate::shard) enum Change<'a> {
    Queue(&'a log::QueueItem),
    Refill(&'a log::Refill),
    /// Changes a room's rules for the library, or stops a cursor or a radio.
    Configure(&'a log::ChangeRoomLibrary),
}

impl Feature for RoomLibraries {
    type Change<'a> = Change<'a>;

    const STORED_SINCE: FeatureLevel = FeatureLevel::LIBRARY;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change {
            Change::Queue(_) | Change::Refill(_) | Change::Configure(_) => FeatureLevel::LIBRARY,
        }
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        let times = proposal.times;
        proposal.answer_once(shard, |shard, sender, applied| match change {
            Change::Queue(queue) => shard.queue_item(queue, sender, times, applied),
            Change::Refill(refill) => shard.refill(refill, times, applied),
            Change::Configure(room) => shard.change_room_and_radio(room, sender, times, applied),
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.rooms = shard.library.rooms.to_wire();
        }
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let Some(library) = &snapshot.library else { return Ok(()) };
        shard.library.rooms = Self::from_wire(&library.rooms)?;
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        shard.library.rooms.rename(was, now);
    }

    fn remove_room(shard: &mut Shard, code: &RoomCode) {
        shard.library.rooms.remove(code);
    }

    /// Cursors belong to their rooms.
    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

/// Where in the queue a song goes.
#[derive(Clone, Copy)]
pub(super) enum Position {
    Next,
    /// `None`: at the end.
    Before(Option<EntryId>),
}

impl Shard {
    /// Answers with the room's revision and the new entry. Rights are checked first: a refusal with [`ErrorCode::NotCopied`] means
    /// that it is worth making the copy.
    fn queue_item(
        &mut self,
        queue: &log::QueueItem,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        let code = &RoomCode::parse(&queue.room).map_err(Malformed::from)?;
        let by = &sender.author;
        check_user_name(by).map_err(Malformed::from)?;
        let room = self.expect_enqueue(code, by, queue.next, times)?;
        let is_background = queue.plan.as_ref().is_some_and(|plan| plan.background);
        if queue.now || is_background {
            self.expect_role(code, by, Role::Dj)?;
        }
        if queue.plan.is_some()
            && !is_background
            && self.cursors_of(code).len() >= Cursor::COUNT_MAX
        {
            return Err(
                Denial::Full("albums and playlists waiting in a room", Cursor::COUNT_MAX).into()
            );
        }
        let is_fair = self.has_lists() && room.settings().is_on(Switch::FairTurns);
        let has_order = self.stored_order(code).is_some();
        if has_order && queue.plan.is_some() {
            let message = "the cluster's feature level has just risen; try again";
            return Err(Rejection::other(ErrorCode::Unavailable, message));
        }
        let position = match (queue.next || queue.now, is_background) {
            (true, _) => Position::Next,
            (false, true) => Position::Before(None),
            (false, false) => {
                Position::Before(self.first_background_entry(room, times.effective_in(room)))
            }
        };
        let song = match TrackId::optional(&queue.track).map_err(Malformed::from)? {
            Some(track) => {
                let song = self.track_song(by, code, track)?;
                self.expect_available(track, by, code)?;
                song
            }
            None => self.item_song(
                &self.viewer(by.id(), sender.operates, Some(code)),
                ItemId(queue.item),
            )?,
        };
        let item = (queue.item != 0).then_some(ItemId(queue.item));
        let (mut events, entry) = if has_order || is_fair && item.is_some() && queue.plan.is_none()
        {
            self.request_song(&song, item, queue.next || queue.now, Act { code, by, times })?
        } else {
            self.enqueue(code, song, position, by, times)
                .map(|(entry, event)| (vec![event], entry))?
        };
        if is_background {
            events.extend(self.end_background(code, by, times));
            events.extend(self.end_station(code, times));
        }
        if queue.now {
            events.extend(self.edit(code, &Command::Jump { entry }, by, times).unwrap_or_default());
        }
        events.extend(self.start_at_position(code, entry, by, times));
        if let Some(plan) = queue.plan.clone() {
            let by = by.clone();
            let taken = OrdSet::unit(queue.member);
            let cursor =
                Cursor { id: entry, plan, by, taken, entries: vec![entry], has_ended: false };
            self.library.rooms.edit(code, |room| room.cursors.push(cursor));
        }
        self.edit_item(ItemId(queue.item), |item| item.used = times.aged);
        self.mark_used(code, times);
        let revision = events.last().map_or(0, |event| event.revision.0);
        applied.events.push((code.clone(), events));
        Ok(Answer { revision, value: entry.0 })
    }

    /// Answers with the new entry, if there is one.
    fn refill(
        &mut self,
        refill: &log::Refill,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        let code = &RoomCode::parse(&refill.room).map_err(Malformed::from)?;
        let cursor =
            self.cursors_of(code).iter().find(|it| it.id.0 == refill.cursor && !it.has_ended);
        let mut cursor = cursor.ok_or(Malformed::Missing("the cursor"))?.clone();
        if cursor.taken() != refill.taken || cursor.taken.insert(refill.member).is_some() {
            return Err(Rejection::Stale {
                number: refill.taken.into(),
                last: cursor.taken().into(),
            });
        }
        let mut answer = Answer::default();
        if refill.item != 0 && !refill.ends {
            let room = self.expect_enqueue(code, &cursor.by, false, times)?;
            let position = self.refill_position(&cursor, room, times.effective_in(room));
            cursor.entries =
                cursor.queued(room, times.effective_in(room)).map(|(id, _)| id).collect();
            let song = self
                .item_song(&self.viewer(cursor.by.id(), false, Some(code)), ItemId(refill.item))?;
            let (entry, event) = self.enqueue(code, song, position, &cursor.by, times)?;
            self.edit_item(ItemId(refill.item), |item| item.used = times.aged);
            cursor.entries.push(entry);
            answer = Answer { revision: event.revision.0, value: entry.0 };
            applied.events.push((code.clone(), vec![event]));
        }
        cursor.has_ended = refill.ends || cursor.taken.len() >= Cursor::TAKEN_MAX;
        self.library.rooms.put_cursor(code, cursor);
        Ok(answer)
    }

    pub(super) fn change_room_library(
        &mut self,
        change: &log::ChangeRoomLibrary,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
        let by = &sender.author;
        let stopped =
            self.cursors_of(code).iter().find(|it| it.id.0 == change.stop_cursor).cloned();
        let needed = match &stopped {
            _ if change.guests_search.or(change.exclude_explicit).is_some() => Role::Owner,
            Some(cursor) if cursor.by != *by => Role::Dj,
            _ => Role::Listener,
        };
        self.expect_role(code, by, needed)?;
        if change.stop_cursor != 0 && self.stored_order(code).is_some() {
            let events = self.stop_adding(change.stop_cursor, Act { code, by, times })?;
            applied.events.extend((!events.is_empty()).then(|| (code.clone(), events)));
        }
        if let Some(is_on) = change.guests_search {
            self.library.rooms.edit(code, |room| room.guests_search = is_on);
        }
        if let Some(is_on) = change.exclude_explicit {
            self.library.rooms.edit(code, |room| room.excludes_explicit = is_on);
            self.remove_unavailable(code, by, times, applied);
        }
        if let Some(cursor) = stopped {
            self.library.rooms.put_cursor(code, Cursor { has_ended: true, ..cursor });
        }
        Ok(Answer::default())
    }

    /// The entry that a person's song goes ahead of. Fair turns have an order of their own.
    pub(in crate::shard) fn first_background_entry(
        &self,
        room: &Room,
        at: SharedTime,
    ) -> Option<EntryId> {
        let cursor = self.cursors_of(room.code()).iter().find(|cursor| cursor.plan.background)?;
        let waiting = cursor.queued(room, at).filter(|(_, position)| *position > 0);
        let (first, _) = waiting.min_by_key(|(_, position)| *position)?;
        (!room.settings().is_on(Switch::FairTurns)).then_some(first)
    }

    /// An album stays together, also when songs were added behind its first one.
    fn refill_position(&self, cursor: &Cursor, room: &Room, at: SharedTime) -> Position {
        if cursor.plan.background || room.settings().is_on(Switch::FairTurns) {
            return Position::Before(None);
        }
        Position::Before(match cursor.queued(room, at).map(|(_, position)| position).max() {
            Some(last) => room.entry_after(last, at),
            None => self.first_background_entry(room, at),
        })
    }

    /// Removes the room's background and its waiting entries.
    pub(super) fn end_background(
        &mut self,
        code: &RoomCode,
        by: &Author,
        times: Times,
    ) -> Vec<Event> {
        let cursor = self.cursors_of(code).iter().find(|cursor| cursor.plan.background);
        let Some((cursor, room)) = cursor.zip(self.room(code)) else { return Vec::new() };
        let waiting: Vec<_> = cursor
            .queued(room, times.effective_in(room))
            .filter(|(_, position)| *position > 0)
            .collect();
        self.library.rooms.edit(code, |room| room.cursors.retain(|cursor| !cursor.plan.background));
        waiting
            .into_iter()
            .map(|(entry, _)| self.append(code, EventKind::Removed { entry }, by, times))
            .collect()
    }

    pub(super) fn cursors_of(&self, code: &RoomCode) -> &[Cursor] {
        self.library.room(code).map_or(&[], |room| &room.cursors)
    }

    /// The room, if its rules let a person add a song.
    pub(super) fn expect_enqueue(
        &self,
        code: &RoomCode,
        by: &Author,
        next: bool,
        times: Times,
    ) -> Result<&Room, Rejection> {
        // No rule looks at the track.
        let command = Command::Enqueue { track: TrackId([0; 32]), next, title: String::new() };
        self.may(by.id().and_then(|id| self.people.get(id)), by, code, &command, times.audible)?;
        self.expect_requests_open(code)?;
        self.room(code).map(AsRef::as_ref).ok_or_else(|| Rejection::RoomUnknown(code.clone()))
    }

    fn track_song(
        &self,
        by: &Author,
        code: &RoomCode,
        track: TrackId,
    ) -> Result<Arc<Song>, Rejection> {
        if by.id().is_some_and(|id| !self.may_queue(id, code, &track)) {
            return Err(Rejection::TrackGone(track));
        }
        self.song(&track, "").ok_or(Rejection::TrackGone(track))
    }

    pub(super) fn item_song(&self, viewer: &Viewer, id: ItemId) -> Result<Arc<Song>, Rejection> {
        let item = self.item_for(viewer, id)?;
        let song = item.current_track().and_then(|track| self.song(&track, ""));
        let not_copied = || {
            Rejection::other(
                ErrorCode::NotCopied,
                "the song has no copy on the nodes; add it again",
            )
        };
        Ok(item.retagged(song.ok_or_else(not_copied)?))
    }

    pub(super) fn enqueue(
        &mut self,
        code: &RoomCode,
        song: Arc<Song>,
        position: Position,
        by: &Author,
        times: Times,
    ) -> Result<(EntryId, Event), Rejection> {
        let room = self.room(code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        let next = matches!(position, Position::Next);
        let command = Command::Enqueue { track: song.track, next, title: String::new() };
        let validated =
            room.judge(self.level, &command, by, Some(song), times.effective_in(room))?;
        let Some(EventKind::Enqueued { entry, before }) = validated else {
            unreachable!("an enqueue that is not refused makes an entry")
        };
        let before = if let Position::Before(chosen) = position { chosen } else { before };
        let id = entry.id;
        let kind = EventKind::Enqueued { entry, before };
        self.expect_within_limits(code, &kind, by)?;
        Ok((id, self.append(code, kind, by, times)))
    }
}
