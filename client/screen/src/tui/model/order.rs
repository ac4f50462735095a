//! What keys do to the whole order. A key waits until the change before it shows, so that it acts
//! on the rows that the user expects.

use std::sync::Arc;

use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::wire::v1::{OrderRow, Row};

use super::Model;
use super::actions::HIDDEN_NEIGHBOURS;
use crate::order::{LIST, OrderWindow, REQUEST};
use crate::tui::action::{Action, Control, Shift, View};
use crate::tui::edits::{CURRENT_STAYS, Edit, PENDING_MAX};
use crate::tui::messages::Tone;
use crate::tui::order::changes::{Call, Change, Outcome};
use crate::tui::order::song_name;
use crate::tui::rights::ANOTHERS;

/// More keys than this come from one that is held down, and are dropped.
const WAITING_KEYS_MAX: usize = 16;
const MOVE: Command = Command::Move { entry: ANOTHERS, before: None };

impl Model {
    /// Takes what was read of the order. To be called after each [`Self::see`].
    pub fn see_order(&mut self, window: Option<&Arc<OrderWindow>>) {
        if window.map(Arc::as_ptr) != self.order.window.as_ref().map(Arc::as_ptr) {
            self.replace_window(window);
        }
        self.announce();
        while self.is_order_settled()
            && let Some(&action) = self.waiting_keys.front()
            && (!is_about_current_song(action) || self.has_current_song())
        {
            self.waiting_keys.pop_front();
            self.act_on_order(action);
        }
    }

    /// Takes the outcome of the change that was sent.
    pub fn settle_change(&mut self, outcome: Result<Outcome, Failure>) {
        let Some(change) = self.changes.pending.pop_front() else { return };
        match outcome {
            Ok(Outcome { revision, words }) => {
                if matches!(change.call, Call::Upvote(..)) && self.order.shown().is_none() {
                    self.order.is_needed = true;
                    self.leave_entries();
                }
                if matches!(
                    change.call,
                    Call::Play(_) | Call::PlayList(_) | Call::UndoList | Call::Shuffle(_)
                ) {
                    self.drop_keys_for_rows();
                }
                self.changes.answered = revision;
                self.changes.undo.extend(change.undo.into_iter().map(|undo| match undo {
                    Call::Play(_) => Change::new(undo, "the song before"),
                    Call::UndoList => Change { undoes: revision, ..Change::new(undo, "") },
                    Call::Shuffle(_) => Change::new(undo, ""),
                    _ => Change::new(undo, change.subject.clone()),
                }));
                self.tell(Tone::Done, words);
            }
            Err(failure) => {
                self.waiting_keys.clear();
                let dropped = match failure.code() {
                    ErrorCode::EntryUnknown => 0,
                    _ => self.changes.pending.drain(..).count(),
                };
                self.tell_failure(&change.doing(), dropped, &failure);
            }
        }
    }

    pub fn is_shuffled(&self) -> bool {
        self.order.shown().and_then(OrderWindow::list).is_some_and(|list| list.shuffle)
    }

    pub fn has_voted(&self) -> bool {
        let current = self.room().zip(self.skippable());
        current.is_some_and(|(room, id)| room.votes(id).voters.contains(&self.user))
    }

    /// Whether Enter plays the open list of the Library view, rather than add one song.
    pub fn plays_lists(&self) -> bool {
        self.order.window.is_some() && self.library.is_on_listed_song() && self.is_dj()
    }

    /// Returns whether the action is about the order. If so it is done, now or in its turn.
    pub(super) fn take_for_order(&mut self, action: Action) -> bool {
        let (is_shown, is_queue) = (self.order.shown().is_some(), self.view == View::Queue);
        let is_taken = match action {
            Action::WithdrawVote => true,
            Action::Upvote | Action::RemoveGroup => is_queue,
            Action::Undo | Action::Control(Control::Back | Control::Shuffle) => is_shown,
            _ if is_about_current_song(action) => self.has_unseen_change(),
            Action::Remove | Action::Shift(_) | Action::Choose | Action::Mark => {
                is_shown && is_queue
            }
            Action::Go(_) | Action::Cancel => is_shown && is_queue && !self.waiting_keys.is_empty(),
            _ => false,
        };
        if is_taken && self.waiting_keys.is_empty() && self.is_order_settled() {
            self.act_on_order(action);
        } else if is_taken && self.waiting_keys.len() < WAITING_KEYS_MAX {
            self.waiting_keys.push_back(action);
        }
        is_taken
    }

    /// Shows the notices that are due.
    pub(super) fn announce(&mut self) {
        for (event, words) in self.notices.take(self.order.window.as_ref(), self.look.raw_ns) {
            self.room_log.add(words.clone(), self.look.raw_ns);
            let read = self.order.window.as_ref().map(|window| window.head.revision);
            let revision = event.as_ref().map(|event| event.revision.0).or(read);
            // The answer to the user's own change has said it better.
            if revision.is_some_and(|revision| revision <= self.changes.answered) {
                continue;
            }
            let own = event.filter(|event| event.by == self.user);
            self.tell(if own.is_some() { Tone::Done } else { Tone::News }, words);
            if let Some(event) = own {
                self.follow_own_event(&event);
            }
        }
    }

    /// Without a list there is no mode, and the requests are mixed once.
    pub(super) fn set_shuffle(&mut self, is_on: bool) {
        // Any seed will do that differs from one key to the next.
        let shuffle = Command::Shuffle { seed: self.look.raw_ns as u64 };
        if self.order.shown().and_then(OrderWindow::list).is_some() {
            let undo = Some(Call::Shuffle(self.is_shuffled()));
            self.change(Some(shuffle), vec![Change::new(Call::Shuffle(is_on), "").undone_by(undo)]);
        } else if is_on {
            self.submit(vec![Edit::new(shuffle)]);
        }
    }

    pub(super) fn play_open_list(&mut self) {
        if let Some((song, list)) = self.library.list_from_selected() {
            let restores = self.order.window.as_ref().is_some_and(|it| it.head.can_restore_lists);
            let change = Change::new(Call::PlayList(Box::new(list)), song);
            self.change(None, vec![change.undone_by(restores.then_some(Call::UndoList))]);
        }
    }

    pub(super) fn drop_row(&mut self) {
        if let Some(change) = self.order.drop_grabbed() {
            self.change(Some(MOVE), vec![change]);
        }
    }

    /// Other rows take the place of those that the waiting keys were meant for.
    pub(super) fn drop_keys_for_rows(&mut self) {
        self.waiting_keys.retain(|action| !action.needs_rows());
    }

    fn replace_window(&mut self, window: Option<&Arc<OrderWindow>>) {
        let was_shown = self.order.shown().is_some();
        if self.order.shown().is_some_and(|old| window.is_none_or(|new| !new.has_same_list(old))) {
            self.drop_keys_for_rows();
            self.changes.undo.retain(|undo| undo.call.row().is_none());
        }
        if let Some(window) = window {
            self.follow_started_list(window);
        }
        self.order.follow(window.cloned());
        match (was_shown, self.order.shown().is_some()) {
            (false, true) => self.leave_entries(),
            (true, false) => {
                self.edits.set_ordered(false);
                self.queue.cursor.go_to(self.order.cursor.at(), self.queue.len());
            }
            _ => {}
        }
    }

    fn leave_entries(&mut self) {
        self.let_go();
        self.edits.set_ordered(true);
        self.queue.marked.clear();
        self.order.search(self.queue.query());
        self.order.cursor.go_to(self.queue.cursor.at(), self.order.len());
    }

    fn is_order_settled(&self) -> bool {
        let Some(window) = &self.order.window else { return true };
        let seen = self.look.room.as_ref().map_or(0, |room| room.revision().0);
        let is_answered =
            self.changes.pending.is_empty() && self.edits.unsettled().next().is_none();
        let answered = self.changes.answered.max(self.edits.answered().0);
        is_answered && window.head.revision.min(seen) >= answered && self.order.is_loaded()
    }

    fn has_unseen_change(&self) -> bool {
        let seen = self.look.room.as_ref().map_or(0, |room| room.revision().0);
        !self.waiting_keys.is_empty()
            || !self.changes.pending.is_empty()
            || seen < self.changes.answered
    }

    /// Whether the room on screen has reached the order's current song. A song that has to be
    /// copied starts in a later event than the command that chose it, so the revision in that
    /// command's reply does not cover it.
    fn has_current_song(&self) -> bool {
        let (Some(window), Some(room)) = (&self.order.window, &self.look.room) else { return true };
        let is_copying = window.head.current.as_ref().is_some_and(|row| row.entry == 0);
        !is_copying && room.revision().0 >= window.head.revision
    }

    fn is_dj(&self) -> bool {
        self.edits.expect_right(&Command::Clear, self.at()).is_ok()
    }

    fn act_on_order(&mut self, action: Action) {
        match action {
            Action::Control(control) => self.control(control),
            Action::Undo => self.undo(),
            Action::Go(motion) => self.order.cursor.go(motion, self.order.len()),
            Action::Cancel => self.cancel_in_queue(),
            Action::Mark => self.order.mark(),
            Action::WithdrawVote if self.has_voted() => {
                self.change(None, vec![Change::new(Call::WithdrawVote, "")]);
            }
            Action::WithdrawVote => {
                self.tell(Tone::Refused, "you have not voted to skip this song")
            }
            Action::Remove | Action::Shift(_) if self.order.marked.len() > PENDING_MAX => {
                self.tell(Tone::Refused, format!("mark {PENDING_MAX} songs at most"));
            }
            Action::Remove => self.remove_rows(),
            Action::Shift(shift) => self.move_rows(shift),
            _ => self.selected_row().into_iter().for_each(|row| self.act_on_row(action, &row)),
        }
    }

    fn act_on_row(&mut self, action: Action, row: &OrderRow) {
        let (id, subject) = (row.row.clone(), song_name(row));
        let current = self.order.shown().and_then(|window| window.head.current.as_ref());
        // From level 16, *Previous* returns to a request that a song of the list has cut off.
        let returns = current.is_some_and(|it| it.section == REQUEST)
            && self.order.shown().is_some_and(|window| window.head.can_restore_lists);
        match action {
            Action::Upvote => {
                let undo = Some(Call::Upvote(id.clone(), row.upvoted));
                let change = Change::new(Call::Upvote(id, !row.upvoted), subject).undone_by(undo);
                self.change(Some(Command::Vote { entry: ANOTHERS, present: 0 }), vec![change]);
            }
            Action::RemoveGroup => self.remove_group(row),
            _ if row.entry != 0 && (row.section != LIST || current == Some(row) || returns) => {
                self.jump_to(EntryId(row.entry));
            }
            _ => {
                let undo =
                    current.filter(|it| it.section == LIST).map(|it| Call::Play(it.row.clone()));
                let change = Change::new(Call::Play(id), subject).undone_by(undo);
                self.change(Some(Command::Jump { entry: ANOTHERS }), vec![change]);
            }
        }
    }

    /// The selected row, or a row that stands for the selected entry.
    fn selected_row(&self) -> Option<OrderRow> {
        if self.order.shown().is_some() {
            return self.order.selected().map(|(_, row)| row.clone());
        }
        let entry = self.queue.selected()?;
        let song = Some(Row { title: text::entry_song(entry), ..Row::default() });
        Some(OrderRow { row: entry.id.to_string(), song, ..OrderRow::default() })
    }

    fn move_rows(&mut self, shift: Shift) {
        if shift != Shift::Next && !self.order.query().is_empty() {
            return self.tell(Tone::Refused, HIDDEN_NEIGHBOURS);
        }
        if self.order.chosen().is_empty() && self.order.selected().is_some() {
            return self.tell(Tone::Refused, CURRENT_STAYS);
        }
        match self.order.moves(shift) {
            Some(moves) => self.change(Some(MOVE), moves),
            None => self.tell(Tone::Refused, "some marked songs are too far away; scroll to them"),
        }
    }

    /// Has the changes of one key sent, if the user may send the command that they resemble.
    pub(super) fn change(&mut self, right: Option<Command>, changes: Vec<Change>) {
        if let Some(Err(why)) = right.map(|command| self.edits.expect_right(&command, self.at())) {
            self.tell(Tone::Refused, why);
        } else if self.order.window.is_none() {
            self.tell(
                Tone::Refused,
                "that needs a connection to a cluster at feature level 12 or later",
            );
        } else if !changes.is_empty() {
            self.send_changes(changes);
        }
    }
}

/// Pausing is left out: it must never wait for a copy.
fn is_about_current_song(action: Action) -> bool {
    use Control::{Back, Forward, Rewind, Skip, Vote};
    matches!(action, Action::Control(Back | Forward | Rewind | Skip | Vote))
}
