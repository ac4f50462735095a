//! What *Previous* returns to.

use std::collections::BTreeSet;

use super::{Kind, Player, Row, listed};
use crate::Repeat;
use crate::list::List;

impl Player {
    /// Plays the previous song: the last of the history, or else the one before in the list, or
    /// else the last of `earlier`. Returns `None` if there is none.
    pub(super) fn previous(&mut self) -> Option<()> {
        // The current song goes back to where it came from.
        match (self.current.take(), &mut self.queue.list) {
            (Some(Row { key: Some(key), .. }), Some(list)) => {
                list.used.remove(&key);
                list.at = match list.seed {
                    0 => {
                        let (behind, _) = list.split();
                        behind.into_iter().rfind(|other| *other != key)
                    }
                    _ => self.history.iter().rev().find_map(|row| row.key),
                };
            }
            (Some(row), _) if row.kind == Kind::Pick => self.picks.insert(0, row),
            (Some(row), _) => self.queue.requests.insert(0, Row { kind: Kind::Pinned, ..row }),
            (None, _) => {}
        }

        let row = self.history.pop().or_else(|| self.previous_in_list());
        let mut row = row.or_else(|| self.earlier.pop())?;
        match (row.key, &mut self.queue.list) {
            (Some(key), Some(list)) => list.go_to(key),
            (Some(_), None) => row = self.detached(row),
            (None, _) => self.unqueue(&row),
        }

        self.current = Some(row);
        self.votes.clear();
        Some(())
    }

    /// The previous song of an unshuffled list. On repeat, that wraps around to its end.
    fn previous_in_list(&self) -> Option<Row> {
        let list = self.queue.list.as_ref().filter(|list| list.seed == 0)?;
        let (mut behind, mut left) = List { used: BTreeSet::new(), ..list.clone() }.split();

        let key = match behind.pop() {
            Some(key) => key,
            None if self.repeat == Repeat::All => left.pop()?,
            None => return None,
        };
        Some(listed(list, key))
    }

    pub(super) fn plays_request(&self) -> bool {
        let is_request =
            |row: &Row| row.key.is_none() && row.kind != Kind::Pick && !row.is_from_list;
        !self.is_below_level_16 && self.current.iter().any(is_request)
    }

    /// Moves the history to `earlier`, so that *Previous* follows the list's order first. With
    /// `keeps_last`, the latest song stays.
    pub(super) fn set_history_aside(&mut self, keeps_last: bool) {
        let last = if keeps_last { self.history.pop() } else { None };
        for row in std::mem::replace(&mut self.history, Vec::from_iter(last)) {
            match row.kind {
                _ if self.is_below_level_16 || row.key.is_some() => {}
                Kind::Pick => {
                    self.earlier.push(Row { kind: Kind::Plain, is_from_list: true, ..row })
                }
                _ => self.earlier.push(row),
            }
        }
    }

    /// Turns a song of the list into a row that can outlast the list.
    pub(super) fn detached(&mut self, row: Row) -> Row {
        let is_from_list = !self.is_below_level_16;
        if row.key.is_some() { self.fresh(Row { is_from_list, ..row }) } else { row }
    }
}
