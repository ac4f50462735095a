//! Where each person stopped in an episode, and their bookmarks in other items.

use imbl::{OrdMap, OrdSet};

use super::ItemId;
use crate::author::{Author, key_of};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::wire::log::v1::StoredPosition;

const OWN_POSITIONS_MAX: usize = 5_000;
const POSITIONS_MAX: usize = 500_000;

/// All positions. A person's key is an id without the name, or the name of somebody without a
/// login.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Positions {
    all: OrdMap<(Author, ItemId), StoredPosition>,
    waiting: OrdSet<(Author, ItemId)>,
}

impl Positions {
    /// A person's positions, by item.
    pub fn of<'a>(&'a self, person: &Author) -> impl Iterator<Item = &'a StoredPosition> + use<'a> {
        let key = key_of(person);
        self.all.range((key.clone(), ItemId::MIN)..=(key, ItemId::MAX)).map(|(_, it)| it)
    }

    pub(crate) fn get(&self, person: &Author, item: ItemId) -> Option<&StoredPosition> {
        self.all.get(&(key_of(person), item))
    }

    /// The positions at which a waiting queue entry is to start.
    pub(crate) fn waiting(&self) -> impl Iterator<Item = &StoredPosition> {
        self.waiting.iter().filter_map(|key| self.all.get(key))
    }

    /// At a person's limit, their oldest position that is no bookmark is dropped, a finished one
    /// first.
    pub(crate) fn put(&mut self, person: &Author, position: StoredPosition) -> Result<(), Denial> {
        let is_new = self.get(person, ItemId(position.item)).is_none();
        if is_new && self.of(person).count() >= OWN_POSITIONS_MAX {
            let automatic = self.of(person).filter(|it| !it.bookmark);
            let oldest = automatic.min_by_key(|it| (!it.finished, it.changed)).map(|it| it.item);
            let oldest = oldest.ok_or(Denial::Full("bookmarks", OWN_POSITIONS_MAX))?;
            self.remove(person, ItemId(oldest));
        } else if is_new && self.all.len() >= POSITIONS_MAX {
            return Err(Denial::Full("positions and bookmarks in a cluster", POSITIONS_MAX));
        }
        self.insert(key_of(person), position);
        Ok(())
    }

    pub(crate) fn remove(&mut self, person: &Author, item: ItemId) {
        let key = (key_of(person), item);
        self.all.remove(&key);
        self.waiting.remove(&key);
    }

    pub(crate) fn forget(&mut self, person: &Author) {
        let items: Vec<_> = self.of(person).map(|it| ItemId(it.item)).collect();
        items.into_iter().for_each(|item| self.remove(person, item));
    }

    /// The items that have a position. Some come twice.
    pub(crate) fn items(&self) -> impl Iterator<Item = ItemId> {
        self.all.keys().map(|(_, item)| *item)
    }

    /// Two items have become one. Of a person's two positions, the later one stays.
    pub(crate) fn merge(&mut self, keep: ItemId, drop: ItemId) {
        let mut next = self.all.get_min().map(|((person, _), _)| person.clone());
        while let Some(person) = next {
            if let Some(moved) = self.get(&person, drop).cloned() {
                self.remove(&person, drop);
                if self.get(&person, keep).is_none_or(|kept| kept.changed < moved.changed) {
                    self.insert(person.clone(), StoredPosition { item: keep.0, ..moved });
                }
            }
            let mut people = self.all.range((person.clone(), ItemId::MAX)..).map(|(key, _)| &key.0);
            next = people.find(|other| **other != person).cloned();
        }
    }

    pub(crate) fn to_wire(&self) -> Vec<StoredPosition> {
        self.all.values().cloned().collect()
    }

    pub(crate) fn from_wire(stored: &[StoredPosition]) -> Result<Self, Malformed> {
        let mut positions = Self::default();
        for it in stored {
            positions.insert(Author::from_wire(&it.person_id, &it.person)?, it.clone());
        }
        Ok(positions)
    }

    fn insert(&mut self, person: Author, mut position: StoredPosition) {
        (position.person_id, position.person) = (person.id_to_wire(), person.to_string());
        let key = (person, ItemId(position.item));
        match position.entry {
            0 => self.waiting.remove(&key),
            _ => self.waiting.insert(key.clone()),
        };
        self.all.insert(key, position);
    }
}
