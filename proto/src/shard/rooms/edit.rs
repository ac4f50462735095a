//! Validates an edit of a room, and lets the features that shape its queue take part in it.

use std::sync::Arc;

use super::RoomEditor;
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::{Event, EventKind, Repeat, Song};
use crate::ids::{EntryId, RoomCode};
use crate::loudness::Gain;
use crate::rules::MemberChange;
use crate::settings::Cap;
use crate::shard::features::{Act, Position, Rooms as _, live, positions, radio};
use crate::shard::{Applied, Times};

impl RoomEditor<'_> {
    /// Validates and applies a command in an existing room. If it is an `Enqueue`, the song gets
    /// `album_gain`.
    pub(in crate::shard) fn edit_at_gain(
        &mut self,
        code: &RoomCode,
        command: &Command,
        album_gain: Option<Gain>,
        user: &Author,
        times: Times,
    ) -> Result<Vec<Event>, Rejection> {
        let room = self.core.room(code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        // These commands would make the room play longer, which is not allowed after the last song
        // was called.
        if let Command::Enqueue { .. }
        | Command::Back { .. }
        | Command::Repeat { repeat: Repeat::All | Repeat::One } = command
        {
            self.evenings.expect_requests_open(code)?;
        }

        let song = match command {
            Command::Enqueue { track, title, .. } => {
                self.core.expect_available(*track, user, code)?;
                self.view().song(track, title).map(|song| match album_gain {
                    Some(gain) => self.core.with_album_gain(song, gain),
                    None => song,
                })
            }
            Command::Back { .. }
                if self.guest_access.is_previous_hidden(self.core, user.id(), room, times) =>
            {
                return Err(Rejection::NoHistory);
            }
            _ => None,
        };

        let command = self.core.with_name(code, command)?;
        let validated = match &*command {
            Command::Member { person, change } => {
                Ok(room.validate_member(person, *change, self.core.settings.cap(Cap::Members))?)
            }
            command => {
                self.rules.rooms.validate(room, command, user, song, times.effective_in(room))
            }
        };

        // Live sound has the first claim on a command, then an order, and then the plain queue.
        let act = Act { code, by: user, times };
        if room.is_about_live(&command) {
            return live::command_live(self, validated?, act);
        }
        if self.orders.stored_order(code).is_some()
            && let Some(events) =
                self.with_orders(|orders, cx| orders.command_order(cx, &command, &validated, act))?
        {
            return Ok(events);
        }

        self.edit_queue(&command, validated?, act)
    }

    /// Applies a command that concerns neither live sound nor an order.
    fn edit_queue(
        &mut self,
        command: &Command,
        mut validated: Option<EventKind>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let Act { code, by: user, times } = act;
        let room = &self.core.rooms[code];
        if let Some(kind) = &validated {
            self.deferred.expect_confirmed(self.core, room, kind)?;
        }

        // A song that is added at the end still comes before the songs that play in the background.
        if let Some(EventKind::Enqueued { before: before @ None, .. }) = &mut validated {
            *before =
                self.core.library.rooms.first_background_entry(room, times.effective_in(room));
        }

        if *command == Command::Clear {
            if validated.is_some() {
                self.with_orders(|orders, cx| {
                    cx.rules.orders.remember_cleared(orders, cx.view(), act)
                });
            }
            self.core.library.rooms.clear_cursors(code);
        }

        let Some(kind) = validated else { return Ok(Vec::new()) };
        self.core.expect_within_limits(code, &kind, user)?;
        if let EventKind::MemberChanged { person, change: MemberChange::Ban } = &kind {
            self.core.rules.people.end_invite_of_banned(self.core, person, code, times);
        }

        radio::record_feedback(self, code, &kind, user, times);
        self.with_orders(|orders, cx| orders.note_removed_entries(cx.view(), &kind, act));
        Ok(positions::append_command(self, code, kind, user, times))
    }

    /// Queues a song at a position, and returns the id of its entry with the event.
    pub(in crate::shard) fn enqueue(
        &mut self,
        code: &RoomCode,
        song: Arc<Song>,
        position: Position,
        by: &Author,
        times: Times,
    ) -> Result<(EntryId, Event), Rejection> {
        let room = self.core.room(code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        let next = matches!(position, Position::Next);
        let command = Command::Enqueue { track: song.track, next, title: String::new() };
        let validated = room.validate(&command, by, Some(song), times.effective_in(room))?;
        let Some(EventKind::Enqueued { entry, before }) = validated else {
            unreachable!("an enqueue that is not refused makes an entry")
        };

        let before = if let Position::Before(chosen) = position { chosen } else { before };
        let id = entry.id;
        let kind = EventKind::Enqueued { entry, before };
        self.core.expect_within_limits(code, &kind, by)?;
        Ok((id, self.append(code, kind, by, times)))
    }

    /// Removes the waiting entries that a room's own rules exclude. The current entry keeps
    /// playing.
    pub(in crate::shard) fn remove_unavailable(
        &mut self,
        code: &RoomCode,
        by: &Author,
        times: Times,
        applied: &mut Applied,
    ) {
        let Some(room) = self.core.room(code) else { return };
        let limits = self.core.room_limits(Some(code));
        let at = times.effective_in(room);
        let mut excluded = room.queue_at(at);
        excluded.retain(|entry| self.core.restriction_on(entry.track, &limits).is_some());

        let mut events = Vec::new();
        for entry in excluded {
            let position = self.core.room(code).and_then(|room| room.position_at(entry.id, at));
            let is_waiting = position.is_some_and(|position| position > 0);
            if is_waiting {
                let kind = EventKind::Removed { entry: entry.id };
                let act = Act { code, by: &Author::default(), times };
                self.with_orders(|orders, cx| orders.note_removed_entries(cx.view(), &kind, act));
                events.push(self.append(code, kind, by, times));
            }
        }

        if !events.is_empty() {
            applied.events.push((code.clone(), events));
        }
    }
}
