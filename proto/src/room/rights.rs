//! Who may send which command. `docs/reference/rules.md` has this as a table, and a test keeps the two the same.

use super::Room;
use crate::author::Author;
use crate::command::Command;
use crate::denial::Denial;
use crate::rules::{Access, MemberChange, Role, Settings, Switch};
use crate::time::SharedTime;

/// Whether a person with a role may send a command to a room, where it would take effect at `at`.
///
/// `apply` asks this for each command. A node asks it before it proposes one, so that most refusals cost no log entry.
pub fn may(
    person: &Author,
    role: Role,
    settings: &Settings,
    command: &Command,
    room: &Room,
    at: SharedTime,
) -> Result<(), Denial> {
    let is_own = |entry| room.entry(entry).is_some_and(|entry| entry.added_by == *person);
    let guests_if = |switch| if settings.is_on(switch) { Role::Guest } else { Role::Dj };
    let needed = match *command {
        // The room is there, so this changes nothing.
        Command::Create { .. } => Role::Listener,
        Command::Enqueue { next: false, .. } => guests_if(Switch::GuestsAdd),
        Command::Enqueue { next: true, .. } => {
            guests_if(Switch::GuestsAdd).max(guests_if(Switch::GuestsAddNext))
        }
        Command::Remove { entry } | Command::Skip { entry } | Command::Note { entry, .. }
            if is_own(entry) =>
        {
            Role::FOR_OWN_SONGS
        }
        // To remove the current song is to skip it.
        Command::Remove { entry } if room.view(at).current_id() == Some(entry) => {
            guests_if(Switch::GuestsRemove).max(guests_if(Switch::GuestsSkip))
        }
        Command::Remove { .. } => guests_if(Switch::GuestsRemove),
        Command::Skip { .. } => guests_if(Switch::GuestsSkip),
        Command::Move { .. } | Command::Shuffle { .. } => guests_if(Switch::GuestsMove),
        Command::Play { .. } | Command::Pause { .. } => guests_if(Switch::GuestsPause),
        Command::Seek { .. } => guests_if(Switch::GuestsSeek),
        Command::Back { .. } | Command::Jump { .. } | Command::Clear | Command::Repeat { .. } => {
            Role::Dj
        }
        Command::Vote { .. } if settings.is_on(Switch::ListenersVote) => Role::Listener,
        Command::Vote { .. } => Role::Guest,
        Command::Note { ref text, .. } if text.is_empty() => Role::Dj,
        Command::Note { .. } => return Err(Denial::NotOwnSong),
        Command::Member { person: ref whom, change: MemberChange::Kick } => {
            needed_to_kick(person, whom, settings, room)
        }
        // Among people without logins, anybody could take the owner's name.
        Command::Rename { .. } if person.id().is_none() && !room.has_verified_owner() => Role::Dj,
        Command::Rename { .. }
        | Command::Configure(_)
        | Command::Member { .. }
        | Command::Close => Role::Owner,
    };
    if role < needed {
        return Err(Denial::NeedsRole(needed));
    }
    if let Command::Enqueue { .. } = command {
        settings.may_add(role, || room.view(at).waiting_of(person))?;
    }
    Ok(())
}

impl Role {
    /// The least that removes, skips and annotates its own songs.
    pub(crate) const FOR_OWN_SONGS: Self = Self::Guest;
}

impl Settings {
    /// How many more songs a person may add while so many of theirs are `waiting`; never 0.
    pub(crate) fn may_add(
        &self,
        role: Role,
        waiting: impl FnOnce() -> usize,
    ) -> Result<usize, Denial> {
        let Some(limit) = self.waiting.filter(|_| role == Role::Guest) else {
            return Ok(usize::MAX);
        };
        match usize::from(limit).saturating_sub(waiting()) {
            0 => Err(Denial::TooManyWaiting(limit)),
            left => Ok(left),
        }
    }
}

/// A DJ kicks those below, and everybody may leave.
fn needed_to_kick(person: &Author, whom: &Author, settings: &Settings, room: &Room) -> Role {
    let role = room.role_of(whom).unwrap_or(Role::Listener);
    // They could come back by the code, with more rights than they were given.
    let would_rise = settings.access != Access::Private && role < settings.visitors;
    match whom == person {
        true if !would_rise => Role::Listener,
        _ if role < Role::Dj => Role::Dj,
        _ => Role::Owner,
    }
}
