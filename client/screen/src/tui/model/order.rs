//! The keys that edit the play order. A key waits until the previous change is visible, so that it
//! acts on the rows that the user expects.

use std::sync::Arc;

use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::wire::v1::{OrderRow, Row};

use super::Model;
use super::actions::HIDDEN_NEIGHBOURS;
use crate::order::{DueNotice, LIST, NO_ENTRY, OrderWindow, REQUEST};
use crate::tui::action::{Action, Control, Shift, View};
use crate::tui::edits::{CURRENT_STAYS, Edit, PENDING_MAX};
use crate::tui::messages::Tone;
use crate::tui::order::changes::{Call, Change, Outcome};
use crate::tui::order::song_name;
use crate::tui::rights::OTHER_USERS_ENTRY;

/// Further key presses are dropped, because they come from a key that is held down.
const WAITING_KEYS_MAX: usize = 16;
/// The command whose permission is needed to move rows.
const MOVE: Command = Command::Move { entry: OTHER_USERS_ENTRY, before: None };

impl Model {
    /// Takes the rows that have been read, and runs the keys that waited for them. Call it after
    /// each [`Self::update`].
    pub fn update_order(&mut self, window: Option<&Arc<OrderWindow>>) {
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
            Ok(outcome) => self.confirm_change(change, outcome),
            Err(failure) => {
                self.waiting_keys.clear();
                // An unknown entry concerns only this change. Any other failure would also hit
                // those that wait.
                let dropped = match failure.code() {
                    ErrorCode::EntryUnknown => 0,
                    _ => self.changes.pending.drain(..).count(),
                };
                self.show_failure(&change.describe(), dropped, &failure);
            }
        }
    }

    /// Handles a change that the cluster has accepted: it records how to undo it, and shows its
    /// message.
    fn confirm_change(&mut self, change: Change, outcome: Outcome) {
        let Outcome { revision, message } = outcome;

        // Only the order shows upvotes.
        if matches!(change.call, Call::Upvote(..)) && self.order.shown().is_none() {
            self.order.is_needed = true;
            self.switch_to_order();
        }
        let replaces_rows = matches!(
            change.call,
            Call::Play(_) | Call::PlayList(_) | Call::UndoList | Call::Shuffle(_)
        );
        if replaces_rows {
            self.drop_keys_for_rows();
        }

        self.changes.answered = revision;
        for call in change.undo {
            let undo = match call {
                Call::Play(_) => Change::new(call, "the song before"),
                Call::UndoList => Change { undoes: revision, ..Change::new(call, "") },
                Call::Shuffle(_) => Change::new(call, ""),
                _ => Change::new(call, change.subject.clone()),
            };
            self.changes.undo.push(undo);
        }
        self.show_toast(Tone::Done, message);
    }

    pub fn is_shuffled(&self) -> bool {
        self.order.shown().and_then(OrderWindow::list).is_some_and(|list| list.shuffle)
    }

    pub fn has_voted(&self) -> bool {
        let current = self.room().zip(self.skippable());
        current.is_some_and(|(room, id)| room.votes(id).voters.contains(&self.user))
    }

    /// Whether Enter plays the open list of the Library view instead of adding one song.
    pub fn plays_lists(&self) -> bool {
        self.order.window.is_some() && self.library.is_on_listed_song() && self.is_dj()
    }

    /// Returns whether the action concerns the order. If so, it is run now, or queued until the
    /// order is settled.
    pub(super) fn take_for_order(&mut self, action: Action) -> bool {
        let is_shown = self.order.shown().is_some();
        let is_queue = self.view == View::Queue;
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
        if !is_taken {
            return false;
        }

        if self.waiting_keys.is_empty() && self.is_order_settled() {
            self.act_on_order(action);
        } else if self.waiting_keys.len() < WAITING_KEYS_MAX {
            self.waiting_keys.push_back(action);
        }
        true
    }

    /// Shows the notices that are due.
    pub(super) fn announce(&mut self) {
        let notices = self.notices.take(self.order.window.as_ref(), self.snapshot.raw_ns);
        for DueNotice { event, message } in notices {
            self.room_log.add(message.clone(), self.snapshot.raw_ns);

            // The answer to the user's own change has already given a more precise toast.
            let order_revision = self.order.window.as_ref().map(|window| window.head.revision);
            let revision = event.as_ref().map(|event| event.revision.0).or(order_revision);
            if revision.is_some_and(|revision| revision <= self.changes.answered) {
                continue;
            }

            match event {
                Some(event) if event.by == self.user => {
                    self.show_toast(Tone::Done, message);
                    self.follow_own_event(&event);
                }
                _ => self.show_toast(Tone::News, message),
            }
        }
    }

    /// Turns the list's shuffle mode on or off. Without a list there is no such mode, and the
    /// requests are shuffled once.
    pub(super) fn set_shuffle(&mut self, is_on: bool) {
        // Any seed will do that differs from one key to the next.
        let shuffle = Command::Shuffle { seed: self.snapshot.raw_ns as u64 };
        if self.order.shown().and_then(OrderWindow::list).is_some() {
            let undo = Some(Call::Shuffle(self.is_shuffled()));
            self.change(Some(shuffle), vec![Change::new(Call::Shuffle(is_on), "").undone_by(undo)]);
        } else if is_on {
            self.submit(vec![Edit::new(shuffle)]);
        }
    }

    pub(super) fn play_open_list(&mut self) {
        if let Some((song, list)) = self.library.list_from_selected() {
            let change = Change::new(Call::PlayList(Box::new(list)), song);
            self.change(None, vec![change.undone_by(Some(Call::UndoList))]);
        }
    }

    /// Ends the drag of a row of the order, and sends its move.
    pub(super) fn drop_row(&mut self) {
        if let Some(change) = self.order.drop_grabbed() {
            self.change(Some(MOVE), vec![change]);
        }
    }

    /// Drops the waiting keys that act on rows, because other rows are replacing those that they
    /// were meant for.
    pub(super) fn drop_keys_for_rows(&mut self) {
        self.waiting_keys.retain(|action| !action.needs_rows());
    }

    /// Takes over a new window of the order, and switches between the order and the queue if
    /// necessary. If the list has changed, keys and undo steps that refer to its rows are dropped.
    fn replace_window(&mut self, window: Option<&Arc<OrderWindow>>) {
        let was_shown = self.order.shown().is_some();
        let loses_list =
            self.order.shown().is_some_and(|old| window.is_none_or(|new| !new.has_same_list(old)));
        if loses_list {
            self.drop_keys_for_rows();
            self.changes.undo.retain(|undo| undo.call.row().is_none());
        }
        if let Some(window) = window {
            self.follow_started_list(window);
        }

        self.order.follow(window.cloned());
        match (was_shown, self.order.shown().is_some()) {
            (false, true) => self.switch_to_order(),
            (true, false) => {
                self.edits.set_ordered(false);
                self.queue.cursor.go_to(self.order.cursor.at(), self.queue.len());
            }
            _ => {}
        }
    }

    /// Makes the Queue view show the order instead of the queued entries. The search and the cursor
    /// carry over.
    fn switch_to_order(&mut self) {
        self.end_drag();
        self.edits.set_ordered(true);
        self.queue.marked.clear();
        self.order.search(self.queue.query());
        self.order.cursor.go_to(self.queue.cursor.at(), self.order.len());
    }

    /// Whether all edits have been answered, and both the room and the rows on the screen include
    /// them.
    fn is_order_settled(&self) -> bool {
        let Some(window) = &self.order.window else { return true };
        let is_answered =
            self.changes.pending.is_empty() && self.edits.unsettled().next().is_none();
        let answered = self.changes.answered.max(self.edits.answered().0);
        is_answered
            && window.head.revision.min(self.room_revision()) >= answered
            && self.order.is_loaded()
    }

    /// Whether a change of the order waits, is in flight, or has not reached the room on the
    /// screen.
    fn has_unseen_change(&self) -> bool {
        !self.waiting_keys.is_empty()
            || !self.changes.pending.is_empty()
            || self.room_revision() < self.changes.answered
    }

    fn room_revision(&self) -> u64 {
        self.snapshot.room.as_ref().map_or(0, |room| room.revision().0)
    }

    /// Whether the room on screen has reached the order's current song. A song that has to be
    /// copied starts in a later event than the command that chose it, so the revision in that
    /// command's reply does not cover it.
    fn has_current_song(&self) -> bool {
        let (Some(window), Some(room)) = (&self.order.window, &self.snapshot.room) else {
            return true;
        };
        let is_copying = window.head.current.as_ref().is_some_and(|row| row.entry == NO_ENTRY);
        !is_copying && room.revision().0 >= window.head.revision
    }

    /// Whether the user may edit the whole queue, which is what clearing it requires.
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
                self.show_toast(Tone::Refused, "you have not voted to skip this song")
            }
            Action::Remove | Action::Shift(_) if self.order.marked.len() > PENDING_MAX => {
                self.show_toast(Tone::Refused, format!("mark {PENDING_MAX} songs at most"));
            }
            Action::Remove => self.remove_rows(),
            Action::Shift(shift) => self.move_rows(shift),
            _ => {
                if let Some(row) = self.selected_row() {
                    self.act_on_row(action, &row);
                }
            }
        }
    }

    fn act_on_row(&mut self, action: Action, row: &OrderRow) {
        match action {
            Action::Upvote => self.toggle_upvote(row),
            Action::RemoveGroup => self.remove_group(row),
            _ => self.play_row(row),
        }
    }

    fn toggle_upvote(&mut self, row: &OrderRow) {
        let call = Call::Upvote(row.row.clone(), !row.upvoted);
        let undo = Some(Call::Upvote(row.row.clone(), row.upvoted));
        let change = Change::new(call, song_name(row)).undone_by(undo);
        self.change(Some(Command::Vote { entry: OTHER_USERS_ENTRY, present: 0 }), vec![change]);
    }

    /// Plays a row now. It uses a jump where going back can undo that, and otherwise a change of
    /// the order.
    fn play_row(&mut self, row: &OrderRow) {
        let current = self.order.shown().and_then(|window| window.head.current.as_ref());
        // *Previous* returns to a request that a song of the list has cut off.
        let returns_to_request = current.is_some_and(|current| current.section == REQUEST);
        let can_undo_jump = row.section != LIST || current == Some(row) || returns_to_request;
        if row.entry != NO_ENTRY && can_undo_jump {
            return self.jump_to(EntryId(row.entry));
        }

        let undo = match current {
            Some(current) if current.section == LIST => Some(Call::Play(current.row.clone())),
            _ => None,
        };
        let change = Change::new(Call::Play(row.row.clone()), song_name(row)).undone_by(undo);
        self.change(Some(Command::Jump { entry: OTHER_USERS_ENTRY }), vec![change]);
    }

    /// The selected row, or a row that stands for the selected entry.
    fn selected_row(&self) -> Option<OrderRow> {
        if self.order.shown().is_some() {
            return self.order.selected_row().cloned();
        }

        let entry = self.queue.selected()?;
        let song = Some(Row { title: text::entry_song(entry), ..Row::default() });
        Some(OrderRow { row: entry.id.to_string(), song, ..OrderRow::default() })
    }

    fn move_rows(&mut self, shift: Shift) {
        if shift != Shift::Next && !self.order.query().is_empty() {
            return self.show_toast(Tone::Refused, HIDDEN_NEIGHBOURS);
        }
        if self.order.chosen().is_empty() && self.order.selected().is_some() {
            return self.show_toast(Tone::Refused, CURRENT_STAYS);
        }

        match self.order.moves(shift) {
            Some(moves) => self.change(Some(MOVE), moves),
            None => {
                self.show_toast(Tone::Refused, "some marked songs are too far away; scroll to them")
            }
        }
    }

    /// Queues the changes of one key press. If `permission` is set, the user must be allowed to
    /// send that command, which stands in for the changes.
    pub(super) fn change(&mut self, permission: Option<Command>, changes: Vec<Change>) {
        if let Some(command) = permission
            && let Err(why) = self.edits.expect_right(&command, self.at())
        {
            self.show_toast(Tone::Refused, why);
        } else if self.order.window.is_none() {
            self.show_toast(Tone::Refused, "that needs a connection to the cluster");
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
