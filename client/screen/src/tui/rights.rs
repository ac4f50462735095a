//! Checks the user's permissions in the room, with the same function that the nodes use.

use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::denial::Denial;
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::room::{Room, may};
use jam_proto::rules::Role;
use jam_proto::time::{Flicks, SharedTime};

/// No entry has this id, so a command with it is checked as if it concerned another person's song.
pub(super) const OTHER_USERS_ENTRY: EntryId = EntryId(0);

/// Fails with the reason if the user may not send the command.
pub(super) fn check(
    user: &Author,
    room: &Room,
    command: &Command,
    at: SharedTime,
) -> Result<(), Denial> {
    // An operator acts as the owner of such a room, and only the nodes know who is one.
    if user.id().is_some() && !room.has_verified_owner() {
        return Ok(());
    }
    may(user, room.role_of(user)?, room.settings(), command, room, at)
}

/// Describes the user's permissions, such as `as a guest you may add, vote, and remove or skip your
/// own songs`.
pub(super) fn in_words(user: &Author, room: &Room, at: SharedTime) -> String {
    let role = match room.role_of(user) {
        Ok(role) => role,
        Err(denial) => return denial.to_string(),
    };

    let add = |next| Command::Enqueue { track: TrackId([0; 32]), next, title: String::new() };
    let all = [
        ("add", add(false)),
        ("add next", add(true)),
        ("vote", Command::Vote { entry: OTHER_USERS_ENTRY, present: 0 }),
        ("skip", Command::Skip { entry: OTHER_USERS_ENTRY }),
        ("pause", Command::Pause { entry: None }),
        ("seek", Command::Seek { entry: OTHER_USERS_ENTRY, position: Flicks::ZERO }),
        ("move", Command::Move { entry: OTHER_USERS_ENTRY, before: None }),
        ("remove", Command::Remove { entry: OTHER_USERS_ENTRY }),
    ];
    let allowed = all.iter().filter(|(_, command)| check(user, room, command, at).is_ok());
    let allowed = allowed.map(|(word, _)| format!("{word}, ")).collect::<String>();

    let what = match role {
        Role::Owner | Role::Dj => "edit the whole queue".to_owned(),
        Role::Guest => format!("{allowed}and remove or skip your own songs"),
        Role::Listener => format!("{}listen", allowed.replace(", ", " and ")),
    };
    format!("as {} you may {what}", text::role(role))
}
