//! Keys for what is stored about a person.

use std::fmt;
use std::sync::Arc;

use super::Author;
use crate::ids::{PersonId, check_user_name};

/// A person, identified so that a rename changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum User {
    /// Somebody without a login, by name.
    Unverified(Arc<str>),
    /// Somebody with a login.
    Person(PersonId),
}

impl User {
    /// The name counts only without a login.
    pub fn new(person: Option<PersonId>, name: &str) -> Self {
        person.map_or_else(|| Self::Unverified(name.into()), Self::Person)
    }

    /// The person behind a name in a room.
    pub fn of(author: &Author) -> Self {
        Self::new(author.id(), author.name())
    }

    /// `None`: without a login.
    pub fn id(&self) -> Option<PersonId> {
        if let Self::Person(id) = self { Some(*id) } else { None }
    }

    /// From its text form.
    pub fn parse(text: &str) -> Option<Self> {
        match text.split_once('-')? {
            ("person", id) => PersonId::from_wire(&hex::decode(id).ok()?).ok().map(Self::Person),
            ("user", name) => check_user_name(name).ok().map(|()| Self::Unverified(name.into())),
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

pub(crate) fn key_of(person: &Author) -> Author {
    person.id().map_or_else(|| person.clone(), |id| Author::new(Some(id), ""))
}
