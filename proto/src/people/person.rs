//! One person, as the replicated state has them.

use std::collections::BTreeMap;

use imbl::OrdSet;

use crate::author::Author;
use crate::ids::{DeviceId, InviteId, PersonId, RoomCode, TokenHash, TrackId};
use crate::limits::{ACCOUNT_QUOTA, GUEST_QUOTA, Quota};
use crate::rules::Role;
use crate::time::SharedTime;

/// An account or a guest.
#[derive(Clone, Debug, PartialEq)]
pub struct Person {
    /// Never changes.
    pub id: PersonId,
    /// What the person is called now.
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
    /// The last invite that the person followed into each room. No other room names a guest.
    pub rooms: BTreeMap<RoomCode, Membership>,
    /// The committed tracks whose bytes the person has sent.
    pub uploads: OrdSet<TrackId>,
}

/// A name, with the forms by which it is compared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    /// As others see it.
    pub shown: String,
    /// NFKC and case-folded: what a login finds the account by.
    pub folded: String,
    /// Names that look alike share one of these (UTS #39).
    pub skeletons: Vec<String>,
}

/// What a person may do in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Came by a link, has no password, and may enter the rooms of their invites only.
    Guest,
    /// May make rooms, enter open ones, and invite others.
    Account,
    /// An account that may also change the cluster and other accounts.
    Operator,
}

/// One login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Device {
    /// What its owner calls it.
    pub name: String,
    /// When it last got a token.
    pub seen: SharedTime,
    /// Its last refresh tokens, the current one at the end.
    pub refresh: Vec<TokenHash>,
}

/// How a person came into a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Membership {
    /// What the invite gave. From [`FeatureLevel::RULES`](crate::level::FeatureLevel::RULES) on,
    /// the room has the role that counts.
    pub role: Role,
    /// What the person came by.
    pub invite: InviteId,
}

impl Person {
    /// Without a device yet.
    pub(super) fn new(id: PersonId, name: Name, kind: Kind, password: String) -> Self {
        let author = Author::new(Some(id), &name.shown);
        let (devices, rooms, uploads) = Default::default();
        Self { id, name, author, kind, password, generation: 0, devices, rooms, uploads }
    }

    /// The forms of a name that nobody else may take. Two guests may have the same name.
    pub(super) fn reserved_names(&self) -> impl Iterator<Item = &String> {
        self.name.forms().filter(|_| self.kind != Kind::Guest)
    }
}

impl Name {
    pub(super) fn forms(&self) -> impl Iterator<Item = &String> {
        self.skeletons.iter().chain([&self.folded])
    }
}

impl Kind {
    /// What such a person may make the cluster hold; `None`: only the cluster's limits count.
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
