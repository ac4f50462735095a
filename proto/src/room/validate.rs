//! Validates commands against the state of the room at the time when they take effect.

use std::sync::Arc;

use super::queue_view::QueueView;
use super::{Room, Turnover};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::denial::Denial;
use crate::event::{Entry, Event, EventKind, Repeat, Song};
use crate::ids::{EntryId, Revision, TrackId};
use crate::limits;
use crate::rules::{Access, Setting};
use crate::time::{Flicks, SharedTime};

impl Room {
    /// Validates `command` at `effective_at`, which must not precede that of the last event.
    /// Returns the resulting event, or the reason for rejecting the command. `Ok(None)` means that
    /// the room is already in the requested state. The room is not modified.
    ///
    /// For an `Enqueue`, `song` is the song of the committed track, if the cluster has it. The
    /// default cap on members is assumed.
    pub fn validate(
        &self,
        command: &Command,
        by: &Author,
        song: Option<Arc<Song>>,
        effective_at: SharedTime,
    ) -> Result<Option<EventKind>, Rejection> {
        if let Some(live) = self.live()
            && self.is_about_live(command)
        {
            return self.validate_live(live, command, by, effective_at);
        }

        let view = self.view(effective_at);
        match *command {
            Command::Create { .. } => Err(Rejection::RoomExists(self.code.clone())),
            Command::Enqueue { track: id, next, .. } => {
                view.validate_enqueue(id, next, by, song).map(Some)
            }
            Command::Remove { entry } => {
                view.expect_queued(entry)?;
                Ok(Some(EventKind::Removed { entry }))
            }
            Command::Move { entry, before } => view.validate_move(entry, before),
            Command::Clear => Ok((view.waiting() > 0).then_some(EventKind::Cleared)),

            Command::Play { entry } => view.validate_play(entry),
            Command::Pause { .. } => Ok(view.validate_pause()),
            Command::Seek { entry, position } => view.validate_seek(entry, position).map(Some),
            Command::Skip { entry } | Command::Vote { entry, .. } if self.was_skipped(entry) => {
                Err(Rejection::AlreadySkipped(entry))
            }
            Command::Skip { entry } => {
                view.expect_current_entry(entry)?;
                Ok(Some(EventKind::Skipped { entry }))
            }
            Command::Back { entry } => {
                view.expect_current(entry)?;
                view.validate_back().map(Some)
            }

            Command::Rename { ref name } => {
                Ok((*name != self.name).then(|| EventKind::Renamed { name: name.clone() }))
            }
            Command::Jump { entry } => view.validate_jump(entry),
            Command::Shuffle { seed } => {
                Ok((view.waiting() > 1).then_some(EventKind::Shuffled { seed }))
            }
            Command::Repeat { repeat } => view.validate_repeat(repeat),

            Command::Vote { entry, present } => {
                view.expect_current_entry(entry)?;
                Ok(self.validate_vote(entry, by, present))
            }
            Command::Note { entry, ref text } => {
                view.expect_queued(entry)?;
                Ok(self.validate_note(entry, text)?)
            }
            Command::Configure(setting) => Ok(view.validate_setting(setting)?),
            Command::Member { ref person, change } => {
                Ok(self.validate_member(person, change, limits::MEMBERS_MAX)?)
            }
            Command::Close => Ok(Some(EventKind::Closed)),
        }
    }

    /// Whether `entry` was skipped in the last few seconds: it is in the history, and another entry
    /// replaced it before its end.
    fn was_skipped(&self, entry: EntryId) -> bool {
        self.timeline.was_cut_short(entry) && self.history().any(|played| played.id == entry)
    }

    /// Checks that `entry` is current at `time`. `None` stands for an empty queue.
    pub(crate) fn expect_current(
        &self,
        entry: Option<EntryId>,
        time: SharedTime,
    ) -> Result<(), Rejection> {
        self.view(time).expect_current(entry)
    }

    /// Builds the room's next event and applies it. The added and dropped entries are recorded in
    /// `turnover`.
    pub(crate) fn append(
        &mut self,
        kind: EventKind,
        by: &Author,
        stamp: SharedTime,
        effective_at: SharedTime,
        turnover: &mut Turnover,
    ) -> Event {
        let revision = Revision(self.revision.0 + 1);
        let event = Event { revision, stamp, effective_at, by: by.clone(), kind };
        self.apply_with_turnover(&event, turnover).expect("the event carries the next revision");
        event
    }

    /// Returns the entries of a track that are upcoming at `effective_at`, in order.
    pub(crate) fn upcoming_of(&self, track: &TrackId, effective_at: SharedTime) -> Vec<EntryId> {
        let room = self.advanced_to(effective_at);
        let upcoming = room.upcoming.iter().filter(|entry| entry.track == *track);
        upcoming.map(|entry| entry.id).collect()
    }
}

impl QueueView<'_> {
    /// Checks that a command's idea of the current entry is right. `None` stands for an empty
    /// queue.
    fn expect_current(&self, entry: Option<EntryId>) -> Result<(), Rejection> {
        let current = self.current_id();
        if current == entry { Ok(()) } else { Err(Rejection::NotCurrent { current }) }
    }

    /// Returns the current entry, if it has this id.
    fn expect_current_entry(&self, entry: EntryId) -> Result<&Entry, Rejection> {
        self.current
            .as_ref()
            .filter(|current| current.id == entry)
            .ok_or(Rejection::NotCurrent { current: self.current_id() })
    }

    fn expect_queued(&self, entry: EntryId) -> Result<(), Rejection> {
        if self.current_id() != Some(entry) {
            self.expect_upcoming(entry)?;
        }
        Ok(())
    }

    /// Checks that the queue has space for one more entry.
    fn expect_capacity(&self) -> Result<(), Rejection> {
        let limit = if self.room.settings().counts_songs() {
            limits::COUNTED_ENTRIES_MAX
        } else {
            limits::QUEUE_ENTRIES_MAX
        };
        if self.entries() < limit { Ok(()) } else { Err(Rejection::QueueFull { limit }) }
    }

    /// Returns the index of an entry among the upcoming ones.
    fn expect_upcoming(&self, entry: EntryId) -> Result<usize, Rejection> {
        self.index_of(entry).ok_or(Rejection::EntryUnknown(entry))
    }

    /// Returns the event that queues a song, first if `next` is set and last otherwise. The queue
    /// must have space, and the song must suit the repeat mode.
    fn validate_enqueue(
        &self,
        id: TrackId,
        next: bool,
        by: &Author,
        song: Option<Arc<Song>>,
    ) -> Result<EventKind, Rejection> {
        self.expect_capacity()?;
        let song = song.ok_or(Rejection::TrackGone(id))?;
        if self.room.repeat != Repeat::Off {
            may_repeat(&song)?;
        }

        let gain = song.own_gain.unwrap_or_default();
        let entry = Entry { id: self.next_entry(), song, added_by: by.clone(), gain };
        let first = if next { self.first() } else { None };
        Ok(EventKind::Enqueued { entry, before: first.map(|first| first.id) })
    }

    /// A person who pauses wants silence, and one who presses play wants music, whichever song has
    /// started in the meantime. So neither command has to name the current song. The exception is
    /// `Play` in a paused room: such a room never moves to another song by itself, so a mismatch
    /// means that somebody changed what would play.
    fn validate_play(&self, entry: Option<EntryId>) -> Result<Option<EventKind>, Rejection> {
        if self.room.is_playing() {
            return Ok(None);
        }
        self.expect_current(entry)?;
        Ok(Some(EventKind::Played))
    }

    /// See `validate_play`.
    fn validate_pause(&self) -> Option<EventKind> {
        self.room.is_playing().then_some(EventKind::Paused { nobody_listening: false })
    }

    fn validate_back(&self) -> Result<EventKind, Rejection> {
        let (played, is_queued) = self.last_played().ok_or(Rejection::NoHistory)?;
        // A song that is already queued again does not make the queue longer.
        if !is_queued {
            self.expect_capacity()?;
        }
        if self.room.repeat != Repeat::Off {
            may_repeat(&played)?;
        }
        Ok(EventKind::WentBack { entry: played.id })
    }

    fn validate_seek(&self, entry: EntryId, position: Flicks) -> Result<EventKind, Rejection> {
        let length = self.expect_current_entry(entry)?.length();
        if position >= length {
            return Err(Rejection::PastEnd { length });
        }
        Ok(EventKind::Sought { entry, position })
    }

    /// A jump to the current song is not an error. It starts playback if the room is paused.
    fn validate_jump(&self, entry: EntryId) -> Result<Option<EventKind>, Rejection> {
        if self.current_id() == Some(entry) {
            return Ok((!self.room.is_playing()).then_some(EventKind::Played));
        }
        self.expect_upcoming(entry)?;
        Ok(Some(EventKind::Jumped { entry }))
    }

    fn validate_repeat(&self, repeat: Repeat) -> Result<Option<EventKind>, Rejection> {
        // Songs that are added while repeat is on are checked when they are added.
        if self.room.repeat == Repeat::Off && repeat != Repeat::Off {
            for entry in self.current.iter().cloned().chain(self.upcoming()) {
                may_repeat(&entry)?;
            }
        }
        Ok((repeat != self.room.repeat).then_some(EventKind::RepeatChanged { repeat }))
    }

    fn validate_setting(&self, setting: Setting) -> Result<Option<EventKind>, Denial> {
        let settings = self.room.settings().with(setting);
        if setting == Setting::Access(Access::Private) && !self.room.has_verified_owner() {
            return Err(Denial::PrivateNeedsLogins);
        }
        if settings.counts_songs() && self.entries() > limits::COUNTED_ENTRIES_MAX {
            return Err(Denial::TooLongToCount);
        }
        Ok((settings != *self.room.settings()).then_some(EventKind::Configured(setting)))
    }

    /// Returns the event that moves a waiting entry ahead of `before`, or to the end. Returns
    /// `None` if it is there already. Nothing may move the current entry or pass it.
    fn validate_move(
        &self,
        entry: EntryId,
        before: Option<EntryId>,
    ) -> Result<Option<EventKind>, Rejection> {
        if let Some(current) = self.current_id()
            && (entry == current || before == Some(current))
        {
            return Err(Rejection::EntryCurrent(current));
        }

        let index = self.expect_upcoming(entry)?;
        let target = match before {
            Some(before) => self.expect_upcoming(before)?,
            None => self.waiting(),
        };

        let stays = target == index || target == index + 1;
        Ok((!stays).then_some(EventKind::Moved { entry, before }))
    }
}

/// Checks that a song is long enough for a queue that repeats.
fn may_repeat(song: &Song) -> Result<(), Rejection> {
    let is_long = song.length() >= Flicks::from_secs(limits::REPEATED_SECS_MIN);
    if is_long { Ok(()) } else { Err(Rejection::TooShort) }
}
