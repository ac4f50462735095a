//! Authorization of room commands. `docs/reference/rules.md` has the same rules as a table, and a
//! test keeps the two in sync.

use super::Room;
use crate::author::Author;
use crate::command::Command;
use crate::denial::Denial;
use crate::rules::{Access, MemberChange, Role, Settings, Switch};
use crate::time::SharedTime;

/// Checks whether a person with this role may send a command that would take effect in the room at
/// `at`.
///
/// `apply` calls this for every command. A node also calls it before it proposes a command, so that
/// most refusals cost no log entry.
pub fn may(
    person: &Author,
    role: Role,
    settings: &Settings,
    command: &Command,
    room: &Room,
    at: SharedTime,
) -> Result<(), Denial> {
    let needed = needed_role(person, settings, command, room, at)?;
    if role < needed {
        return Err(Denial::NeedsRole(needed));
    }

    if let Command::Enqueue { .. } = command {
        settings.may_add(role, || room.view(at).waiting_of(person))?;
    }
    Ok(())
}

/// Returns the lowest role with which `person` may send a command, or an error if no role is
/// enough.
fn needed_role(
    person: &Author,
    settings: &Settings,
    command: &Command,
    room: &Room,
    at: SharedTime,
) -> Result<Role, Denial> {
    let is_own = |entry| room.entry(entry).is_some_and(|entry| entry.added_by == *person);
    let guests_if = |switch| if settings.is_on(switch) { Role::Guest } else { Role::Dj };

    let needed = match *command {
        // The room already exists, so this changes nothing.
        Command::Create { .. } => Role::Listener,
        Command::Enqueue { next: false, .. } => guests_if(Switch::GuestsAdd),
        Command::Enqueue { next: true, .. } => {
            guests_if(Switch::GuestsAdd).max(guests_if(Switch::GuestsAddNext))
        }

        Command::Remove { entry }
        | Command::Skip { entry }
        | Command::Vote { entry, .. }
        | Command::Seek { entry, .. }
        | Command::Move { entry, .. }
            if room.entry(entry).is_some_and(|entry| entry.added_by.is_announcement()) =>
        {
            Role::FOR_ANNOUNCEMENTS
        }
        Command::Remove { entry } | Command::Skip { entry } | Command::Note { entry, .. }
            if is_own(entry) =>
        {
            Role::FOR_OWN_SONGS
        }

        // Removing the current song also skips it.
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

        Command::Member { person: ref target, change: MemberChange::Kick } => {
            needed_to_kick(person, target, settings, room)
        }
        // Without logins, anybody could use the owner's name anyway.
        Command::Rename { .. } if person.id().is_none() && !room.has_verified_owner() => Role::Dj,
        Command::Rename { .. }
        | Command::Configure(_)
        | Command::Member { .. }
        | Command::Close => Role::Owner,
    };
    Ok(needed)
}

impl Role {
    /// The lowest role that may remove, skip and annotate its own songs.
    pub(crate) const FOR_OWN_SONGS: Self = Self::Guest;
    /// The lowest role that may remove, skip or seek in an announcement, whatever guests may do to
    /// songs.
    pub(crate) const FOR_ANNOUNCEMENTS: Self = Self::Dj;
}

impl Settings {
    /// Returns how many more songs a person may add, given how many of theirs are `waiting`. It
    /// returns an error instead of 0, and `usize::MAX` if no limit applies.
    pub(crate) fn may_add(
        &self,
        role: Role,
        waiting: impl FnOnce() -> usize,
    ) -> Result<usize, Denial> {
        let limit = match self.waiting {
            Some(limit) if role == Role::Guest => limit,
            _ => return Ok(usize::MAX),
        };
        match usize::from(limit).saturating_sub(waiting()) {
            0 => Err(Denial::TooManyWaiting(limit)),
            left => Ok(left),
        }
    }
}

/// Returns the role that `person` needs to kick `target`. A DJ may kick lower roles, and people may
/// normally remove themselves.
fn needed_to_kick(person: &Author, target: &Author, settings: &Settings, room: &Room) -> Role {
    // Somebody who may not enter counts as the lowest role.
    let role = room.role_of(target).unwrap_or(Role::Listener);
    // After leaving, they could rejoin with the room code and get a higher role than they were
    // given.
    let would_rise = settings.access != Access::Private && role < settings.visitors;

    if target == person && !would_rise {
        Role::Listener
    } else if role < Role::Dj {
        Role::Dj
    } else {
        Role::Owner
    }
}
