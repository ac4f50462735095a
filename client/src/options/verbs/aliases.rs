//! `list` and `remove`, for the commands that have other words for them.

use clap::{ArgMatches, Command};

use super::Verb;
use super::any::AnyVerb;
use super::downloads::OfflineVerb;
use super::listening::ListeningVerb;
use super::people::PersonVerb;
use super::playlists::{CollectionVerb, Page, PlaylistVerb};

/// The command, one below it, and the alias of that one.
const ALIASES: [(&str, &str, &str); 5] = [
    ("app-password", "revoke", "remove"),
    ("cluster", "members", "list"),
    ("devices", "forget", "remove"),
    ("invites", "withdraw", "remove"),
    ("people", "forget", "remove"),
];

pub(super) fn extend(mut command: Command) -> Command {
    let name = command.get_name().to_owned();
    if let Some(&(_, below, alias)) = ALIASES.iter().find(|it| it.0 == name) {
        command = command.mut_subcommand(below, |it| it.visible_alias(alias));
    }
    if name == "playlist" {
        command.subcommand_required(false).arg_required_else_help(false)
    } else if listing(&name).is_some() {
        let list = Command::new("list").about(format!("List them, as `jam {name}` does"));
        command.subcommand(list.after_help(format!("Example:\n  jam {name} list")))
    } else {
        command
    }
}

pub(super) fn read(name: &str, args: &ArgMatches) -> Option<AnyVerb> {
    match (name, args.subcommand_name()) {
        ("playlist", None) => {
            let list = PlaylistVerb::List { public: false, of: None, page: Page::default() };
            Some(AnyVerb::Collection(CollectionVerb::Playlist(list)))
        }
        (_, Some("list")) => listing(name),
        _ => None,
    }
}

/// The commands that list when no word follows them.
fn listing(name: &str) -> Option<AnyVerb> {
    Some(match name {
        "devices" => AnyVerb::Core(Verb::Person(PersonVerb::Devices { verb: None })),
        "invites" => AnyVerb::Core(Verb::Person(PersonVerb::Invites { verb: None })),
        "people" => AnyVerb::Core(Verb::Person(PersonVerb::People { verb: None })),
        "downloads" => AnyVerb::Offline(OfflineVerb::Downloads { verb: None }),
        "speakers" => AnyVerb::Listening(ListeningVerb::Speakers { verb: None }),
        _ => return None,
    })
}
