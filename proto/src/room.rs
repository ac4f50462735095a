//! The state of a room, which is a pure function of its events and of time.
//!
//! A node validates a command against its copy of the room ([`Room::validate`]), turns an accepted
//! command into an event, and applies that event ([`Room::apply`]). A client applies the same
//! events with the same code, so both hold equal rooms, and both can compute what plays at any
//! instant ([`Room::at`], [`Room::spans`]).
//!
//! Songs end without an event. The room catches up when the next event is applied: it first
//! *advances* to the event's `effective_at`, which moves finished songs to the history, and then
//! makes the event's change. The result is the same whether it advances in one step or in several.
//!
//! Repeated songs are queued in the same way, without an event (see `rounds`).

mod action;
mod authors;
mod fade_outs;
mod fades;
mod following;
mod left_out;
mod level;
mod live;
mod members;
mod notes;
mod parts;
mod queries;
mod queue;
mod queue_view;
mod replace;
mod retag;
mod rights;
mod rounds;
mod rules;
mod shuffle;
#[cfg(test)]
mod tests;
mod timeline;
mod turnover;
mod turns;
mod validate;
mod votes;
mod wire;

use std::collections::VecDeque;
use std::sync::Arc;

use crate::author::Author;
use crate::event::{Entry, Event, EventKind, Repeat};
use crate::ids::{EntryId, Revision, RoomCode};
use crate::live::Live;
use crate::time::{Flicks, SharedTime};
pub use action::{Action, LastAction};
pub use fade_outs::FadeOut;
pub use fades::{FadeGains, Tail};
pub(crate) use left_out::LeftOut;
pub use parts::Parts;
use queue::Queue;
pub use rights::may;
use rules::Rules;
use timeline::{Piece, Timeline};
pub use timeline::{Span, Spans};
pub(crate) use turnover::{Turnover, Usage};
pub use turns::Turn;
pub use votes::Votes;

/// One room. Nodes and clients hold the same type and apply the same events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Room {
    code: RoomCode,
    name: String,
    created_by: Author,
    revision: Revision,
    /// When the last event takes effect.
    last_effective: SharedTime,
    /// The lowest entry id that has not been issued yet.
    next_entry: u64,
    /// The last piece gives the current entry and whether the room is playing.
    timeline: Timeline,
    /// What the latest fades have left out of their songs, oldest first.
    left_out: Vec<LeftOut>,
    upcoming: Queue,
    /// The played entries, oldest first.
    history: VecDeque<Played>,
    repeat: Repeat,
    /// While repeat is on, the entry id reserved for the next round of the current song.
    round: Option<EntryId>,
    last_action: Option<LastAction>,
    /// Who paused the room, while it is paused.
    stopped: Option<LastAction>,
    rules: Rules,
    live: Option<Arc<Live>>,
}

/// An entry of the history.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Played {
    entry: Entry,
    /// The id under which the song was queued again, if it was.
    next_round: Option<EntryId>,
}

/// The playback state of a room at one instant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sounding {
    /// The current entry, or `None` if the queue is empty.
    pub entry: Option<Entry>,
    /// The position in the entry, which is less than its length.
    pub position: Flicks,
    /// Whether the room is playing rather than paused.
    pub playing: bool,
    /// When this state is due to end, at the end of the song or at the next scheduled change.
    /// `None` if no end is scheduled.
    pub until: Option<SharedTime>,
}

/// The error for an event that does not carry the room's next revision, because an event was missed
/// or duplicated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("event {got:?} does not follow revision {have:?}")]
pub struct OutOfOrder {
    /// The room's revision.
    pub have: Revision,
    /// The event's revision.
    pub got: Revision,
}

impl Room {
    /// Creates an empty, paused room from a `Created` event. Returns `None` for any other event.
    pub fn begin(event: &Event) -> Option<Self> {
        let EventKind::Created { code, name } = &event.kind else { return None };
        let silence = Piece::silence(event.effective_at);

        Some(Self {
            code: code.clone(),
            name: name.clone(),
            created_by: event.by.clone(),
            revision: event.revision,
            last_effective: event.effective_at,
            next_entry: 1,
            timeline: Timeline::new(silence),
            left_out: Vec::new(),
            upcoming: Queue::default(),
            history: VecDeque::new(),
            repeat: Repeat::Off,
            round: None,
            last_action: None,
            stopped: None,
            rules: Rules::default(),
            live: None,
        })
    }

    /// Applies one event: advances the room to its `effective_at`, and then makes its change.
    ///
    /// An event that refers to something that does not exist still increments the revision, but
    /// makes no change of its own. Only a faulty node could send one.
    pub fn apply(&mut self, event: &Event) -> Result<(), OutOfOrder> {
        self.apply_with_turnover(event, &mut Turnover::default())
    }

    /// Like [`Room::apply`], but also records the added and dropped entries in `turnover`.
    pub(crate) fn apply_with_turnover(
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
        self.advance_to(at, turnover);
        self.fade_out_before(&event.kind, at);

        // Upkeep only keeps the queue in step with its order, so it is not shown as an action.
        if let Some(what) = self.change(event, at, turnover)
            && !event.by.is_upkeep()
        {
            self.record_action(LastAction { by: event.by.clone(), what, at });
        }

        self.take_turns(&event.kind);
        self.drop_past_notes();
        self.settle_fade(at);

        self.revision = event.revision;
        self.last_effective = at;
        self.timeline.prune(event.stamp);
        Ok(())
    }

    fn record_action(&mut self, action: LastAction) {
        match action.what {
            Action::Played => self.stopped = None,
            Action::Paused | Action::PausedNobodyListening => self.stopped = Some(action.clone()),
            _ => {}
        }
        self.last_action = Some(action);
    }

    /// Moves the songs that have ended by `time` to the history, and starts those that follow.
    fn advance_to(&mut self, time: SharedTime, turnover: &mut Turnover) {
        let first_new_id = self.next_entry;
        let mut ended = 0;

        // Without repeat, the loop ends because each iteration consumes an entry. With repeat,
        // songs have a minimum length, and all but the last rounds are skipped in one step.
        while let Some(end) = self.timeline.end().filter(|end| *end <= time) {
            self.record_left_out();
            match self.round {
                Some(id) if self.repeat == Repeat::One => self.restart_current(id, end),
                _ => self.leave_current(end, turnover),
            }
            if let Some(fade) = self.timeline.planned.take() {
                self.timeline.begin_fade(fade);
            }
            ended += 1;
            self.skip_rounds(first_new_id, ended, time);
        }
    }

    /// Pauses a playing song from `floor` to `at`, the gap between two clock epochs, so that it
    /// resumes at the same position.
    fn resume(&mut self, floor: SharedTime, at: SharedTime, turnover: &mut Turnover) {
        self.advance_to(floor, turnover);

        let Piece { entry, playing, .. } = self.timeline.last().clone();
        if playing && entry.is_some() {
            let position = self.at(floor).position;
            let resumed = Piece::new(at, entry, position, playing);
            self.timeline.push(Piece { from: floor, playing: false, ..resumed.clone() });
            self.timeline.push(resumed);
        }
    }

    /// Makes the change that an event describes. The room must already have advanced to `at`.
    fn change(&mut self, event: &Event, at: SharedTime, turnover: &mut Turnover) -> Option<Action> {
        match &event.kind {
            EventKind::Created { .. }
            | EventKind::EpochBumped { .. }
            | EventKind::OrderChanged
            | EventKind::CutShort { .. } => None,
            EventKind::Renamed { name } => {
                self.name.clone_from(name);
                None
            }
            EventKind::AuthorChanged { was, now } => {
                self.change_author(was, now);
                None
            }
            EventKind::Retagged { entry } => {
                self.retag(entry);
                None
            }
            EventKind::TrackReplaced(replacement) => {
                self.replace_track(*replacement, at, turnover);
                None
            }

            EventKind::Enqueued { entry, before } => {
                turnover.added.push(entry.usage());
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
                self.set_playing(at, true);
                Some(Action::Played)
            }
            EventKind::Paused { nobody_listening } => {
                self.set_playing(at, false);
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

            EventKind::FadePlanned { fade } => {
                self.timeline.planned = *fade;
                None
            }
            EventKind::LiveChanged { change, live, .. } => self.change_live(*change, live, at),
            EventKind::Closed => {
                self.live = None;
                self.clear(turnover);
                self.remove(self.current_id()?, at, turnover)
            }
        }
    }

    /// Removes all upcoming entries. The current one stays.
    fn clear(&mut self, turnover: &mut Turnover) -> Action {
        turnover.dropped.extend(self.upcoming.iter().map(|entry| entry.usage()));
        self.upcoming.clear();
        Action::Cleared
    }

    /// Removes an entry. If it is the current one, the next one starts, and the removed one does
    /// not enter the history.
    fn remove(
        &mut self,
        entry: EntryId,
        at: SharedTime,
        turnover: &mut Turnover,
    ) -> Option<Action> {
        if let Some(current) = self.current().filter(|current| current.id == entry) {
            turnover.dropped.push(current.usage());
            let next = self.upcoming.pop_front();
            self.continue_with(at, next);
        } else {
            let (index, removed) = self.upcoming.remove(entry)?;
            turnover.dropped.push(removed.usage());
            self.level_around(index);
        }
        Some(Action::Removed)
    }

    fn seek(&mut self, entry: EntryId, position: Flicks, at: SharedTime) -> Option<Action> {
        let Piece { entry: current, playing, .. } = self.timeline.last().clone();
        let current =
            current.filter(|current| current.id == entry && position < current.length())?;

        self.timeline.push(Piece::new(at, Some(current), position, playing));
        Some(Action::Sought)
    }

    fn skip(&mut self, entry: EntryId, at: SharedTime, turnover: &mut Turnover) -> Option<Action> {
        if self.current_id() != Some(entry) {
            return None;
        }

        self.leave_current(at, turnover);
        Some(Action::Skipped)
    }

    /// Returns to `entry`, if it is the last one in the history.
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

    /// Plays an upcoming entry at once. The entries before it stay in the queue.
    fn jump(&mut self, entry: EntryId, at: SharedTime, turnover: &mut Turnover) -> Option<Action> {
        let (from, next) = self.upcoming.remove(entry)?;
        self.level_around(from);
        self.retire_current(turnover);

        let action = if self.is_playing() { Action::Skipped } else { Action::Played };
        self.set_playing(at, true);
        self.continue_with(at, Some(next));
        Some(action)
    }

    fn enqueue(&mut self, entry: Entry, before: Option<EntryId>, at: SharedTime) {
        self.next_entry = self.next_entry.max(entry.id.0.saturating_add(1));

        if self.timeline.last().entry.is_none() {
            self.continue_with(at, Some(entry));
        } else if let Some(index) = self.upcoming.insert(entry, before) {
            self.level_around(index);
        }
    }

    /// Moves the current song to the history, and starts the next one.
    fn leave_current(&mut self, at: SharedTime, turnover: &mut Turnover) {
        self.retire_current(turnover);
        let next = self.upcoming.pop_front();
        self.continue_with(at, next);
    }

    /// Makes `entry` current, from its start.
    fn continue_with(&mut self, at: SharedTime, entry: Option<Entry>) {
        self.count_turn(at);
        // While there is live sound, the votes are about that and not about the song.
        if self.current_live().is_none() {
            self.rules.votes = Votes::default();
        }

        let playing = self.timeline.last().playing;
        self.timeline.push(Piece::new(at, entry, Flicks::ZERO, playing));
        self.reserve_round_id();
    }

    fn set_playing(&mut self, at: SharedTime, playing: bool) {
        let position = self.at(at).position;
        let entry = self.timeline.last().entry.clone();
        self.timeline.push(Piece::new(at, entry, position, playing));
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
