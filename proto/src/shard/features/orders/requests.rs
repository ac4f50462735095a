//! Adds requests to an order, and starts or stops lists.

use std::sync::Arc;

use super::entries::Cause;
use super::{Context, RoomOrders, songs};
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::event::{Event, EventKind, Song};
use crate::ids::{EntryId, RoomCode};
use crate::library::ItemId;
use crate::limits::QUEUE_ENTRIES_MAX;
use crate::order::{List, Order, Row, RowId};
use crate::rules::Role;
use crate::shard::Core;
use crate::shard::features::{Act, View};
use crate::wire::log::v1 as log;

/// The events of a change, and the entry of its first song.
pub(in crate::shard) type Added = Result<(Vec<Event>, EntryId), Rejection>;

impl RoomOrders {
    /// Like [`Self::request_song`], for a song that was not chosen in the library.
    pub(super) fn request_track(
        &mut self,
        cx: &mut dyn Context,
        song: &Arc<Song>,
        next: bool,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        self.request_song(cx, song, None, next, act).map(|(events, _)| events)
    }

    /// Adds one song to a room's requests. The caller has checked the right to add it.
    pub(in crate::shard) fn request_song(
        &mut self,
        cx: &mut dyn Context,
        song: &Arc<Song>,
        item: Option<ItemId>,
        next: bool,
        act: Act<'_>,
    ) -> Added {
        let order = self.order_for(cx.view(), act)?;
        songs::expect_entry_fits(cx, song, act)?;
        let row = Row {
            album_gain: cx.rules.rooms.album_gain_in(cx, song),
            ..Row::of_song(song, item, act.by)
        };
        self.add_requests(cx, order, vec![row], next, act)
    }

    /// Adds an album or a playlist to a room's requests, as one group.
    pub(super) fn request_songs(
        &mut self,
        cx: &mut dyn Context,
        asked: &log::RequestSongs,
        act: Act<'_>,
    ) -> Added {
        cx.view().may_add(self, asked.next, act)?;
        cx.expect_requests_open(act.code)?;

        let (first, rest) = asked.items.split_first().ok_or(Malformed::Missing("the songs"))?;
        let mut order = self.order_for(cx.view(), act)?;
        let first = ItemId(*first);
        let song = first_song(cx.view(), first, act)?;
        let first = Row::of_song(&song, Some(first), act.by);

        let mut rest: Vec<ItemId> = rest.iter().copied().map(ItemId).collect();
        cx.rules.orders.keep_usable(cx.view(), &mut rest, act);
        let rest = rest.into_iter().map(|item| Row::of_item(Some(item), act.by));

        let group = new_cursor_id(cx, &order, act);
        let described = asked.group.clone().unwrap_or_default();
        order.groups.push(log::RequestGroup { id: group, ..described });
        let rows = [first].into_iter().chain(rest).map(|row| Row { group, ..row });
        self.add_requests(cx, order, rows.collect(), asked.next, act)
    }

    /// Adds rows to an order's requests, and stores it. The rows that exceed a limit are left out.
    fn add_requests(
        &mut self,
        cx: &mut dyn Context,
        mut order: Order,
        mut rows: Vec<Row>,
        next: bool,
        act: Act<'_>,
    ) -> Added {
        rows.truncate(space_for_requests(cx, &order, act)?);

        // Rather than wait in silence for a copy, the room plays this song, which is ready.
        let is_silent = cx.rooms[act.code].queue_len_at(act.times.audible) == 0;
        if is_silent {
            order.defer_current();
        }
        let first = order.request(rows, next);
        if is_silent {
            order.begin(first);
        }

        self.store_with_entry(cx, order, first, Cause::Edit(None), act)
    }

    /// Replaces a room's list, and ends its radio. With `start.now`, the list's first song plays at
    /// once.
    pub(super) fn start_list(
        &mut self,
        cx: &mut dyn Context,
        start: &log::StartList,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Added {
        cx.expect_role(act.code, act.by, Role::Dj)?;
        cx.expect_requests_open(act.code)?;
        let (plan, excerpt) =
            start.plan.clone().zip(excerpt).ok_or(Malformed::Missing("the list"))?;
        if plan.items.len() > List::CHOSEN_MAX {
            return Err(Denial::Full("chosen songs in a list", List::CHOSEN_MAX).into());
        }

        let mut order = self.order_for(cx.view(), act)?;
        let id = new_cursor_id(cx, &order, act);
        let mut list = List { id, ..List::new(plan, act.by.clone(), start.seed, start.first) };
        list.set_excerpt(excerpt);
        list.cue(start.first);
        let slot = list.slot(start.first).ok_or(Malformed::Missing("the song"))?;
        first_song(cx.view(), slot.item, act)?;

        // What the list replaces is kept, so that its start can be undone.
        let station = cx.library.radio.station(act.code).cloned();
        let kept_at = cx.rooms[act.code].revision().0;
        let replaced = Order { station, kept_at, ..order.before_start(start.now) };

        let unplayed =
            if start.now { cx.rules.orders.spare_current(cx, &mut order, act) } else { None };
        order.start(list);
        let first = RowId::List(start.first);
        if start.now {
            let cuts_request = order.plays_request();
            order.jump(first)?;
            order.set_history_aside_after_jump(cuts_request);
        }

        let (mut events, entry) = match unplayed {
            Some(unplayed) => self.store_in_place_of(cx, unplayed, order, first, act)?,
            None if start.now => self.store_with_entry(cx, order, first, Cause::Jump, act)?,
            None => self.store_with_entry(cx, order, first, Cause::Edit(None), act)?,
        };

        events.extend(cx.end_station(self, act.code, act.times));
        self.cleared.remove(act.code);
        cx.rules.orders.remember_replaced(self, replaced, act);
        Ok((events, entry))
    }

    /// Plays `row` at once. The entry that it replaces stays out of the history.
    fn store_in_place_of(
        &mut self,
        cx: &mut dyn Context,
        entry: EntryId,
        order: Order,
        row: RowId,
        act: Act<'_>,
    ) -> Added {
        let cause = Cause::Skip(EventKind::Removed { entry });
        let upkeep = Act { by: &Author::upkeep(), ..act };
        let (mut events, first) = self.store_with_entry(cx, order, row, cause, upkeep)?;

        if !cx.rooms[act.code].is_playing() {
            events.push(cx.append(self, act.code, EventKind::Played, act.by, act.times));
        }
        Ok((events, first))
    }

    /// Ends a list or an album after those of its songs that are already queued. Only its author or
    /// a DJ may do that. `cursor` is the id of the list or of the album's group.
    pub(in crate::shard) fn stop_adding(
        &mut self,
        cx: &mut dyn Context,
        cursor: u64,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let mut order = self.order_for(cx.view(), act)?;
        let list_author = order.list().filter(|list| list.id == cursor).map(|list| list.by.clone());
        let is_selected = |row: &Row| {
            row.group == cursor || (list_author.is_some() && matches!(row.id, RowId::List(_)))
        };
        let album_author = order.requests.iter().find(|row| is_selected(row)).map(|row| &row.by);
        let Some(author) = list_author.as_ref().or(album_author) else { return Ok(Vec::new()) };
        if author != act.by {
            cx.expect_role(act.code, act.by, Role::Dj)?;
        }

        order.stop(is_selected);
        Ok(self.store_order(cx, order, Cause::Edit(None), act))
    }

    /// The entry of a room's newest request.
    pub(in crate::shard) fn newest_entry(&self, code: &RoomCode) -> Option<EntryId> {
        let order = self.stored_order(code)?;
        let newest = RowId::Request(order.next_row.checked_sub(1)?);
        order.entries.iter().find(|(_, row)| **row == newest).map(|(entry, _)| *entry)
    }

    /// Stores an order, and returns the events and the entry that `row` has got. That is entry 0 if
    /// it has got none.
    fn store_with_entry(
        &mut self,
        cx: &mut dyn Context,
        order: Order,
        row: RowId,
        cause: Cause,
        act: Act<'_>,
    ) -> Added {
        self.current.expect_space(act.code, &order)?;
        let events = self.store_order(cx, order, cause, act);

        let room = &cx.rooms[act.code];
        let order = self.stored_order(act.code);
        let mut entries = room.queue_at(room.last_effective()).into_iter().map(|entry| entry.id);
        let entry = entries.find(|entry| order.and_then(|order| order.row_of(*entry)) == Some(row));
        Ok((events, entry.unwrap_or(EntryId(0))))
    }
}

/// How many more songs a person may request. If they may request none, this returns the refusal.
pub(super) fn space_for_requests(
    core: &Core,
    order: &Order,
    act: Act<'_>,
) -> Result<usize, Rejection> {
    let room = &core.rooms[act.code];
    let in_room = QUEUE_ENTRIES_MAX.saturating_sub(order.requests.len());
    if in_room == 0 {
        return Err(Rejection::QueueFull { limit: QUEUE_ENTRIES_MAX });
    }

    let role = core.role(act.by, room)?;
    let for_person = room.settings().may_add(role, || order.waiting_of(act.by))?;
    Ok(for_person.min(in_room))
}

/// Drops the items that the author of a request may not play. Requests belong to the room
/// afterwards, so the author's rights are checked only here.
pub(in crate::shard) fn keep_usable(view: View<'_>, items: &mut Vec<ItemId>, act: Act<'_>) {
    let viewer = view.personal_viewer(act.by.id(), Some(act.code));
    items.retain(|item| view.item_for(&viewer, *item).is_ok());
}

/// Puts the current request or announcement back among the waiting ones, because a scheduled list
/// would cut it off without anybody choosing that. Returns its entry, if it has one.
pub(in crate::shard) fn spare_current(
    core: &Core,
    order: &mut Order,
    act: Act<'_>,
) -> Option<EntryId> {
    if !act.times.is_scheduled {
        return None;
    }
    let row = order.current.as_ref()?;
    let is_asked_for = row.is_request() && !row.is_automatic && !row.yields_to_list();
    if !is_asked_for && !row.by.is_announcement() {
        return None;
    }

    let room = &core.rooms[act.code];
    let current = room.at(act.times.effective_in(room)).entry.map(|entry| entry.id);
    let entry = current.filter(|entry| order.row_of(*entry) == Some(row.id));
    order.defer_current();
    entry
}

/// The song of the first of several items. It has to be ready, so that the answer can name its
/// entry.
fn first_song(view: View<'_>, item: ItemId, act: Act<'_>) -> Result<Arc<Song>, Rejection> {
    let viewer = view.personal_viewer(act.by.id(), Some(act.code));
    let song = view.item_song(&viewer, item)?;
    songs::expect_entry_fits(view.core, &song, act)?;
    Ok(song)
}

/// An unused id for a list or an album. Lists, albums and radios share one range of ids, and each
/// normally has the number of its first entry.
fn new_cursor_id(core: &Core, order: &Order, act: Act<'_>) -> u64 {
    let used =
        order.groups.iter().map(|group| group.id).chain(order.list.iter().map(|list| list.id));
    let next = core.rooms[act.code].next_entry_at(act.times.audible).0;
    used.map(|id| id + 1).fold(next, u64::max)
}
