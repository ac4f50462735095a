//! The orders of all rooms, and the limit on what they hold together.

use std::sync::Arc;

use imbl::OrdMap;

use super::{List, Order, Row};
use crate::author::Author;
use crate::denial::Denial;
use crate::ids::RoomCode;

/// Rows in all orders; about 200 MB.
const ROWS_MAX: usize = 1_000_000;
/// So many keys or upvotes take as much memory as a row.
const KEYS_PER_ROW: usize = 8;

/// A clone shares all of it.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Orders {
    rooms: OrdMap<RoomCode, Arc<Order>>,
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

    /// Whether a room's order may grow to this one.
    pub fn expect_space(&self, code: &RoomCode, order: &Order) -> Result<(), Denial> {
        let rows = self.rows - self.get(code).map_or(0, Order::size) + order.size();
        if rows > ROWS_MAX.max(self.rows) {
            return Err(Denial::Full("songs waiting in all rooms", ROWS_MAX));
        }
        Ok(())
    }

    /// A person has another name, or is forgotten. Without `keeps_songs`, only the queued songs of
    /// a forgotten person stay.
    pub fn rename(&mut self, was: &Author, now: &Author, keeps_songs: bool) {
        for (code, order) in self.clone().iter().filter(|(_, order)| order.mentions(was)) {
            let mut order = order.clone();
            if now.is_forgotten() && keeps_songs {
                order.appoint_stand_in(was);
            } else if now.is_forgotten() {
                order.stop(|row| row.by == *was);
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

    /// Without the history, which no person can shorten and which is bounded for each room.
    fn size(&self) -> usize {
        let keys = |it: &List| it.plan.items.len() + it.removed.len() + it.moves.len();
        let upvotes: usize = self.requests.iter().map(|row| row.upvotes.len()).sum();
        self.requests.len() + (upvotes + self.list.as_ref().map_or(0, keys)) / KEYS_PER_ROW
    }

    fn mentions(&self, person: &Author) -> bool {
        self.rows().any(|row| row.by == *person || row.upvotes.contains(person))
            || self.requests.iter().any(|row| row.removed_by() == Some(person))
            || self.had_turn.contains(person)
            || self.list.iter().any(|list| list.by == *person)
            || self.switch.iter().any(|switch| switch.by == *person)
            || self.station.iter().any(|station| station.by == *person)
    }

    fn rename(&mut self, was: &Author, now: &Author) {
        let kept = Some(now).filter(|now| !now.is_forgotten());
        if kept.is_none() {
            self.station.take_if(|station| station.by == *was);
        }
        let (mut authors, mut sets) = (Vec::new(), vec![&mut self.had_turn]);
        let waiting = self.requests.iter_mut().chain(&mut self.picks);
        let played = self.history.iter_mut().chain(&mut self.earlier);
        for row in waiting.chain(&mut self.current).chain(played) {
            if kept.is_none() && row.by == *was {
                row.note.clear();
            }
            authors.push(&mut row.by);
            authors.extend(row.removal.iter_mut().map(|removal| &mut removal.by));
            sets.push(&mut row.upvotes);
        }
        authors.extend(self.list.iter_mut().map(|list| &mut list.by));
        authors.extend(self.switch.iter_mut().map(|switch| &mut switch.by));
        authors.extend(self.station.iter_mut().map(|station| &mut station.by));
        authors.into_iter().filter(|by| *by == was).for_each(|by| by.clone_from(now));
        for people in sets {
            let renamed = people.take(was).and(kept.cloned());
            people.extend(renamed);
        }
    }
}
