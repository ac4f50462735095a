//! `jam room`: shows a room's settings and members, and changes a setting.

mod library;
mod open_sources;

use std::collections::BTreeSet;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::target::Target;
use jam_listener::options::{Options, complete};
use jam_listener::print::output::Output;
use jam_listener::print::{colour, text};
use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::crossfade::must_upgrade;
use jam_proto::rules::{Role, Setting, Switch};
use jam_proto::wire::v1::{Listener, StatusReply};
use jam_screen::commands::JobKind;
use serde_json::{Map, Value, json};

use crate::common::edit::{Edit, Editor};
use crate::common::optional::or_warn;
use crate::common::room_library;
use crate::common::run::{Context, Run};
use crate::common::values::room_and_two;
use crate::common::view::View;

/// A setting that belongs to the room's use of the library, and is therefore not a [`Setting`].
struct LibrarySetting {
    name: &'static str,
    value: String,
    meaning: &'static str,
}

/// Show a room's settings and members, or change a setting
#[derive(Args, Debug)]
#[command(
    override_usage = "jam room [OPTIONS] [ROOM] [SETTING VALUE]",
    after_help = "Examples:\n  jam room\n  jam room fair-turns on\n  jam room crossfade 4                  seconds, or off\n  jam room waiting 3\n  jam room admit off                    no link lets anybody else in\n  jam room explicit off\n  jam room open-sources Vinyl,Tapes     or none\n  jam room \"Friday night\" access listed"
)]
pub struct RoomSettingsArgs {
    /// A setting and its new value. A room may come before them
    #[arg(value_name = "WORD", num_args = 0..=3, add = complete::rooms())]
    pub words: Vec<String>,
}

impl Run for RoomSettingsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        if self.words.len() < 2 {
            return show(options, self.words.first(), output).await;
        }

        let (room, [name, value]) = room_and_two(&self.words);
        if name == open_sources::NAME {
            return open_sources::set(options, room, value, output).await;
        }
        if library::NAMES.contains(&name) {
            return library::set(options, room, name, value, output).await;
        }

        let setting =
            Setting::parse(name, value).map_err(|error| Failure::Usage(error.to_string()))?;
        let mut editor = Editor::open(options, room, output).await?;
        configure(&mut editor, setting).await?;

        if let Setting::Crossfade(Some(_)) = setting
            && let Some(view) =
                or_warn(View::of(&mut editor.target).await, "the room's listeners", output)
        {
            warn_of_old_players(&view, output);
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        self.words.len() > 1
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn configure(editor: &mut Editor<'_>, setting: Setting) -> Result<(), Failure> {
    let done = text::configured(setting);
    let edit = |_: &View| Edit::new(Command::Configure(setting), &done);
    editor.edit(&done, &done, edit).await
}

/// Prints the room's settings, members and bans.
async fn show(options: &Options, room: Option<&String>, output: Output) -> Result<(), Failure> {
    let mut target = Target::find(options, room.map(String::as_str)).await?;
    let view = View::of(&mut target).await?;

    let mut library_settings = Vec::new();
    let room = room_library::read(&mut target).await;
    if let Some(room) = or_warn(room, "the room's library settings", output) {
        library_settings.extend(library::list(&room));
        library_settings.extend(open_sources::setting(&room));
    }

    output.show(
        || room_json(&view, &library_settings),
        || colour::with_heading(&room_text(&view, &library_settings)),
    );
    warn_of_old_players(&view, output);
    Ok(())
}

/// Names the listeners who keep the room from fading.
fn warn_of_old_players(view: &View, output: Output) {
    if view.room.settings().crossfade().is_some()
        && let Some(warning) = upgrade_warning(&view.reply.listeners)
    {
        output.warn(&warning);
    }
}

fn upgrade_warning(listeners: &[Listener]) -> Option<String> {
    let old_players = listeners.iter().filter(|listener| must_upgrade(listener));
    let names: BTreeSet<String> = old_players.map(|listener| text::clean(&listener.user)).collect();
    if names.is_empty() {
        return None;
    }

    let names = Vec::from_iter(names).join(", ");
    Some(format!("songs do not fade until these listeners upgrade Jam or reload the page: {names}"))
}

fn room_json(View { room, reply }: &View, library_settings: &[LibrarySetting]) -> Value {
    let mut settings = Map::new();
    for setting in room.settings().each() {
        settings.insert(setting.name().to_owned(), json!(setting.value()));
    }
    for setting in library_settings {
        settings.insert(setting.name.to_owned(), json!(setting.value));
    }

    let members = room.members().into_iter().map(|(person, role)| member_json(person, role, reply));
    let banned = |person: &Author| json!({"name": person.name(), "id": text::id(person)});
    json!({
        "room": room.code().as_str(),
        "name": room.name(),
        "revision": room.revision().0,
        "settings": settings,
        "members": members.collect::<Value>(),
        "banned": room.banned().map(banned).collect::<Value>(),
        "expires_in_secs": reply.expires_in_secs,
    })
}

fn member_json(person: &Author, role: Role, status: &StatusReply) -> Value {
    json!({
        "name": person.name(),
        "id": text::id(person),
        "role": role.as_str(),
        "is_wall": is_wall(person, status),
    })
}

fn is_wall(member: &Author, status: &StatusReply) -> bool {
    member.id().is_some_and(|id| status.walls.contains(&id.to_wire()))
}

fn room_text(View { room, reply }: &View, library_settings: &[LibrarySetting]) -> String {
    let mut settings = Vec::new();
    for setting in room.settings().each() {
        settings.push(vec![
            format!("  {}", setting.name()),
            setting.value(),
            meaning(setting).to_owned(),
        ]);
    }
    for LibrarySetting { name, value, meaning } in library_settings {
        settings.push(vec![format!("  {name}"), text::clean(value), (*meaning).to_owned()]);
    }

    let mut people = Vec::new();
    let mut walls = Vec::new();
    for (person, role) in room.members() {
        let list = if is_wall(person, reply) { &mut walls } else { &mut people };
        list.push(person_cells(person, role.as_str()));
    }
    for person in room.banned() {
        people.push(person_cells(person, "banned"));
    }

    let mut shown = format!(
        "{}  {}\n{}\nSettings:\n{}\n\nPeople:\n{}",
        text::clean(room.name()),
        room.code(),
        text::expiry_line(reply.expires_in_secs),
        text::table(&settings),
        text::table(&people),
    );
    if !walls.is_empty() {
        shown += &format!("\n\nWalls:\n{}", text::table(&walls));
    }
    shown
}

fn person_cells(person: &Author, role: &str) -> Vec<String> {
    let id = text::id(person).map_or("no login".to_owned(), |id| format!("{id:.8}"));
    vec![format!("  {}", text::clean(person)), role.to_owned(), id]
}

fn meaning(setting: Setting) -> &'static str {
    match setting {
        Setting::Access(_) => "private, open to anyone with the code, or listed",
        Setting::Visitors(_) => "the role of people who join with only the code",
        Setting::Invite(_) => "the lowest role that may invite",
        Setting::Waiting(_) => "how many songs a guest may have waiting",
        Setting::Crossfade(_) => "for how many seconds songs fade into each other",
        Setting::Admit(_) => "links and invitations let new people in",
        Setting::GuestsUpload(_) => "guests add files of their own",
        Setting::Switch(Switch::GuestsAdd, _) => "guests add songs",
        Setting::Switch(Switch::GuestsAddNext, _) => "guests add songs right after the current one",
        Setting::Switch(Switch::GuestsSkip, _) => "guests skip the songs of others",
        Setting::Switch(Switch::GuestsPause, _) => "guests pause and play",
        Setting::Switch(Switch::GuestsSeek, _) => "guests move within the current song",
        Setting::Switch(Switch::GuestsMove, _) => "guests move and shuffle songs",
        Setting::Switch(Switch::GuestsRemove, _) => "guests remove the songs of others",
        Setting::Switch(Switch::ListenersVote, _) => "listeners vote to skip",
        Setting::Switch(Switch::FairTurns, _) => "people take turns in the queue",
        Setting::Switch(Switch::Personal, _) => "the room does not expire",
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::level::FeatureLevel;

    use super::*;

    fn listener(user: &str, level: FeatureLevel, state: &str) -> Listener {
        Listener { user: user.into(), level: level.0, state: state.into(), ..Listener::default() }
    }

    #[test]
    fn the_warning_tells_old_players_what_to_do() {
        let listeners = [
            listener("ann", FeatureLevel::CURRENT, "playing"),
            listener("bob", FeatureLevel::LIVE, "remote"),
            listener("cy", FeatureLevel::LIVE, "playing"),
        ];
        assert_eq!(upgrade_warning(&listeners[..2]), None);

        let warning = upgrade_warning(&listeners).expect("one player is old");
        assert!(warning.ends_with("upgrade Jam or reload the page: cy"), "{warning}");
    }
}
