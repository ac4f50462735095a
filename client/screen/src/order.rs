//! The room's play order, as far as it is on screen: requests, then the list, then picks.
//!
//! A listener follows only the queued entries. The rest is read from a node whenever the room or
//! the current song changes.

mod notices;
mod reader;
mod removals;

use std::collections::BTreeMap;
use std::ops::Range;

use jam_listener::print::text;
use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::room::Room;
use jam_proto::wire::v1::{OrderPage, OrderRow, PlayedEntry, PlayingList};

pub(crate) use self::notices::{DueNotice, OrderNotices, playing_from};
pub(crate) use self::reader::OrderReader;
pub(crate) use self::removals::Removals;

/// Values of [`OrderRow::section`].
pub(crate) const REQUEST: &str = "request";
pub(crate) const LIST: &str = "list";
/// The value of [`OrderRow::entry`] for a row that has no queue entry yet.
pub(crate) const NO_ENTRY: u64 = 0;
/// The value of [`OrderRow::group`] for a song that was not requested with an album or a playlist.
pub(crate) const NO_GROUP: u64 = 0;

/// The first rows of an order, and those around the cursor.
#[derive(Debug, Default)]
pub(crate) struct OrderWindow {
    /// The first page, without its rows.
    pub head: OrderPage,
    /// The rows that have been read, by position. The current song is at 0.
    pub rows: BTreeMap<usize, OrderRow>,
}

impl OrderWindow {
    /// Creates a window from the page at offset 0.
    pub fn new(mut head: OrderPage) -> Self {
        let rows = head.current.clone().into_iter().chain(std::mem::take(&mut head.rows));
        Self { rows: rows.enumerate().collect(), head }
    }

    /// The position of the first song after the current one.
    pub fn first_waiting(&self) -> usize {
        if self.head.current.is_some() { 1 } else { 0 }
    }

    /// The length of the whole order, with the current song.
    pub fn len(&self) -> usize {
        self.first_waiting() + self.section_lengths().iter().sum::<usize>()
    }

    /// The numbers of requests, of songs from the list, and of automatic picks.
    pub fn section_lengths(&self) -> [usize; 3] {
        [self.head.requests, self.head.from_list, self.head.picks].map(|rows| rows as usize)
    }

    pub fn list(&self) -> Option<&PlayingList> {
        self.head.list.as_ref()
    }

    pub fn has_same_list(&self, other: &Self) -> bool {
        let own_list = self.list().map(|list| (&list.id, &list.title));
        let other_list = other.list().map(|list| (&list.id, &list.title));
        own_list == other_list
    }

    /// The title of the section that has this position. The current song is in none.
    pub fn heading(&self, position: usize) -> Option<String> {
        let [requests, from_list, _] = self.section_lengths();
        Some(match position.checked_sub(self.first_waiting())? {
            at if at < requests => "Requests".to_owned(),
            at if at < requests + from_list => {
                format!("Next from {}", text::clean(&self.list()?.title))
            }
            _ => self.radio().map_or("Autoplay".to_owned(), |radio| format!("Next from {radio}")),
        })
    }

    fn radio(&self) -> Option<String> {
        (!self.head.radio.is_empty()).then(|| format!("{} radio", text::clean(&self.head.radio)))
    }

    pub fn row_of(&self, entry: EntryId) -> Option<&OrderRow> {
        self.rows.values().find(|row| row.entry == entry.0)
    }

    /// The origin of an entry that has outlasted its list. Its row looks like a request.
    pub fn leftover(&self, entry: EntryId) -> Option<&PlayedEntry> {
        self.head.played.iter().find(|played| played.entry == entry.0 && !played.requested)
    }

    /// The title of the list that an entry comes from, even if that list has ended.
    fn list_title_of(&self, entry: &Entry) -> Option<&str> {
        match self.leftover(entry.id) {
            Some(played) if played.list.is_empty() => Some("a list"),
            Some(played) => Some(played.list.as_str()),
            None => self.list_of(entry).map(|list| list.title.as_str()),
        }
    }

    /// The list that an entry comes from. On repeat a song has several entries, and its row names
    /// only the first.
    fn list_of(&self, entry: &Entry) -> Option<&PlayingList> {
        let list = self.list()?;
        let is_from_list = match self.row_of(entry.id) {
            Some(row) => row.section == LIST,
            None => {
                // The entry is not a request if all requests have been read and none is its row.
                let requests = 0..self.first_waiting() + self.head.requests as usize;
                list.by == entry.added_by.name() && self.first_missing(requests).is_none()
            }
        };
        is_from_list.then_some(list)
    }

    /// The first of these positions that is in the order but has not been read.
    fn first_missing(&self, positions: Range<usize>) -> Option<usize> {
        (positions.start..positions.end.min(self.len())).find(|at| !self.rows.contains_key(at))
    }
}

/// Says where an entry comes from, such as `from Blue Hour` or `added by ann`. Returns `None` if
/// the entry is newer than the rows that have been read.
pub(crate) fn origin(order: Option<&OrderWindow>, room: &Room, entry: &Entry) -> Option<String> {
    if let Some(order) = order
        && order.head.revision < room.revision().0
        && order.row_of(entry.id).is_none()
    {
        return None;
    }

    Some(match order.and_then(|order| order.list_title_of(entry)) {
        Some(title) => format!("from {}", text::clean(title)),
        None => format!("added by {}", text::clean(&entry.added_by)),
    })
}

/// Whether the nodes can undo the removal of a row.
pub(crate) fn can_restore(row: &OrderRow) -> bool {
    row.section == LIST || row.section == REQUEST
}
