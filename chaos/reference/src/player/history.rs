//! What *Previous* returns to.

use std::collections::BTreeSet;

use super::{Kind, Player, Row, listed};
use crate::Repeat;
use crate::list::List;

impl Player {
    pub(super) fn previous(&mut self) -> Option<()> {
        match (self.current.take(), &mut self.queue.list) {
            (Some(Row { key: Some(key), .. }), Some(list)) => {
                list.used.remove(&key);
                list.at = match list.seed {
                    0 => list.split().0.into_iter().rfind(|it| *it != key),
                    _ => self.history.iter().rev().find_map(|row| row.key),
                };
            }
            (Some(row), _) if row.kind == Kind::Pick => self.picks.insert(0, row),
            (Some(row), _) => self.queue.requests.insert(0, Row { kind: Kind::Pinned, ..row }),
            (None, _) => {}
        }
        let row = self.history.pop().or_else(|| {
            let list = self.queue.list.as_ref().filter(|list| list.seed == 0)?;
            let (mut behind, mut left) = List { used: BTreeSet::new(), ..list.clone() }.split();
            Some(listed(list, behind.pop().or(left.pop().filter(|_| self.repeat == Repeat::All))?))
        });
        let mut row = row.or_else(|| self.earlier.pop())?;
        match (row.key, &mut self.queue.list) {
            (Some(key), Some(list)) => list.go_to(key),
            (Some(_), None) => row = self.detached(row),
            (None, _) => self.unqueue(&row),
        }
        (self.current, self.votes) = (Some(row), BTreeSet::new());
        Some(())
    }

    pub(super) fn plays_request(&self) -> bool {
        let is_request =
            |row: &Row| row.key.is_none() && row.kind != Kind::Pick && !row.is_from_list;
        !self.is_below_level_16 && self.current.iter().any(is_request)
    }

    /// The list's order comes first from now on.
    pub(super) fn set_history_aside(&mut self, keeps_last: bool) {
        let last = self.history.pop_if(|_| keeps_last);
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

    pub(super) fn detached(&mut self, row: Row) -> Row {
        let is_from_list = !self.is_below_level_16;
        if row.key.is_some() { self.fresh(Row { is_from_list, ..row }) } else { row }
    }
}
