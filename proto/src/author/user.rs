//! Keys for what is stored about a person.

use std::fmt;
use std::sync::Arc;

use super::Author;
use crate::ids::{PersonId, check_user_name};

/// Identifies a person in a way that a rename does not change.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum User {
    /// Somebody without a login, by name.
    Unverified(Arc<str>),
    /// Somebody with a login.
    Person(PersonId),
}

impl User {
    /// Identifies a person by id, or by `name` if they have no login.
    pub fn new(person: Option<PersonId>, name: &str) -> Self {
        person.map_or_else(|| Self::Unverified(name.into()), Self::Person)
    }

    /// The person whom an author refers to.
    pub fn of(author: &Author) -> Self {
        Self::new(author.id(), author.name())
    }

    /// The person's id, or `None` if they have no login.
    pub fn id(&self) -> Option<PersonId> {
        if let Self::Person(id) = self { Some(*id) } else { None }
    }

    /// Parses the text form, `person-HEX` or `user-NAME`.
    pub fn parse(text: &str) -> Option<Self> {
        match text.split_once('-')? {
            ("person", hex_id) => {
                let bytes = hex::decode(hex_id).ok()?;
                PersonId::from_wire(&bytes).ok().map(Self::Person)
            }
            ("user", name) if check_user_name(name).is_ok() => Some(Self::Unverified(name.into())),
            _ => None,
        }
    }
}

impl fmt::Display for User {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unverified(name) => write!(out, "user-{name}"),
            Self::Person(id) => write!(out, "person-{}", hex::encode(id.0)),
        }
    }
}

/// The key under which data about a person is stored: the id without the name, so that a rename
/// does not change it, or the name of somebody without a login.
pub(crate) fn key_of(person: &Author) -> Author {
    person.id().map_or_else(|| person.clone(), |id| Author::new(Some(id), ""))
}
