//! A database that a simulated process has opened.

use std::io;
use std::ops::RangeInclusive;

use jam_world::{Database, Entries};

use super::database::{Cursor, End};
use super::faults::Event;
use super::handle::Handle;

/// An open database. Its operations fail once the incarnation that opened it has ended.
#[derive(Debug)]
pub(super) struct OpenDatabase {
    pub(super) handle: Handle,
    pub(super) inode: u64,
}

impl Database for OpenDatabase {
    fn get(&self, key: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let mut state = self.handle.state();
        state.begin_operation(self.handle.incarnation())?;
        Ok(state.store(self.inode)?.get(key).cloned())
    }

    fn range(&self, keys: RangeInclusive<Vec<u8>>) -> Entries<'_> {
        match self.handle.state().begin_operation(self.handle.incarnation()) {
            Ok(()) => Box::new(RangeIter { database: self, cursor: Some(Cursor::new(keys)) }),
            Err(error) => Box::new(std::iter::once(Err(error))),
        }
    }

    fn apply(&self, changes: Vec<(Vec<u8>, Option<Vec<u8>>)>) -> io::Result<()> {
        let mut state = self.handle.state();
        state.change(self.handle.incarnation(), |state| {
            let mut written_bytes = 0;
            for (key, value) in &changes {
                if let Some(value) = value {
                    written_bytes += (key.len() + value.len()) as u64;
                }
            }
            if written_bytes > state.free_bytes() {
                return Err(state.report_full());
            }

            state.store(self.inode)?.apply(changes);
            state.tally.count(Event::Batch, 1);
            Ok(())
        })
    }

    fn sync(&self) -> io::Result<()> {
        self.handle.state().sync(self.handle.incarnation(), |state| {
            state.tally.count(Event::BatchSync, 1);
            // An open database keeps its store until its process ends.
            if let Ok(store) = state.store(self.inode) {
                store.sync();
            }
        })
    }
}

/// An iterator over the entries in a range of keys.
struct RangeIter<'a> {
    database: &'a OpenDatabase,
    /// `None` after the last entry or an error.
    cursor: Option<Cursor>,
}

impl RangeIter<'_> {
    /// Takes the next entry from one end of the range. After an error or the last entry, it returns
    /// only `None`.
    fn next_from(&mut self, end: End) -> Option<io::Result<(Vec<u8>, Vec<u8>)>> {
        let cursor = self.cursor.as_mut()?;
        let mut state = self.database.handle.state();
        let bounds = cursor.bounds();
        let found = match (bounds, state.check_alive(self.database.handle.incarnation())) {
            (None, _) => None,
            (_, Err(error)) => Some(Err(error)),
            (Some(bounds), Ok(())) => match state.store(self.database.inode) {
                Ok(store) => store.entry_at(bounds, end).map(Ok),
                Err(error) => Some(Err(error)),
            },
        };

        match &found {
            Some(Ok((key, _))) => cursor.advance_past(key.clone(), end),
            Some(Err(_)) | None => self.cursor = None,
        }
        found
    }
}

impl Iterator for RangeIter<'_> {
    type Item = io::Result<(Vec<u8>, Vec<u8>)>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_from(End::Front)
    }
}

impl DoubleEndedIterator for RangeIter<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        self.next_from(End::Back)
    }
}
