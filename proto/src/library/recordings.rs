//! Which items hold the same recording, so that one can stand in for another.
//!
//! Likes, ratings, plays and playlist entries name the item that they were made on, and an item
//! stays with its audio. Readers look for a stand-in each time, from the catalog as it is then. So
//! a wrong guess costs nothing for good, and all is as before when a file returns.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::OrdSet;
use imbl::ordset::DiffItem;

use super::{Item, ItemId, Library, Likeness};
use crate::wire::log::v1::{self as log, ItemDetails};

/// Bounds the work for a file that a collection has hundreds of times, such as a track of silence.
const RELATIVES_MAX: usize = 16;
/// A key that more files share than this identifies no recording, as far as restrictions go.
const FILES_PER_KEY_MAX: usize = 64;
/// The paths that an item remembers. The first one and the latest ones are kept.
const PLACES_MAX: usize = 8;

/// Pairs of a number and an item.
type Pairs = OrdSet<(u32, ItemId)>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Recordings {
    /// The lower halves of each item's [`Likeness::keys`]. It is derived from the items.
    by_key: Pairs,
    /// The items that were one recording until a retag or a move hid that, and those of which one
    /// has restricted the other, in both orders.
    links: Pairs,
    /// Only the replaced rules in `shard/replay/library/loans.rs` fill it.
    pub loans: Pairs,
}

/// How good a stand-in is. A greater rank is better, and the fields are compared in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct StandInRank {
    is_listed: bool,
    has_same_sound: bool,
    quality: u32,
    /// The older item wins a tie.
    id: Reverse<ItemId>,
}

impl Recordings {
    /// Updates the index after an item's file has changed.
    pub(super) fn update(&mut self, id: ItemId, old: Option<Likeness>, new: Option<Likeness>) {
        for key in old.iter().flat_map(Likeness::keys).flatten() {
            self.by_key.remove(&(key as u32, id));
        }
        for key in new.iter().flat_map(Likeness::keys).flatten() {
            self.by_key.insert((key as u32, id));
        }

        if new.is_none() {
            for other in take_paired(&mut self.links, id) {
                self.links.remove(&(other.0, id));
            }
            take_paired(&mut self.loans, id);
        }
    }

    pub(crate) fn link(&mut self, one: ItemId, other: ItemId) {
        self.links.insert((one.0, other));
        self.links.insert((other.0, one));
    }

    pub(super) fn write(&self, snapshot: &mut log::LibrarySnapshot) {
        let to_wire = |&(item, other): &(u32, ItemId)| log::ItemPair { item, other: other.0 };
        snapshot.links = self.links.iter().map(to_wire).collect();
        snapshot.loans = self.loans.iter().map(to_wire).collect();
    }

    pub(super) fn read(&mut self, snapshot: &log::LibrarySnapshot) {
        let from_wire = |pair: &log::ItemPair| (pair.item, ItemId(pair.other));
        self.links = snapshot.links.iter().map(from_wire).collect();
        self.loans = snapshot.loans.iter().map(from_wire).collect();
    }
}

/// The items that are paired with a number, the newest first.
fn paired(pairs: &Pairs, number: u32) -> impl Iterator<Item = ItemId> {
    pairs.range((number, ItemId::MIN)..=(number, ItemId::MAX)).rev().map(|(_, id)| *id)
}

fn take_paired(pairs: &mut Pairs, id: ItemId) -> Vec<ItemId> {
    let all: Vec<_> = paired(pairs, id.0).collect();
    for other in &all {
        pairs.remove(&(id.0, *other));
    }
    all
}

impl Item {
    /// What its file is recognized by. An upload has no file.
    pub(crate) fn likeness(&self) -> Option<Likeness> {
        self.likeness_with(&self.details())
    }

    pub(super) fn likeness_with(&self, details: &ItemDetails) -> Option<Likeness> {
        Some(Likeness::new(self.source?, details).with_former_sound(self.former_sound))
    }

    /// The [sound](Likeness::sound) that its file had before it was last overwritten.
    pub fn former_sound(&self) -> Option<u64> {
        self.former_sound
    }

    /// Its former places after a move. Returning to one of them undoes the moves since.
    pub(crate) fn places_after_move(&self, from: u64, to: u64) -> Box<[u64]> {
        let mut places = self.former_places.to_vec();
        places.push(from);
        if let Some(at) = places.iter().position(|place| *place == to) {
            places.truncate(at);
        }
        if places.len() > PLACES_MAX {
            places.remove(1);
        }
        places.into()
    }

    /// Whether `other` has this item's audio, at a path that this item has left.
    pub(crate) fn was_at_file_of(&self, other: &Self) -> bool {
        let Some((ours, theirs)) = self.likeness().zip(other.likeness()) else { return false };
        ours.has_or_had_sound_of(&theirs) && self.former_places.contains(&theirs.place())
    }
}

impl Library {
    /// Whether an item is out of the library until somebody changes that: its file is missing, it
    /// was removed, or its folder was dropped.
    pub fn is_gone(&self, item: &Item) -> bool {
        let has_left = item.is_missing || item.is_hidden || self.is_dropped(item);
        has_left && item.source.is_some() && !item.is_set_aside()
    }

    /// The other items that seem to hold an item's recording, directly or by way of each other.
    pub fn relatives(&self, item: &Item) -> Vec<&Arc<Item>> {
        let mut found = Vec::new();
        self.add_near_relatives(item, item.id, &mut found);

        let mut visited = 0;
        while visited < found.len() && found.len() < RELATIVES_MAX {
            let relative = found[visited];
            self.add_near_relatives(relative, item.id, &mut found);
            visited += 1;
        }
        found
    }

    /// An item and all that may hold its recording, the oldest first. Unlike [`Self::relatives`],
    /// it errs towards more files, and is the same for each of them.
    pub(super) fn files_of_recording(&self, id: ItemId) -> Vec<Arc<Item>> {
        let mut found = BTreeMap::from_iter(self.items.get(&id).map(|item| (id, item)));
        let mut unvisited = Vec::from_iter(found.values().copied());
        while let Some(item) = unvisited.pop() {
            for other in self.possible_relatives(item, &|id| !found.contains_key(&id)) {
                if found.insert(other.id, other).is_none() {
                    unvisited.push(other);
                }
            }
        }
        found.into_values().cloned().collect()
    }

    /// One or more items of each recording whose files differ from those in an earlier clone.
    pub(super) fn recordings_changed_since(&self, earlier: &Self) -> BTreeSet<ItemId> {
        let links = earlier.recordings.links.diff(&self.recordings.links);
        let mut ids: BTreeSet<_> =
            links.map(|(DiffItem::Add((_, id)) | DiffItem::Remove((_, id)))| *id).collect();

        for (old, new) in self.changed_since(earlier) {
            ids.extend(new.map(|item| item.id));
            // A key that the item has given up may have become rare.
            if let Some(likeness) = old.and_then(|item| item.likeness()) {
                ids.extend(self.sharing_a_rare_key(&likeness));
            }
        }
        ids
    }

    /// The best of an item's relatives that `accepts` allows.
    pub(crate) fn best_relative(
        &self,
        item: &Item,
        accepts: &dyn Fn(&Item) -> bool,
    ) -> Option<&Arc<Item>> {
        let accepted = self.relatives(item).into_iter().filter(|other| accepts(other));
        accepted.max_by_key(|other| {
            let details = other.details();
            StandInRank {
                is_listed: !self.is_gone(other),
                has_same_sound: details.sound() == item.details().sound(),
                quality: details.encoding.map_or(0, |encoding| encoding.quality),
                id: Reverse(other.id),
            }
        })
    }

    /// The item that the library has in place of one that [is gone](Self::is_gone), whoever may see
    /// it.
    pub fn replacement(&self, item: &Item) -> Option<&Arc<Item>> {
        if !self.is_gone(item) {
            return None;
        }
        self.best_relative(item, &|other| !self.is_gone(other))
    }

    /// The item whose audio was at this item's path, and has followed another file since.
    pub fn former_owner(&self, item: &Item) -> Option<&Arc<Item>> {
        let others = self.sounding_like(&item.likeness()?).filter(|other| other.id != item.id);
        others.filter(|other| other.was_at_file_of(item)).last()
    }

    /// The items that may have, or have had, the audio of a file. The newest comes first.
    pub fn sounding_like(&self, file: &Likeness) -> impl Iterator<Item = &Arc<Item>> + use<'_> {
        let sound = file.sound().into_iter();
        let ids = sound.flat_map(|sound| paired(&self.recordings.by_key, sound as u32));
        let items = ids.take(RELATIVES_MAX).filter_map(|id| self.items.get(&id));
        items.filter(|item| !item.is_set_aside())
    }

    /// The relatives that the rule itself names, by the present tags and paths.
    pub(crate) fn evident_relatives(&self, item: &Item) -> Vec<ItemId> {
        let Some(ours) = item.likeness() else { return Vec::new() };
        let is_same = |other: &Item| other.likeness().is_some_and(|it| ours.is_same_recording(&it));

        let others = self.sharing_a_key(&ours).filter(|id| *id != item.id);
        others.filter(|id| self.items.get(id).is_some_and(|other| is_same(other))).collect()
    }

    /// Adds the items that are related to `item` without a step between, except `start`.
    fn add_near_relatives<'a>(
        &'a self,
        item: &Item,
        start: ItemId,
        found: &mut Vec<&'a Arc<Item>>,
    ) {
        if item.is_set_aside() {
            return;
        }

        let Some(ours) = item.likeness() else { return };
        let mut add_if = |id: ItemId, is_related: &dyn Fn(&Item) -> bool| {
            let is_known = id == start || found.iter().any(|known| known.id == id);
            let other = self.items.get(&id).filter(|other| !is_known && !other.is_set_aside());
            found.extend(other.filter(|other| is_related(other)));
        };

        for id in self.encodings_of(item.id).take(RELATIVES_MAX) {
            add_if(id, &|_| true);
        }
        for id in self.sharing_a_key(&ours) {
            add_if(id, &|other| other.likeness().is_some_and(|it| ours.is_same_recording(&it)));
        }
        for id in paired(&self.recordings.links, item.id.0).take(RELATIVES_MAX) {
            add_if(id, &|other| other.likeness().is_some_and(|it| ours.may_still_be(&it)));
        }
    }

    /// The files that may be related to `item` without a step between, if `is_new` accepts them.
    fn possible_relatives(&self, item: &Item, is_new: &dyn Fn(ItemId) -> bool) -> Vec<&Arc<Item>> {
        let Some(ours) = item.likeness() else { return Vec::new() };
        let is_alike = |other: &Item| {
            let theirs = other.likeness();
            theirs.is_some_and(|it| ours.is_same_recording(&it) || it.is_same_recording(&ours))
        };
        let new_file = |id| self.items.get(&id).filter(|it| it.source.is_some() && is_new(it.id));

        let linked = paired(&self.recordings.links, item.id.0).chain(self.encodings_of(item.id));
        let sharing = self.sharing_a_rare_key(&ours).into_iter().filter_map(new_file);
        linked.filter_map(new_file).chain(sharing.filter(|other| is_alike(other))).collect()
    }

    fn sharing_a_rare_key(&self, likeness: &Likeness) -> BTreeSet<ItemId> {
        let holders = |key: u64| paired(&self.recordings.by_key, key as u32);
        let keys = likeness.keys().into_iter().flatten();
        keys.filter(|key| holders(*key).nth(FILES_PER_KEY_MAX).is_none())
            .flat_map(holders)
            .collect()
    }

    /// An item is repeated for each key that it shares.
    fn sharing_a_key(&self, likeness: &Likeness) -> impl Iterator<Item = ItemId> {
        let keys = likeness.keys().into_iter().flatten();
        keys.flat_map(|key| paired(&self.recordings.by_key, key as u32).take(RELATIVES_MAX))
    }
}
