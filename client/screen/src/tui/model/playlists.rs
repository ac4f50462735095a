//! The keys for likes and playlists. Each runs a command of `jam`, and the lists show its result.

use jam_proto::library::Selection;
use jam_proto::playing::Ability;
use jam_proto::playlists::LIKES;
use tui_input::Input;

use super::{Model, Prompt};
use crate::tui::action::{Action, Shift, View};
use crate::tui::collection::Collection;
use crate::tui::library::Content;
use crate::tui::messages::Tone;
use crate::tui::shelf::Shelf;

const ADD: &str = "playlist add ";

impl Model {
    /// Returns whether the action was about likes or playlists.
    pub(super) fn act_on_collection(&mut self, action: Action) -> bool {
        let is_library = self.view == View::Library;
        let is_likes = matches!(
            self.library.picker().selected(),
            Some(Content::Shelf(Shelf::Own(Collection::Playlist(_))))
        );
        match (action, self.library.collection().filter(|_| is_library).cloned()) {
            (Action::Download, _) if is_library && is_likes => self.run("download likes"),
            (Action::Download, _) => {
                if let Some(ids) = self.chosen_ids() {
                    self.run(&format!("download {ids}"));
                }
            }
            (Action::Notes, _) if !is_library => self.run("podcast show"),
            (Action::Notes, _) => {
                if let Some(id) = self.chosen_ids() {
                    self.run(&format!("podcast show {id}"));
                }
            }
            (Action::Undo, _) if !self.library.undo.is_empty() => self.undo(),
            (Action::Like, _) => self.run_on_chosen("like", "unlike"),
            (Action::Unlike, _) | (Action::Remove, Some(Collection::Likes(_))) => {
                self.run_on_chosen("unlike", "like")
            }
            (Action::ToPlaylist, _) => {
                if let Some(ids) = self.chosen_ids() {
                    let input = Input::new(format!("{ADD} {ids}")).with_cursor(ADD.len());
                    self.prompt = Some(Prompt { is_search: false, input });
                    self.tell(Tone::News, "type a word of the playlist's name");
                }
            }
            (Action::Add, _) if is_library && is_likes => self.run("playlist play likes --queue"),
            (Action::AddNext, _) if is_library && is_likes => {
                self.run("playlist play likes --next")
            }
            (Action::Remove, Some(Collection::Playlist(id))) if id == LIKES => {
                self.run_on_chosen("unlike", "like")
            }
            (Action::Remove, Some(Collection::Playlist(id))) => self.remove_entries(&id),
            (Action::Shift(shift), Some(Collection::Playlist(id))) => self.move_entry(&id, shift),
            (Action::Remove, Some(Collection::Playlists { .. })) => {
                if let Some(id) = self.chosen_ids() {
                    self.ask(false, &format!("playlist delete {id}"));
                }
            }
            _ => return false,
        }
        true
    }

    fn remove_entries(&mut self, playlist: &str) {
        let chosen = self.library.picker_mut().take_chosen();
        let entries: Vec<u32> = chosen.iter().filter_map(Content::entry).collect();
        if !entries.is_empty() {
            let words: Vec<String> = entries.iter().map(u32::to_string).collect();
            self.run_edit(&format!("playlist remove {} {}", quoted(playlist), words.join(" ")));
            self.library.undo = self.commands_to_restore(playlist, &entries).unwrap_or_default();
        }
    }

    /// One command for each run of neighbouring entries. `None`: a row that is needed has not been
    /// read.
    fn commands_to_restore(&self, playlist: &str, removed: &[u32]) -> Option<Vec<String>> {
        let picker = self.library.picker();
        let (mut commands, mut run, mut found) = (Vec::new(), Vec::new(), 0);
        let add = |ids: Vec<String>| format!("{ADD}{} {}", quoted(playlist), ids.join(" "));
        for at in 0..picker.len() {
            match picker.row(at).map(|item| &item.content) {
                Some(Content::Entry(entry, row)) if removed.contains(entry) => {
                    run.push(quoted(&row.id));
                    found += 1;
                }
                _ if run.is_empty() => {}
                next => {
                    let before = next?.entry()?;
                    commands.push(format!("{} --before {before}", add(std::mem::take(&mut run))));
                }
            }
        }
        commands.extend((!run.is_empty()).then(|| add(run)));
        (found == removed.len()).then_some(commands)
    }

    fn move_entry(&mut self, playlist: &str, shift: Shift) {
        let picker = self.library.picker();
        let (at, entry) = (picker.cursor.at(), |row: usize| {
            picker.row(row).and_then(|item| item.content.entry())
        });
        let (moved, before) = match shift {
            Shift::Up => (at, at.saturating_sub(1)),
            Shift::Down => (at + 1, at),
            Shift::Next => (at, 0),
        };
        let after = moved.checked_sub(1).and_then(entry);
        if let Some((moved, before)) =
            entry(moved).zip(entry(before)).filter(|(moved, before)| moved != before)
        {
            let command = format!("playlist move {} {moved}", quoted(playlist));
            self.run_edit(&format!("{command} --before {before}"));
            self.library.undo = Vec::from_iter(after.map(|it| format!("{command} --after {it}")));
        }
    }

    fn run_on_chosen(&mut self, command: &str, undo: &str) {
        if let Some(ids) = self.chosen_ids() {
            self.run_edit(&format!("{command} {ids}"));
            self.library.undo = vec![format!("{undo} {ids}")];
        }
    }

    /// Later keys wait for its result, so that they act on the rows that the user expects.
    pub(super) fn run_edit(&mut self, line: &str) {
        let before = self.effects.len();
        self.run(line);
        self.library.is_editing |= self.effects.len() > before;
    }

    /// What is chosen in the view's list, or else the current song, as words of a command.
    pub(super) fn chosen_ids(&mut self) -> Option<String> {
        let of_track = |track| Selection::Track(track).to_string();
        let id = |content: Content| match content {
            Content::Row(row) | Content::Entry(_, row) => Some(quoted(&row.id)),
            Content::Song(song) => Some(of_track(song.track)),
            _ => None,
        };
        let ids: Vec<String> = match self.view {
            View::Library => {
                self.library.picker_mut().take_chosen().into_iter().filter_map(id).collect()
            }
            View::Queue if self.order.shown().is_some() => {
                let song = self.order.selected().and_then(|(_, row)| row.song.as_ref());
                Vec::from_iter(song.filter(|song| !song.id.is_empty()).map(|song| quoted(&song.id)))
            }
            View::Queue => {
                self.queue.selected().map(|entry| of_track(entry.track)).into_iter().collect()
            }
            _ => {
                let track = self.playing().entry_for(Ability::Like).map(|entry| entry.track);
                track.map(of_track).into_iter().collect()
            }
        };
        if ids.is_empty() {
            self.tell(Tone::Refused, "select something from the library or the queue first");
        }
        (!ids.is_empty()).then(|| ids.join(" "))
    }
}

fn quoted(word: &str) -> String {
    shlex::try_quote(word).unwrap_or_default().into_owned()
}
