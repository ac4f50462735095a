//! Who did something in a room.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use crate::ids::{InvalidName, PersonId};

/// What a person is called who was forgotten.
pub const FORGOTTEN_NAME: &str = "someone";

/// A reference to a person, which reads as the person's name. A clone shares the name.
///
/// Whoever has logged in has an id, and the name is the one that [`People`](crate::people::People) has for it. An unverified person
/// is known by the name alone. The default has neither: it is the cluster itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Author(Arc<(Option<PersonId>, Box<str>)>);

impl Author {
    /// Of a person with this id, if there is one.
    pub fn new(id: Option<PersonId>, name: &str) -> Self {
        Self(Arc::new((id, name.into())))
    }

    /// From the two fields that a message has for it.
    pub fn from_wire(id: &[u8], name: &str) -> Result<Self, InvalidName> {
        Ok(Self::new(PersonId::optional(id)?, name))
    }

    /// `None`: an unverified person, or the cluster.
    pub fn id(&self) -> Option<PersonId> {
        self.0.0
    }

    /// Empty if there is no id.
    pub fn id_to_wire(&self) -> Vec<u8> {
        self.id().map(PersonId::to_wire).unwrap_or_default()
    }

    /// Whether it stands for somebody who was forgotten.
    pub fn is_forgotten(&self) -> bool {
        self.id().is_none() && self.name() == FORGOTTEN_NAME
    }

    /// As others see it.
    pub fn name(&self) -> &str {
        &self.0.1
    }
}

impl From<&str> for Author {
    /// An unverified person.
    fn from(name: &str) -> Self {
        Self::new(None, name)
    }
}

impl Deref for Author {
    type Target = str;

    fn deref(&self) -> &str {
        self.name()
    }
}

impl fmt::Display for Author {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self)
    }
}
