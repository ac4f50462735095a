//! The user's edits, from the key until the cluster has answered.
//!
//! The screen shows the committed room with all pending edits folded in, by the code that the nodes
//! judge and fold with. So an edit shows at once, the edits of others show beneath it, and an edit
//! that fails needs no rollback: it is left out.

mod commands;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::command::{Command, Rejection};
use jam_proto::event::{Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision};
use jam_proto::level::FeatureLevel;
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::SubmitReply;

use self::commands::{named, replaces, why_not};
use super::rights;

/// Each event has all pending edits folded in anew, and each edit takes a round trip.
pub(super) const PENDING_MAX: usize = 200;
pub(super) const CURRENT_STAYS: &str = "the current song stays first; skip it, or move others";
pub(super) const STILL_PENDING: &str =
    "your last edit is still pending; undo it when it is confirmed";
const NO_ROOM: &str = "the room is not known yet; try again in a moment";

/// One command, and what belongs to it.
#[derive(Clone, Debug)]
pub(super) struct Edit {
    pub command: Command,
    /// Of a song that is added: the song, and the entry that it is then moved in front of.
    song: Option<Arc<Song>>,
    before: Option<EntryId>,
    /// What takes it back. For a song that is added, the reply says which entry to remove.
    undo: Option<Box<Edit>>,
}

impl Edit {
    pub fn new(command: Command) -> Self {
        Self { command, song: None, before: None, undo: None }
    }

    /// Adds a song at the end of the queue, or as the next one.
    pub fn add(song: &Arc<Song>, next: bool) -> Self {
        let title = if song.titled { song.title.clone() } else { String::new() };
        let command = Command::Enqueue { track: song.track, next, title };
        Self { song: Some(song.clone()), ..Self::new(command) }
    }

    /// Adds a song in front of an entry. That takes a second command.
    pub fn add_before(song: &Arc<Song>, before: Option<EntryId>) -> Self {
        Self { before, ..Self::add(song, false) }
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
    /// Its event has come before its reply.
    Seen,
    /// Its reply has come before its event.
    Done(Revision),
}

struct Pending {
    edit: Edit,
    /// When it was made.
    at: SharedTime,
    /// The edits of one key have the same number, and are undone together. `None`: it undoes
    /// another edit.
    batch: Option<u64>,
    stage: Stage,
}

/// A room with edits that are not committed.
pub(super) struct Prediction {
    pub room: Arc<Room>,
    /// The entries that pending edits add or move.
    pub pending: BTreeSet<EntryId>,
    /// Those that are added. Another song may get such an id first.
    provisional: BTreeSet<EntryId>,
}

/// The edits of one user. They are sent one after the other.
pub(super) struct Edits {
    user: Author,
    committed: Option<Arc<Room>>,
    shown: Option<Prediction>,
    pending: VecDeque<Pending>,
    /// A move that the mouse still holds. It is shown, and not sent.
    dragged: Option<Edit>,
    batch: u64,
    /// The revision of the last reply.
    answered: Revision,
    /// What takes the last batch back, from its end on.
    undo: Vec<Edit>,
    /// The nodes derive the queue from an order, of which the room holds only a part.
    is_ordered: bool,
}

impl Edits {
    pub fn new(user: Author) -> Self {
        let (pending, answered, undo) = Default::default();
        Self {
            user,
            committed: None,
            shown: None,
            pending,
            dragged: None,
            batch: 0,
            answered,
            undo,
            is_ordered: false,
        }
    }

    /// Says whether the queue is derived from an order.
    pub fn set_ordered(&mut self, is_ordered: bool) {
        self.is_ordered = is_ordered;
    }

    /// Also that of the edits which are still pending.
    pub fn forget_undo(&mut self) {
        self.batch += 1;
        self.undo.clear();
    }

    /// For what a command line has done.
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
        let open =
            self.pending.iter().filter(|it| matches!(it.stage, Stage::Waiting | Stage::Sent));
        open.map(|pending| &pending.edit.command)
    }

    /// Takes the room as it is committed.
    pub fn follow(&mut self, room: &Arc<Room>) {
        if self.committed.as_ref().is_none_or(|known| !Arc::ptr_eq(known, room)) {
            self.committed = Some(room.clone());
            self.predict();
        }
    }

    /// Takes an event, before the room that has it.
    pub fn hear(&mut self, event: &Event) {
        // A list is refilled in the name of who started it.
        let is_adding = self.in_flight().is_some_and(|at| self.pending[at].edit.song.is_some());
        let may_be_refill =
            self.is_ordered && !is_adding && matches!(event.kind, EventKind::Enqueued { .. });
        if event.revision <= self.answered || may_be_refill {
            return;
        }
        if event.by != self.user {
            // Whoever moved a song last has the last word.
            if let EventKind::Moved { entry, .. } | EventKind::Removed { entry } = event.kind {
                let is_of_it = |undo: &Edit| named(&undo.command)[0] == Some(entry);
                self.undo.retain(|undo| !is_of_it(undo));
                for seen in self.pending.iter_mut().filter(|it| it.stage == Stage::Seen) {
                    seen.edit.undo.take_if(|undo| is_of_it(undo));
                }
            }
        } else if let Some(sent) = self.pending.iter_mut().find(|it| it.stage == Stage::Sent) {
            sent.stage = Stage::Seen;
        }
    }

    /// Takes the edits of one key: all of them, or none.
    ///
    /// # Errors
    /// A sentence that says why the room would refuse one of them.
    pub fn submit(&mut self, mut edits: Vec<Edit>, at: SharedTime) -> Result<(), String> {
        self.check(&edits, at)?;
        if let ([edit], Some(last)) = (&mut edits[..], self.pending.back_mut())
            && last.stage == Stage::Waiting
            && replaces(&edit.command, &last.edit.command)
        {
            (last.edit.command, last.at) = (edit.command.clone(), at);
        } else if !edits.is_empty() {
            self.forget_undo();
            self.queue(edits, at, Some(self.batch));
        }
        self.predict();
        Ok(())
    }

    /// Takes the last edit back.
    ///
    /// # Errors
    /// A sentence that says why that makes no sense.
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

    /// Shows a move while the mouse holds it, or none any more. Returns the move that was held
    /// before.
    pub fn drag(&mut self, edit: Option<Edit>) -> Option<Edit> {
        let before = std::mem::replace(&mut self.dragged, edit);
        self.predict();
        before
    }

    /// The next command to send. To be called when the one before is settled.
    pub fn send(&mut self) -> Option<Command> {
        let next = self.pending.iter_mut().find(|pending| pending.stage == Stage::Waiting)?;
        next.stage = Stage::Sent;
        Some(next.edit.command.clone())
    }

    /// The command that was sent is committed.
    pub fn done(&mut self, reply: &SubmitReply) {
        let Some(place) = self.in_flight() else { return };
        self.answered = Revision(reply.revision);
        let sent = &mut self.pending[place];
        sent.stage = Stage::Done(self.answered);
        let (entry, at, before) = (EntryId(reply.entry), sent.at, sent.edit.before.take());
        if sent.batch == Some(self.batch) {
            let removal = sent.edit.song.as_ref().map(|_| Edit::new(Command::Remove { entry }));
            self.undo.extend(removal.or(sent.edit.undo.take().map(|undo| *undo)));
        }
        if let Some(command) = before.map(|_| Command::Move { entry, before })
            && self.expect_right(&command, at).is_ok()
        {
            let moving =
                Pending { edit: Edit::new(command), at, batch: None, stage: Stage::Waiting };
            self.pending.insert(place + 1, moving);
        }
        self.predict();
    }

    /// The command that was sent is refused, or its outcome is unknown. Returns it.
    pub fn failed(&mut self) -> Option<Command> {
        let failed = self.pending.remove(self.in_flight()?)?;
        self.predict();
        Some(failed.edit.command)
    }

    /// Drops the edits that wait, and counts them.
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
        self.expect_right_in(&self.shown().ok_or(NO_ROOM)?.room, command, at)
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

    fn in_flight(&self) -> Option<usize> {
        self.pending.iter().position(|it| matches!(it.stage, Stage::Sent | Stage::Seen))
    }

    fn queue(&mut self, edits: Vec<Edit>, at: SharedTime, batch: Option<u64>) {
        let waiting = |edit| Pending { edit, at, batch, stage: Stage::Waiting };
        self.pending.extend(edits.into_iter().map(waiting));
    }

    fn check(&self, edits: &[Edit], at: SharedTime) -> Result<(), String> {
        let shown = self.shown().ok_or(NO_ROOM)?;
        if self.pending.len() + edits.len() > PENDING_MAX {
            return Err(format!(
                "at most {PENDING_MAX} edits can be pending; select fewer songs at a time"
            ));
        }
        let mut room = Room::clone(&shown.room);
        for edit in edits {
            if named(&edit.command).iter().flatten().any(|id| shown.provisional.contains(id)) {
                return Err("that song is still being added; try again in a moment".to_owned());
            }
            self.expect_right_in(&room, &edit.command, at)?;
            if self.can_predict(edit) {
                apply(&mut room, &self.user, edit, at).map_err(|rejection| why_not(&rejection))?;
            }
        }
        Ok(())
    }

    fn can_predict(&self, edit: &Edit) -> bool {
        !(self.is_ordered && matches!(edit.command, Command::Back { .. } | Command::Shuffle { .. }))
    }

    fn predict(&mut self) {
        let Some(committed) = &self.committed else { return };
        self.pending
            .retain(|it| !matches!(it.stage, Stage::Done(at) if at <= committed.revision()));
        let (pending, provisional) = Default::default();
        let mut shown = Prediction { room: committed.clone(), pending, provisional };
        let open =
            self.pending.iter().filter(|it| it.stage != Stage::Seen && self.can_predict(&it.edit));
        let dragged = self.dragged.iter().map(|edit| (edit, committed.last_effective()));
        for (edit, at) in open.map(|pending| (&pending.edit, pending.at)).chain(dragged) {
            // What the room refuses by now is not shown. The cluster's answer will say why.
            match apply(Arc::make_mut(&mut shown.room), &self.user, edit, at) {
                Ok(Some(EventKind::Enqueued { entry, .. })) => {
                    shown.pending.insert(entry.id);
                    shown.provisional.insert(entry.id);
                }
                Ok(Some(EventKind::Moved { entry, .. })) => drop(shown.pending.insert(entry)),
                _ => {}
            }
        }
        self.shown = Some(shown);
    }
}

/// Does to a room what the nodes will do.
fn apply(
    room: &mut Room,
    by: &Author,
    edit: &Edit,
    at: SharedTime,
) -> Result<Option<EventKind>, Rejection> {
    let at = at.max(room.last_effective());
    let judged = room.judge(FeatureLevel::CURRENT, &edit.command, by, edit.song.clone(), at)?;
    if let Some(kind) = judged.clone() {
        let revision = Revision(room.revision().0 + 1);
        let event = Event { revision, stamp: at, effective_at: at, by: by.clone(), kind };
        room.fold(&event).expect("the event carries the next revision");
    }
    Ok(judged)
}
