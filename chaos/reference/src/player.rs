//! The reference player. It plays the requests first, then the list, then the radio's picks.

mod history;

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::mem::take;

use crate::list::{Key, List};
use crate::{Control, GUESTS, Person, Repeat, Song, Source, split_mix};

/// The votes that skip a song, among the two to four listeners that [`Control::Vote`] assumes.
const VOTES_TO_SKIP: usize = 2;

/// One room.
#[derive(Clone, Debug, Default)]
pub struct Player {
    /// The song that plays.
    pub current: Option<Row>,
    pub(crate) queue: Queue,
    cleared: Option<Queue>,
    picks: Vec<Row>,
    history: Vec<Row>,
    /// What *Previous* reaches after the history and the list's first song.
    earlier: Vec<Row>,
    had_turn: BTreeSet<Person>,
    votes: BTreeSet<Person>,
    repeat: Repeat,
    is_fair: bool,
    limit: Option<u16>,
    counter: u64,
    is_below_level_16: bool,
}

/// What a clear removes and its undo restores.
#[derive(Clone, Debug, Default)]
pub(crate) struct Queue {
    pub requests: Vec<Row>,
    pub list: Option<List>,
    has_radio: bool,
    /// The id of the list's song that played on after the clear.
    outlasting: Option<u64>,
}

/// A song in a player.
#[derive(Clone, Debug, Default)]
pub struct Row {
    /// The song's number.
    pub song: Song,
    /// Who asked for it, or started its list.
    pub by: Person,
    /// Who upvoted it.
    pub upvotes: BTreeSet<Person>,
    /// Set for a song of the list.
    pub key: Option<Key>,
    kind: Kind,
    id: u64,
    arrival: u64,
    group: Option<u64>,
    /// It has outlasted its list or its radio.
    is_from_list: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Kind {
    #[default]
    Plain,
    /// It keeps its position when the requests are sorted.
    Pinned,
    /// It has played, and was queued again by repeat.
    Repeated,
    /// The radio chose it.
    Pick,
}

impl Player {
    /// With the rules from before feature level 16.
    pub fn below_level_16() -> Self {
        Self { is_below_level_16: true, ..Self::default() }
    }

    /// The player after a control, or `None` if the control is refused.
    pub fn after(&self, by: Person, control: &Control) -> Option<Self> {
        let mut next = self.clone();
        next.apply(by, control)?;
        next.settle();
        Some(next)
    }

    /// All that follows the current song. On repeat that goes once around the list.
    pub fn upcoming(&self) -> Vec<Row> {
        let mut rows = self.queue.requests.clone();
        if let Some(list) = self.list() {
            let (mut again, left) = list.split();
            again.retain(|key| self.repeat == Repeat::All && Some(*key) != self.current_key());
            rows.extend(left.into_iter().chain(again).map(|key| listed(list, key)));
        }
        rows.into_iter().chain(self.picks.clone()).collect()
    }

    /// The seed of the list's shuffle, or 0. `None` without a list.
    pub fn seed(&self) -> Option<u64> {
        self.list().map(|list| list.seed)
    }

    /// Applies a person's control to the model. Returns `None` if it is refused or does not apply.
    fn apply(&mut self, by: Person, control: &Control) -> Option<()> {
        match *control {
            Control::Start { source, ref songs, first, seed, now } => {
                let list = new_list(by, source, songs, first, seed);
                self.start_list(list, now);
            }
            Control::Radio(..) if self.repeat == Repeat::All => return None,
            Control::Radio(song, now) => {
                self.replace_list(None);
                let pick =
                    self.fresh(Row { song, by: "radio", kind: Kind::Pick, ..Row::default() });
                self.queue.has_radio = true;
                if now { self.play(pick) } else { self.picks.push(pick) }
            }
            Control::Request(ref songs, next) => self.request(by, songs, next)?,
            Control::Scan(ref songs) => {
                self.queue.list.as_mut()?.songs.extend(songs.iter().zip(songs));
            }
            // Playback.
            Control::End if self.repeat == Repeat::One => self.votes.clear(),
            Control::End | Control::Skip => self.leave(),
            Control::RemoveCurrent => {
                let row = self.current.take()?;
                self.remove(&row);
            }
            Control::Previous => self.previous()?,
            Control::Shuffle(seed) => self.shuffle(seed),
            Control::Repeat(repeat) => self.repeat = repeat,
            // Edits of one row.
            Control::Play(at) => self.play(self.row(at)?),
            Control::Remove(at) => self.remove(&self.row(at)?),
            Control::RemoveGroup(at) => match self.row(at)?.group {
                None => self.remove(&self.row(at)?),
                group => self.queue.requests.retain(|row| row.group != group),
            },
            Control::Move(at, before) if before == Some(at) => {}
            Control::Move(at, before) => {
                self.move_row(by, self.row(at)?, before.and_then(|at| self.row(at)))?
            }
            Control::Upvote(at, is_on) => {
                let request = self.queue.requests.get_mut(at).filter(|row| row.by != by)?;
                set(&mut request.upvotes, by, is_on);
            }
            // Controls of the whole room.
            Control::Vote(is_on) => set(&mut self.votes, by, is_on),
            Control::Clear => self.clear(),
            Control::UndoClear => {
                let cleared = self.cleared.take()?;
                self.restore(cleared);
            }
            Control::FairTurns(is_on) => self.set_fair(is_on),
            Control::Limit(limit) => self.limit = limit,
        }
        Some(())
    }

    fn start_list(&mut self, list: List, plays_now: bool) {
        self.replace_list(Some(list.clone()));
        self.queue.requests.retain(|row| row.kind != Kind::Repeated && !row.is_from_list);

        let history = take(&mut self.history);
        self.history = history.into_iter().map(|row| self.detached(row)).collect();
        let keeps_last = false;
        self.set_history_aside(keeps_last);

        if plays_now && let Some(first) = list.first {
            let cuts_request = self.plays_request();
            self.play(listed(&list, first));
            self.set_history_aside(cuts_request);
        }
    }

    /// Applies the consequences of a control: a skip by votes, the order of the requests, the next
    /// song and the end of the list.
    fn settle(&mut self) {
        if self.votes.len() >= VOTES_TO_SKIP {
            self.leave();
        }
        if !self.queue.has_radio || self.repeat == Repeat::All {
            self.picks.clear();
        }
        self.sort_requests();

        if self.current.is_none() {
            self.votes.clear();
            if let Some(row) = self.row(0).or_else(|| self.first_of_next_round()) {
                self.begin(row);
            }
        }

        if let (None, Some(list)) = (self.current_key(), &mut self.queue.list) {
            list.is_over |= match self.repeat {
                Repeat::All => list.removed.len() == list.songs.len(),
                _ => {
                    let (_, left) = list.split();
                    !list.is_endless && left.is_empty()
                }
            };
        }
    }

    fn set_fair(&mut self, is_on: bool) {
        let begins = is_on && !self.is_fair && !self.is_below_level_16;
        self.is_fair = is_on;
        if begins {
            let playing = self.current.iter().filter(|row| self.takes_turn(row));
            self.had_turn = playing.map(|row| row.by).collect();
        }
    }

    /// Sorts by round of fair turns, then upvotes, then arrival. Pinned rows keep their positions.
    fn sort_requests(&mut self) {
        let mut free = self.queue.requests.clone();
        free.retain(|row| row.kind != Kind::Pinned);
        free.sort_by_cached_key(|row| {
            (self.round_of(row), Reverse(row.upvotes.len()), row.arrival)
        });

        let slots = self.queue.requests.iter_mut().filter(|row| row.kind != Kind::Pinned);
        for (slot, row) in slots.zip(free) {
            *slot = row;
        }
    }

    /// The round of fair turns in which a request plays. Those that take no turn come last.
    fn round_of(&self, row: &Row) -> usize {
        if !self.takes_turn(row) {
            return usize::MAX;
        }

        let rank = |row: &Row| {
            let upvotes = if self.is_below_level_16 { 0 } else { row.upvotes.len() };
            (Reverse(upvotes), row.arrival)
        };
        let own =
            self.queue.requests.iter().filter(|other| other.by == row.by && self.takes_turn(other));
        let ahead = own.filter(|other| rank(other) < rank(row)).count();
        if self.had_turn.contains(row.by) { ahead + 1 } else { ahead }
    }

    /// Ends the current song, and moves it to the history.
    fn leave(&mut self) {
        self.votes.clear();
        let Some(row) = self.current.take() else { return };
        if self.repeat == Repeat::All && self.list().is_none() {
            self.append(Row { kind: Kind::Repeated, upvotes: BTreeSet::new(), ..row.clone() });
        }
        self.history.push(row);
    }

    /// Makes a row the current song.
    fn begin(&mut self, row: Row) {
        self.unqueue(&row);
        if let Some((list, key)) = self.queue.list.as_mut().zip(row.key) {
            let (_, left) = list.split();
            if left.is_empty() || list.seed == 0 && !left.contains(&key) {
                list.used.clear();
            }
            list.go_to(key);
        }

        if self.takes_turn(&row) {
            // A person's second turn starts the next round.
            if !self.had_turn.insert(row.by) {
                self.had_turn = [row.by].into();
            }
        } else if row.kind != Kind::Pinned
            && !self.queue.requests.iter().any(|it| self.takes_turn(it))
        {
            self.had_turn.clear();
        }

        self.current = Some(row);
    }

    /// Interrupts the current song with a row.
    fn play(&mut self, mut row: Row) {
        let cuts_request = self.plays_request();
        self.leave();
        match row.key {
            Some(_) if self.seed() == Some(0) => self.set_history_aside(cuts_request),
            None if row.kind != Kind::Pick => row.kind = Kind::Pinned,
            _ => {}
        }
        self.begin(row);
    }

    /// Adds as many of the songs to the requests as the person's limit allows. With `next`, they
    /// are pinned at the front. Returns `None` if the limit is reached already.
    fn request(&mut self, by: Person, songs: &[Song], next: bool) -> Option<()> {
        let limit = match self.limit {
            Some(limit) if GUESTS.contains(&by) => usize::from(limit),
            _ => usize::MAX,
        };
        let waiting = self.queue.requests.iter().filter(|row| row.by == by).count();
        let space = limit.saturating_sub(waiting);

        let group = (songs.len() > 1).then_some(self.counter);
        let first = if next { 0 } else { self.queue.requests.len() };
        let kind = if next { Kind::Pinned } else { Kind::Plain };
        for (at, &song) in (first..).zip(songs).take(space) {
            let row = self.fresh(Row { song, by, kind, group, ..Row::default() });
            self.queue.requests.insert(at, row);
        }
        (space > 0).then_some(())
    }

    /// Moves a row ahead of `before`, or to the end. A song of the list stays in the list, unless
    /// `before` is a request. Any other row becomes a pinned request.
    fn move_row(&mut self, by: Person, mut row: Row, before: Option<Row>) -> Option<()> {
        self.unqueue(&row);
        let before_id = before.as_ref().map(|row| row.id);
        let at = self.queue.requests.iter().position(|request| Some(request.id) == before_id);

        if let Some((list, key)) = self.queue.list.as_mut().zip(row.key) {
            if at.is_none() {
                // The song moves within the list.
                let before = before.and_then(|row| row.key);
                let is_next_round =
                    list.seed != 0 && before.is_some_and(|before| list.used.contains(&before));
                set(&mut list.used, key, is_next_round);
                list.moves.push((key, before));
                self.history.retain(|it| it.key != row.key);
                return (list.at != row.key).then_some(());
            }

            // The song leaves the list and becomes a request.
            list.used.insert(key);
            row = self.fresh(Row { by, ..row });
        }

        let row = Row { kind: Kind::Pinned, is_from_list: false, ..row };
        self.queue.requests.insert(at.unwrap_or(self.queue.requests.len()), row);
        Some(())
    }

    fn remove(&mut self, row: &Row) {
        self.unqueue(row);
        if let Some((list, key)) = self.queue.list.as_mut().zip(row.key) {
            list.removed.insert(key);
            self.history.retain(|it| it.key != row.key);
        }
    }

    /// Shuffles the list with `seed`, or turns its shuffle off with 0. Without a running list, it
    /// shuffles the requests once.
    fn shuffle(&mut self, seed: u64) {
        match self.queue.list.as_mut().filter(|list| !list.is_over) {
            Some(list)
                if list.seed == seed || seed != 0 && list.removed.len() == list.songs.len() => {}
            Some(list) => {
                list.shuffle(seed);
                if seed == 0 {
                    let keeps_last = false;
                    self.set_history_aside(keeps_last);
                }
            }
            None if seed == 0 => {}
            None => {
                let mut rows: Vec<_> = (1..).zip(take(&mut self.queue.requests)).collect();
                rows.sort_by_key(|(position, _)| split_mix(seed, *position));
                for (_, row) in rows {
                    self.append(row);
                }
            }
        }
    }

    fn replace_list(&mut self, list: Option<List>) {
        self.current = self.current.take().map(|row| self.detached(row));
        self.queue.list = list;
        self.queue.has_radio = false;
        self.cleared = None;
        self.picks.clear();
    }

    fn clear(&mut self) {
        if self.list().is_some() || self.queue.has_radio || !self.queue.requests.is_empty() {
            let queue = take(&mut self.queue);
            let key = self.current_key();
            self.replace_list(None);
            self.cleared = Some(Queue {
                outlasting: key.and(self.current.as_ref()).map(|row| row.id),
                ..queue
            });
        }
    }

    /// Undoes a clear. Requests that came since then follow the restored ones.
    fn restore(&mut self, cleared: Queue) {
        let mut since = take(&mut self.queue.requests);
        let current = self.current.as_ref().map(|row| row.id);
        self.queue = cleared;
        since.retain(|row| self.list().is_none() || row.kind != Kind::Repeated);
        self.queue
            .requests
            .retain(|row| Some(row.id) != current && since.iter().all(|it| it.id != row.id));

        // An album that was requested again is not restored a second time.
        let of_album = |row: &Row| row.group.map(|_| (row.by, row.song));
        let again: BTreeSet<_> = since.iter().filter_map(of_album).collect();
        self.queue.requests.retain(|row| of_album(row).is_none_or(|song| !again.contains(&song)));

        for row in since {
            self.append(row);
        }
        if current.is_some() && current == self.queue.outlasting {
            self.current = self.list().and_then(|list| Some(listed(list, list.at?)));
        }
    }

    fn append(&mut self, row: Row) {
        self.counter += 1;
        self.queue.requests.push(Row { arrival: self.counter, ..row });
    }

    /// Gives a row a new id and arrival, and detaches it from the list.
    fn fresh(&mut self, row: Row) -> Row {
        self.counter += 1;
        Row { id: self.counter, arrival: self.counter, key: None, ..row }
    }

    fn unqueue(&mut self, row: &Row) {
        self.queue.requests.retain(|it| it.id != row.id);
        self.picks.retain(|it| it.id != row.id);
    }

    fn takes_turn(&self, row: &Row) -> bool {
        self.is_fair && row.key.is_none() && row.kind == Kind::Plain
    }

    fn row(&self, at: usize) -> Option<Row> {
        self.upcoming().into_iter().nth(at)
    }

    /// On repeat, a list starts again even if all songs of this round have become requests.
    fn first_of_next_round(&self) -> Option<Row> {
        if self.repeat != Repeat::All {
            return None;
        }

        let list = self.list()?;
        let (_, left) = List { used: BTreeSet::new(), ..list.clone() }.split();
        Some(listed(list, *left.first()?))
    }

    fn list(&self) -> Option<&List> {
        self.queue.list.as_ref().filter(|list| !list.is_over)
    }

    fn current_key(&self) -> Option<Key> {
        self.current.as_ref()?.key
    }
}

/// A list that is about to play `songs[first]`.
fn new_list(by: Person, source: Source, songs: &[Song], first: usize, seed: u64) -> List {
    let key = |at: usize| if source == Source::Chosen { at as Key + 1 } else { songs[at] };
    let at = if seed == 0 { first.checked_sub(1).map(key) } else { None };

    List {
        songs: (0..songs.len()).map(|at| (key(at), songs[at])).collect(),
        by,
        is_endless: source == Source::Library,
        seed,
        first: Some(key(first)),
        at,
        ..List::default()
    }
}

/// The row of a song of the list.
fn listed(list: &List, key: Key) -> Row {
    Row { song: list.songs[&key], by: list.by, key: Some(key), ..Row::default() }
}

fn set<T: Ord>(members: &mut BTreeSet<T>, member: T, is_in: bool) {
    if is_in {
        members.insert(member);
    } else {
        members.remove(&member);
    }
}
