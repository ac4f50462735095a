//! What each action does in each view.

use std::path::Path;

use jam_proto::command::Command;
use jam_proto::ids::{EntryId, TrackId};

use super::{Effect, Model, Page};
use crate::tui::action::{Action, Motion, Shift, View};
use crate::tui::cursor::moved;
use crate::tui::edits::{Edit, PENDING_MAX, Place};
use crate::tui::library::Content;
use crate::tui::messages::Tone;
use crate::tui::recommended::Recommended;
use crate::tui::shelf::Shelf;

/// How many lines an overlay scrolls for a page.
const PAGE_LINES: usize = 10;
pub(super) const HIDDEN_NEIGHBOURS: &str =
    "a search hides the neighbours of this song; end it first";

impl Model {
    /// Performs an action in the current view. An action that needs library rows which are still
    /// loading is kept until they arrive.
    pub(super) fn act(&mut self, action: Action) {
        let needs_rows = action.needs_rows() || action == Action::Undo;
        if self.view == View::Library
            && needs_rows
            && (self.library.is_opening() || self.library.is_outdated())
        {
            return self.typed_ahead.push(action);
        }
        if self.act_on_collection(action) || self.take_for_order(action) {
            return;
        }

        match (action, self.view) {
            (Action::Control(control), _) => self.control(control),
            (Action::Undo, _) => self.undo(),
            (Action::Invite, _) => self.run("invite"),
            (Action::Radio | Action::Similar, _) => self.recommend_from_chosen(action),
            (Action::Mixes, _) => self.show_recommended("Mixes", Recommended::Mixes),
            (Action::NextChapter, _) => self.run("podcast chapter next"),
            (Action::PreviousChapter, _) => self.run("podcast chapter previous"),

            (Action::Go(motion), _) => self.go(motion),
            (Action::Show(view), _) => self.show(view),
            (Action::NextView, view) => self.show(view.ahead(1)),
            (Action::PreviousView, view) => self.show(view.ahead(View::ALL.len() - 1)),

            (Action::Louder, _) => self.volume.raise(),
            (Action::Softer, _) => self.volume.lower(),
            (Action::Mute, _) => self.volume.toggle_mute(),
            (Action::Speakers, _) => self.pick_speaker(),
            (Action::Lyrics, _) => self.toggle_lyrics(),
            (Action::Cancel, View::Now) if self.lyrics.is_enlarged => self.toggle_lyrics(),

            (Action::Command, _) => self.open_command_prompt(""),
            (Action::Help, _) => self.open(Page::Help),
            (Action::Redraw, _) => self.effects.push(Effect::Redraw),
            (Action::Suspend, _) => self.effects.push(Effect::Suspend),
            (Action::Quit, _) => self.quit(),

            (Action::Search, View::Queue | View::Library) => self.open_search_prompt(),
            (Action::Files, view) => {
                self.library.shows_files = view != View::Library || !self.library.shows_files;
                self.show(View::Library);
            }
            (_, View::Library) => self.act_in_library(action),
            (Action::Add | Action::AddNext, _) => self.show(View::Library),
            (Action::Search, _) => {
                self.show(View::Library);
                self.open_search_prompt();
            }
            (_, View::Queue) => self.act_in_queue(action),
            (Action::Choose, View::People) => self.prompt_for_role(),
            _ => self.refuse_outside_queue(action),
        }
    }

    /// Scrolls the overlay, or else moves the cursor of the view's list.
    pub(super) fn go(&mut self, motion: Motion) {
        if let Some(overlay) = &self.overlay {
            return overlay.top.set(moved(overlay.top.get(), motion, PAGE_LINES));
        }

        match self.view {
            View::Queue if self.order.shown().is_some() => {
                self.order.cursor.go(motion, self.order.len())
            }
            View::Queue => self.queue.cursor.go(motion, self.queue.len()),
            View::Library => {
                let len = self.library.picker().len();
                self.library.picker_mut().cursor.go(motion, len);
            }
            View::People => {
                let len = self.people().len();
                self.people_cursor.go(motion, len);
            }
            View::Now => self.lyrics.scroll(motion, self.snapshot.raw_ns),
            View::Health => {}
        }
    }

    fn show(&mut self, view: View) {
        self.view = view;
        if view == View::Library {
            self.refresh_library();
        }
    }

    fn toggle_lyrics(&mut self) {
        self.lyrics.is_enlarged = self.view != View::Now || !self.lyrics.is_enlarged;
        self.show(View::Now);
    }

    /// Starts a radio or shows similar music. If several rows are marked, it uses the first.
    fn recommend_from_chosen(&mut self, action: Action) {
        let Some(ids) = self.chosen_ids() else { return };
        let id = ids.split(' ').next().unwrap_or_default();
        if action == Action::Radio {
            self.run(&format!("radio {id}"));
        } else {
            self.show_recommended("Similar", Recommended::Similar(id.to_owned()));
        }
    }

    fn show_recommended(&mut self, title: &str, list: Recommended) {
        self.library.open_shelf(title, Shelf::Recommended(list));
        self.show(View::Library);
    }

    fn pick_speaker(&mut self) {
        if self.speakers.own.is_empty() {
            return self
                .show_toast(Tone::Refused, "speakers belong to an account; run `jam login` first");
        }
        self.speakers.select_own();
        self.open(Page::Speakers);
    }

    /// While songs are being uploaded, quitting takes a second key press.
    fn quit(&mut self) {
        if self.uploads.is_empty() || self.is_quitting {
            return self.effects.push(Effect::Quit);
        }

        self.is_quitting = true;
        self.show_toast(
            Tone::Refused,
            "songs are still being sent; press the key again to quit anyway",
        );
    }

    fn act_in_queue(&mut self, action: Action) {
        let is_edit = matches!(action, Action::Remove | Action::Shift(_));
        match action {
            _ if is_edit && self.queue.marked.len() > PENDING_MAX => {
                self.show_toast(Tone::Refused, format!("mark {PENDING_MAX} songs at most"));
            }
            Action::Remove => self.remove_queued(),
            Action::Shift(Shift::Up | Shift::Down) if !self.queue.query().is_empty() => {
                self.show_toast(Tone::Refused, HIDDEN_NEIGHBOURS);
            }
            Action::Shift(shift) => self.submit(self.queue.moves(shift)),
            Action::Choose => {
                if let Some(entry) = self.queue.selected() {
                    self.jump_to(entry.id);
                }
            }
            Action::Mark => self.queue.mark(),
            Action::Cancel => self.cancel_in_queue(),
            _ => {}
        }
    }

    pub(super) fn cancel_in_queue(&mut self) {
        self.queue.marked.clear();
        self.queue.search("");
        self.order.marked.clear();
        self.order.search("");
    }

    pub(super) fn jump_to(&mut self, entry: EntryId) {
        let jump = Edit::new(Command::Jump { entry });
        let is_current = self.sounding().entry.is_some_and(|current| current.id == entry);
        let undo = if is_current {
            Command::Pause { entry: Some(entry) }
        } else {
            Command::Back { entry: Some(entry) }
        };
        self.submit(vec![jump.undone_by(Edit::new(undo))]);
    }

    /// Performs an action on the library's selection, and drops any actions that were typed ahead.
    fn act_in_library(&mut self, action: Action) {
        self.typed_ahead.clear();
        // The argument of `add` says whether the songs play next.
        match (action, self.library.picker().selected().cloned()) {
            (Action::Choose, Some(Content::Folder(folder))) => {
                self.effects.push(Effect::ReadFolder(folder));
            }
            (Action::Choose, _) if self.plays_lists() => self.play_open_list(),
            (Action::Choose, _) => {
                if !self.library.open_selected() {
                    self.add(false);
                }
            }
            (Action::Add, _) => self.add(false),
            (Action::AddNext, _) => self.add(true),
            (Action::Mark, _) => self.library.picker_mut().mark(),
            (Action::Cancel, _) => self.library.cancel(),
            (Action::Parent, _) if !self.library.shows_files => self.library.back(),
            (Action::Parent, _) => {
                let parent = self.library.folder.parent();
                self.effects.extend(parent.map(Path::to_owned).map(Effect::ReadFolder));
            }
            _ => self.refuse_outside_queue(action),
        }
    }

    /// Adds the chosen items of the Library view, at the end of the queue or as the `next` songs.
    fn add(&mut self, next: bool) {
        // A user who may not add songs should learn that before an album is uploaded.
        let any_song = Command::Enqueue { track: TrackId([0; 32]), next, title: String::new() };
        if let Err(why) = self.edits.expect_right(&any_song, self.at()) {
            return self.show_toast(Tone::Refused, why);
        }

        let mut edits = Vec::new();
        let mut ids = Vec::new();
        let mut paths = Vec::new();
        for content in self.library.picker_mut().take_chosen() {
            match content {
                Content::Song(song) => {
                    edits.push(Edit::add(&song, if next { Place::Next } else { Place::Last }))
                }
                Content::Row(row) | Content::Entry(_, row) => ids.push(row.id.clone()),
                Content::Shelf(_) => {
                    self.show_toast(Tone::Refused, "open this list, and add from there")
                }
                Content::File(path) | Content::Folder(path) => paths.push(path),
            }
        }

        if !ids.is_empty() {
            self.start_job((self.command_line.add_items)(ids, next));
        }
        if !paths.is_empty() {
            return self.start_job((self.command_line.add_files)(paths, next));
        }
        if next {
            // Each goes right after the current song, so the last one is sent first.
            edits.reverse();
        }
        self.submit(edits);
    }

    /// Opens the prompt with a `role` command for the selected person.
    fn prompt_for_role(&mut self) {
        let name = self.people().get(self.people_cursor.at()).map(|person| person.name.to_owned());
        // Quoting fails only for a name with a NUL character.
        if let Some(Ok(word)) = name.as_deref().map(shlex::try_quote) {
            self.open_command_prompt(&format!("role {word} "));
        }
    }

    /// Explains a key that works only in the Queue view. Other keys are ignored.
    fn refuse_outside_queue(&mut self, action: Action) {
        if matches!(
            action,
            Action::Remove | Action::Shift(_) | Action::Upvote | Action::RemoveGroup
        ) {
            self.show_toast(Tone::Refused, "this key edits the selected song of the Queue view");
        }
    }
}
