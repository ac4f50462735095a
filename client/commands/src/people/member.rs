//! Changes a member of a room, for `jam role`, `kick`, `ban` and `unban`.

use std::cell::RefCell;
use std::collections::BTreeSet;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::{Options, RoomArg};
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::ids::{RoomCode, check_user_name};
use jam_proto::rules::{Access, MemberChange, Role};
use jam_proto::wire::v1::SubmitReply;
use serde_json::Value;

use crate::common::edit::{Edit, Editor, edit_json};
use crate::common::view::View;
use crate::schedules;

/// Fewer characters of an id could be somebody's name.
pub(super) const ID_CHARS_MIN: usize = 8;

/// Somebody in a room.
#[derive(Args, Debug, Clone)]
pub struct MemberArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// The person, by name or by the id that `jam room` shows
    #[arg(required = true)]
    pub person: String,
}

/// The result of changing a member, which the caller still has to show.
pub(super) struct MemberChanged {
    pub room: RoomCode,
    /// As the room listed them, or else by the typed word alone.
    pub person: Author,
    pub reply: SubmitReply,
    pub json: Value,
    pub done: String,
}

impl MemberChanged {
    pub fn show(self, output: Output) {
        output.show(|| self.json, || self.done);
    }
}

/// Applies a change to the person whom `word` names.
pub(super) async fn change(
    options: &Options,
    room: Option<&str>,
    word: &str,
    change: MemberChange,
) -> Result<MemberChanged, Failure> {
    let opened = Editor::open(options, room, options.output()).await;
    let mut editor = opened.map_err(|failure| suggest_quotes(failure, room, word))?;
    check_user_name(word)?;

    let found = RefCell::new(Author::from(word));
    let edit = |view: &View| {
        let person = find_person(view, word)?;
        found.replace(person.clone());
        let mut done = text::member_changed(&person, change);
        if change == MemberChange::Kick && view.room.settings().access != Access::Private {
            done += "; anyone with the code may come back, unless you `jam ban` them";
        }
        Edit::new(Command::Member { person, change }, done)
    };
    let intent = text::member_changed(&word.into(), change);

    // The former owner can't read the schedule afterwards, so the warning is prepared first.
    let warning = match change {
        MemberChange::Role(Role::Owner) => {
            schedules::handover_warning(editor.options, &editor.target).await
        }
        _ => None,
    };
    let (settled, done) = editor.settle(&intent, &intent, edit).await?;
    if let Some(warning) = &warning {
        editor.output.warn(warning);
    }

    let json = edit_json(&editor.target.room, &settled);
    Ok(MemberChanged { room: settled.room, person: found.take(), reply: settled.reply, json, done })
}

/// The first word of a name without quotes is taken for a room.
fn suggest_quotes(failure: Failure, room: Option<&str>, person: &str) -> Failure {
    match (failure, room) {
        (why @ Failure::UnresolvedRoom { .. }, Some(room)) => {
            let name = text::clean(&format!("{room} {person}"));
            Failure::Usage(format!("{why}; if the person is called \"{name}\", put that in quotes"))
        }
        (other, _) => other,
    }
}

/// Finds the person whom a word names. A name that the room does not list is passed on, and the
/// node looks it up.
fn find_person(view: &View, word: &str) -> Result<Author, Failure> {
    let listed =
        view.room.members().into_iter().map(|(person, _)| person).chain(view.room.banned());
    let has_id = |person| {
        word.len() >= ID_CHARS_MIN && text::id(person).is_some_and(|id| id.starts_with(word))
    };
    let (by_id, others): (BTreeSet<&Author>, _) = listed.partition(|person| has_id(*person));
    let by_name = others.into_iter().filter(|person| person.to_lowercase() == word.to_lowercase());

    // An id overrides a name, so that nobody can hide behind a name that is another person's id.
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
