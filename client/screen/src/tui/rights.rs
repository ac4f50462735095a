//! What the user may do in the room, by the function that the nodes judge with.

use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::denial::Denial;
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::room::{Room, may};
use jam_proto::rules::Role;
use jam_proto::time::{Flicks, SharedTime};

/// No entry has this id, so a command with it is judged as one about another person's song.
pub(super) const ANOTHERS: EntryId = EntryId(0);

/// Why the user may not send a command, if so.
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

/// Such as `as a guest you may add, vote, and remove or skip your own songs`.
pub(super) fn in_words(user: &Author, room: &Room, at: SharedTime) -> String {
    let role = match room.role_of(user) {
        Ok(role) => role,
        Err(denial) => return denial.to_string(),
    };
    let add = |next| Command::Enqueue { track: TrackId([0; 32]), next, title: String::new() };
    let all = [
        ("add", add(false)),
        ("add next", add(true)),
        ("vote", Command::Vote { entry: ANOTHERS, present: 0 }),
        ("skip", Command::Skip { entry: ANOTHERS }),
        ("pause", Command::Pause { entry: None }),
        ("seek", Command::Seek { entry: ANOTHERS, position: Flicks::ZERO }),
        ("move", Command::Move { entry: ANOTHERS, before: None }),
        ("remove", Command::Remove { entry: ANOTHERS }),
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
