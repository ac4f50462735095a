//! Applies `ChangeOrder`: the changes that name rows rather than queue entries. Each needs the
//! right of the command that it resembles.

use std::collections::BTreeSet;

use super::entries::Cause;
use super::requests::Added;
use super::{Context, RoomOrders, commands};
use crate::answer::{Count, Encode, Revised};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::event::{Album, Event, EventKind};
use crate::ids::{EntryId, RoomCode, check_user_name};
use crate::library::ItemId;
use crate::order::{Order, Row, RowId};
use crate::rules::Role;
use crate::shard::Core;
use crate::shard::answers::Proposal;
use crate::shard::features::{Act, View};
use crate::wire::log::v1 as log;
use log::change_order::Kind;

/// For a check of rights: an entry that is neither current nor the sender's.
pub(super) const ANY: EntryId = EntryId(0);

/// What a change reports besides the room's revision.
pub(in crate::shard) enum Report {
    Nothing,
    /// The first new entry.
    Entry(EntryId),
    /// The upvotes of a row, or the requests that came back or went.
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

type Changed = Result<(Vec<Event>, Report), Rejection>;

impl RoomOrders {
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
            Kind::Fill(fill) => {
                (self.fill(cx, ItemId(fill.unplayable), excerpt, act)?, Report::Nothing)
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

    fn fill(
        &mut self,
        cx: &mut dyn Context,
        unplayable: ItemId,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Result<Vec<Event>, Rejection> {
        let mut order = self.order_for(cx.view(), act)?;
        let total =
            |order: &Order| order.requests.len() + order.list().map_or(0, |it| it.total as usize);
        let before = total(&order);
        // An outdated excerpt must not hold up the queue. The leader sends another.
        take_excerpt(&mut order, excerpt).ok();
        #[cfg(feature = "planted")]
        if let Some(list) = order.list_mut().filter(|list| list.seed != 0)
            && crate::planted::OrderBug::ForgetfulShuffle.is_planted()
        {
            list.taken = imbl::OrdSet::unit(list.position);
        }

        // The room does not wait for a song that the list has left out meanwhile.
        let is_left_out = |row: &Row| row.id.key().is_some() && order.row(row.id).is_none();
        if order.is_switching() && order.current.as_ref().is_some_and(is_left_out) {
            order.defer_current();
        }

        let is_bad = |row: &Row| row.item == Some(unplayable);
        let awaited = order.current.take_if(|row| order.switch.is_some() && is_bad(row));
        for row in order.upcoming().filter(is_bad).chain(awaited).collect::<Vec<_>>() {
            order.remove(row.id)?;
        }
        let cause = if total(&order) == before { Cause::Upkeep } else { Cause::Edit(None) };
        Ok(self.store_order(cx, order, cause, act))
    }

    fn edit_order(
        &mut self,
        cx: &mut dyn Context,
        kind: &Kind,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Changed {
        let uncounted = |events| (events, Report::Nothing);
        match kind {
            Kind::StartList(start) => {
                let added = self.start_list(cx, start, excerpt, act);
                self.with_first_entry(cx, added, act)
            }
            Kind::RequestSongs(asked) => {
                let added = self.request_songs(cx, asked, act);
                self.with_first_entry(cx, added, act)
            }
            Kind::Shuffle(seed) => self.set_shuffle(cx, *seed, excerpt, act).map(uncounted),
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
                self.undo_list(cx, act).map(uncounted)
            }
            Kind::EndList(_) => {
                self.expect_right(cx.view(), &Command::Clear, act)?;
                cx.expect_requests_open(act.code)?;
                Ok(uncounted(self.end_list(cx, act)))
            }
            Kind::Restore(row) if cx.owns_requests() && parse(row)?.key().is_none() => {
                self.restore_request(cx, parse(row)?, act).map(uncounted)
            }
            Kind::Restore(row) => self.restore_to_list(cx, row, excerpt, act).map(uncounted),
            Kind::WithdrawVote(_) => Ok(uncounted(self.withdraw_vote(cx, act))),
            Kind::Upvote(row) => self.upvote(cx, parse(row)?, true, act),
            Kind::WithdrawUpvote(row) => self.upvote(cx, parse(row)?, false, act),
            Kind::RemoveGroup(row) => self.remove_group(cx, parse(row)?, excerpt, act),
            Kind::Play(row)
            | Kind::Remove(row)
            | Kind::Next(row)
            | Kind::Move(log::MoveRow { row, .. }) => {
                self.edit_row(cx, kind, parse(row)?, excerpt, act).map(uncounted)
            }
            Kind::Fill(_) => Err(Malformed::Contradiction("a fill by a person").into()),
        }
    }

    fn with_first_entry(&mut self, cx: &mut dyn Context, added: Added, act: Act<'_>) -> Changed {
        let (mut events, entry) = added?;
        events.extend(cx.start_at_position(self, act.code, entry, act.by, act.times));
        Ok((events, Report::Entry(entry)))
    }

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
        let before = match kind {
            Kind::Move(moved) if !moved.before.is_empty() => {
                Some(order.expect_row(parse(&moved.before)?)?)
            }
            Kind::Next(_) => order.upcoming().next(),
            _ => None,
        };

        let before = before.map(|row| row.id);
        let entry_of = |row| commands::waiting_entry(cx, &order, row, act);
        let entry = entry_of(id).unwrap_or(ANY);
        let command = match kind {
            Kind::Play(_) => Command::Jump { entry },
            Kind::Remove(_) => Command::Remove { entry },
            _ => Command::Move { entry, before: before.and_then(entry_of) },
        };
        if let Command::Remove { .. } = command {
            self.expect_remove(cx.view(), &row, act)?;
        } else {
            self.expect_right(cx.view(), &command, act)?;
            // The list has what its author may play. Others can't choose from it what they may not
            // see.
            if let Some(item) = row.item
                && entry == ANY
                && id.key().is_some()
            {
                cx.view().item_for(&cx.view().viewer(act.by.id(), false, Some(act.code)), item)?;
            }
        }

        match command {
            _ if self.has_plain_queue(cx, act) => {
                cx.edit(self, act.code, &command, act.by, act.times)
            }
            Command::Jump { .. } => self.play_row(cx, id, order, act),
            Command::Remove { .. } => self.remove_row(cx, id, order, act),
            _ => {
                let unpins = matches!(kind, Kind::Move(moved) if moved.unpin);
                self.move_row(cx, id, before, unpins, order, act)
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
        let moved = RowId::parse(row).filter(|id| order.is_taken_from_list(*id));
        if let Some(id) = moved
            && cx.has_controls()
        {
            self.expect_right(cx.view(), &Command::Move { entry: ANY, before: None }, act)?;
            take_excerpt(&mut order, excerpt)?;
            order.return_to_list(id, act.by)?;
        } else {
            self.expect_right(cx.view(), &Command::Remove { entry: ANY }, act)?;
            order.put_back(parse(row)?)?;
        }
        Ok(self.store_edit(cx, order, None, act))
    }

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
            Some(list) if (list.seed == 0) == (seed == 0) => Ok(Vec::new()),
            Some(_) => {
                order.set_shuffle(seed);
                take_excerpt(&mut order, Some(excerpt.ok_or_else(outdated)?))?;
                Ok(self.store_shuffled(cx, seed, order, act))
            }
        }
    }

    fn upvote(&mut self, cx: &mut dyn Context, row: RowId, is_on: bool, act: Act<'_>) -> Changed {
        self.expect_right(cx.view(), &Command::Vote { entry: ANY, present: 0 }, act)?;
        let mut order = self.order_for(cx.view(), act)?;
        let before = order.row(row).map(|row| row.upvotes.len());
        let count = order.set_upvote(row, act.by, is_on)?;
        self.current.expect_space(act.code, &order)?;
        let is_news = before != Some(count);
        let events = if is_news { self.store_edit(cx, order, None, act) } else { Vec::new() };
        Ok((events, Report::Count(Count::of(count))))
    }

    fn remove_group(
        &mut self,
        cx: &mut dyn Context,
        id: RowId,
        excerpt: Option<&log::Excerpt>,
        act: Act<'_>,
    ) -> Changed {
        let mut order = self.order_for(cx.view(), act)?;
        let row = order.current.clone().filter(|row| row.id == id).or_else(|| order.row(id));
        let Some(row) = row.filter(|row| row.group != 0 || uploaded_album(cx, row).is_some())
        else {
            let events = self.edit_row(cx, &Kind::Remove(id.to_string()), id, excerpt, act)?;
            return Ok((events, Report::Count(Count(1))));
        };

        self.expect_remove(cx.view(), &row, act)?;
        let is_with_it = |other: &mut Row| match row.group {
            0 => other.by == row.by && uploaded_album(cx, other) == uploaded_album(cx, &row),
            group => other.group == group,
        };

        let removed: BTreeSet<_> =
            order.requests.extract_if(.., is_with_it).map(|it| it.id).collect();
        let report = Report::Count(Count::of(removed.len()));
        if !self.has_plain_queue(cx, act) {
            return Ok((self.store_edit(cx, order, None, act), report));
        }
        if let Some(before) = self.order_with_notes(cx.view(), act) {
            self.note_removals(cx, &before, &order, act);
        }

        let entries = order.entries.into_iter().filter(|(_, row)| removed.contains(row));
        let kinds = entries.map(|(entry, _)| EventKind::Removed { entry });
        let events = kinds.map(|kind| cx.append(self, act.code, kind, act.by, act.times)).collect();
        Ok((events, report))
    }

    fn withdraw_vote(&mut self, cx: &mut dyn Context, act: Act<'_>) -> Vec<Event> {
        let room = &cx.rooms[act.code];
        let times = act.times.without_lead();
        let heard = room.at(times.effective_in(room)).entry.map(|entry| entry.id);
        let heard = room.current_live().map(|live| live.stream).or(heard);
        let voted = heard.filter(|entry| room.votes(*entry).voters.contains(act.by));
        let kind = voted.map(|entry| EventKind::VoteWithdrawn { entry });
        Vec::from_iter(kind.map(|kind| cx.append(self, act.code, kind, act.by, times)))
    }

    /// Whether each row is a queue entry and nothing more.
    fn has_plain_queue(&self, core: &Core, act: Act<'_>) -> bool {
        self.stored_order(act.code).is_none() && core.library.rooms.cursors_of(act.code).is_empty()
    }

    fn expect_remove(&self, view: View<'_>, row: &Row, act: Act<'_>) -> Result<(), Rejection> {
        match row.by == *act.by {
            true => view.expect_role(act.code, act.by, Role::FOR_OWN_SONGS),
            false if row.by.is_announcement() => {
                view.expect_role(act.code, act.by, Role::FOR_ANNOUNCEMENTS)
            }
            false => self.expect_right(view, &Command::Remove { entry: ANY }, act),
        }
    }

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

/// Files are requested one by one, so only their tags say that they are an album.
fn uploaded_album<'a>(core: &'a Core, row: &Row) -> Option<Album<'a>> {
    let is_upload = row.item.is_none() && row.placement != log::Placement::Pick;
    if !is_upload {
        return None;
    }
    core.songs.get(&row.track?)?.from_album()
}

fn take_excerpt(order: &mut Order, excerpt: Option<&log::Excerpt>) -> Result<(), Rejection> {
    let Some(excerpt) = excerpt else { return Ok(()) };
    let version = order.version;
    let list = order.list_mut().filter(|list| excerpt.version == version && list.fits(excerpt));
    list.ok_or_else(outdated)?.set_excerpt(excerpt);
    Ok(())
}

fn outdated() -> Rejection {
    Rejection::other(
        ErrorCode::Unavailable,
        "somebody changed the list at the same time; try again",
    )
}

fn parse(row: &str) -> Result<RowId, Rejection> {
    RowId::parse(row).ok_or_else(|| Rejection::row_unknown(&"that row"))
}
