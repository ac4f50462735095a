//! Spoken items: podcast episodes and the files of audiobooks.
//!
//! A person's *episode* is a hidden upload that has an uploader. Books in music folders are visible
//! like songs.

use std::sync::Arc;

use super::{Item, ItemId, Library, Positions};
use crate::author::{Author, key_of};
use crate::ids::PersonId;

impl Library {
    /// Whether an item is an episode or part of an audiobook.
    pub fn is_spoken(&self, id: ItemId) -> bool {
        self.spoken.contains(&id)
    }

    /// All spoken items, by id.
    pub fn spoken(&self) -> impl Iterator<Item = &Arc<Item>> {
        self.spoken.iter().filter_map(|id| self.items.get(id))
    }

    /// Where people stopped.
    pub fn positions(&self) -> &Positions {
        &self.positions
    }
}

impl Item {
    /// Whether a person keeps it as one of their episodes.
    pub fn is_episode_of(&self, person: &Author) -> bool {
        self.is_episode() && self.uploader == Some(key_of(person))
    }

    pub(crate) fn is_episode(&self) -> bool {
        self.is_hidden && self.uploader.is_some()
    }

    /// Whether the person with this id may play it as an episode.
    ///
    /// Names without a login are not verified, so all such people may play each other's episodes.
    pub(crate) fn is_episode_for(&self, person: Option<PersonId>) -> bool {
        self.is_hidden && self.uploader.as_ref().is_some_and(|owner| owner.id() == person)
    }
}
