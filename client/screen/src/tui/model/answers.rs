//! Handles the results of the model's edits, jobs and fetches.

use jam_listener::error::Failure;
use jam_listener::print::playing::name;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::playing::Sound;
use jam_proto::wire::v1::SubmitReply;

use super::{Model, Page};
use crate::tui::action::View;
use crate::tui::fetches::Fetched;
use crate::tui::jobs::{Ended, Purpose};
use crate::tui::messages::Tone;

impl Model {
    /// Takes the outcome of the edit that was sent. Success needs no toast, because the edit's
    /// event gives one.
    pub fn settle(&mut self, outcome: Result<SubmitReply, Failure>) {
        let failure = match outcome {
            Ok(reply) => return self.edits.done(&reply),
            Err(failure) => failure,
        };
        let failure = match failure.code() {
            ErrorCode::NoHistory if self.order.shown().is_some() => {
                Failure::refused(ErrorCode::NoHistory, "there is no earlier song")
            }
            _ => failure,
        };

        let command = self.edits.failed();
        let description = command.map(|command| self.describe(&command)).unwrap_or_default();
        // An unknown entry means that somebody else was quicker with this one song. Any other
        // failure would also hit the edits that wait.
        let dropped = match failure.code() {
            ErrorCode::EntryUnknown => 0,
            _ => self.edits.give_up(),
        };
        self.waiting_keys.clear();
        self.changes.undo.clear();
        self.show_failure(&description, dropped, &failure);
    }

    /// `dropped` is the number of edits that waited behind the one that failed.
    pub(super) fn show_failure(&mut self, description: &str, dropped: usize, failure: &Failure) {
        let rest = match dropped {
            0 => String::new(),
            _ => format!(" ({} after it not sent)", text::count(dropped, "edit")),
        };

        let message = match tone_of(failure) {
            Tone::Unknown => {
                format!(
                    "{description} has no known outcome{rest}; if it is applied, the screen will show it"
                )
            }
            _ => format!("{description} was refused{rest}: {failure}"),
        };
        self.show_toast(tone_of(failure), message);
    }

    /// Describes what an edit does, such as `removing Slow Tide`.
    pub fn describe(&self, command: &Command) -> String {
        let song = |id| {
            let sound = self.snapshot.room.as_ref().map(|room| Sound::with_id(room, id));
            sound.as_ref().and_then(name).unwrap_or_else(|| "a song".to_owned())
        };

        match *command {
            Command::Enqueue { .. } => "adding a song".to_owned(),
            Command::Remove { entry } => format!("removing {}", song(entry)),
            Command::Move { entry, .. } => format!("moving {}", song(entry)),
            Command::Skip { entry } => format!("skipping {}", song(entry)),
            Command::Jump { entry } => format!("switching to {}", song(entry)),
            Command::Seek { position, .. } => format!("moving to {}", text::clock(position)),
            Command::Play { .. } => "starting the music".to_owned(),
            Command::Pause { .. } => "pausing".to_owned(),
            Command::Back { .. } => "going back".to_owned(),
            Command::Vote { .. } => "voting".to_owned(),
            Command::Shuffle { .. } => "shuffling".to_owned(),
            _ => "changing the room".to_owned(),
        }
    }

    /// Shows a command's output: one line as a toast, and more on a page.
    pub fn end_job(&mut self, ended: Ended) {
        let Ended { purpose, mut lines, is_partly_unchanged, result } = ended;
        self.last_edit.jobs = self.last_edit.jobs.saturating_sub(1);

        if self.library.is_editing {
            self.library.is_editing = false;
            // An undo would also reverse the parts that the edit found already done.
            if is_partly_unchanged && !self.library.undo.is_empty() {
                self.last_edit.obstacle =
                    Some("it was that way before, at least in part".to_owned());
            }
            self.library.outdate();
            if result.is_err() {
                self.library.undo.clear();
            }
        }

        match (result, purpose) {
            (Ok(()), Purpose::Invite) => self.open(Page::Invite(lines.join("\n"))),
            (Ok(()), Purpose::Edit) => {}
            (Ok(()), Purpose::Other) if lines.len() > 1 => self.open(Page::Text(lines)),
            (Ok(()), Purpose::Other) => {
                if let Some(line) = lines.first() {
                    self.show_toast(Tone::Done, line);
                }
            }
            (Err(failure), _) if lines.is_empty() => {
                self.show_toast(tone_of(&failure), failure.to_string())
            }
            (Err(failure), _) => {
                lines.push(failure.to_string());
                self.open(Page::Text(lines));
            }
        }
    }

    /// Stores the result of a background fetch. When a library page arrives, it performs the
    /// actions that were typed ahead.
    pub fn handle_fetched(&mut self, fetched: Fetched) {
        match fetched {
            Fetched::Details(details) => self.details = Some(details),
            Fetched::Lyrics(track, lyrics) => self.lyrics.fill(track, lyrics),
            Fetched::Songs(items) => self.library.songs.fill(items),
            Fetched::Folder(folder, Ok(items)) => self.library.enter(folder, items),
            Fetched::Folder(folder, Err(error)) => {
                self.show_toast(Tone::Refused, format!("can't read {}: {error}", folder.display()));
            }

            // The user has moved on, or the list has changed, since this page was requested.
            Fetched::Page(request, _) if self.library.wanted().as_ref() != Some(&request) => {}
            Fetched::Page(request, Ok(listing)) => {
                self.library.take_page(request.offset, Some(listing));
                let typed = std::mem::take(&mut self.typed_ahead);
                if self.view == View::Library && !self.library.shows_files {
                    for action in typed {
                        self.act(action);
                    }
                }
            }
            Fetched::Page(request, Err(why)) => {
                self.library.take_page(request.offset, None);
                self.typed_ahead.clear();
                self.show_toast(Tone::Refused, format!("can't read the library: {why}"));
            }

            Fetched::PlaylistNames(names) => self.library.playlist_names = names,
            Fetched::Changed => self.library.outdate(),
            Fetched::Nodes(nodes) => self.health.nodes = nodes,
        }
    }
}

fn tone_of(failure: &Failure) -> Tone {
    match failure {
        Failure::Unknown { .. } | Failure::Forgotten { .. } => Tone::Unknown,
        _ => Tone::Refused,
    }
}
