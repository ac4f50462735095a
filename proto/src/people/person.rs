//! One person, as the replicated state stores them.

use std::collections::BTreeMap;

use imbl::OrdSet;

use super::stay::Stay;
use crate::author::Author;
use crate::ids::{DeviceId, InviteId, PersonId, RoomCode, TokenHash, TrackId};
use crate::limits::{ACCOUNT_QUOTA, GUEST_QUOTA, Quota};
use crate::rules::Role;
use crate::time::SharedTime;

/// An account or a guest.
#[derive(Clone, Debug, PartialEq)]
pub struct Person {
    /// The person's id, which never changes.
    pub id: PersonId,
    /// The person's current name.
    pub name: Name,
    /// The id and the name, as rooms refer to them.
    pub author: Author,
    /// What the person may do in the cluster.
    pub kind: Kind,
    /// The salted hash of the password, as a PHC string. Empty for a guest, and after a reset.
    pub password: String,
    /// Rises when all devices are logged out. An access token counts only with the current one.
    pub generation: u64,
    /// The logins.
    pub devices: BTreeMap<DeviceId, Device>,
    /// The last invite that the person followed into each room. No other room mentions a guest.
    pub rooms: BTreeMap<RoomCode, Membership>,
    /// The committed tracks whose bytes the person has sent.
    pub uploads: OrdSet<TrackId>,
}

/// A name, with the forms by which it is compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    /// The name as others see it.
    pub shown: String,
    /// The name in NFKC and case-folded. A login finds the account by this form.
    pub folded: String,
    /// Names that look alike share one of these (UTS #39).
    pub skeletons: Vec<String>,
}

/// What a person may do in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Joined by a link, has no password, and may enter only the rooms of their invites.
    Guest,
    /// May make rooms, enter open ones, and invite guests.
    Account,
    /// An account that may also change the cluster and other accounts.
    Operator,
}

/// One login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device {
    /// The name that its owner gave it.
    pub name: String,
    /// When it last got a token.
    pub seen: SharedTime,
    /// Its last refresh tokens, the current one at the end.
    pub refresh: Vec<TokenHash>,
}

/// How a person came into a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The role that the invite gave. The role that the room stores overrides it.
    pub role: Role,
    /// The invite that the person followed.
    pub invite: InviteId,
    /// Only a guest has one.
    pub(crate) stay: Option<Stay>,
}

impl Person {
    /// Creates a person who has no device yet.
    pub(super) fn new(id: PersonId, name: Name, kind: Kind, password: String) -> Self {
        let author = Author::new(Some(id), &name.shown);
        Self {
            id,
            name,
            author,
            kind,
            password,
            generation: 0,
            devices: BTreeMap::new(),
            rooms: BTreeMap::new(),
            uploads: OrdSet::new(),
        }
    }

    /// The forms of a name that nobody else may take. Two guests may have the same name.
    pub(super) fn reserved_names(&self) -> impl Iterator<Item = &String> {
        let reserved = if self.kind == Kind::Guest { None } else { Some(&self.name) };
        reserved.into_iter().flat_map(|name| name.forms())
    }
}

impl Name {
    pub(super) fn forms(&self) -> impl Iterator<Item = &String> {
        self.skeletons.iter().chain([&self.folded])
    }
}

impl Kind {
    /// The quota of such a person, or `None` if only the cluster's limits apply.
    pub fn quota(self) -> Option<Quota> {
        match self {
            Self::Guest => Some(GUEST_QUOTA),
            Self::Account => Some(ACCOUNT_QUOTA),
            Self::Operator => None,
        }
    }

    /// Its stable name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Guest => "guest",
            Self::Account => "account",
            Self::Operator => "operator",
        }
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        [Self::Guest, Self::Account, Self::Operator].into_iter().find(|kind| kind.as_str() == name)
    }
}
