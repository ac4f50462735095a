//! The types of a room's rules: roles, settings, and how many votes skip a song.
//! [`crate::room::may`] enforces the rules.

mod settings;

pub use settings::{Access, InvalidSetting, Setting, Settings, Switch};

/// A person's role in a room. Each role may do all that the lower ones may.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// May listen and look.
    Listener,
    /// Removes and skips their own songs, and does what the settings allow.
    Guest,
    /// Does everything to the music and the queue.
    Dj,
    /// Sets the rules, gives roles, and closes the room. A room has one.
    Owner,
}

impl Role {
    /// All roles, from the lowest to the highest.
    pub const ALL: [Self; 4] = [Self::Listener, Self::Guest, Self::Dj, Self::Owner];
    /// The roles that an invite can give.
    pub const INVITED: [Self; 3] = [Self::Listener, Self::Guest, Self::Dj];

    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Listener => "listener",
            Self::Guest => "guest",
            Self::Dj => "dj",
            Self::Owner => "owner",
        }
    }

    /// Parses the stable name.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|role| role.as_str() == name)
    }

    /// Everybody with at least this role, in words.
    pub(crate) fn and_above(self) -> &'static str {
        match self {
            Self::Listener => "a member",
            Self::Guest => "a guest, a DJ or the owner",
            Self::Dj => "a DJ or the owner",
            Self::Owner => "the owner",
        }
    }
}

/// A change to a person's membership in a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// The person has this role from now on. If there is a new owner, the previous one becomes a
    /// DJ.
    Role(Role),
    /// The person is no longer a member, but may come back by an invite.
    Kick,
    /// The person is no longer a member, and may not come back.
    Ban,
    /// The person may come back.
    Unban,
}

impl MemberChange {
    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Role(role) => role.as_str(),
            Self::Kick => "kick",
            Self::Ban => "ban",
            Self::Unban => "unban",
        }
    }

    /// Parses the stable name.
    pub fn parse(name: &str) -> Option<Self> {
        if let Some(role) = Role::parse(name) {
            return Some(Self::Role(role));
        }
        [Self::Kick, Self::Ban, Self::Unban].into_iter().find(|change| change.as_str() == name)
    }
}

/// The number of votes that skip a song while `present` people listen. It is half of the listeners
/// up to ten, and two more each time that their number doubles, because most people in a large room
/// never vote.
///
/// ```
/// let needed = [1, 2, 3, 10, 11, 20, 40, 160, 1000].map(jam_proto::rules::votes_needed);
/// assert_eq!(needed, [1, 1, 2, 5, 6, 7, 9, 13, 19]);
/// ```
pub fn votes_needed(present: u32) -> u32 {
    if present <= 10 {
        return present.div_ceil(2).max(1);
    }

    // 5 + ⌈2 · log2(present / 10)⌉ in integer arithmetic, which is the same on every machine.
    5 + u64::from(present).pow(2).div_ceil(100).next_power_of_two().ilog2()
}
