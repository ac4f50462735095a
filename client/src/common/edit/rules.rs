//! Edits of a room's rules: votes, notes, settings, members, and its end.

use std::collections::BTreeSet;

use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, RoomCode, check_user_name};
use jam_proto::room::Action;
use jam_proto::rules::{Access, MemberChange, Role, Setting};
use jam_proto::wire::v1::SubmitReply;
use serde_json::Value;

use super::current::live_named;
use super::{Edit, Editor, edit_json, nothing_current, song_of};
use crate::commands::schedules;
use crate::common::prompt::confirm;
use crate::common::view::View;
use crate::error::Failure;
use crate::print::text;
use crate::surroundings::is_stdin_terminal;

/// Fewer characters of an id could be somebody's name.
const ID_CHARS_MIN: usize = 8;

/// A change of a member that is still to be shown.
pub(crate) struct MemberChanged {
    pub room: RoomCode,
    pub reply: SubmitReply,
    pub json: Value,
    pub done: String,
}

impl Editor<'_> {
    /// `jam vote`; `entry`: only if this one is current.
    pub(crate) async fn vote(&mut self, entry: Option<EntryId>) -> Result<(), Failure> {
        let vote = |view: &View| {
            if let Some(live) = live_named(view, entry) {
                let done = format!("voted to skip {}", text::clean(&live.name));
                return Edit::new(Command::Vote { entry: live.stream, present: 0 }, done);
            }
            let entry = entry
                .or_else(|| Some(view.current().entry?.id))
                .ok_or_else(|| nothing_current(view, "vote on"))?;
            let song = song_of(entry, view.room.entry(entry));
            Edit::new(Command::Vote { entry, present: 0 }, format!("voted to skip {song}"))
        };
        let (settled, mut done) = self.settle(&format!("vote {entry:?}"), "voted", vote).await?;
        // The vote counts, whether or not the tally can be read.
        if let Ok(view) = View::of(&mut self.target).await
            && view.room.revision().0 == settled.reply.revision
        {
            let song = view.room.at(view.settled()).entry.map(|entry| entry.id);
            let current = view.room.current_live().map(|live| live.stream).or(song);
            let votes = current.map(|id| view.room.votes(id));
            let is_skipped = view.room.last_action().is_some_and(|last| {
                last.what == Action::Skipped && last.at.0 == settled.reply.effective_at
            });
            done += &match votes.filter(|votes| !votes.voters.is_empty()) {
                Some(votes) => format!(": {}", text::tally(votes.voters.len(), votes.needed)),
                None if is_skipped => "; skipped by vote".to_owned(),
                None => "; the song is no longer playing".to_owned(),
            };
        }
        self.show(&settled, done);
        Ok(())
    }

    /// `jam note`
    pub(crate) async fn note(&mut self, entry: EntryId, text: &str) -> Result<(), Failure> {
        let note = |view: &View| {
            let done = text::noted(&song_of(entry, view.room.entry(entry)), text);
            Edit::new(Command::Note { entry, text: text.to_owned() }, done)
        };
        self.edit(&format!("note {entry} {text}"), "wrote the note", note).await
    }

    /// `jam room SETTING VALUE`
    pub(crate) async fn configure(&mut self, setting: Setting) -> Result<(), Failure> {
        let done = text::configured(setting);
        self.edit(&done, &done, |_| Edit::new(Command::Configure(setting), &done)).await
    }

    /// `jam role`, `kick`, `ban` and `unban`
    pub(crate) async fn change_member(
        &mut self,
        word: &str,
        change: MemberChange,
    ) -> Result<MemberChanged, Failure> {
        check_user_name(word)?;
        let edit = |view: &View| {
            let person = find_person(view, word)?;
            let mut done = text::member_changed(&person, change);
            if change == MemberChange::Kick && view.room.settings().access != Access::Private {
                done += "; anyone with the code may come back, unless you `jam ban` them";
            }
            Edit::new(Command::Member { person, change }, done)
        };
        let intent = text::member_changed(&word.into(), change);
        let warning = match change {
            MemberChange::Role(Role::Owner) => {
                schedules::handover_warning(self.options, &self.target).await
            }
            _ => None,
        };
        let (settled, done) = self.settle(&intent, &intent, edit).await?;
        warning.iter().for_each(|warning| self.output.warn(warning));
        let json = edit_json(&self.target.room, &settled);
        Ok(MemberChanged { room: settled.room, reply: settled.reply, json, done })
    }

    /// `jam close`
    pub(crate) async fn close(&mut self) -> Result<(), Failure> {
        // An operator may close a room without being allowed to look at it.
        let schedule = schedules::at_stake(self.options, &self.target).await;
        let asks = schedule.has_times && !self.output.is_json() && is_stdin_terminal();
        if asks {
            let lines = schedule.lines.join("\n");
            confirm(
                &format!("This room has a schedule:\n{lines}\nDelete it with the room?"),
                false,
            )?;
            self.target.cluster.extend(self.options.deadline);
        }

        let settled = self.send("close", &Command::Close).await?;
        self.target.closed();
        self.show(&settled, format!("closed the room {}", self.target.room));
        if schedule.has_alarms {
            self.output.remark("your alarms stay; `jam schedule --room 'My music'` shows them");
        }
        if !asks && !schedule.lines.is_empty() {
            self.output.warn("its schedule was deleted too; set again what you still need:");
            schedule.lines.iter().for_each(|line| self.output.warn(line));
        }
        Ok(())
    }
}

/// Whom a word means. The node looks up a name that the room does not list.
fn find_person(view: &View, word: &str) -> Result<Author, Failure> {
    let listed =
        view.room.members().into_iter().map(|(person, _)| person).chain(view.room.banned());
    let has_id = |person| {
        word.len() >= ID_CHARS_MIN && text::id(person).is_some_and(|id| id.starts_with(word))
    };
    let (by_id, others): (BTreeSet<&Author>, _) = listed.partition(|person| has_id(*person));
    let by_name = others.into_iter().filter(|person| person.to_lowercase() == word.to_lowercase());
    // Nobody hides behind a name that is another person's id.
    let found: Vec<&Author> =
        if by_id.is_empty() { by_name.collect() } else { by_id.into_iter().collect() };
    match found[..] {
        [] => Ok(word.into()),
        [person] => Ok(person.clone()),
        _ => Err(Failure::Usage(format!(
            "{} people here are called {word}; give the id that `jam room` shows",
            found.len()
        ))),
    }
}

/// Adds to the refusal of a command who could send it.
pub(super) fn with_advice(failure: Failure, view: &View, command: &Command) -> Failure {
    if failure.code() != ErrorCode::NotAllowed {
        return failure;
    }
    let ask = text::whom_to_ask(&view.room, command, view.settled());
    let vote =
        if matches!(command, Command::Skip { .. }) { "; `jam vote` votes to skip" } else { "" };
    Failure::refused(failure.code(), format!("{failure}{ask}{vote}"))
}
