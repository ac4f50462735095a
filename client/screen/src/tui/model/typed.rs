//! Derives the undo of a command that was typed on the screen from the command's events and the
//! room before it.

use std::sync::Arc;

use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::event::{Entry, Event, EventKind};
use jam_proto::ids::EntryId;
use jam_proto::room::Room;
use jam_proto::time::SharedTime;

use crate::commands::JobKind;
use crate::order::{LIST, NO_GROUP, OrderWindow, can_restore};
use crate::tui::order::changes::{Call, Change};
use crate::tui::order::moves::back_ahead_of;
use crate::tui::order::song_name;

/// A typed command that changes something, with the room and the order at its start.
pub(super) struct TypedCommand {
    /// The time of the first snapshot after it ended.
    pub ended: Option<SharedTime>,
    /// Whether it has started a list.
    pub has_list: bool,
    /// The room's revision when it ended, as far as its events have arrived.
    pub revision: u64,
    kind: JobKind,
    room: Option<Arc<Room>>,
    window: Option<Arc<OrderWindow>>,
    began: SharedTime,
}

/// What one event adds to the undo.
pub(super) enum Reversal {
    Command(Command),
    Change(Change),
    /// The event only accompanies the edit.
    Nothing,
}

impl TypedCommand {
    pub fn new(
        kind: JobKind,
        room: Option<Arc<Room>>,
        window: Option<Arc<OrderWindow>>,
        began: SharedTime,
    ) -> Self {
        let revision = room.as_ref().map_or(0, |room| room.revision().0);
        Self { ended: None, has_list: false, revision, kind, room, window, began }
    }

    pub fn adds(&self) -> bool {
        matches!(self.kind, JobKind::AddFiles | JobKind::AddItems | JobKind::MayAdd)
    }

    pub fn removes(&self) -> bool {
        self.kind == JobKind::Remove
    }

    /// Whether the event may come from this command. Events can arrive after their command has
    /// ended, but they are stamped before that.
    pub fn may_cause(&self, event: &Event) -> bool {
        self.ended.is_none_or(|ended| event.stamp <= ended)
    }

    /// Whether `window` is the first to show that this command has started another list.
    pub fn started(&self, window: &OrderWindow) -> bool {
        let is_new = self.window.as_ref().is_some_and(|before| !before.has_same_list(window));
        is_new && !self.has_list && self.kind != JobKind::Other
    }

    /// Whether the order had been read up to the room's last change when the command began.
    pub fn knew_order(&self) -> bool {
        let both = self.window.as_ref().zip(self.room.as_ref());
        both.is_some_and(|(window, room)| window.head.revision >= room.revision().0)
    }

    /// Returns `None` if the event cannot be reversed. `order` is the order as of the event, if the
    /// screen shows one.
    pub fn reversal(&self, event: &EventKind, order: Option<&OrderWindow>) -> Option<Reversal> {
        let room = self.room.as_ref()?;
        if self.kind == JobKind::Other {
            return None;
        }
        if self.has_list {
            return Some(Reversal::Nothing);
        }

        let before = room.at(self.began);
        let current = before.entry.map(|entry| entry.id);
        let command = match *event {
            EventKind::Enqueued { ref entry, .. } if self.adds() => {
                return Some(self.removal(entry, order));
            }
            EventKind::Removed { entry } => return self.restoration(entry),
            EventKind::Moved { entry, .. } => return self.move_back(entry),
            EventKind::Cleared => {
                let undo = Change::new(Call::UndoClear, "");
                return self.window.is_some().then_some(Reversal::Change(undo));
            }

            EventKind::Skipped { .. } | EventKind::Jumped { .. } | EventKind::WentBack { .. }
                if self.kind == JobKind::Back =>
            {
                return self.replay();
            }
            EventKind::Jumped { entry } if self.is_jump_in_list(entry, order) => {
                return self.replay();
            }
            EventKind::Jumped { entry } => Command::Back { entry: Some(entry) },
            EventKind::Skipped { .. } => {
                Command::Back { entry: room.queue_at(self.began).get(1).map(|next| next.id) }
            }
            EventKind::Played if !self.adds() => Command::Pause { entry: current },
            EventKind::Paused { .. } => Command::Play { entry: current },
            EventKind::Sought { entry, .. } if self.kind == JobKind::Seek => {
                Command::Seek { entry, position: before.position }
            }
            EventKind::RepeatChanged { .. } => Command::Repeat { repeat: room.repeat() },

            EventKind::Enqueued { .. }
            | EventKind::Noted { .. }
            | EventKind::Played
            | EventKind::Sought { .. } => return Some(Reversal::Nothing),
            _ => return None,
        };
        Some(Reversal::Command(command))
    }

    /// Reverses the addition of an entry, together with the rest of its album if it has one.
    fn removal(&self, entry: &Entry, order: Option<&OrderWindow>) -> Reversal {
        let group = |row, name: String| Reversal::Change(Change::new(Call::RemoveGroup(row), name));
        match order.map(|order| order.row_of(entry.id)) {
            Some(Some(row)) if row.group != NO_GROUP => {
                group(row.row.clone(), text::clean(&row.group_title))
            }
            // Its row has not been read, so it may be the first of an album.
            Some(None) if matches!(self.kind, JobKind::AddItems | JobKind::MayAdd) => {
                group(entry.id.to_string(), text::entry_song(entry))
            }
            _ => Reversal::Command(Command::Remove { entry: entry.id }),
        }
    }

    fn restoration(&self, entry: EntryId) -> Option<Reversal> {
        let window = self.window.as_ref()?;
        let row = window.row_of(entry).filter(|row| can_restore(row))?;
        Some(Reversal::Change(Change::new(Call::Restore(row.row.clone()), song_name(row))))
    }

    fn move_back(&self, entry: EntryId) -> Option<Reversal> {
        let window = self.window.as_ref()?;
        let (at, row) = window.rows.iter().find(|(_, row)| row.entry == entry.0)?;
        let next = window.rows.get(&(at + 1));
        let is_known = next.is_some() || at + 1 == window.len();
        is_known.then(|| Reversal::Change(Change::new(back_ahead_of(row, next), song_name(row))))
    }

    /// Plays the song that was current when the command began.
    fn replay(&self) -> Option<Reversal> {
        let row = self.window.as_ref()?.head.current.as_ref()?;
        Some(Reversal::Change(Change::new(Call::Play(row.row.clone()), song_name(row))))
    }

    /// Whether a jump went from one song of the list to another. *Previous* then follows the list's
    /// order, and would not undo the jump.
    fn is_jump_in_list(&self, entry: EntryId, order: Option<&OrderWindow>) -> bool {
        let from = self.window.as_ref().and_then(|window| window.head.current.as_ref());
        let to = order.and_then(|order| order.row_of(entry));
        from.is_some_and(|row| row.section == LIST) && to.is_none_or(|row| row.section == LIST)
    }
}
