//! The undo key. It reverses all of the user's last edit, or says why it cannot, and never reaches
//! an older one.
//!
//! An edit is reversed by commands, by changes of the order, or by command lines, which are kept
//! with the part of the model that sends them. Every edit therefore begins by forgetting all three.

use jam_proto::event::{Event, EventKind};

use super::typed::{Reversal, TypedCommand};
use super::{Effect, Model};
use crate::commands::{Job, JobKind};
use crate::order::OrderWindow;
use crate::tui::edits::{Edit, STILL_PENDING};
use crate::tui::messages::Tone;
use crate::tui::order::changes::{Call, Change};

const ELSEWHERE: &str = "the room was last changed in your name from outside this screen";
const UNKNOWN_LIST: &str = "the list may have been started before that command";
const NO_REVERSE: &str = "that command has no undo";
const IN_PART: &str = "only a part of that command could be reversed";

/// The state of the user's last edit, apart from the steps that reverse it.
#[derive(Default)]
pub(super) struct LastEdit {
    /// Why it cannot be undone.
    pub obstacle: Option<String>,
    /// Set if the edit is a typed command of `jam`.
    pub typed: Option<TypedCommand>,
    /// How many commands are running.
    pub jobs: usize,
}

impl Model {
    pub fn can_undo(&self) -> bool {
        self.last_edit.obstacle.is_none()
            && (self.edits.can_undo()
                || !self.changes.undo.is_empty()
                || !self.library.undo.is_empty())
    }

    /// Whether the undo key restores a cleared queue.
    pub fn undoes_clear(&self) -> bool {
        self.order.window.as_ref().is_some_and(|window| window.head.can_undo_clear)
            && self.changes.undo.iter().any(|undo| undo.call == Call::UndoClear)
    }

    pub(super) fn undo(&mut self) {
        if let Err(why) = self.try_undo() {
            self.show_toast(Tone::Refused, why);
        }
    }

    /// Shows edits at once and queues them for sending, or shows why they are refused.
    pub(super) fn submit(&mut self, edits: Vec<Edit>) {
        self.submit_undone_by(edits, None);
    }

    /// `undo` reverses edits that have no undo of their own.
    pub(super) fn submit_undone_by(&mut self, edits: Vec<Edit>, undo: Option<Change>) {
        if edits.is_empty() {
            return;
        }

        let irreversible = edits.iter().find(|edit| !edit.is_reversible() && undo.is_none());
        let obstacle =
            irreversible.map(|edit| format!("{} has no undo", self.describe(&edit.command)));
        if let Err(why) = self.edits.submit(edits, self.at()) {
            return self.show_toast(Tone::Refused, why);
        }

        self.forget_other_undo();
        self.last_edit.obstacle = obstacle;
        self.changes.undo.extend(undo);
    }

    pub(super) fn send_changes(&mut self, changes: Vec<Change>) {
        self.forget_undo();
        self.last_edit.obstacle = changes.iter().find_map(Change::obstacle);
        self.changes.pending.extend(changes);
    }

    /// Runs a command of `jam` in the background.
    pub(super) fn start_job(&mut self, job: Job) {
        if job.changes_something && job.kind != JobKind::Invite {
            let window = self.order.window.clone();
            let typed = TypedCommand::new(job.kind, self.snapshot.room.clone(), window, self.at());
            let is_adding = self.last_edit.typed.as_ref().is_some_and(TypedCommand::adds);
            // The events of two commands that add songs at the same time cannot be separated.
            let overlaps = typed.adds() && is_adding && self.last_edit.jobs > 0;

            self.forget_undo();
            self.last_edit.typed = Some(typed);
            if overlaps {
                self.last_edit.obstacle =
                    Some("it ran at the same time as another command".to_owned());
            }
        }

        self.last_edit.jobs += 1;
        self.effects.push(Effect::Run(job));
    }

    /// Updates the undo after an event in the user's name, unless a key on this screen has caused
    /// it.
    pub(super) fn follow_own_event(&mut self, event: &Event) {
        let is_from_key = !self.changes.pending.is_empty()
            || self.edits.is_sending()
            || event.revision <= self.edits.answered();
        // These events are not edits, because joining a room causes them too.
        let is_from_joining =
            matches!(event.kind, EventKind::MemberChanged { .. } | EventKind::AuthorChanged { .. });
        if is_from_key || is_from_joining {
            return;
        }

        let reversal = match &self.last_edit.typed {
            Some(typed) if typed.may_cause(event) => {
                typed.reversal(&event.kind, self.order.shown())
            }
            // The edit was made elsewhere, so its first event is unknown. It may not even be the
            // user's edit: another DJ may have restored one of the user's songs.
            _ => {
                self.forget_undo();
                self.last_edit.obstacle = Some(ELSEWHERE.to_owned());
                return;
            }
        };
        match reversal {
            Some(Reversal::Command(command)) => self.edits.push_undo(Edit::new(command)),
            Some(Reversal::Change(change)) => self.changes.undo.push(change),
            Some(Reversal::Nothing) => {}
            None => self.last_edit.obstacle = Some(NO_REVERSE.to_owned()),
        }
    }

    /// Blocks the undo of a typed removal that included a row without an entry, because no event
    /// names such a row.
    pub(super) fn follow_unnamed_change(&mut self, event: &Event) {
        if let Some(typed) = &self.last_edit.typed
            && typed.removes()
            && typed.may_cause(event)
        {
            self.last_edit.obstacle = Some(IN_PART.to_owned());
        }
    }

    /// Replaces the undo if a typed command has started a list. That has no event of its own, and
    /// undoing it supersedes undoing the events that came with it.
    pub(super) fn follow_started_list(&mut self, window: &OrderWindow) {
        let is_own = window.list().is_some_and(|list| list.by == self.user.name());
        let started = self.last_edit.typed.take_if(|typed| is_own && typed.started(window));
        let Some(mut typed) = started else { return };

        typed.has_list = true;
        let knew_order = typed.knew_order();
        self.forget_undo();
        self.last_edit.typed = Some(typed);

        if !knew_order {
            self.last_edit.obstacle = Some(UNKNOWN_LIST.to_owned());
        } else {
            self.changes.undo.push(Change::new(Call::UndoList, ""));
        }
    }

    /// Undoes the last edit, whether it changed the queue, the order or the library. It fails with
    /// the reason if an edit is still pending or can't be undone.
    fn try_undo(&mut self) -> Result<(), String> {
        let is_typed = self.last_edit.typed.is_some();
        let is_running = if self.library.undo.is_empty() {
            is_typed && self.last_edit.jobs > 0 && !self.undoes_clear()
        } else {
            self.library.is_editing
        };
        if is_running || !self.changes.pending.is_empty() || self.edits.unsettled().count() > 0 {
            return Err(STILL_PENDING.to_owned());
        }
        if let Some(why) = self.obstacle() {
            return Err(format!("can't undo that: {why}"));
        }

        let lines = std::mem::take(&mut self.library.undo);
        let mut changes: Vec<Change> = self.changes.undo.iter().rev().cloned().collect();
        if let Some(typed) = &self.last_edit.typed {
            for change in &mut changes {
                change.undoes = typed.revision;
            }
        }

        // If there is nothing to undo at all, this call returns the error that says so.
        if self.edits.can_undo() || (lines.is_empty() && changes.is_empty()) {
            self.edits.undo(self.at())?;
        }
        for line in &lines {
            self.run_edit(line);
        }
        self.forget_undo();
        self.changes.pending.extend(changes);
        Ok(())
    }

    /// Why the last edit cannot be undone now, if there is a reason.
    fn obstacle(&self) -> Option<&str> {
        let withdraws = self.changes.undo.iter().any(|undo| undo.call == Call::WithdrawVote);
        match self.last_edit.obstacle.as_deref() {
            None if self.last_edit.typed.is_some() && !self.can_undo() => Some(NO_REVERSE),
            None if withdraws && !self.has_voted() => Some("the song that you voted on is over"),
            obstacle => obstacle,
        }
    }

    fn forget_undo(&mut self) {
        self.edits.forget_undo();
        self.forget_other_undo();
    }

    /// Forgets every undo except that of [`Edits`](crate::tui::edits::Edits), which replaces its
    /// own, and keeps it for a key that is held down.
    fn forget_other_undo(&mut self) {
        self.changes.undo.clear();
        for change in &mut self.changes.pending {
            change.undo.clear();
        }
        self.library.undo.clear();
        self.last_edit.obstacle = None;
        self.last_edit.typed = None;
    }
}
