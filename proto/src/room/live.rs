//! A room's live sound, and how playback commands act on it. Live sound takes the place of the
//! current song, which is paused in the meantime.

use std::sync::Arc;

use super::{Action, Room, Votes};
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::event::EventKind;
use crate::ids::EntryId;
use crate::live::{Change, Hold, Live};
use crate::reject;
use crate::time::SharedTime;

impl Room {
    /// The room's live sound, once all events have taken effect. It may be held.
    pub fn live(&self) -> Option<&Live> {
        self.live.as_deref()
    }

    /// The live sound that displays show and controls act on: any but a station that requests have
    /// interrupted. While there is one, the timeline is paused.
    pub fn current_live(&self) -> Option<&Live> {
        self.live().filter(|live| live.hold != Some(Hold::Interrupted))
    }

    /// Whether the room plays its queue or live sound, once all events have taken effect.
    pub fn is_sounding(&self) -> bool {
        self.is_playing() || self.live().is_some_and(|live| live.hold.is_none())
    }

    /// Whether the room was paused only for lack of a listener.
    pub(crate) fn is_paused_for_no_listener(&self) -> bool {
        self.stopped().is_some_and(|stopped| stopped.what == Action::PausedNobodyListening)
    }

    /// The event that pauses the room because nobody listens.
    pub(crate) fn idle_pause(&self, at: SharedTime) -> EventKind {
        match self.current_live() {
            Some(live) => EventKind::of_live(Change::Held, live.held(Hold::Idle, at)),
            None => EventKind::Paused { nobody_listening: true },
        }
    }

    /// Whether a stream is known to be over. A stream that is neither over nor live may still start
    /// in a later state of the room.
    pub fn has_ended(&self, stream: EntryId) -> bool {
        self.has_issued(stream) && self.live().is_none_or(|live| live.stream != stream)
    }

    /// The id that a vote to skip refers to: that of the live sound, or else of the current entry.
    pub(super) fn skippable_id(&self) -> Option<EntryId> {
        self.current_live().map(|live| live.stream).or(self.current_id())
    }

    /// Whether a command acts on the live sound rather than on the queue.
    pub(crate) fn is_about_live(&self, command: &Command) -> bool {
        match *command {
            Command::Play { .. }
            | Command::Pause { .. }
            | Command::Vote { .. }
            | Command::Back { .. } => self.current_live().is_some(),
            Command::Skip { entry } | Command::Seek { entry, .. } => {
                self.live().is_some_and(|live| live.stream == entry)
            }
            _ => false,
        }
    }

    /// Validates a command that [is about](Self::is_about_live) `live`.
    pub(super) fn validate_live(
        &self,
        live: &Live,
        command: &Command,
        by: &Author,
        at: SharedTime,
    ) -> Result<Option<EventKind>, Rejection> {
        match *command {
            Command::Play { .. } if live.hold.is_none() => Ok(None),
            Command::Play { .. } => Ok(Some(EventKind::of_live(Change::Resumed, live.resumed(at)))),
            Command::Pause { .. } if live.hold.is_some() => Ok(None),
            Command::Pause { .. } => {
                Ok(Some(EventKind::of_live(Change::Held, live.held(Hold::Paused, at))))
            }

            Command::Skip { .. } => Ok(Some(EventKind::of_live(Change::Skipped, live.clone()))),
            Command::Vote { entry, present } if entry == live.stream => {
                Ok(self.validate_vote(entry, by, present))
            }
            Command::Vote { .. } => Err(Rejection::NotCurrent { current: Some(live.stream) }),

            Command::Back { .. } => Err(reject!(
                Invalid::live_no_previous,
                "live sound has no previous song; skip it to return to the queue"
            )),
            _ => Err(reject!(
                Invalid::live_no_positions,
                "live sound has no positions; skip it to return to the queue"
            )),
        }
    }

    /// Applies a change of the live sound, and pauses or resumes the timeline with it.
    pub(super) fn change_live(
        &mut self,
        change: Change,
        live: &Arc<Live>,
        at: SharedTime,
    ) -> Option<Action> {
        let skippable_before = self.skippable_id();
        let was_interrupted = self.live().is_some_and(|old| old.hold == Some(Hold::Interrupted));

        self.next_entry = self.next_entry.max(live.stream.0.saturating_add(1));
        self.live = (!change.is_end()).then(|| live.clone());

        let queue_plays = if change.is_end() {
            self.is_playing() || (live.resumes_queue && live.hold.is_none())
        } else {
            live.hold == Some(Hold::Interrupted)
        };
        if queue_plays != self.is_playing() {
            self.set_playing(at, queue_plays);
        }
        if self.skippable_id() != skippable_before {
            self.rules.votes = Votes::default();
        }

        match (change, live.hold) {
            (Change::Started, _) => Some(Action::Played),
            _ if was_interrupted => None,
            (Change::SongDeferred, _) | (_, Some(Hold::Interrupted)) => None,
            (Change::Held, Some(Hold::Idle)) => Some(Action::PausedNobodyListening),
            (Change::Skipped, _) if queue_plays => Some(Action::Skipped),
            _ if self.is_sounding() => Some(Action::Played),
            _ => Some(Action::Paused),
        }
    }
}

impl EventKind {
    /// The event for a change of the live sound that has no problem to report.
    pub(crate) fn of_live(change: Change, live: Live) -> Self {
        Self::LiveChanged { change, live: Arc::new(live), problem: String::new() }
    }
}
