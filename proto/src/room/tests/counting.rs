//! A simple reference model of a room.

use super::*;

/// A model that steps through time flick by flick, and uses no arithmetic other than adding one.
#[derive(Default)]
pub(super) struct Counting {
    pub(super) current: Option<(EntryId, i64)>,
    pub(super) position: i64,
    pub(super) playing: bool,
    pub(super) upcoming: Vec<(EntryId, i64)>,
    /// The played songs, each with the id of its next round if it has one.
    history: Vec<((EntryId, i64), Option<EntryId>)>,
    repeat: Repeat,
    /// The current song's next round.
    round: Option<EntryId>,
    ids: u64,
}

impl Counting {
    /// Advances by one flick.
    pub(super) fn step(&mut self, is_interrupted: bool) {
        let playing = self.current.filter(|_| self.playing && !is_interrupted);
        let Some((id, length)) = playing else { return };
        let current = Some(id);
        self.position += 1;
        match self.round.filter(|_| self.repeat == Repeat::One) {
            Some(id) if self.position == length => {
                let rounds = self.history.iter_mut().map(|(_, again)| again);
                rounds.filter(|again| **again == current).for_each(|again| *again = Some(id));
                self.begin(Some((id, length)));
            }
            _ if self.position == length => self.next(true),
            _ => {}
        }
    }

    fn next(&mut self, played: bool) {
        if played {
            self.leave();
        }
        let next = if self.upcoming.is_empty() { None } else { Some(self.upcoming.remove(0)) };
        self.begin(next);
    }

    /// Moves the current song to the history. With `Repeat::All`, it is also appended to the queue.
    fn leave(&mut self) {
        let Some((id, length)) = self.current else { return };
        self.history.retain(|(_, again)| *again != Some(id));
        let again = self.round.filter(|_| self.repeat == Repeat::All);
        self.upcoming.extend(again.map(|round| (round, length)));
        self.history.push(((id, length), again));
    }

    fn begin(&mut self, entry: Option<(EntryId, i64)>) {
        self.current = entry;
        self.position = 0;
        self.reserve_round_id();
    }

    fn reserve_round_id(&mut self) {
        self.round = None;
        if self.repeat != Repeat::Off && self.current.is_some() {
            self.ids += 1;
            self.round = Some(EntryId(self.ids));
        }
    }

    fn take(&mut self, id: EntryId) -> (EntryId, i64) {
        let index =
            self.upcoming.iter().position(|(upcoming, _)| *upcoming == id).expect("it waits");
        self.upcoming.remove(index)
    }

    fn put(&mut self, entry: (EntryId, i64), before: Option<EntryId>) {
        let index =
            before.and_then(|before| self.upcoming.iter().position(|(id, _)| *id == before));
        self.upcoming.insert(index.unwrap_or(self.upcoming.len()), entry);
    }

    pub(super) fn apply(&mut self, kind: &EventKind) {
        let current = self.current.map(|(id, _)| id);
        match *kind {
            EventKind::Created { .. }
            | EventKind::EpochBumped { .. }
            | EventKind::Renamed { .. }
            | EventKind::AuthorChanged { .. }
            | EventKind::Noted { .. }
            | EventKind::Retagged { .. }
            | EventKind::LiveChanged { .. }
            | EventKind::OrderChanged
            | EventKind::VoteWithdrawn { .. }
            | EventKind::MemberChanged { .. } => {}
            EventKind::Voted { .. } | EventKind::Configured(_) | EventKind::Closed => {
                unreachable!("these rooms have no rules")
            }
            EventKind::Enqueued { ref entry, before } => {
                assert_eq!(entry.id.0, self.ids + 1, "ids are given one by one");
                self.ids += 1;
                self.put((entry.id, entry.length().0), before);
                if self.current.is_none() {
                    self.next(false);
                }
            }
            EventKind::Removed { entry } if Some(entry) == current => self.next(false),
            EventKind::Removed { entry } => drop(self.take(entry)),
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
                self.next(true);
            }
            EventKind::WentBack { entry } => {
                let (played, again) = self.history.pop().expect("something was played");
                assert_eq!(played.0, entry);
                self.upcoming.splice(0..0, self.current);
                self.upcoming.retain(|(id, _)| Some(*id) != again);
                self.begin(Some(played));
            }
            EventKind::Jumped { entry } => {
                let next = self.take(entry);
                self.leave();
                self.begin(Some(next));
                self.playing = true;
            }
            EventKind::Shuffled { seed } => {
                self.upcoming.sort_by_key(|(id, _)| shuffle::sort_key(seed, *id));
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
