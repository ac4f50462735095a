//! The order of requests: by round of turns, then by upvotes, then by arrival.
//!
//! A song that begins in its turn changes nobody else's position, so the queue stays right without
//! a leader.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{Order, Row, RowId};
use crate::author::Author;
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::library::shuffle_rank;
use crate::limits::COUNTED_ENTRIES_MAX;
use crate::reject;
use crate::wire::log::v1::Placement;

impl Order {
    /// The round of each request that takes a turn, where 0 is the current round. A person's songs
    /// are ordered by their upvotes, and then by when the person asked for them.
    pub fn rounds(&self) -> BTreeMap<RowId, usize> {
        let takes_turn = |row: &&Row| self.is_fair && row.placement == Placement::InTurn;
        let mut rows: Vec<&Row> = self.requests.iter().filter(takes_turn).collect();
        let upvotes = |row: &Row| if self.has_controls { row.upvotes.len() } else { 0 };
        rows.sort_by_key(|row| (Reverse(upvotes(row)), row.rank));

        let mut next_round_of = BTreeMap::new();
        let mut rounds = BTreeMap::new();
        for row in rows {
            let person = row.turn_of();
            let first_round: usize = if self.had_turn.contains(person) { 1 } else { 0 };
            let round = next_round_of.entry(person).or_insert(first_round);
            rounds.insert(row.id, *round);
            *round += 1;
        }
        rounds
    }

    /// Adds requests, and returns the id of the first. With `next` they go ahead of all others.
    pub(crate) fn request(&mut self, rows: Vec<Row>, next: bool) -> RowId {
        let first = RowId::Request(self.next_row);
        let at = if next { 0 } else { self.requests.len() };
        let placement = if next { Placement::Pinned } else { Placement::InTurn };

        let rows: Vec<Row> =
            rows.into_iter().map(|row| self.numbered(Row { placement, ..row })).collect();
        self.requests.splice(at..at, rows);
        first
    }

    /// The number of a person's requests. Songs that wait to be repeated count, as they do in the
    /// queue.
    pub(crate) fn waiting_of(&self, person: &Author) -> usize {
        self.requests.iter().filter(|row| row.by == *person).count()
    }

    /// Moves a row ahead of another one, or to the end of its section. A row that is moved among
    /// the requests becomes a pinned request.
    pub(crate) fn move_row(
        &mut self,
        id: RowId,
        before: Option<RowId>,
        by: &Author,
    ) -> Result<(), Rejection> {
        let mut row = self.expect_row(id)?;
        if let Some(before) = before {
            self.expect_row(before)?;
        }
        if before == Some(id) {
            return Ok(());
        }

        let target_index =
            |requests: &[Row]| requests.iter().position(|row| Some(row.id) == before);
        if let RowId::List(key) = id
            && let Some(list) = &mut self.list
        {
            self.version += 1;
            let stays_in_list = target_index(&self.requests).is_none();
            if stays_in_list {
                // *Previous* would take the list to the song's new position.
                self.history.retain(|row| row.id != id);
                // The key 0 stands for the end of the list.
                return list.move_before(key, before.and_then(RowId::key).unwrap_or(0));
            }

            list.taken.insert(key);
            // An entry can't change its author, so somebody else's move makes a new one.
            row = self.numbered(Row { by: by.clone(), ..row });
        }

        self.take_request(id);
        let at = target_index(&self.requests).unwrap_or(self.requests.len());
        let pinned =
            Row { placement: Placement::Pinned, is_automatic: false, is_from_list: false, ..row };
        self.requests.insert(at, pinned);
        Ok(())
    }

    /// Lets turns and upvotes decide the position of a request again.
    pub(crate) fn unpin(&mut self, id: RowId) {
        let request = self.requests.iter_mut().find(|row| row.id == id);
        if let Some(row) = request.filter(|row| !row.by.is_announcement()) {
            row.placement = Placement::InTurn;
        }
    }

    /// Whether the list's pass leaves out a song although it was not removed. That is the case for
    /// a song that was moved to the requests.
    pub(crate) fn is_taken_from_list(&self, id: RowId) -> bool {
        let Some(list) = self.list() else { return false };
        let Some(key) = id.key() else { return false };
        list.taken.contains(&key) && !list.removed.contains(&key)
    }

    /// Undoes a person's move of a song from the list to the requests.
    pub(crate) fn return_to_list(&mut self, id: RowId, by: &Author) -> Result<(), Rejection> {
        let item = self.expect_row(id)?.item;
        let is_moved =
            |row: &&Row| row.item == item && row.by == *by && row.placement == Placement::Pinned;
        let Some(request) = self.requests.iter().filter(is_moved).map(|row| row.id).max() else {
            return Err(reject!(
                Invalid::not_waiting,
                "that song is no longer among your requests"
            ));
        };

        self.take_request(request);
        if let Some(list) = &mut self.list
            && let RowId::List(key) = id
        {
            list.taken.remove(&key);
        }
        self.version += 1;
        Ok(())
    }

    /// Adds or withdraws a person's upvote. Returns how many upvotes the request has afterwards.
    pub(crate) fn set_upvote(
        &mut self,
        id: RowId,
        by: &Author,
        is_on: bool,
    ) -> Result<usize, Rejection> {
        let refuse = |message: &str| Rejection::for_programs(ErrorCode::Invalid, message);
        let Some(row) = self.requests.iter_mut().find(|row| row.id == id) else {
            return Err(reject!(
                Invalid::upvote_request,
                "only a waiting request can be upvoted; add the song to request it"
            ));
        };
        if row.by == *by {
            return Err(reject!(
                Invalid::upvote_own,
                "this is your own request; only others can upvote it"
            ));
        }
        if row.by.is_announcement() {
            return Err(refuse("an announcement plays next without upvotes"));
        }

        row.upvotes.remove(by);
        if is_on {
            row.upvotes.insert(by.clone());
        }
        Ok(row.upvotes.len())
    }

    /// Shuffles the requests once, except those that `stays` selects. Turns and upvotes still take
    /// precedence.
    pub(crate) fn shuffle_requests(&mut self, seed: u64, stays: impl Fn(&Row) -> bool) {
        let mut mixed: Vec<_> =
            (1..).zip(self.requests.iter().filter(|row| !stays(row)).cloned()).collect();
        mixed.sort_by_cached_key(|(position, _)| shuffle_rank(seed, *position));
        for (slot, (_, row)) in self.requests.iter_mut().filter(|row| !stays(row)).zip(mixed) {
            *slot = row;
        }

        // New ranks make the shuffled order survive the next sort.
        for at in 0..self.requests.len() {
            self.requests[at].rank = self.allocate_rank();
        }
    }

    /// Sorts the requests. Announcements come first, so that no edit holds one back. Pinned
    /// requests keep their positions, and the others fill the rest.
    pub(crate) fn sort_requests(&mut self) {
        if self.requests.iter().any(|row| row.by.is_announcement()) {
            self.requests.sort_by_key(|row| !row.by.is_announcement());
        }

        let rounds = self.rounds();
        let key = |row: &Row| {
            let round = rounds.get(&row.id).copied().unwrap_or(usize::MAX);
            (round, Reverse(row.upvotes.len()), row.rank)
        };
        let is_free = |row: &Row| row.placement != Placement::Pinned;
        let free = || self.requests.iter().filter(|row| is_free(row));
        if free().is_sorted_by_key(key) {
            return;
        }

        let mut sorted: Vec<Row> = free().cloned().collect();
        sorted.sort_by_cached_key(key);
        for (slot, row) in self.requests.iter_mut().filter(|row| is_free(row)).zip(sorted) {
            *slot = row;
        }
    }

    /// Starts fair turns. The request that is playing counts as the first turn of the first round.
    pub(crate) fn begin_turns(&mut self) {
        let is_turn = |row: &&Row| !row.id.is_list_song() && row.placement == Placement::InTurn;
        self.had_turn = self.current.iter().filter(is_turn).map(Row::turn_of).cloned().collect();
    }

    /// Records the turn of a row that begins to play. A round ends when somebody has a second song
    /// in it, or when another song plays while no request is waiting for its turn.
    pub(super) fn count_turn(&mut self, row: &Row) {
        if row.placement == Placement::Pinned {
            return;
        }

        let is_turn = self.is_fair && !row.id.is_list_song() && row.placement == Placement::InTurn;
        if is_turn {
            let is_round_over =
                self.had_turn.contains(row.turn_of()) || self.had_turn.len() >= COUNTED_ENTRIES_MAX;
            if is_round_over {
                self.had_turn.clear();
            }
            self.had_turn.insert(row.turn_of().clone());
        } else if self.rounds().is_empty() {
            self.had_turn.clear();
        }
    }

    /// Keeps the turns of a person who is about to be forgotten, so that no request changes its
    /// position.
    pub(crate) fn appoint_stand_in(&mut self, person: &Author) {
        let Some(first) = self.requests.iter().find(|row| row.by == *person) else { return };
        let stand_in = Author::stand_in(first.id);

        for row in self.requests.iter_mut().chain(&mut self.current).filter(|row| row.by == *person)
        {
            row.stand_in = Some(stand_in.clone());
        }
        if self.had_turn.remove(person) {
            self.had_turn.insert(stand_in);
        }
    }

    /// Removes and returns a request or a pick.
    pub(crate) fn take_request(&mut self, id: RowId) -> Option<Row> {
        let take = |rows: &mut Vec<Row>| {
            let index = rows.iter().position(|row| row.id == id)?;
            Some(rows.remove(index))
        };
        take(&mut self.requests).or_else(|| take(&mut self.picks))
    }

    /// Gives a song of the list a request id, so that it can outlast its list. Any other row is
    /// returned unchanged.
    pub(super) fn detached(&mut self, row: Row) -> Row {
        let is_from_list = self.has_controls;
        if row.id.is_list_song() { self.numbered(Row { is_from_list, ..row }) } else { row }
    }

    /// Gives a row the next request id and rank.
    pub(crate) fn numbered(&mut self, row: Row) -> Row {
        let rank = self.allocate_rank();
        Row { id: RowId::Request(rank), rank, ..row }
    }

    pub(super) fn allocate_rank(&mut self) -> u64 {
        let rank = self.next_row;
        self.next_row += 1;
        rank
    }
}
