//! Words for the rules of a room.

use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::room::{Room, Turn, may};
use jam_proto::rules::{MemberChange, Role, Setting};
use jam_proto::time::SharedTime;

use super::{clean, count};

/// The most members that a refusal suggests asking.
const NAMED_MAX: usize = 3;

/// The id of a person who has logged in, in hex.
pub fn id(person: &Author) -> Option<String> {
    person.id().map(|id| hex::encode(id.0))
}

/// `a DJ`
pub fn role(role: Role) -> &'static str {
    match role {
        Role::Listener => "a listener",
        Role::Guest => "a guest",
        Role::Dj => "a DJ",
        Role::Owner => "the owner",
    }
}

/// `; ask ann or bob`: the end of a refusal, with members who may send the command. Empty if none
/// may.
pub fn whom_to_ask(room: &Room, command: &Command, at: SharedTime) -> String {
    let could = room
        .members()
        .into_iter()
        // Everybody may leave, but nobody is to be asked to kick themselves.
        .filter(
            |(member, _)| !matches!(command, Command::Member { person, .. } if person == *member),
        )
        .filter(|(person, role)| may(person, *role, room.settings(), command, room, at).is_ok());
    let names: Vec<String> = could.take(NAMED_MAX).map(|(person, _)| clean(person)).collect();
    if names.is_empty() { String::new() } else { format!("; ask {}", names.join(" or ")) }
}

/// Describes the action of changing a member, such as `kicked ann`.
pub fn member_changed(person: &Author, change: MemberChange) -> String {
    let name = clean(person);
    match change {
        MemberChange::Role(given) => format!("made {name} {}", role(given)),
        MemberChange::Kick => format!("kicked {name}"),
        MemberChange::Ban => format!("banned {name}"),
        MemberChange::Unban => format!("lifted the ban of {name}"),
    }
}

/// Describes the action of changing a setting.
pub fn configured(setting: Setting) -> String {
    format!("set {} to {}", setting.name(), setting.value())
}

/// Describes the action of writing or removing a note.
pub fn noted(song: &str, note: &str) -> String {
    match note {
        "" => format!("removed the note from {song}"),
        _ => format!("noted on {song}: “{}”", clean(note)),
    }
}

/// `2 of 3 votes`
pub fn tally(votes: usize, needed: u32) -> String {
    format!("{votes} of {}", count(needed as usize, "vote"))
}

/// Why an entry has its position in the queue.
pub fn turn(turn: Turn) -> String {
    let lap = turn.lap().unwrap_or_default() + 1;
    match turn {
        Turn::Pinned => "placed by hand".to_owned(),
        Turn::InLap { had_turn: false, behind_own: 0 } => format!("round {lap}: no turn yet"),
        Turn::InLap { had_turn: true, behind_own: 0 } => format!("round {lap}: has had a turn"),
        Turn::InLap { behind_own, .. } => format!("round {lap}: after {behind_own} of their songs"),
    }
}

/// `expires in 12 days`
pub fn expiry(secs: u64) -> String {
    let units = [(24 * 3600, "day"), (3600, "hour"), (60, "minute")];
    match units.into_iter().find(|(unit, _)| secs >= *unit) {
        Some((unit, name)) => format!("expires in {}", count((secs / unit) as usize, name)),
        None => "expires soon".to_owned(),
    }
}

/// A whole line that warns of a room's expiry, or nothing.
pub fn expiry_line(secs: Option<u64>) -> String {
    secs.map_or_else(String::new, |secs| {
        format!("  {}, unless somebody listens or edits\n", expiry(secs))
    })
}
