//! Adds requests to an order, and starts or stops lists.

use std::sync::Arc;

use super::Act;
use super::entries::Cause;
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::event::{Event, EventKind, Song};
use crate::ids::{EntryId, RoomCode};
use crate::level::FeatureLevel;
use crate::library::ItemId;
use crate::limits::QUEUE_ENTRIES_MAX;
use crate::order::{List, Order, Row, RowId};
use crate::rules::Role;
use crate::shard::Shard;
use crate::wire::log::v1 as log;

/// The events of a change, and the entry of its first song.
pub(in crate::shard) type Added = Result<(Vec<Event>, EntryId), Rejection>;

impl Shard {
    /// Adds one song to a room's requests. The caller has checked the right to add it.
    pub(in crate::shard::features) fn request_song(
        &mut self,
        song: &Arc<Song>,
        item: Option<ItemId>,
        next: bool,
        act: Act<'_>,
    ) -> Added {
        let order = self.order_for(act)?;
        self.expect_entry_fits(song, act)?;
        let row = Row { album_gain: self.album_gain_in(song), ..Row::of_song(song, item, act.by) };
        self.add_requests(order, vec![row], next, act)
    }

    pub(super) fn request_songs(&mut self, asked: &log::RequestSongs, act: Act<'_>) -> Added {
        self.expect_enqueue(act.code, act.by, asked.next, act.times)?;
        let (first, rest) = asked.items.split_first().ok_or(Malformed::Missing("the songs"))?;
        let mut order = self.order_for(act)?;
        let first =
            Row::of_song(&*self.first_song(ItemId(*first), act)?, Some(ItemId(*first)), act.by);
        let mut rest: Vec<ItemId> = rest.iter().copied().map(ItemId).collect();
        // This is the last time that the author's rights count.
        if self.owns_requests() {
            let viewer = self.viewer(act.by.id(), false, Some(act.code));
            rest.retain(|item| self.item_for(&viewer, *item).is_ok());
        }
        let rest = rest.into_iter().map(|item| Row::of_item(Some(item), act.by));
        let group = self.new_cursor(&order, act);
        order
            .groups
            .push(log::RequestGroup { id: group, ..asked.group.clone().unwrap_or_default() });
        let rows = [first].into_iter().chain(rest).map(|row| Row { group, ..row });
        self.add_requests(order, rows.collect(), asked.next, act)
    }

    fn add_requests(
        &mut self,
        mut order: Order,
        mut rows: Vec<Row>,
        next: bool,
        act: Act<'_>,
    ) -> Added {
        rows.truncate(self.space_for_requests(&order, act)?);
        // Rather than wait in silence for a copy, the room plays this song, which is ready.
        let is_silent = self.rooms[act.code].queue_len_at(act.times.audible) == 0;
        if is_silent {
            order.defer_current();
        }
        let first = order.request(rows, next);
        if is_silent {
            order.begin(first);
        }
        self.store_with_entry(order, first, Cause::Edit(None), act)
    }

    /// How many more songs a person may request; never 0.
    pub(super) fn space_for_requests(
        &self,
        order: &Order,
        act: Act<'_>,
    ) -> Result<usize, Rejection> {
        let room = &self.rooms[act.code];
        let in_room = QUEUE_ENTRIES_MAX.saturating_sub(order.requests.len());
        if in_room == 0 {
            return Err(Rejection::QueueFull { limit: QUEUE_ENTRIES_MAX });
        }
        let own = room.settings().may_add(self.role(act.by, room)?, || order.waiting_of(act.by))?;
        Ok(own.min(in_room))
    }

    pub(super) fn start_list(
        &mut self,
        start: &log::StartList,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Added {
        self.expect_role(act.code, act.by, Role::Dj)?;
        self.expect_requests_open(act.code)?;
        let (plan, excerpt) =
            start.plan.clone().zip(excerpt).ok_or(Malformed::Missing("the list"))?;
        if plan.items.len() > List::CHOSEN_MAX {
            return Err(Denial::Full("chosen songs in a list", List::CHOSEN_MAX).into());
        }
        let mut order = self.order_for(act)?;
        let id = self.new_cursor(&order, act);
        let mut list = List { id, ..List::new(plan, act.by.clone(), start.seed, start.first) };
        list.set_excerpt(excerpt);
        list.cue(start.first);
        self.first_song(list.slot(start.first).ok_or(Malformed::Missing("the song"))?.item, act)?;
        let station = self.station(act.code).cloned();
        let kept_at = self.rooms[act.code].revision().0;
        let replaced = self.has_controls().then(|| Order {
            station,
            kept_at,
            ..order.before_start(start.now)
        });
        let unplayed = if start.now { self.spare_current(&mut order, act) } else { None };
        order.start(list);
        let first = RowId::List(start.first);
        if start.now {
            let cuts_request = order.plays_request();
            order.jump(first)?;
            order.set_history_aside(cuts_request);
        }
        let (mut events, entry) = match unplayed {
            Some(unplayed) => self.store_in_place_of(unplayed, order, first, act)?,
            None if start.now => self.store_with_entry(order, first, Cause::Jump, act)?,
            None => self.store_with_entry(order, first, Cause::Edit(None), act)?,
        };
        events.extend(self.end_station(act.code, act.times));
        self.features.orders.cleared.remove(act.code);
        if let Some(replaced) = replaced {
            self.remember_replaced(replaced, act);
        }
        Ok((events, entry))
    }

    /// A scheduled list would cut off the current song, with nobody there to choose that. So a
    /// request or an announcement goes back to wait. Returns its entry, if it has one.
    fn spare_current(&self, order: &mut Order, act: Act<'_>) -> Option<EntryId> {
        if !act.times.is_scheduled || self.level < FeatureLevel::ALARMS {
            return None;
        }
        let row = order.current.as_ref()?;
        let is_asked_for = row.is_request() && !row.is_automatic && !row.yields_to_list();
        if !is_asked_for && !row.by.is_announcement() {
            return None;
        }

        let room = &self.rooms[act.code];
        let current = room.at(act.times.effective_in(room)).entry.map(|entry| entry.id);
        let entry = current.filter(|entry| order.row_of(*entry) == Some(row.id));
        order.defer_current();
        entry
    }

    /// Plays `row` at once. The entry that it replaces stays out of the history.
    fn store_in_place_of(
        &mut self,
        entry: EntryId,
        order: Order,
        row: RowId,
        act: Act<'_>,
    ) -> Added {
        let cause = Cause::Skip(EventKind::Removed { entry });
        let upkeep = Act { by: &Author::upkeep(), ..act };
        let (mut events, first) = self.store_with_entry(order, row, cause, upkeep)?;
        if !self.rooms[act.code].is_playing() {
            events.push(self.append(act.code, EventKind::Played, act.by, act.times));
        }
        Ok((events, first))
    }

    /// Ends a list or an album after its songs that are queued. Its author may do that, or a DJ.
    pub(in crate::shard::features) fn stop_adding(
        &mut self,
        cursor: u64,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let mut order = self.order_for(act)?;
        let list = order.list().filter(|list| list.id == cursor).map(|list| list.by.clone());
        let is_of_it = |row: &Row| row.group == cursor || list.is_some() && row.id.key().is_some();
        let album = order.requests.iter().find(|row| is_of_it(row)).map(|row| &row.by);
        let Some(author) = list.as_ref().or(album) else { return Ok(Vec::new()) };
        if author != act.by {
            self.expect_role(act.code, act.by, Role::Dj)?;
        }
        order.stop(is_of_it);
        Ok(self.store_order(order, Cause::Edit(None), act))
    }

    /// The entry of the request that a room got last.
    pub(in crate::shard) fn newest_entry(&self, code: &RoomCode) -> Option<EntryId> {
        let order = self.stored_order(code)?;
        let newest = RowId::Request(order.next_row.checked_sub(1)?);
        order.entries.iter().find(|(_, row)| **row == newest).map(|(entry, _)| *entry)
    }

    /// Whether the limits of the room, the person and the cluster allow one more entry.
    pub(super) fn expect_entry_fits(
        &self,
        song: &Arc<Song>,
        act: Act<'_>,
    ) -> Result<(), Rejection> {
        let command = Command::Enqueue { track: song.track, next: false, title: String::new() };
        let room = &self.rooms[act.code];
        let song = Some(song.clone());
        let kind = room.judge(self.level, &command, act.by, song, act.times.effective_in(room))?;
        kind.map_or(Ok(()), |kind| self.expect_within_limits(act.code, &kind, act.by))
    }

    /// The first of several songs has to be ready, so that the answer can name its entry.
    fn first_song(&self, item: ItemId, act: Act<'_>) -> Result<Arc<Song>, Rejection> {
        let song = self.item_song(&self.viewer(act.by.id(), false, Some(act.code)), item)?;
        self.expect_entry_fits(&song, act).map(|()| song)
    }

    fn store_with_entry(&mut self, order: Order, row: RowId, cause: Cause, act: Act<'_>) -> Added {
        self.features.orders.current.expect_space(act.code, &order)?;
        let events = self.store_order(order, cause, act);
        let room = &self.rooms[act.code];
        let order = self.stored_order(act.code);
        let mut entries = room.queue_at(room.last_effective()).into_iter().map(|entry| entry.id);
        let entry = entries.find(|entry| order.and_then(|it| it.row_of(*entry)) == Some(row));
        Ok((events, entry.unwrap_or(EntryId(0))))
    }

    /// Lists, albums and radios share one range of numbers. Each normally has that of its first entry.
    fn new_cursor(&self, order: &Order, act: Act<'_>) -> u64 {
        let used = order.groups.iter().map(|it| it.id).chain(order.list.iter().map(|it| it.id));
        let next = self.rooms[act.code].next_entry_at(act.times.audible).0;
        used.map(|id| id + 1).fold(next, u64::max)
    }
}
