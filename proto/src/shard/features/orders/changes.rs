//! Applies `ChangeOrder`: the changes that name rows rather than queue entries. Each needs the
//! right of the command that it resembles.

use std::collections::BTreeSet;

use super::entries::Cause;
use super::requests::Added;
use super::{Context, RoomOrders, commands};
use crate::answer::{Count, Encode, Revised};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::event::{Album, Event, EventKind};
use crate::ids::{EntryId, RoomCode, check_user_name};
use crate::library::ItemId;
use crate::order::{Order, Row, RowId};
use crate::reject;
use crate::rules::Role;
use crate::shard::Core;
use crate::shard::answers::Proposal;
use crate::shard::features::{Act, View};
use crate::wire::log::v1 as log;
use log::change_order::Kind;

/// A placeholder for checks of rights. It stands for an entry that is neither current nor the
/// sender's.
pub(super) const ANY_ENTRY: EntryId = EntryId(0);

/// What a change reports besides the room's revision.
pub(in crate::shard) enum Report {
    Nothing,
    /// The first new entry.
    Entry(EntryId),
    /// The number of a row's upvotes, or of the requests that were restored or removed.
    Count(Count),
}

impl Encode for Report {
    fn encode(self) -> u64 {
        match self {
            Self::Nothing => 0,
            Self::Entry(entry) => entry.encode(),
            Self::Count(count) => count.encode(),
        }
    }
}

/// The events of a change, and what it reports.
type Changed = Result<(Vec<Event>, Report), Rejection>;

impl RoomOrders {
    /// Applies a change to a room's order, and returns the room's revision with the report. A
    /// person must be a member of the room, and their change counts as a use of it.
    pub(in crate::shard) fn change_order(
        &mut self,
        cx: &mut dyn Context,
        change: &log::ChangeOrder,
        proposal: Proposal<'_>,
    ) -> Result<Revised<Report>, Rejection> {
        let Proposal { sender, times, applied, .. } = proposal;
        let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
        let act = Act { code, by: &sender.author, times };
        let excerpt = change.excerpt.as_ref();

        let (events, value) = match change.kind.as_ref().ok_or(Malformed::Missing("the change"))? {
            // The leader proposes this on its own, so no rights are checked.
            Kind::Fill(fill) => {
                let events = self.fill(cx, ItemId(fill.unplayable), excerpt, act)?;
                (events, Report::Nothing)
            }
            kind => {
                check_user_name(act.by).map_err(Malformed::from)?;
                cx.expect_role(code, act.by, Role::Listener)?;
                self.expect_no_later_edit(change.undoes, act)?;
                let edited = self.edit_order(cx, kind, excerpt, act)?;
                cx.mark_used(code, times);
                edited
            }
        };

        if !events.is_empty() {
            applied.events.push((code.clone(), events));
        }
        Ok(Revised { revision: cx.rooms[code].revision().0, value })
    }

    /// Brings a room's queue up to date with its order. `unplayable` is an item whose file can't be
    /// copied, and its rows are removed.
    fn fill(
        &mut self,
        cx: &mut dyn Context,
        unplayable: ItemId,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let mut order = self.order_for(cx.view(), act)?;
        let total = |order: &Order| {
            order.requests.len() + order.list().map_or(0, |list| list.total as usize)
        };
        let total_before = total(&order);

        // An outdated excerpt must not hold up the queue. The leader sends another.
        let _ = take_excerpt(&mut order, excerpt);
        #[cfg(feature = "planted")]
        if let Some(list) = order.list_mut().filter(|list| list.seed != 0)
            && crate::planted::OrderBug::ForgetfulShuffle.is_planted()
        {
            list.taken = imbl::OrdSet::unit(list.position);
        }

        // The room does not wait for a song that the list has left out meanwhile.
        let is_left_out =
            |row: &Row| matches!(row.id, RowId::List(_)) && order.row(row.id).is_none();
        if order.is_switching() && order.current.as_ref().is_some_and(is_left_out) {
            order.defer_current();
        }

        let is_unplayable = |row: &Row| row.item == Some(unplayable);
        let awaited = order.current.take_if(|row| order.switch.is_some() && is_unplayable(row));
        let rows: Vec<Row> = order.upcoming().filter(is_unplayable).chain(awaited).collect();
        for row in rows {
            order.remove(row.id)?;
        }

        let cause = if total(&order) == total_before { Cause::Upkeep } else { Cause::Edit(None) };
        Ok(self.store_order(cx, order, cause, act))
    }

    /// Applies a change that a person has asked for.
    fn edit_order(
        &mut self,
        cx: &mut dyn Context,
        kind: &Kind,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Changed {
        let without_report = |events| (events, Report::Nothing);

        match kind {
            Kind::StartList(start) => {
                let added = self.start_list(cx, start, excerpt, act);
                self.with_first_entry(cx, added, act)
            }
            Kind::RequestSongs(asked) => {
                let added = self.request_songs(cx, asked, act);
                self.with_first_entry(cx, added, act)
            }
            Kind::Shuffle(seed) => self.set_shuffle(cx, *seed, excerpt, act).map(without_report),

            Kind::UndoClear(_) => {
                self.expect_right(cx.view(), &Command::Clear, act)?;
                cx.expect_requests_open(act.code)?;
                let order = self.order_for(cx.view(), act)?;
                let (events, restored) = self.undo_clear(cx, order, act)?;
                Ok((events, Report::Count(Count::of(restored))))
            }
            Kind::UndoList(_) => {
                self.expect_right(cx.view(), &Command::Clear, act)?;
                cx.expect_requests_open(act.code)?;
                self.undo_list(cx, act).map(without_report)
            }
            Kind::EndList(_) => {
                self.expect_right(cx.view(), &Command::Clear, act)?;
                cx.expect_requests_open(act.code)?;
                Ok(without_report(self.end_list(cx, act)))
            }

            Kind::Restore(row) if cx.rules.orders.names_request(row)? => {
                self.restore_request(cx, parse_row(row)?, act).map(without_report)
            }
            Kind::Restore(row) => self.restore_to_list(cx, row, excerpt, act).map(without_report),

            Kind::WithdrawVote(_) => Ok(without_report(self.withdraw_vote(cx, act))),
            Kind::Upvote(row) => self.upvote(cx, parse_row(row)?, true, act),
            Kind::WithdrawUpvote(row) => self.upvote(cx, parse_row(row)?, false, act),
            Kind::RemoveGroup(row) => self.remove_group(cx, parse_row(row)?, excerpt, act),
            Kind::RemoveRequests(row) => self.remove_requests(cx, parse_row(row)?, act),
            Kind::Play(row)
            | Kind::Remove(row)
            | Kind::Next(row)
            | Kind::Move(log::MoveRow { row, .. }) => {
                self.edit_row(cx, kind, parse_row(row)?, excerpt, act).map(without_report)
            }

            Kind::Fill(_) => Err(Malformed::Contradiction("a fill by a person").into()),
        }
    }

    /// Completes a change that has added songs. Its first entry is reported, and starts at the
    /// sender's saved position if it is spoken.
    fn with_first_entry(&mut self, cx: &mut dyn Context, added: Added, act: Act<'_>) -> Changed {
        let (mut events, entry) = added?;
        events.extend(cx.start_at_position(self, act.code, entry, act.by, act.times));
        Ok((events, Report::Entry(entry)))
    }

    /// Plays, removes or moves one row.
    fn edit_row(
        &mut self,
        cx: &mut dyn Context,
        kind: &Kind,
        id: RowId,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let mut order = self.order_for(cx.view(), act)?;
        take_excerpt(&mut order, excerpt)?;
        let row = order.expect_row(id)?;

        // The row that a moved row is to go ahead of. `None` means the end.
        let before = match kind {
            Kind::Move(moved) if !moved.before.is_empty() => {
                Some(order.expect_row(parse_row(&moved.before)?)?)
            }
            Kind::Next(_) => order.upcoming().next(),
            _ => None,
        };
        let before = before.map(|row| row.id);

        // Rights are checked for the equivalent command on the row's queue entry.
        let entry_of = |row| commands::waiting_entry(cx, &order, row, act);
        let entry = entry_of(id).unwrap_or(ANY_ENTRY);
        let command = match kind {
            Kind::Play(_) => Command::Jump { entry },
            Kind::Remove(_) => Command::Remove { entry },
            _ => Command::Move { entry, before: before.and_then(entry_of) },
        };
        if let Command::Remove { .. } = command {
            self.expect_remove(cx.view(), &row, act)?;
        } else {
            self.expect_right(cx.view(), &command, act)?;
            // A list has the songs that its author may play. Others must not choose a song from it
            // that they may not see.
            if let Some(item) = row.item
                && entry == ANY_ENTRY
                && matches!(id, RowId::List(_))
            {
                let viewer = cx.view().personal_viewer(act.by.id(), Some(act.code));
                cx.view().item_for(&viewer, item)?;
            }
        }

        if self.has_plain_queue(cx, act) {
            return cx.edit(self, act.code, &command, act.by, act.times);
        }
        match command {
            Command::Jump { .. } => self.play_row(cx, id, order, act),
            Command::Remove { .. } => self.remove_row(cx, id, order, act),
            _ => {
                let unpins = matches!(kind, Kind::Move(moved) if moved.unpin);
                let placement =
                    if unpins { log::Placement::InTurn } else { log::Placement::Pinned };
                self.move_row(cx, id, before, placement, order, act)
            }
        }
    }

    /// Undoes the removal of a song of the list, or its move to the requests.
    fn restore_to_list(
        &mut self,
        cx: &mut dyn Context,
        row: &str,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let mut order = self.order_for(cx.view(), act)?;
        let moved = RowId::parse(row).filter(|id| cx.rules.orders.is_taken_from_list(&order, *id));
        if let Some(id) = moved {
            self.expect_right(cx.view(), &Command::Move { entry: ANY_ENTRY, before: None }, act)?;
            take_excerpt(&mut order, excerpt)?;
            order.return_to_list(id, act.by)?;
        } else {
            self.expect_right(cx.view(), &Command::Remove { entry: ANY_ENTRY }, act)?;
            order.put_back(parse_row(row)?)?;
        }
        Ok(self.store_edit(cx, order, None, act))
    }

    /// Turns the list's shuffle on with a seed, or off with 0. Without a list, a seed shuffles the
    /// queue once.
    fn set_shuffle(
        &mut self,
        cx: &mut dyn Context,
        seed: u64,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        self.expect_right(cx.view(), &Command::Shuffle { seed }, act)?;
        let mut order = self.order_for(cx.view(), act)?;

        match order.list() {
            None if seed == 0 => Ok(Vec::new()),
            None => cx.edit(self, act.code, &Command::Shuffle { seed }, act.by, act.times),
            // The shuffle is already as requested.
            Some(list) if (list.seed == 0) == (seed == 0) => Ok(Vec::new()),
            Some(_) => {
                cx.rules.orders.pin_song_after_announcement(&mut order);
                order.set_shuffle(seed);
                let excerpt = excerpt.ok_or_else(outdated)?;
                take_excerpt(&mut order, Some(excerpt))?;
                Ok(self.store_shuffled(cx, seed, order, act))
            }
        }
    }

    /// Adds or withdraws the sender's upvote, and reports how many upvotes the row has then.
    fn upvote(&mut self, cx: &mut dyn Context, row: RowId, is_on: bool, act: Act<'_>) -> Changed {
        self.expect_right(cx.view(), &Command::Vote { entry: ANY_ENTRY, present: 0 }, act)?;

        let mut order = self.order_for(cx.view(), act)?;
        let before = order.row(row).map(|row| row.upvotes.len());
        let count = order.set_upvote(row, act.by, is_on)?;
        self.current.expect_space(act.code, &order)?;

        let has_changed = before != Some(count);
        let events = if has_changed { self.store_edit(cx, order, None, act) } else { Vec::new() };
        Ok((events, Report::Count(Count::of(count))))
    }

    /// Removes the waiting requests of the album or playlist that a row belongs to. A row that
    /// belongs to none is removed by itself.
    fn remove_group(
        &mut self,
        cx: &mut dyn Context,
        id: RowId,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Changed {
        let order = self.order_for(cx.view(), act)?;
        let row = order.current.clone().filter(|row| row.id == id).or_else(|| order.row(id));
        let Some(row) = row.filter(|row| row.group != 0 || uploaded_album(cx, row).is_some())
        else {
            let events = self.edit_row(cx, &Kind::Remove(id.to_string()), id, excerpt, act)?;
            return Ok((events, Report::Count(Count(1))));
        };
        self.expect_remove(cx.view(), &row, act)?;

        let is_in_group = |other: &&Row| match row.group {
            0 => other.by == row.by && uploaded_album(cx, other) == uploaded_album(cx, &row),
            group => other.group == group,
        };
        let removed = order.requests.iter().filter(is_in_group).map(|other| other.id).collect();
        self.remove_all(cx, order, &removed, act)
    }

    /// Removes the waiting requests of the person who asked for this row.
    fn remove_requests(&mut self, cx: &mut dyn Context, id: RowId, act: Act<'_>) -> Changed {
        let order = self.order_for(cx.view(), act)?;
        let row = match &order.current {
            Some(current) if current.id == id => current.clone(),
            _ => order.expect_row(id)?,
        };
        self.expect_remove(cx.view(), &row, act)?;

        let theirs = order.requests.iter().filter(|request| request.by == row.by);
        let removed = theirs.map(|request| request.id).collect();
        self.remove_all(cx, order, &removed, act)
    }

    /// Removes these requests, and reports how many they are.
    fn remove_all(
        &mut self,
        cx: &mut dyn Context,
        mut order: Order,
        removed: &BTreeSet<RowId>,
        act: Act<'_>,
    ) -> Changed {
        order.requests.retain(|request| !removed.contains(&request.id));
        let report = Report::Count(Count::of(removed.len()));
        if !self.has_plain_queue(cx, act) {
            return Ok((self.store_edit(cx, order, None, act), report));
        }

        // A plain queue gets no order by this, so its entries are removed directly.
        if let Some(before) = self.order_with_notes(cx.view(), act) {
            self.note_removals(cx, &before, &order, act);
        }
        let mut events = Vec::new();
        for (entry, row) in order.entries {
            if removed.contains(&row) {
                let kind = EventKind::Removed { entry };
                events.push(cx.append(self, act.code, kind, act.by, act.times));
            }
        }
        Ok((events, report))
    }

    /// Withdraws the sender's vote to skip the current song or live sound, if they have voted.
    fn withdraw_vote(&mut self, cx: &mut dyn Context, act: Act<'_>) -> Vec<Event> {
        let room = &cx.rooms[act.code];
        let times = act.times.without_lead();
        let heard = room.at(times.effective_in(room)).entry.map(|entry| entry.id);
        let heard = room.current_live().map(|live| live.stream).or(heard);

        let voted = heard.filter(|entry| room.votes(*entry).voters.contains(act.by));
        let Some(entry) = voted else { return Vec::new() };
        vec![cx.append(self, act.code, EventKind::VoteWithdrawn { entry }, act.by, times)]
    }

    /// Whether the room has neither an order nor cursors, so that each row is a queue entry and
    /// nothing more.
    fn has_plain_queue(&self, core: &Core, act: Act<'_>) -> bool {
        self.stored_order(act.code).is_none() && core.library.rooms.cursors_of(act.code).is_empty()
    }

    /// Checks that the sender may remove a row.
    fn expect_remove(&self, view: View<'_>, row: &Row, act: Act<'_>) -> Result<(), Rejection> {
        if row.by == *act.by {
            view.expect_role(act.code, act.by, Role::FOR_OWN_SONGS)
        } else if row.by.is_announcement() {
            view.expect_role(act.code, act.by, Role::FOR_ANNOUNCEMENTS)
        } else {
            self.expect_right(view, &Command::Remove { entry: ANY_ENTRY }, act)
        }
    }

    /// Checks that the sender may send a command.
    pub(super) fn expect_right(
        &self,
        view: View<'_>,
        command: &Command,
        act: Act<'_>,
    ) -> Result<(), Rejection> {
        let person = act.by.id().and_then(|id| view.people.get(id));
        Ok(view.may(self, person, act.by, act.code, command, act.times.audible)?)
    }
}

/// The album of an uploaded file. Files are requested one by one, so only their tags say that they
/// form an album.
fn uploaded_album<'a>(core: &'a Core, row: &Row) -> Option<Album<'a>> {
    let is_upload = row.item.is_none() && row.placement != log::Placement::Pick;
    if !is_upload {
        return None;
    }
    core.songs.get(&row.track?)?.from_album()
}

/// Gives the order's list the excerpt that came with a change. Refuses an excerpt that was made for
/// another version of the list.
fn take_excerpt(order: &mut Order, excerpt: Option<&log::Excerpt>) -> Result<(), Rejection> {
    let Some(excerpt) = excerpt else { return Ok(()) };
    let version = order.version;
    let list = order.list_mut().filter(|list| excerpt.version == version && list.fits(excerpt));
    list.ok_or_else(outdated)?.set_excerpt(excerpt);
    Ok(())
}

fn outdated() -> Rejection {
    reject!(Unavailable::list_changed, "somebody changed the list at the same time; try again")
}

fn parse_row(row: &str) -> Result<RowId, Rejection> {
    RowId::parse(row).ok_or_else(|| Rejection::not_waiting(&"that row"))
}

pub(in crate::shard) fn names_request(row: &str) -> Result<bool, Rejection> {
    Ok(parse_row(row)?.key().is_none())
}
