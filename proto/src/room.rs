//! A room: a pure function of its events and of time.
//!
//! A node judges a command against its copy ([`Room::judge`]), makes an event of what it allows,
//! and folds that event ([`Room::fold`]). A client folds the very same events with the very same
//! code, so both hold equal rooms, and both work out by arithmetic what sounds when
//! ([`Room::at`], [`Room::spans`]).
//!
//! Songs end by themselves. A room takes note of it when the next event is folded: it then *plays
//! on* to the event's `effective_at`, moving ended songs to the history, before it changes what the
//! event says. Whether it had played on in several steps before makes no difference.
//!
//! What a room repeats comes about in the same way, without an event (`rounds`).

mod action;
mod authors;
mod following;
mod judge;
mod level;
mod look;
mod members;
mod notes;
mod parts;
mod queue;
mod queue_view;
mod rights;
mod rounds;
mod rules;
mod shuffle;
#[cfg(test)]
mod tests;
mod timeline;
mod turnover;
mod turns;
mod votes;
mod wire;

use std::collections::VecDeque;

use crate::author::Author;
use crate::event::{Entry, Event, EventKind, Repeat};
use crate::ids::{EntryId, Revision, RoomCode};
use crate::time::{Flicks, SharedTime};
pub use action::{Action, LastAction};
pub use parts::Parts;
use queue::Queue;
pub use rights::may;
use rules::Rules;
use timeline::{Piece, Timeline};
pub use timeline::{Span, Spans};
pub(crate) use turnover::{Turnover, Usage};
pub use turns::Turn;
pub use votes::Votes;

/// One room. Nodes and clients hold the same type and fold the same events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Room {
    code: RoomCode,
    name: String,
    created_by: Author,
    revision: Revision,
    last_effective: SharedTime,
    next_entry: u64,
    /// Its last piece says what is current and whether the clock runs.
    timeline: Timeline,
    upcoming: Queue,
    /// Oldest first.
    history: VecDeque<Played>,
    repeat: Repeat,
    /// While the room repeats: the id that the current song has when it comes again.
    round: Option<EntryId>,
    last_action: Option<LastAction>,
    stopped: Option<LastAction>,
    rules: Rules,
}

/// An entry of the history.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Played {
    entry: Entry,
    /// As which it was queued again, if it was.
    again: Option<EntryId>,
}

/// What sounds at one instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sounding {
    /// The current entry; `None`: the queue is dry.
    pub entry: Option<Entry>,
    /// The position in it; below its length.
    pub position: Flicks,
    /// Whether the clock runs.
    pub playing: bool,
    /// Until when this stays true by what is known now (end of song, next piece); `None`: for ever.
    pub until: Option<SharedTime>,
}

/// An event that does not fit on the room as known: one was missed or came twice.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("event {got:?} does not follow revision {have:?}")]
pub struct OutOfOrder {
    /// The room's revision.
    pub have: Revision,
    /// The event's.
    pub got: Revision,
}

impl Room {
    /// The room that a `Created` event begins, dry and paused; `None` for any other event.
    pub fn begin(event: &Event) -> Option<Self> {
        let EventKind::Created { code, name } = &event.kind else { return None };
        let silence =
            Piece { from: event.effective_at, entry: None, position: Flicks::ZERO, playing: false };
        Some(Self {
            code: code.clone(),
            name: name.clone(),
            created_by: event.by.clone(),
            revision: event.revision,
            last_effective: event.effective_at,
            next_entry: 1,
            timeline: Timeline::new(silence),
            upcoming: Queue::default(),
            history: VecDeque::new(),
            repeat: Repeat::Off,
            round: None,
            last_action: None,
            stopped: None,
            rules: Rules::default(),
        })
    }

    /// Folds one event: plays on to its `effective_at`, then changes what it says.
    ///
    /// An event that names what is not there (only a faulty node could send one) counts, but changes nothing else.
    pub fn fold(&mut self, event: &Event) -> Result<(), OutOfOrder> {
        self.fold_and_tell(event, &mut Turnover::default())
    }

    /// As [`Room::fold`]; adds to `turnover` what came and went.
    pub(crate) fn fold_and_tell(
        &mut self,
        event: &Event,
        turnover: &mut Turnover,
    ) -> Result<(), OutOfOrder> {
        if event.revision.0.checked_sub(1) != Some(self.revision.0) {
            return Err(OutOfOrder { have: self.revision, got: event.revision });
        }
        let at = event.effective_at.max(self.last_effective);
        if let EventKind::EpochBumped { floor, .. } = event.kind {
            self.resume(floor.clamp(self.last_effective, at), at, turnover);
        }
        self.play_on(at, turnover);
        let action = self.change(event, at, turnover).filter(|_| !event.by.is_upkeep());
        let action = action.map(|what| LastAction { by: event.by.clone(), what, at });
        match action.as_ref().map(|action| action.what) {
            Some(Action::Played) => self.stopped = None,
            Some(Action::Paused | Action::PausedNobodyListening) => self.stopped = action.clone(),
            _ => {}
        }
        self.last_action = action.or(self.last_action.take());
        self.take_turns(&event.kind);
        self.drop_past_notes();
        self.revision = event.revision;
        self.last_effective = at;
        self.timeline.prune(event.stamp);
        Ok(())
    }

    /// Moves the songs that ended by `time` to the history, and begins those that follow.
    fn play_on(&mut self, time: SharedTime, turnover: &mut Turnover) {
        let first = self.next_entry;
        let mut ended = 0;
        // Each turn takes an entry from the queue. If the room repeats, songs last, and all but the last rounds pass at once.
        while let Some(end) = self.timeline.last().end().filter(|end| *end <= time) {
            match self.round.filter(|_| self.repeat == Repeat::One) {
                Some(id) => self.begin_again(id, end),
                None => self.leave_current(end, turnover),
            }
            ended += 1;
            self.pass_rounds(first, ended, time);
        }
    }

    /// Time stood still from `floor` to `at`: what played goes on where it was.
    fn resume(&mut self, floor: SharedTime, at: SharedTime, turnover: &mut Turnover) {
        self.play_on(floor, turnover);
        let Piece { entry, playing, .. } = self.timeline.last().clone();
        if playing && entry.is_some() {
            let position = self.at(floor).position;
            self.timeline.push(Piece {
                from: floor,
                entry: entry.clone(),
                position,
                playing: false,
            });
            self.timeline.push(Piece { from: at, entry, position, playing });
        }
    }

    /// What an event changes at `at`, up to which the room has played on.
    fn change(&mut self, event: &Event, at: SharedTime, turnover: &mut Turnover) -> Option<Action> {
        match &event.kind {
            EventKind::Created { .. } | EventKind::EpochBumped { .. } | EventKind::OrderChanged => {
                None
            }
            EventKind::Renamed { name } => {
                self.name.clone_from(name);
                None
            }
            EventKind::AuthorChanged { was, now } => {
                self.change_author(was, now);
                None
            }
            EventKind::Enqueued { entry, before } => {
                turnover.came.push(entry.usage());
                self.enqueue(entry.clone(), *before, at);
                None
            }
            EventKind::Removed { entry } => self.remove(*entry, at, turnover),
            EventKind::Moved { entry, before } => {
                let (from, moved) = self.upcoming.remove(*entry)?;
                self.level_around(from);
                let to = self.upcoming.insert(moved, *before)?;
                self.level_around(to);
                None
            }
            EventKind::Cleared => Some(self.clear(turnover)),
            EventKind::Played => {
                self.set_clock(at, true);
                Some(Action::Played)
            }
            EventKind::Paused { nobody_listening } => {
                self.set_clock(at, false);
                Some(if *nobody_listening { Action::PausedNobodyListening } else { Action::Paused })
            }
            EventKind::Sought { entry, position } => self.seek(*entry, *position, at),
            EventKind::Skipped { entry } => self.skip(*entry, at, turnover),
            EventKind::WentBack { entry } => self.go_back(*entry, at, turnover),
            EventKind::Jumped { entry } => self.jump(*entry, at, turnover),
            EventKind::Shuffled { seed } => {
                self.shuffle(*seed);
                None
            }
            EventKind::RepeatChanged { repeat } => {
                self.set_repeat(*repeat);
                None
            }
            EventKind::Voted { entry, votes, needed } if votes >= needed => {
                self.skip(*entry, at, turnover)
            }
            EventKind::Voted { .. }
            | EventKind::VoteWithdrawn { .. }
            | EventKind::Noted { .. }
            | EventKind::Configured(_)
            | EventKind::MemberChanged { .. } => {
                self.change_rules(event);
                None
            }
            EventKind::Closed => {
                self.clear(turnover);
                self.remove(self.current_id()?, at, turnover)
            }
        }
    }

    fn clear(&mut self, turnover: &mut Turnover) -> Action {
        turnover.gone.extend(self.upcoming.iter().map(|entry| entry.usage()));
        self.upcoming.clear();
        Action::Cleared
    }

    fn remove(
        &mut self,
        entry: EntryId,
        at: SharedTime,
        turnover: &mut Turnover,
    ) -> Option<Action> {
        if let Some(current) = self.current().filter(|current| current.id == entry) {
            turnover.gone.push(current.usage());
            let next = self.upcoming.pop_front();
            self.continue_with(at, next);
        } else {
            let (index, removed) = self.upcoming.remove(entry)?;
            turnover.gone.push(removed.usage());
            self.level_around(index);
        }
        Some(Action::Removed)
    }

    fn seek(&mut self, entry: EntryId, position: Flicks, at: SharedTime) -> Option<Action> {
        let Piece { entry: current, playing, .. } = self.timeline.last().clone();
        let current =
            current.filter(|current| current.id == entry && position < current.length())?;
        self.timeline.push(Piece { from: at, entry: Some(current), position, playing });
        Some(Action::Sought)
    }

    fn skip(&mut self, entry: EntryId, at: SharedTime, turnover: &mut Turnover) -> Option<Action> {
        if self.current_id() != Some(entry) {
            return None;
        }
        self.leave_current(at, turnover);
        Some(Action::Skipped)
    }

    fn go_back(
        &mut self,
        entry: EntryId,
        at: SharedTime,
        turnover: &mut Turnover,
    ) -> Option<Action> {
        if self.history.back().map(|played| played.entry.id) != Some(entry) {
            return None;
        }
        let played = self.take_back(turnover);
        self.continue_with(at, played);
        Some(Action::WentBack)
    }

    fn jump(&mut self, entry: EntryId, at: SharedTime, turnover: &mut Turnover) -> Option<Action> {
        let (from, next) = self.upcoming.remove(entry)?;
        self.level_around(from);
        self.retire_current(turnover);
        let did = if self.is_playing() { Action::Skipped } else { Action::Played };
        self.set_clock(at, true);
        self.continue_with(at, Some(next));
        Some(did)
    }

    fn enqueue(&mut self, entry: Entry, before: Option<EntryId>, at: SharedTime) {
        self.next_entry = self.next_entry.max(entry.id.0.saturating_add(1));
        if self.timeline.last().entry.is_none() {
            self.continue_with(at, Some(entry));
        } else if let Some(at) = self.upcoming.insert(entry, before) {
            self.level_around(at);
        }
    }

    /// The current song goes to the history, and the next one begins.
    fn leave_current(&mut self, at: SharedTime, turnover: &mut Turnover) {
        self.retire_current(turnover);
        let next = self.upcoming.pop_front();
        self.continue_with(at, next);
    }

    /// Makes `entry` current, from its start.
    fn continue_with(&mut self, at: SharedTime, entry: Option<Entry>) {
        self.count_turn(at);
        self.rules.votes = Votes::default();
        let playing = self.timeline.last().playing;
        self.timeline.push(Piece { from: at, entry, position: Flicks::ZERO, playing });
        self.name_round();
    }

    fn set_clock(&mut self, at: SharedTime, playing: bool) {
        let position = self.at(at).position;
        let entry = self.timeline.last().entry.clone();
        self.timeline.push(Piece { from: at, entry, position, playing });
    }

    fn current(&self) -> Option<&Entry> {
        self.timeline.last().entry.as_ref()
    }

    fn is_queued(&self, entry: EntryId) -> bool {
        self.current_id() == Some(entry) || self.upcoming.contains(entry)
    }

    fn current_id(&self) -> Option<EntryId> {
        self.current().map(|entry| entry.id)
    }
}
