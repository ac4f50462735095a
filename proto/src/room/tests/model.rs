//! A simple reference model of a room.

use super::*;

/// An entry of the model's queue.
#[derive(Clone, Copy)]
pub(super) struct ModelEntry {
    pub(super) id: EntryId,
    /// The length of its song, in flicks.
    length: i64,
}

/// An entry of the model's history.
struct PlayedEntry {
    entry: ModelEntry,
    next_round: Option<EntryId>,
}

/// The previous song, which sounds on during a fade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ModelTail {
    pub(super) id: EntryId,
    pub(super) position: i64,
    /// How much of the fade has passed, and how long it is.
    pub(super) elapsed: i64,
    pub(super) length: i64,
}

/// A model that steps through time flick by flick, and finds every position by adding one.
#[derive(Default)]
pub(super) struct Model {
    pub(super) current: Option<ModelEntry>,
    pub(super) position: i64,
    pub(super) playing: bool,
    pub(super) upcoming: Vec<ModelEntry>,
    history: Vec<PlayedEntry>,
    repeat: Repeat,
    /// The current song's next round.
    round: Option<EntryId>,
    /// The last entry id that was issued.
    last_id: u64,
    /// Whether the room's `crossfade` is on.
    fades: bool,
    pub(super) plan: Option<Fade>,
    pub(super) tail: Option<ModelTail>,
    /// For how long the current song has played without a break.
    unbroken: i64,
    /// For how long the song faded out that a command has replaced at this instant.
    pub(super) faded_out: i64,
}

impl Model {
    /// Advances by one flick.
    pub(super) fn step(&mut self, is_interrupted: bool) {
        self.faded_out = 0;
        let Some(current) = self.current else { return };
        if !self.playing || is_interrupted {
            return;
        }

        self.position += 1;
        self.unbroken += 1;
        self.step_tail();

        if let Some(plan) = self.plan.take_if(|plan| plan.handover.0 == self.position) {
            return self.hand_over(current, plan.start.0, plan.length.0);
        }
        if self.position == current.length {
            self.finish(current);
        }
    }

    /// Starts what follows `current` when no command cuts it short.
    fn finish(&mut self, current: ModelEntry) {
        match self.round {
            Some(id) if self.repeat == Repeat::One => {
                for played in &mut self.history {
                    if played.next_round == Some(current.id) {
                        played.next_round = Some(id);
                    }
                }
                self.begin(Some(ModelEntry { id, ..current }));
            }
            _ => {
                self.retire_current();
                self.begin_next();
            }
        }
    }

    fn step_tail(&mut self) {
        let Some(tail) = &mut self.tail else { return };
        tail.position += 1;
        tail.elapsed += 1;
        if tail.elapsed == tail.length {
            self.tail = None;
        }
    }

    /// Starts the next song at `start`, and lets `outgoing` sound on for `length`.
    fn hand_over(&mut self, outgoing: ModelEntry, start: i64, length: i64) {
        let tail = ModelTail { id: outgoing.id, position: self.position, elapsed: 0, length };
        self.finish(outgoing);

        self.position = start;
        self.tail = (length > 0).then_some(tail);
    }

    /// Whether the room can carry out `plan`.
    fn can_follow(&self, plan: Fade) -> bool {
        let Some(current) = self.current else { return false };
        let queued = if self.repeat == Repeat::One { None } else { self.upcoming.first().copied() };
        let round = self.round.map(|id| ModelEntry { id, ..current });
        let Some(next) = queued.or(round) else { return false };
        if !self.fades || plan.handover.0 <= self.position {
            return false;
        }
        if plan.outgoing != current.id || plan.incoming != next.id {
            return false;
        }

        let outgoing_left = current.length - plan.handover.0;
        let incoming_left = next.length - plan.start.0;
        match plan.length.0 {
            0 => outgoing_left == 0 && incoming_left == next.length,
            length => length <= outgoing_left.min(incoming_left),
        }
    }

    /// Notes that a command replaces the current song. These songs are too short for the whole
    /// fade-out, so it is limited by what has played and by what was left.
    fn fade_out(&mut self) {
        let Some(current) = self.current else { return };
        if self.fades && self.playing && self.unbroken > 0 {
            let end = self.plan.map_or(current.length, |plan| plan.handover.0);
            self.faded_out = self.unbroken.min(end - self.position);
        }
    }

    /// A break in the current song also ends the tail.
    fn break_off(&mut self) {
        self.unbroken = 0;
        self.tail = None;
    }

    fn begin_next(&mut self) {
        let next = if self.upcoming.is_empty() { None } else { Some(self.upcoming.remove(0)) };
        self.begin(next);
    }

    /// Moves the current song to the history. With `Repeat::All`, it is also appended to the queue.
    fn retire_current(&mut self) {
        let Some(entry) = self.current else { return };
        self.history.retain(|played| played.next_round != Some(entry.id));

        let next_round = if self.repeat == Repeat::All { self.round } else { None };
        self.upcoming.extend(next_round.map(|id| ModelEntry { id, ..entry }));
        self.history.push(PlayedEntry { entry, next_round });
    }

    fn begin(&mut self, entry: Option<ModelEntry>) {
        self.current = entry;
        self.position = 0;
        self.break_off();
        self.reserve_round_id();
    }

    fn reserve_round_id(&mut self) {
        self.round = None;
        if self.repeat != Repeat::Off && self.current.is_some() {
            self.last_id += 1;
            self.round = Some(EntryId(self.last_id));
        }
    }

    fn take(&mut self, id: EntryId) -> ModelEntry {
        let index = self.upcoming.iter().position(|entry| entry.id == id).expect("it is upcoming");
        self.upcoming.remove(index)
    }

    fn put(&mut self, entry: ModelEntry, before: Option<EntryId>) {
        let index =
            before.and_then(|before| self.upcoming.iter().position(|other| other.id == before));
        self.upcoming.insert(index.unwrap_or(self.upcoming.len()), entry);
    }

    pub(super) fn apply(&mut self, kind: &EventKind) {
        self.change_sound(kind);
        self.change_queue(kind);
        self.plan = self.plan.filter(|plan| self.can_follow(*plan));
    }

    /// Applies what an event means for fades.
    fn change_sound(&mut self, kind: &EventKind) {
        let current = self.current.map(|entry| entry.id);
        match *kind {
            EventKind::Configured(Setting::Crossfade(secs)) => {
                self.fades = secs.is_some();
                self.plan = None;
            }
            EventKind::FadePlanned { fade } => self.plan = fade,

            EventKind::Played
            | EventKind::Paused { .. }
            | EventKind::Sought { .. }
            | EventKind::EpochBumped { .. } => self.break_off(),

            EventKind::Removed { entry } if Some(entry) == current => self.fade_out(),
            EventKind::Skipped { .. } | EventKind::WentBack { .. } | EventKind::Jumped { .. } => {
                self.fade_out();
            }
            _ => {}
        }
    }

    fn change_queue(&mut self, kind: &EventKind) {
        let current = self.current.map(|entry| entry.id);
        match *kind {
            EventKind::Created { .. }
            | EventKind::EpochBumped { .. }
            | EventKind::Renamed { .. }
            | EventKind::AuthorChanged { .. }
            | EventKind::Noted { .. }
            | EventKind::Retagged { .. }
            | EventKind::TrackReplaced(_)
            | EventKind::CutShort { .. }
            | EventKind::LiveChanged { .. }
            | EventKind::OrderChanged
            | EventKind::FadePlanned { .. }
            | EventKind::Configured(Setting::Crossfade(_))
            | EventKind::VoteWithdrawn { .. }
            | EventKind::MemberChanged { .. } => {}
            EventKind::Voted { .. } | EventKind::Configured(_) | EventKind::Closed => {
                unreachable!("these rooms have no other rules")
            }

            EventKind::Enqueued { ref entry, before } => {
                assert_eq!(entry.id.0, self.last_id + 1, "ids are given one by one");
                self.last_id += 1;
                self.put(ModelEntry { id: entry.id, length: entry.length().0 }, before);
                if self.current.is_none() {
                    self.begin_next();
                }
            }
            EventKind::Removed { entry } if Some(entry) == current => self.begin_next(),
            EventKind::Removed { entry } => {
                self.take(entry);
            }
            EventKind::Moved { entry, before } => {
                let moved = self.take(entry);
                self.put(moved, before);
            }
            EventKind::Cleared => self.upcoming.clear(),

            EventKind::Played => self.playing = true,
            EventKind::Paused { .. } => self.playing = false,
            EventKind::Sought { entry, position } => {
                assert_eq!(current, Some(entry));
                self.position = position.0;
            }
            EventKind::Skipped { entry } => {
                assert_eq!(current, Some(entry));
                self.retire_current();
                self.begin_next();
            }
            EventKind::WentBack { entry } => {
                let played = self.history.pop().expect("something was played");
                assert_eq!(played.entry.id, entry);
                self.upcoming.splice(0..0, self.current);
                self.upcoming.retain(|queued| Some(queued.id) != played.next_round);
                self.begin(Some(played.entry));
            }
            EventKind::Jumped { entry } => {
                let next = self.take(entry);
                self.retire_current();
                self.begin(Some(next));
                self.playing = true;
            }

            EventKind::Shuffled { seed } => {
                self.upcoming.sort_by_key(|entry| shuffle::sort_key(seed, entry.id));
            }
            EventKind::RepeatChanged { repeat } => {
                let before = std::mem::replace(&mut self.repeat, repeat);
                if before == Repeat::Off || repeat == Repeat::Off {
                    self.reserve_round_id();
                }
            }
        }
    }
}
