//! What a room plays, in order: people's requests, then its list, then automatic picks.
//!
//! An [`Order`] knows nothing of time or of copies. Its *rows* are songs that may have no copy yet.
//! The room's queue, which is all that listeners see, is derived from it: the shard gives the first
//! rows queue entries, and adjusts those after each change.

mod earlier;
mod list;
mod requests;
mod row;
mod table;
mod wire;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

pub use self::list::{List, Slot};
pub(crate) use self::row::Removal;
pub use self::row::{Row, RowId};
pub(crate) use self::table::Orders;
use crate::author::Author;
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::ids::EntryId;
use crate::library::radio::Station;
use crate::limits::QUEUE_ENTRIES_MAX;
use crate::wire::log::v1::{Excerpt, Placement, RequestGroup};

/// The play order of one room.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Order {
    /// The song that plays, or will as soon as it is copied.
    pub current: Option<Row>,
    /// In play order.
    pub requests: Vec<Row>,
    /// The songs of a radio or of autoplay.
    pub picks: Vec<Row>,
    /// The albums and playlists among the requests.
    pub groups: Vec<RequestGroup>,
    /// Stays when it is finished, for *Previous*.
    pub(crate) list: Option<List>,
    /// Oldest first.
    pub(crate) history: VecDeque<Row>,
    /// What *Previous* reaches after the history and the list's first song. Oldest first, and none
    /// is a row of the list.
    pub(crate) earlier: VecDeque<Row>,
    /// Who has had a song in this round of turns.
    pub(crate) had_turn: BTreeSet<Author>,
    /// Set while the room does not play `current` yet.
    pub(crate) switch: Option<Switch>,
    /// The row of each queue entry. A short list on repeat has several entries for one row.
    pub(crate) entries: BTreeMap<EntryId, RowId>,
    /// Rises with each change that outdates an excerpt of the list.
    pub(crate) version: u64,
    /// The next id or rank of a request.
    pub(crate) next_row: u64,
    /// The room's setting.
    pub(crate) is_fair: bool,
    /// Whether the room repeats all songs.
    pub(crate) repeats: bool,
    /// Only in the copy that undoes a clear or a list: the radio that ran.
    pub(crate) station: Option<Station>,
    /// Marks the copy that undoes a list.
    pub(crate) is_replaced: bool,
    /// Only in the copy that undoes a clear or a list, from feature level 16: the room's revision
    /// before that edit.
    pub(crate) kept_at: u64,
    /// Whether it follows the rules of feature level 16. They begin with its next change, so that
    /// its queue stays in step.
    pub(crate) has_controls: bool,
}

/// A change of the current song that listeners have not been told of.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Switch {
    /// The default if the last song ended by itself.
    pub by: Author,
    /// It also ends a pause.
    pub plays: bool,
}

impl Order {
    /// The list that it plays from.
    pub fn list(&self) -> Option<&List> {
        self.list.as_ref().filter(|list| !list.is_finished)
    }

    /// Whether the current song waits for its copy.
    pub fn is_switching(&self) -> bool {
        self.switch.is_some()
    }

    /// The row of a queue entry.
    pub fn row_of(&self, entry: EntryId) -> Option<RowId> {
        self.entries.get(&entry).copied()
    }

    /// A row that is not current, as far as the list is known.
    pub fn row(&self, id: RowId) -> Option<Row> {
        match id {
            RowId::List(key) => self.list().and_then(|list| Some(list.row(list.slot(key)?))),
            _ => self.requests.iter().chain(&self.picks).find(|row| row.id == id).cloned(),
        }
    }

    /// The songs that follow in `whole`, this order's list with all its songs. On repeat they go
    /// once around it.
    pub fn next_in(&self, whole: &List) -> Vec<Slot> {
        let played = whole.played().filter(|slot| !self.is_current(RowId::List(slot.key)));
        whole.remaining().chain(played.take_while(|_| self.repeats)).collect()
    }

    /// What the log needs of `whole` to go on from the position, or from one of the `rows`.
    pub fn excerpt(&self, whole: &List, rows: &[RowId]) -> Excerpt {
        let recent = self.history.iter().rev().filter_map(|row| row.id.key());
        let focus: Vec<u32> = rows.iter().filter_map(|row| row.key()).collect();
        Excerpt { version: self.version, ..whole.excerpt(&focus, recent) }
    }

    /// Whether *Previous* leads to a song that was just played, rather than to an earlier one of
    /// the list.
    pub fn has_history(&self) -> bool {
        !self.history.is_empty()
    }

    pub(crate) fn list_mut(&mut self) -> Option<&mut List> {
        self.list.as_mut().filter(|list| !list.is_finished)
    }

    pub(crate) fn is_current(&self, id: RowId) -> bool {
        self.current.as_ref().is_some_and(|row| row.id == id)
    }

    /// The rest of the list's pass and, on repeat, so many further passes.
    pub(crate) fn list_rows(&self, passes: usize) -> impl Iterator<Item = Row> {
        let passes = if self.repeats { passes } else { 0 };
        self.list().into_iter().flat_map(move |list| {
            let again = (0..passes).flat_map(|_| list.playable());
            list.remaining().chain(again).map(|slot| list.row(slot))
        })
    }

    pub(crate) fn upcoming(&self) -> impl Iterator<Item = Row> {
        self.requests.iter().cloned().chain(self.list_rows(1)).chain(self.picks.iter().cloned())
    }

    /// The current song is over. Without a list, repeat goes round the requests.
    pub(crate) fn leave(&mut self) {
        self.switch = None;
        // An announcement is neither repeated nor remembered.
        let Some(row) = self.current.take().filter(|row| !row.by.is_announcement()) else { return };
        if self.repeats && self.list().is_none() {
            let (rank, upvotes) = (self.number(), BTreeSet::new());
            let placement = Placement::Repeated;
            self.requests.push(Row { rank, upvotes, placement, ..row.clone() });
        }
        self.add_to_history(row);
    }

    /// Makes a row current, after [`Self::leave`]. False: there is no such row.
    pub(crate) fn begin(&mut self, id: RowId) -> bool {
        let row = match id {
            RowId::List(key) => self.list_mut().and_then(|list| list.begin(key)),
            RowId::Request(_) => self.take_request(id),
        };
        let Some(row) = row else { return false };
        self.count_turn(&row);
        (self.current, self.switch) = (Some(row), Some(Switch::default()));
        true
    }

    /// Plays a row out of turn. A list in order goes on from there.
    pub(crate) fn jump(&mut self, id: RowId) -> Result<(), Rejection> {
        self.expect_row(id)?;
        let cuts_request = self.plays_request();
        self.leave();
        if let Some(request) = self.requests.iter_mut().find(|row| row.id == id) {
            request.placement = Placement::Pinned;
        }
        // A shuffle keeps the songs that it has left, also if this one was played already.
        if let Some((list, key)) = self.list.as_mut().filter(|list| list.seed != 0).zip(id.key())
            && (!self.repeats || list.remaining().next().is_some())
        {
            list.taken.remove(&key);
        }
        self.begin(id);
        if id.key().is_some() && self.list().is_some_and(|list| list.seed == 0) {
            self.set_history_aside(cuts_request);
        }
        self.version += 1;
        Ok(())
    }

    /// Returns to the song that was played last, or else to the one before in the list, or else to
    /// one from before the list. A refusal leaves the order unusable.
    pub(crate) fn back(&mut self) -> Result<(), Rejection> {
        self.defer_current();
        let row = match (self.history.pop_back(), &mut self.list) {
            (Some(row), _) if row.id.key().is_none() => {
                // Repeat may have queued it again.
                self.take_request(row.id);
                Some(row)
            }
            (Some(row), None) => Some(self.detached(row)),
            (last, Some(list)) => list.resume(last, self.repeats),
            (None, None) => None,
        };
        let row = row.or_else(|| self.take_earlier()).ok_or(Rejection::NoHistory)?;
        (self.current, self.switch) = (Some(row), Some(Switch::default()));
        Ok(())
    }

    /// The current song becomes the next one of its section.
    pub(crate) fn defer_current(&mut self) {
        let Some(row) = self.current.take() else { return };
        match (row.id, &mut self.list) {
            (RowId::List(_), Some(list)) => {
                list.step_back(self.history.iter().rev().find_map(|row| row.id.key()));
            }
            _ if row.placement == Placement::Pick => self.picks.insert(0, row),
            _ => self.requests.insert(0, Row { placement: Placement::Pinned, ..row }),
        }
    }

    /// Replaces the list. The songs that people have asked for stay.
    pub(crate) fn start(&mut self, list: List) {
        self.end_list();
        self.requests.retain(|row| !row.yields_to_list());
        self.picks.clear();
        self.detach_history();
        self.set_history_aside(false);
        self.list = Some(list);
    }

    /// Marks the rows that no person chose, while their list or their author still shows that.
    pub(crate) fn mark_automatic(&mut self) {
        let is_list_automatic = self.list.as_ref().is_some_and(List::is_automatic);
        for row in self.current.iter_mut().chain(&mut self.history).chain(&mut self.requests) {
            row.is_automatic |= match row.id {
                RowId::List(_) => is_list_automatic,
                RowId::Request(_) => row.by.is_automatic() && row.placement != Placement::Pinned,
            };
        }
    }

    /// Its current song plays on.
    pub(crate) fn end_list(&mut self) {
        self.list = None;
        self.version += 1;
        self.entries.retain(|_, row| row.key().is_none());
        self.current = self.current.take().map(|row| self.detached(row));
    }

    /// Turns the list's shuffle on with a seed, or off with 0. The list then needs a new excerpt.
    pub fn set_shuffle(&mut self, seed: u64) {
        let Some(list) = self.list_mut().filter(|list| list.seed != seed) else { return };
        list.set_seed(seed);
        self.version += 1;
        if seed == 0 {
            self.set_history_aside(false);
        }
    }

    pub(crate) fn remove(&mut self, id: RowId) -> Result<(), Rejection> {
        match (id, self.list_mut()) {
            (RowId::List(key), Some(list)) => {
                list.remove(key)?;
                self.history.retain(|row| row.id != id);
                self.version += 1;
            }
            _ => drop(self.take_request(id)),
        }
        Ok(())
    }

    /// Undoes the removal of a song of the list. It is back with the next excerpt.
    pub(crate) fn put_back(&mut self, id: RowId) -> Result<(), Rejection> {
        let removed = self.list_mut().and_then(|list| list.removed.remove(&id.key()?));
        let message = "only a song that was removed from the playing list can be restored";
        removed
            .map(|_| self.version += 1)
            .ok_or_else(|| Rejection::other(ErrorCode::Invalid, message))
    }

    /// Of the selected rows, only those with a queue entry stay. The list counts as one, by its
    /// first row.
    pub(crate) fn stop(&mut self, is_selected: impl Fn(&Row) -> bool) {
        let queued: BTreeSet<RowId> = self.entries.values().copied().collect();
        self.requests.retain(|row| !is_selected(row) || queued.contains(&row.id));
        if let Some(list) = &mut self.list
            && list.songs.first().is_some_and(|slot| is_selected(&list.row(*slot)))
        {
            list.stop(|slot| queued.contains(&RowId::List(slot.key)));
            self.version += 1;
        }
    }

    pub(crate) fn clear(&mut self) {
        self.end_list();
        self.requests.clear();
        self.picks.clear();
    }

    /// As [`Self::clear`], but one waiting row stays.
    pub(crate) fn clear_except(&mut self, id: RowId) {
        let current = self.current.take();
        // A current song outlasts a clear, also if it is from the list.
        self.begin(id);
        self.mark_automatic();
        self.clear();
        self.defer_current();
        self.current = current;
        self.switch = None;
    }

    /// Brings back what [`Self::clear`] took from `cleared`, ahead of what was requested since.
    pub(crate) fn restore(&mut self, cleared: &Self) -> Result<(), Rejection> {
        if self.requests.len() + cleared.requests.len() > QUEUE_ENTRIES_MAX {
            return Err(Rejection::QueueFull { limit: QUEUE_ENTRIES_MAX });
        }
        self.requests
            .retain(|row| cleared.list().is_none() || row.placement != Placement::Repeated);
        let since = std::mem::replace(&mut self.requests, cleared.requests.clone());
        // *Previous* may have brought back a song that waited to be repeated.
        let present: BTreeSet<RowId> =
            since.iter().chain(&self.current).map(|row| row.id).collect();
        self.requests.retain(|row| !present.contains(&row.id));
        // An album that its author has requested again comes only once.
        let again: BTreeSet<_> =
            since.iter().filter(|it| it.group != 0).map(|it| (it.by.clone(), it.item)).collect();
        self.requests.retain(|row| row.group == 0 || !again.contains(&(row.by.clone(), row.item)));
        for row in since {
            let rank = self.number();
            self.requests.push(Row { rank, ..row });
        }
        self.groups.extend(cleared.groups.iter().cloned());
        self.list.clone_from(&cleared.list);
        self.version += 1;
        // `end_list` gave the list's current song the next id.
        let was = cleared.current.as_ref().filter(|row| row.id.key().is_some());
        if was.is_some() && self.is_current(RowId::Request(cleared.next_row)) {
            self.current = was.cloned();
        }
        Ok(())
    }

    /// Restores what must hold after any change.
    pub(crate) fn settle(&mut self) {
        self.sort_requests();
        let used: BTreeSet<u64> = self.requests.iter().map(|row| row.group).collect();
        self.groups.retain(|group| used.contains(&group.id));
        let (repeats, plays) =
            (self.repeats, self.current.iter().any(|row| row.id.key().is_some()));
        // Autoplay has only followed the list, so repeat returns to that.
        let is_pick = self.current.iter().any(|row| row.placement == Placement::Pick);
        let returns = repeats && is_pick && self.requests.is_empty();
        if let Some(list) = self.list.as_mut().filter(|it| !plays && (returns || !it.is_finished)) {
            let is_empty = list.unavailable == 0 && list.playable().next().is_none();
            list.is_finished = if repeats { is_empty } else { list.is_at_end() };
        }
    }

    pub(crate) fn expect_row(&self, id: RowId) -> Result<Row, Rejection> {
        self.row(id).ok_or_else(|| Rejection::row_unknown(&id))
    }
}

impl Rejection {
    /// No song with this row id or entry number is waiting.
    pub fn row_unknown(row: &dyn std::fmt::Display) -> Self {
        let message = format!("{row} is not waiting in this room; `jam queue --all` shows what is");
        Self::other(ErrorCode::EntryUnknown, message)
    }
}
