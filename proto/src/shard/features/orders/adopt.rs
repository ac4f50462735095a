//! Builds the first order of a room, from its queue and from its cursors.

use std::collections::{BTreeMap, BTreeSet};

use super::RoomOrders;
use crate::event::{Entry, Repeat};
use crate::library::{Cursor, Selection, in_play_order};
use crate::limits::QUEUE_ENTRIES_MAX;
use crate::order::{List, Order, Row, RowId, Slot};
use crate::room::Room;
use crate::shard::Core;
use crate::shard::features::View;
use crate::time::SharedTime;
use crate::wire::log::v1::{ListPlan, Placement, RequestGroup};

impl RoomOrders {
    /// Builds a room's first order. Each queue entry becomes a request with the entry's number.
    pub(super) fn adopt(&self, view: View<'_>, room: &Room, time: SharedTime) -> Order {
        let queue = room.queue_at(time);
        let radio = view.library.radio.room(room.code());
        let row = |(rank, entry): (u64, &Entry)| {
            let placement = if radio.is_some_and(|radio| radio.entries.contains(&entry.id)) {
                Placement::Pick
            } else if room.is_pinned(entry.id) {
                Placement::Pinned
            } else {
                Placement::InTurn
            };
            Row {
                rank,
                placement,
                album_gain: view.rules.rooms.album_gain_in(view.core, entry),
                ..Row::of_entry(entry)
            }
        };

        let mut rows = (0..).zip(&queue).map(row);
        let current = rows.next();
        let (picks, requests) = rows.partition(|row| row.placement == Placement::Pick);
        let mut order = Order {
            current,
            requests,
            picks,
            history: room.history_at(time).iter().map(Row::of_entry).collect(),
            had_turn: room.had_turn_at(time).into_iter().collect(),
            entries: queue.iter().map(|entry| (entry.id, RowId::Request(entry.id.0))).collect(),
            next_row: room.next_entry_at(time).0,
            ..Order::default()
        };

        for cursor in view.library.rooms.cursors_of(room.code()) {
            if cursor.plan.background {
                self.adopt_list(view, &mut order, cursor, room, &queue);
            } else {
                adopt_album(view, &mut order, cursor, room);
            }
        }
        order
    }

    /// Turns a background cursor into the order's list. The list continues with the cursor's
    /// waiting entries in their present order, and then with the songs that the cursor had not
    /// taken.
    fn adopt_list(
        &self,
        view: View<'_>,
        order: &mut Order,
        cursor: &Cursor,
        room: &Room,
        queue: &[Entry],
    ) {
        let plan = &cursor.plan;
        let songs = cursor_songs(view, cursor, room);
        let (current, waiting) = adopt_entries(view.core, order, cursor, room, queue, &songs);

        let selection = plan.selection.clone();
        let title = plan.title.clone();
        let list_plan = ListPlan { selection, title, ..ListPlan::default() };
        let mut list = List::new(list_plan, cursor.by.clone(), plan.seed, plan.first as u32);
        list.id = cursor.id.0;
        list.songs = songs.clone();

        // An unshuffled list continues after its leading songs that are done. Any other song that
        // is done is marked as taken.
        let is_shuffled = plan.seed != 0;
        let is_done = |slot: &Slot| has_taken(cursor, *slot) && !waiting.contains(&slot.key);
        let passed =
            if is_shuffled { 0 } else { songs.iter().take_while(|slot| is_done(slot)).count() };
        list.taken =
            songs[passed..].iter().filter(|slot| is_done(slot)).map(|slot| slot.key).collect();
        list.position = songs[..passed].last().map_or(0, |slot| slot.key);

        if let Some(slot) = current.filter(|slot| is_shuffled || slot.key == list.position) {
            list.position = slot.key;
            order.current = Some(list.row(slot));
            order.entries.insert(queue[0].id, RowId::List(slot.key));
            // An unshuffled list has the earlier songs itself.
            if !is_shuffled {
                order.history.clear();
            }
        }

        move_to_front(&mut list, &waiting);
        if cursor.has_ended && songs.iter().any(|slot| !has_taken(cursor, *slot)) {
            list.stop(|slot| waiting.contains(&slot.key));
        }

        order.list = Some(list);
        self.renew_excerpt(view, room.code(), order);
    }
}

/// Makes the songs with these keys the next ones of a list, in this order.
fn move_to_front(list: &mut List, keys: &[u32]) {
    let are_next = list.remaining().map(|slot| slot.key).take(keys.len()).eq(keys.iter().copied());
    if are_next {
        return;
    }

    let follower = list.remaining().map(|slot| slot.key).find(|key| !keys.contains(key));
    for key in keys {
        // The limit on moves refuses nothing here, because a cursor has far fewer entries than
        // that.
        let _ = list.move_before(*key, follower.unwrap_or(0));
    }
}

/// Requests the songs of an album that its cursor has not queued yet, behind its last entry.
fn adopt_album(view: View<'_>, order: &mut Order, cursor: &Cursor, room: &Room) {
    let plan = &cursor.plan;
    let group = cursor.id.0;
    let is_own = |row: &Row| cursor.entries.iter().any(|entry| RowId::Request(entry.0) == row.id);
    for row in order.requests.iter_mut().filter(|row| is_own(row)) {
        row.group = group;
    }

    let at = match order.requests.iter().rposition(is_own) {
        Some(last) => last + 1,
        None if order.current.iter().any(is_own) => 0,
        None => order.requests.len(),
    };

    let unqueued =
        cursor_songs(view, cursor, room).into_iter().filter(|slot| !has_taken(cursor, *slot));
    let rows = unqueued.map(|slot| Row { group, ..Row::of_item(Some(slot.item), &cursor.by) });
    let rows: Vec<Row> = rows.take(QUEUE_ENTRIES_MAX).map(|row| order.numbered(row)).collect();
    order.requests.splice(at..at, rows);
    for (rank, row) in (0..).zip(&mut order.requests) {
        row.rank = rank;
    }

    let selection = plan.selection.clone();
    let title = plan.title.clone();
    order.groups.push(RequestGroup {
        id: group,
        selection,
        title,
        shuffle: plan.seed != 0,
        ..RequestGroup::default()
    });
}

/// Takes a cursor's entries out of the requests. Returns the cursor's current song, and the keys of
/// its waiting songs.
fn adopt_entries(
    core: &Core,
    order: &mut Order,
    cursor: &Cursor,
    room: &Room,
    queue: &[Entry],
    songs: &[Slot],
) -> (Option<Slot>, Vec<u32>) {
    // An entry names only its track, so the cursor's songs are looked up by that.
    let mut taken = BTreeMap::<_, Vec<Slot>>::new();
    for slot in songs.iter().filter(|slot| has_taken(cursor, **slot)) {
        let track = core.library.item(slot.item).and_then(|item| item.track);
        taken.entry(track).or_default().push(*slot);
    }

    let mut current = None;
    let mut waiting = Vec::new();
    let mut adopted = BTreeSet::new();
    for (at, entry) in queue.iter().enumerate().rev() {
        let is_own = cursor.entries.contains(&entry.id);
        // Repeat has queued its played songs again, and the list's next pass has them.
        let is_repeated = room.repeat() == Repeat::All && entry.added_by == cursor.by;
        if !is_own && !is_repeated {
            continue;
        }

        let Some(slot) = taken.get_mut(&Some(entry.track)).and_then(Vec::pop) else { continue };
        if at == 0 {
            current = Some(slot);
            continue;
        }
        if let Some(request) = order.entries.insert(entry.id, RowId::List(slot.key)) {
            adopted.insert(request);
        }
        if is_own || cursor.has_ended {
            waiting.insert(0, slot.key);
        }
    }

    order.requests.retain(|row| !adopted.contains(&row.id));
    (current, waiting)
}

/// A cursor's songs in play order, from its first song on.
fn cursor_songs(view: View<'_>, cursor: &Cursor, room: &Room) -> Vec<Slot> {
    let viewer = view.personal_viewer(cursor.by.id(), Some(room.code()));
    let members = Selection::parse(&cursor.plan.selection)
        .map(|selection| view.members_to_play(&viewer, selection, cursor.plan.seed != 0));
    let members = in_play_order(&cursor.plan, members.unwrap_or_default());
    members.iter().map(|member| Slot::new(member.key as u32, member.item.id)).collect()
}

fn has_taken(cursor: &Cursor, slot: Slot) -> bool {
    cursor.taken.contains(&u64::from(slot.key))
}
