//! Tracks the user's edits from the key press until the cluster has answered.
//!
//! The screen shows the committed room with all pending edits applied, using the same code with
//! which the nodes validate and apply commands. So an edit shows at once, the edits of others
//! appear beneath it, and an edit that fails needs no rollback: it is left out of the next
//! prediction.

mod commands;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::command::{Command, Rejection};
use jam_proto::event::{Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision};
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::SubmitReply;

use self::commands::{explain_rejection, named_entries, supersedes};
use super::rights;

/// The limit on pending edits. All of them are applied again after each event, and each takes a
/// round trip.
pub(super) const PENDING_MAX: usize = 200;
pub(super) const CURRENT_STAYS: &str = "the current song stays first; skip it, or move others";
pub(super) const STILL_PENDING: &str =
    "your last edit is still pending; undo it when it is confirmed";
const NO_ROOM: &str = "the room is not known yet; try again in a moment";

/// Where in the queue a song is added.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Place {
    Last,
    Next,
}

/// One command, with the data needed to predict it and to undo it.
#[derive(Clone, Debug)]
pub(super) struct Edit {
    pub command: Command,
    /// The song, if the command adds one.
    song: Option<Arc<Song>>,
    /// The entry in front of which the added song is then moved.
    before: Option<EntryId>,
    /// The edit that undoes this one. An added song has none, because only the reply says which
    /// entry to remove.
    undo: Option<Box<Edit>>,
}

impl Edit {
    pub fn new(command: Command) -> Self {
        Self { command, song: None, before: None, undo: None }
    }

    /// Adds a song at the end of the queue, or as the next one.
    pub fn add(song: &Arc<Song>, place: Place) -> Self {
        let title = if song.titled { song.title.clone() } else { String::new() };
        let command = Command::Enqueue { track: song.track, next: place == Place::Next, title };
        Self { song: Some(song.clone()), ..Self::new(command) }
    }

    /// Adds a song in front of an entry. That takes a second command.
    pub fn add_before(song: &Arc<Song>, before: Option<EntryId>) -> Self {
        Self { before, ..Self::add(song, Place::Last) }
    }

    pub fn undone_by(self, undo: Self) -> Self {
        Self { undo: Some(Box::new(undo)), ..self }
    }

    pub fn is_reversible(&self) -> bool {
        self.song.is_some() || self.undo.is_some()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Waiting,
    Sent,
    /// Its event has arrived before its reply.
    Seen,
    /// Its reply has arrived, and it stays pending until the room has reached this revision.
    Done(Revision),
}

struct Pending {
    edit: Edit,
    /// When it was made.
    at: SharedTime,
    /// The edits of one key press have the same number, and are undone together. It is `None` for
    /// an edit that is not undone on its own, such as an undo.
    batch: Option<u64>,
    stage: Stage,
}

/// A room with edits that are not committed.
pub(super) struct Prediction {
    pub room: Arc<Room>,
    /// The entries that pending edits add or move.
    pub pending: BTreeSet<EntryId>,
    /// The entries that pending edits add. Their ids are provisional, because another song may get
    /// such an id first.
    provisional: BTreeSet<EntryId>,
}

/// The edits of one user. They are sent one after the other.
pub(super) struct Edits {
    user: Author,
    committed: Option<Arc<Room>>,
    shown: Option<Prediction>,
    pending: VecDeque<Pending>,
    /// The move that the user is still dragging with the mouse. It is shown, but not sent.
    dragged: Option<Edit>,
    /// The number of the last batch.
    batch: u64,
    /// The revision of the last reply.
    answered: Revision,
    /// The edits that undo the last batch. They are sent in reverse order.
    undo: Vec<Edit>,
    /// Whether the nodes derive the queue from an order, of which the room holds only a part.
    is_ordered: bool,
}

impl Edits {
    pub fn new(user: Author) -> Self {
        Self {
            user,
            committed: None,
            shown: None,
            pending: VecDeque::new(),
            dragged: None,
            batch: 0,
            answered: Revision::default(),
            undo: Vec::new(),
            is_ordered: false,
        }
    }

    /// Sets whether the queue is derived from an order.
    pub fn set_ordered(&mut self, is_ordered: bool) {
        self.is_ordered = is_ordered;
    }

    /// Forgets how to undo the last batch, even if some of its edits are still pending.
    pub fn forget_undo(&mut self) {
        self.batch += 1;
        self.undo.clear();
    }

    /// Adds an edit that undoes part of a typed command.
    pub fn push_undo(&mut self, undo: Edit) {
        self.undo.push(undo);
    }

    pub fn is_sending(&self) -> bool {
        self.in_flight().is_some()
    }

    pub fn answered(&self) -> Revision {
        self.answered
    }

    /// The room to show.
    pub fn shown(&self) -> Option<&Prediction> {
        self.shown.as_ref()
    }

    /// The commands that are not settled, the oldest first.
    pub fn unsettled(&self) -> impl Iterator<Item = &Command> {
        let is_unsettled =
            |pending: &&Pending| matches!(pending.stage, Stage::Waiting | Stage::Sent);
        self.pending.iter().filter(is_unsettled).map(|pending| &pending.edit.command)
    }

    /// Takes the committed room, and predicts from it if it has changed.
    pub fn follow(&mut self, room: &Arc<Room>) {
        if self.committed.as_ref().is_none_or(|known| !Arc::ptr_eq(known, room)) {
            self.committed = Some(room.clone());
            self.predict();
        }
    }

    /// Takes an event. Call this before [`Self::follow`] gets the room that includes the event.
    pub fn handle_event(&mut self, event: &Event) {
        // A list is refilled in the name of the user who started it.
        let is_adding = self.in_flight().is_some_and(|at| self.pending[at].edit.song.is_some());
        let may_be_refill =
            self.is_ordered && !is_adding && matches!(event.kind, EventKind::Enqueued { .. });
        if event.revision <= self.answered || may_be_refill {
            return;
        }

        if event.by == self.user {
            if let Some(sent) = self.pending.iter_mut().find(|pending| pending.stage == Stage::Sent)
            {
                sent.stage = Stage::Seen;
            }
        } else if let EventKind::Moved { entry, .. } | EventKind::Removed { entry } = event.kind {
            self.drop_undo_for(entry);
        }
    }

    /// Keeps an undo from overriding somebody else's later move or removal of the same song.
    fn drop_undo_for(&mut self, entry: EntryId) {
        let is_about_entry = |undo: &Edit| {
            let [subject, _] = named_entries(&undo.command);
            subject == Some(entry)
        };

        self.undo.retain(|undo| !is_about_entry(undo));
        for seen in self.pending.iter_mut().filter(|pending| pending.stage == Stage::Seen) {
            seen.edit.undo.take_if(|undo| is_about_entry(undo));
        }
    }

    /// Queues the edits of one key press, either all of them or none.
    ///
    /// # Errors
    /// A sentence that says why the room would refuse one of them.
    pub fn submit(&mut self, mut edits: Vec<Edit>, at: SharedTime) -> Result<(), String> {
        self.check(&edits, at)?;

        if let ([edit], Some(last)) = (&mut edits[..], self.pending.back_mut())
            && last.stage == Stage::Waiting
            && supersedes(&edit.command, &last.edit.command)
        {
            last.edit.command = edit.command.clone();
            last.at = at;
        } else if !edits.is_empty() {
            self.forget_undo();
            self.queue(edits, at, Some(self.batch));
        }
        self.predict();
        Ok(())
    }

    /// Queues the edits that undo the last batch.
    ///
    /// # Errors
    /// A sentence that says why the batch cannot be undone.
    pub fn undo(&mut self, at: SharedTime) -> Result<(), String> {
        if self.pending.iter().any(|pending| !matches!(pending.stage, Stage::Done(_))) {
            return Err(STILL_PENDING.to_owned());
        }
        if self.undo.is_empty() {
            return Err("there is no edit of yours that can still be undone".to_owned());
        }

        let edits: Vec<Edit> = self.undo.iter().rev().cloned().collect();
        self.check(&edits, at).map_err(|why| format!("can't undo that: {why}"))?;
        self.undo.clear();
        self.queue(edits, at, None);
        self.predict();
        Ok(())
    }

    /// Sets or clears the move that is being dragged. Returns the previous one.
    pub fn drag(&mut self, edit: Option<Edit>) -> Option<Edit> {
        let before = std::mem::replace(&mut self.dragged, edit);
        self.predict();
        before
    }

    /// Marks the next command as sent, and returns it. Call this once the previous one is settled.
    pub fn send(&mut self) -> Option<Command> {
        let next = self.pending.iter_mut().find(|pending| pending.stage == Stage::Waiting)?;
        next.stage = Stage::Sent;
        Some(next.edit.command.clone())
    }

    /// Records that the command in flight is committed.
    pub fn done(&mut self, reply: &SubmitReply) {
        let Some(index) = self.in_flight() else { return };
        self.answered = Revision(reply.revision);
        let sent = &mut self.pending[index];
        sent.stage = Stage::Done(self.answered);

        let entry = EntryId(reply.entry);
        if sent.batch == Some(self.batch) {
            let own_undo = sent.edit.undo.take();
            if sent.edit.song.is_some() {
                self.undo.push(Edit::new(Command::Remove { entry }));
            } else if let Some(undo) = own_undo {
                self.undo.push(*undo);
            }
        }

        // An added song can be moved only now that its entry is known.
        let at = sent.at;
        if let Some(before) = sent.edit.before.take() {
            let command = Command::Move { entry, before: Some(before) };
            if self.expect_right(&command, at).is_ok() {
                let moving =
                    Pending { edit: Edit::new(command), at, batch: None, stage: Stage::Waiting };
                self.pending.insert(index + 1, moving);
            }
        }
        self.predict();
    }

    /// Drops the command in flight, which was refused or has an unknown outcome, and returns it.
    pub fn failed(&mut self) -> Option<Command> {
        let index = self.in_flight()?;
        let failed = self.pending.remove(index)?;
        self.predict();
        Some(failed.edit.command)
    }

    /// Drops the edits that have not been sent, and returns their number.
    pub fn give_up(&mut self) -> usize {
        let before = self.pending.len();
        self.pending.retain(|pending| pending.stage != Stage::Waiting);
        let dropped = before - self.pending.len();
        self.predict();
        dropped
    }

    /// Whether the last edit left something to undo.
    pub fn can_undo(&self) -> bool {
        !self.undo.is_empty()
    }

    /// Fails with the reason if the user's role does not allow a command.
    pub fn expect_right(&self, command: &Command, at: SharedTime) -> Result<(), String> {
        let shown = self.shown().ok_or(NO_ROOM)?;
        self.expect_right_in(&shown.room, command, at)
    }

    fn expect_right_in(
        &self,
        room: &Room,
        command: &Command,
        at: SharedTime,
    ) -> Result<(), String> {
        rights::check(&self.user, room, command, at)
            .map_err(|denial| format!("{denial}{}", text::whom_to_ask(room, command, at)))
    }

    /// The index of the edit that waits for its reply.
    fn in_flight(&self) -> Option<usize> {
        self.pending.iter().position(|pending| matches!(pending.stage, Stage::Sent | Stage::Seen))
    }

    fn queue(&mut self, edits: Vec<Edit>, at: SharedTime, batch: Option<u64>) {
        let waiting = |edit| Pending { edit, at, batch, stage: Stage::Waiting };
        self.pending.extend(edits.into_iter().map(waiting));
    }

    /// Tries the edits on a copy of the shown room, and fails if one of them would be refused.
    fn check(&self, edits: &[Edit], at: SharedTime) -> Result<(), String> {
        let shown = self.shown().ok_or(NO_ROOM)?;
        if self.pending.len() + edits.len() > PENDING_MAX {
            return Err(format!(
                "at most {PENDING_MAX} edits can be pending; select fewer songs at a time"
            ));
        }

        let mut room = Room::clone(&shown.room);
        for edit in edits {
            if named_entries(&edit.command)
                .iter()
                .flatten()
                .any(|id| shown.provisional.contains(id))
            {
                return Err("that song is still being added; try again in a moment".to_owned());
            }
            self.expect_right_in(&room, &edit.command, at)?;
            if self.can_predict(edit) {
                apply(&mut room, &self.user, edit, at)
                    .map_err(|rejection| explain_rejection(&rejection))?;
            }
        }
        Ok(())
    }

    /// With an order, going back and shuffling depend on rows that the room does not hold.
    fn can_predict(&self, edit: &Edit) -> bool {
        !(self.is_ordered && matches!(edit.command, Command::Back { .. } | Command::Shuffle { .. }))
    }

    /// Rebuilds the shown room from the committed one and the edits that it does not include yet.
    fn predict(&mut self) {
        let Some(committed) = &self.committed else { return };
        self.pending.retain(
            |pending| !matches!(pending.stage, Stage::Done(at) if at <= committed.revision()),
        );

        let uncommitted = self
            .pending
            .iter()
            .filter(|pending| pending.stage != Stage::Seen && self.can_predict(&pending.edit));
        let dragged = self.dragged.iter().map(|edit| (edit, committed.last_effective()));
        let mut shown = Prediction {
            room: committed.clone(),
            pending: BTreeSet::new(),
            provisional: BTreeSet::new(),
        };
        for (edit, at) in uncommitted.map(|pending| (&pending.edit, pending.at)).chain(dragged) {
            // An edit that the room now refuses is not shown. The cluster's answer will say why.
            match apply(Arc::make_mut(&mut shown.room), &self.user, edit, at) {
                Ok(Some(EventKind::Enqueued { entry, .. })) => {
                    shown.pending.insert(entry.id);
                    shown.provisional.insert(entry.id);
                }
                Ok(Some(EventKind::Moved { entry, .. })) => {
                    shown.pending.insert(entry);
                }
                _ => {}
            }
        }
        self.shown = Some(shown);
    }
}

/// Validates an edit and applies it to a room, as the nodes will. Returns its event, if it changes
/// anything.
fn apply(
    room: &mut Room,
    by: &Author,
    edit: &Edit,
    at: SharedTime,
) -> Result<Option<EventKind>, Rejection> {
    let at = at.max(room.last_effective());
    let outcome = room.validate(&edit.command, by, edit.song.clone(), at)?;
    if let Some(kind) = outcome.clone() {
        let revision = Revision(room.revision().0 + 1);
        let event = Event { revision, stamp: at, effective_at: at, by: by.clone(), kind };
        room.apply(&event).expect("the event carries the next revision");
    }
    Ok(outcome)
}
