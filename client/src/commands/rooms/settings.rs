//! The commands about the rules of a room, and how `jam room` shows these.

mod library;
mod open_sources;

use jam_proto::author::Author;
use jam_proto::ids::EntryId;
use jam_proto::rules::{MemberChange, Role, Setting, Switch};
use serde_json::{Map, Value, json};

use crate::commands::View;
use crate::commands::people::ban;
use crate::common::edit::Editor;
use crate::common::room_library;
use crate::error::Failure;
use crate::options::target::Target;
use crate::options::{Options, RuleVerb};
use crate::print::output::Output;
use crate::print::{colour, text};

pub(crate) async fn run(options: &Options, verb: RuleVerb, output: Output) -> Result<(), Failure> {
    let editor = async |room: Option<&str>| Editor::open(options, room, output).await;
    let (args, change) = match verb {
        RuleVerb::Kick(args) => (args, MemberChange::Kick),
        RuleVerb::Ban(args) => (args, MemberChange::Ban),
        RuleVerb::Unban(args) => (args, MemberChange::Unban),
        RuleVerb::Vote { room, entry } => {
            return editor(room.word()).await?.vote(entry.map(EntryId)).await;
        }
        RuleVerb::Close { room } => {
            return Editor::of(options, Target::find_exactly(options, &room).await?, output)
                .close()
                .await;
        }
        RuleVerb::Room { words } if words.len() < 2 => {
            return show(options, words.first(), output).await;
        }
        RuleVerb::Room { words } => {
            let (room, name, value) = room_and_two(&words);
            if name == open_sources::NAME {
                return open_sources::set(options, room, value, output).await;
            }
            if library::NAMES.contains(&name) {
                return library::set(options, room, name, value, output).await;
            }
            let setting =
                Setting::parse(name, value).map_err(|error| Failure::Usage(error.to_string()))?;
            return editor(room).await?.configure(setting).await;
        }
        RuleVerb::Role { words } => {
            let (room, person, role) = room_and_two(&words);
            let wrong = || {
                Failure::Usage(format!("'{role}' is not a role; use listener, guest, dj or owner"))
            };
            let role = Role::parse(role).ok_or_else(wrong)?;
            return change_member(options, room, person, MemberChange::Role(role), output).await;
        }
        RuleVerb::Note { words } => {
            let (room, entry, text) = room_and_two(&words);
            let wrong = |_| {
                Failure::Usage(format!(
                    "'{entry}' is not an entry; give its number, and the note in quotes"
                ))
            };
            let entry = EntryId(entry.parse().map_err(wrong)?);
            return editor(room).await?.note(entry, text.trim()).await;
        }
    };
    change_member(options, args.room.word(), &args.person, change, output).await
}

async fn change_member(
    options: &Options,
    room: Option<&str>,
    person: &str,
    change: MemberChange,
    output: Output,
) -> Result<(), Failure> {
    let changed = Editor::open(options, room, output).await?.change_member(person, change).await?;
    if change == MemberChange::Ban {
        Box::pin(ban::report(options, &changed.room, &changed.reply, changed.json, &changed.done))
            .await;
    } else {
        output.show(|| changed.json, || changed.done);
    }
    Ok(())
}

fn room_and_two(words: &[String]) -> (Option<&str>, &str, &str) {
    let (room, [one, other]) = words.split_last_chunk().expect("the command line has two words");
    (room.first().map(String::as_str), one, other)
}

/// `jam room`
async fn show(options: &Options, room: Option<&String>, output: Output) -> Result<(), Failure> {
    let mut target = Target::find(options, room.map(String::as_str)).await?;
    let view = View::of(&mut target).await?;
    let library = room_library::read(&mut target).await.ok();
    let sources = library.as_ref().and_then(open_sources::row);
    let mut more = library.as_ref().map(library::list).unwrap_or_default();
    more.extend(sources.as_ref().map(|row| row.each_ref().map(String::as_str)));
    output.show(|| rules_json(&view, &more), || colour::lines(&rules_text(&view, &more), true));
    Ok(())
}

fn rules_json(View { room, reply }: &View, more: &[[&str; 3]]) -> Value {
    let settings = room.settings().each().map(|it| (it.name().to_owned(), json!(it.value())));
    let settings =
        settings.chain(more.iter().map(|&[name, value, _]| (name.to_owned(), json!(value))));
    let member = |(person, role): (&Author, Role)| json!({"name": person.name(), "id": text::id(person), "role": role.as_str()});
    let banned = |person: &Author| json!({"name": person.name(), "id": text::id(person)});
    json!({
        "room": room.code().as_str(),
        "name": room.name(),
        "revision": room.revision().0,
        "settings": settings.collect::<Map<_, _>>(),
        "members": room.members().into_iter().map(member).collect::<Value>(),
        "banned": room.banned().map(banned).collect::<Value>(),
        "expires_in_secs": reply.expires_in_secs,
    })
}

fn rules_text(View { room, reply }: &View, more: &[[&str; 3]]) -> String {
    let setting =
        |it: Setting| vec![format!("  {}", it.name()), it.value(), meaning(it).to_owned()];
    let more = more.iter().map(|&[name, value, meaning]| {
        vec![format!("  {name}"), text::clean(value), meaning.to_owned()]
    });
    let members = room.members().into_iter().map(|(person, role)| (person, role.as_str()));
    let people = members.chain(room.banned().map(|person| (person, "banned")));
    let person = |(person, role): (&Author, &str)| {
        let id = text::id(person).map_or("no login".to_owned(), |id| format!("{id:.8}"));
        vec![format!("  {}", text::clean(person)), role.to_owned(), id]
    };
    format!(
        "{}  {}\n{}\nSettings:\n{}\n\nPeople:\n{}",
        text::clean(room.name()),
        room.code(),
        text::expiry_line(reply.expires_in_secs),
        text::table(&room.settings().each().map(setting).chain(more).collect::<Vec<_>>()),
        text::table(&people.map(person).collect::<Vec<_>>()),
    )
}

fn meaning(setting: Setting) -> &'static str {
    match setting {
        Setting::Access(_) => "private, open to anyone with the code, or listed",
        Setting::Visitors(_) => "the role of people who join with only the code",
        Setting::Invite(_) => "the lowest role that may invite",
        Setting::Waiting(_) => "how many songs a guest may have waiting",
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
