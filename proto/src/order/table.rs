//! The orders of all rooms, and the limit on what they hold together.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;

use super::{List, Order, Row};
use crate::author::Author;
use crate::denial::Denial;
use crate::event::Replacement;
use crate::ids::RoomCode;

/// Rows in all orders; about 200 MB.
const ROWS_MAX: usize = 1_000_000;
/// This many keys or upvotes take as much memory as a row.
const KEYS_PER_ROW: usize = 8;

/// The order of each room. Clones share all data.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Orders {
    rooms: OrdMap<RoomCode, Arc<Order>>,
    /// The sum of the orders' sizes.
    rows: usize,
}

impl Orders {
    pub fn get(&self, code: &RoomCode) -> Option<&Order> {
        self.rooms.get(code).map(AsRef::as_ref)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&RoomCode, &Order)> {
        self.rooms.iter().map(|(code, order)| (code, order.as_ref()))
    }

    pub fn insert(&mut self, code: &RoomCode, order: Order) {
        self.remove(code);
        self.rows += order.size();
        self.rooms.insert(code.clone(), Arc::new(order));
    }

    pub fn remove(&mut self, code: &RoomCode) {
        self.rows -= self.rooms.remove(code).map_or(0, |order| order.size());
    }

    /// Checks that a room's order may be replaced by this one. An order that does not grow is
    /// always accepted.
    pub fn expect_space(&self, code: &RoomCode, order: &Order) -> Result<(), Denial> {
        let rows = self.rows - self.get(code).map_or(0, Order::size) + order.size();
        if rows > ROWS_MAX.max(self.rows) {
            return Err(Denial::Full("songs waiting in all rooms", ROWS_MAX));
        }
        Ok(())
    }

    /// Gives the rows of a provisional track its copy, in all orders.
    pub fn replace_track(&mut self, replacement: Replacement) {
        let is_provisional = |row: &Row| row.track == Some(replacement.provisional);
        for (code, order) in self.clone().iter() {
            if !order.rows().any(is_provisional) {
                continue;
            }

            let mut order = order.clone();
            for row in order.all_rows_mut().filter(|row| is_provisional(row)) {
                row.track = Some(replacement.track);
            }
            self.insert(code, order);
        }
    }

    /// Gives a person their new name in all orders. If the person is forgotten, `forget` first
    /// settles their songs.
    pub fn rename(&mut self, was: &Author, now: &Author, forget: impl Fn(&mut Order)) {
        for (code, order) in self.clone().iter().filter(|(_, order)| order.mentions(was)) {
            let mut order = order.clone();
            if now.is_forgotten() {
                forget(&mut order);
            }

            order.rename(was, now);
            self.insert(code, order);
        }
    }
}

impl Order {
    fn rows(&self) -> impl Iterator<Item = &Row> {
        let played = self.history.iter().chain(&self.earlier);
        self.current.iter().chain(&self.requests).chain(&self.picks).chain(played)
    }

    fn all_rows_mut(&mut self) -> impl Iterator<Item = &mut Row> {
        let played = self.history.iter_mut().chain(&mut self.earlier);
        self.current.iter_mut().chain(&mut self.requests).chain(&mut self.picks).chain(played)
    }

    /// Its approximate memory use, in rows. The history is not counted, because no person can
    /// shorten it and it is bounded for each room.
    fn size(&self) -> usize {
        let keys_of = |list: &List| list.plan.items.len() + list.removed.len() + list.moves.len();
        let keys = self.list.as_ref().map_or(0, keys_of);
        let upvotes: usize = self.requests.iter().map(|row| row.upvotes.len()).sum();
        self.requests.len() + (upvotes + keys) / KEYS_PER_ROW
    }

    fn mentions(&self, person: &Author) -> bool {
        self.rows().any(|row| row.by == *person || row.upvotes.contains(person))
            || self.requests.iter().any(|row| row.removed_by() == Some(person))
            || self.had_turn.contains(person)
            || self.list.iter().any(|list| list.by == *person)
            || self.switch.iter().any(|switch| switch.by == *person)
            || self.station.iter().any(|station| station.by == *person)
    }

    /// Replaces a person's name everywhere. A forgotten person also loses their radio, their notes,
    /// their upvotes and their turn.
    fn rename(&mut self, was: &Author, now: &Author) {
        let is_forgotten = now.is_forgotten();
        let rename_author = |author: &mut Author| {
            if *author == *was {
                author.clone_from(now);
            }
        };
        let rename_in_set = |people: &mut BTreeSet<Author>| {
            if people.remove(was) && !is_forgotten {
                people.insert(now.clone());
            }
        };

        let waiting = self.requests.iter_mut().chain(&mut self.picks);
        let played = self.history.iter_mut().chain(&mut self.earlier);
        for row in waiting.chain(&mut self.current).chain(played) {
            if is_forgotten && row.by == *was {
                row.note.clear();
            }
            rename_author(&mut row.by);
            if let Some(removal) = &mut row.removal {
                rename_author(&mut removal.by);
            }
            rename_in_set(&mut row.upvotes);
        }

        rename_in_set(&mut self.had_turn);
        if let Some(list) = &mut self.list {
            rename_author(&mut list.by);
        }
        if let Some(switch) = &mut self.switch {
            rename_author(&mut switch.by);
        }

        if is_forgotten {
            self.station.take_if(|station| station.by == *was);
        }
        if let Some(station) = &mut self.station {
            rename_author(&mut station.by);
        }
    }
}
