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

/// A model that steps through time flick by flick, and uses no arithmetic other than adding one.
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
}

impl Model {
    /// Advances by one flick.
    pub(super) fn step(&mut self, is_interrupted: bool) {
        let Some(current) = self.current else { return };
        if !self.playing || is_interrupted {
            return;
        }

        self.position += 1;
        if self.position != current.length {
            return;
        }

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
        let current = self.current.map(|entry| entry.id);
        match *kind {
            EventKind::Created { .. }
            | EventKind::EpochBumped { .. }
            | EventKind::Renamed { .. }
            | EventKind::AuthorChanged { .. }
            | EventKind::Noted { .. }
            | EventKind::Retagged { .. }
            | EventKind::LiveChanged { .. }
            | EventKind::OrderChanged
            | EventKind::FadePlanned { .. }
            | EventKind::VoteWithdrawn { .. }
            | EventKind::MemberChanged { .. } => {}
            EventKind::Voted { .. } | EventKind::Configured(_) | EventKind::Closed => {
                unreachable!("these rooms have no rules")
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
