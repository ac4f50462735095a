//! Who did something in a room.

mod user;

use std::cmp::Ordering;
use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

pub use self::user::User;
pub(crate) use self::user::key_of;
use crate::ids::{InvalidName, PersonId};

/// What a person is called who was forgotten.
pub const FORGOTTEN_NAME: &str = "someone";
/// The name under which a radio adds songs.
pub const RADIO: &str = "radio";
/// The name under which autoplay adds songs.
pub const AUTOPLAY: &str = "autoplay";

// People get random ids, so none has one of these.
const UPKEEP_ID: PersonId = PersonId(*b"jam-queue-upkeep");
const STAND_IN_ID: PersonId = PersonId(*b"jam-turn-standin");
const ANNOUNCER_ID: PersonId = PersonId(*b"jam-announcement");

/// A reference to a person, which reads as the person's name. A clone shares the name.
///
/// Whoever has logged in has an id, and the name is the one that [`People`](crate::people::People)
/// has for it. An unverified person is known by the name alone. The default has neither: it is the
/// cluster itself.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Author {
    /// The first half of the id, or 0. It orders two people as their ids do, so a search among
    /// members follows one pointer only.
    prefix: u64,
    person: Arc<(Option<PersonId>, Box<str>)>,
}

impl Author {
    /// Of a person with this id, if there is one.
    pub fn new(id: Option<PersonId>, name: &str) -> Self {
        let prefix = id.map_or(0, |id| (u128::from_be_bytes(id.0) >> 64) as u64);
        Self { prefix, person: Arc::new((id, name.into())) }
    }

    /// The author of the events that only keep a queue in step with its [order](crate::order).
    pub(crate) fn upkeep() -> Self {
        Self::new(Some(UPKEEP_ID), "the queue")
    }

    /// Tells one forgotten person from another by `key`, and says nothing else about them.
    pub(crate) fn stand_in(key: impl fmt::Display) -> Self {
        Self::new(Some(STAND_IN_ID), &key.to_string())
    }

    /// The author of announcements. To released listeners, their entries are songs that somebody
    /// has added.
    pub(crate) fn announcer() -> Self {
        Self::new(Some(ANNOUNCER_ID), "announcement")
    }

    /// The name on what a weekly time does, which tells listeners that nobody has touched the
    /// controls.
    pub(crate) fn schedule() -> Self {
        Self::from("the schedule")
    }

    /// Whether it is the name on what a weekly time does.
    #[doc(hidden)]
    pub fn is_schedule(&self) -> bool {
        *self == Self::schedule()
    }

    /// Whether its entries are announcements rather than songs.
    pub(crate) fn is_announcement(&self) -> bool {
        self.id() == Some(ANNOUNCER_ID)
    }

    /// Whether its events only keep a queue in step with its order. They are no news to people.
    pub fn is_upkeep(&self) -> bool {
        self.id() == Some(UPKEEP_ID)
    }

    /// From the two fields that a message has for it.
    pub fn from_wire(id: &[u8], name: &str) -> Result<Self, InvalidName> {
        Ok(Self::new(PersonId::optional(id)?, name))
    }

    /// `None`: an unverified person, or the cluster.
    pub fn id(&self) -> Option<PersonId> {
        self.person.0
    }

    /// Empty if there is no id.
    pub fn id_to_wire(&self) -> Vec<u8> {
        self.id().map(PersonId::to_wire).unwrap_or_default()
    }

    /// Whether it stands for somebody who was forgotten.
    pub fn is_forgotten(&self) -> bool {
        self.id().is_none() && self.name() == FORGOTTEN_NAME
    }

    /// Whether it stands for a radio or for autoplay. For display only: somebody without a login
    /// can take these names.
    pub fn is_automatic(&self) -> bool {
        self.id().is_none() && [RADIO, AUTOPLAY].contains(&self.name())
    }

    /// As others see it.
    pub fn name(&self) -> &str {
        &self.person.1
    }
}

impl Ord for Author {
    /// By id, and then by name. Two clones are equal without a look at either.
    fn cmp(&self, other: &Self) -> Ordering {
        self.prefix.cmp(&other.prefix).then_with(|| {
            match Arc::ptr_eq(&self.person, &other.person) {
                true => Ordering::Equal,
                false => self.person.cmp(&other.person),
            }
        })
    }
}

impl PartialOrd for Author {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn people_are_ordered_by_id_and_then_by_name() {
        let ids = [0, 1, 1 << 63, 1 << 64, 1 << 120, u128::MAX]
            .map(|id| Some(PersonId(id.to_be_bytes())));
        let people = [None].into_iter().chain(ids).flat_map(|id| [(id, "Ann"), (id, "Bob")]);
        for (one, other) in people.clone().flat_map(|one| people.clone().map(move |it| (one, it))) {
            assert_eq!(
                Author::new(one.0, one.1).cmp(&Author::new(other.0, other.1)),
                one.cmp(&other)
            );
        }
    }
}
