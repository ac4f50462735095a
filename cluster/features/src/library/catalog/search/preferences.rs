//! Preferences decide between equally good matches: first a person's own likes and plays, and then
//! the plays of others.
//!
//! The order must not reveal what somebody plays in private. So the plays of others count only in
//! rooms that are shown to the person, or as a number of listeners that is too large to identify
//! anybody. That number leaves out private listening.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jam_proto::author::Author;
use jam_proto::library::{Group, ItemId};
use jam_proto::people::Kind;
use jam_proto::playlists::{Mark, User};
use jam_proto::plays::{Play, Plays};
use jam_proto::shard::Shard;
use tokio::time::Instant;

/// The number of other people who must have played a song before that number counts.
const LISTENERS_MIN: u32 = 3;
/// A like counts as this many plays.
const LIKE_PLAYS: u32 = 10;
/// With up to this many plays, the counts are always current. Each further play lets them lag by
/// [`LAG_PER_PLAY`], so that counting takes a small share of a core.
const ALWAYS_CURRENT_PLAYS: usize = 5_000;
const LAG_PER_PLAY: Duration = Duration::from_millis(1);
const PEOPLE_CACHED_MAX: usize = 64;
/// A preference has the person's own plays above this bit and those of others below it, so their
/// own decide first.
const OWN_SHIFT: u32 = 32;

type Counts = BTreeMap<ItemId, u32>;

/// Cached sums of the plays.
#[derive(Default)]
pub(super) struct PlayCounts {
    /// The plays that the sums are from.
    counted: Plays,
    valid_until: Option<Instant>,
    /// How many people have played each song, other than in private.
    listeners: Counts,
    people: BTreeMap<User, PersonCounts>,
}

/// The sums that differ from person to person.
#[derive(Default)]
struct PersonCounts {
    /// Their own plays.
    own: Counts,
    /// Those of their own plays that count them among a song's listeners.
    shared: Counts,
    /// All plays in the rooms that are shown to them.
    in_rooms: Counts,
}

/// One person's preferences among songs and groups.
pub(super) struct Preferences<'a> {
    state: &'a Shard,
    user: User,
    /// The albums and artists that they have saved or follow, by their current ids.
    marked: BTreeSet<Group>,
    counts: &'a PersonCounts,
    listeners: &'a Counts,
}

impl PlayCounts {
    /// Counts the plays again if they have changed and the sums have expired.
    pub fn follow(&mut self, state: &Shard, now: Instant) {
        let plays = state.plays();
        if self.valid_until.is_some_and(|until| now < until) || self.counted == *plays {
            return;
        }

        *self = Self { counted: plays.clone(), ..Self::default() };
        let mut total = 0_usize;
        for person in plays.listeners().collect::<BTreeSet<_>>() {
            let histories = plays.of(person).into_iter().map(|(_, history)| history);
            total += histories.map(|history| history.iter().count()).sum::<usize>();
            for item in count_shared(state, person).into_keys() {
                *self.listeners.entry(item).or_default() += 1;
            }
        }

        let lagging_plays = total.saturating_sub(ALWAYS_CURRENT_PLAYS) as u32;
        self.valid_until = Some(now + LAG_PER_PLAY * lagging_plays);
    }

    /// Returns a person's preferences. Their play counts are computed on first use, and cached for
    /// a bounded number of people.
    pub fn of<'a>(&'a mut self, state: &'a Shard, person: &Author) -> Preferences<'a> {
        let user = User::of(person);
        if self.people.len() >= PEOPLE_CACHED_MAX && !self.people.contains_key(&user) {
            self.people.pop_first();
        }

        let counts =
            self.people.entry(user.clone()).or_insert_with(|| PersonCounts::new(state, person));
        let marked = state.playlists().marks_of(&user).filter_map(|(mark, _)| match mark {
            Mark::Group(group) => Some(state.library().resolve(*group)),
            _ => None,
        });
        Preferences { state, marked: marked.collect(), user, counts, listeners: &self.listeners }
    }
}

impl PersonCounts {
    /// Counts a person's own plays, and those in the shared rooms that are shown to them.
    fn new(state: &Shard, person: &Author) -> Self {
        let plays = state.plays();
        let mut counts = Self::default();

        // The key without a name holds the plays of all deleted accounts.
        if *person != Author::default() {
            let own = plays.of(person).into_iter().flat_map(|(_, history)| history.iter());
            counts.own = count(state, own);
            counts.shared = count_shared(state, person);
        }

        // Guests do not see what was played before they came.
        let account = person.id().and_then(|id| state.people().get(id));
        let is_guest = account.is_some_and(|account| account.kind == Kind::Guest);
        if !is_guest {
            let seen_in =
                |code| state.guest_access().plays_seen_by(state.core(), plays, person.id(), code);
            let rooms = state.rooms_shown_to(person.id()).map(|(code, _)| code);
            let shared = rooms.filter(|code| plays.room(code).is_some_and(|it| !it.is_personal));
            counts.in_rooms = count(state, shared.flat_map(seen_in));
        }
        counts
    }
}

impl Preferences<'_> {
    /// The preference for a song, which is the highest among its encodings. Higher is better.
    pub fn of_song(&self, item: ItemId) -> u64 {
        let best = self.state.library().encodings_of(item).map(|id| self.of_file(id)).max();
        best.unwrap_or_else(|| self.of_file(item))
    }

    /// As [`Self::of_song`], but the plays of others count as much as the person's own.
    pub fn plays_of(&self, item: ItemId) -> u64 {
        let preference = self.of_song(item);
        let own = preference >> OWN_SHIFT;
        let others = preference & u64::from(u32::MAX);
        own + others
    }

    /// The preference for one encoding of a song.
    fn of_file(&self, item: ItemId) -> u64 {
        let count_in = |counts: &Counts| counts.get(&item).copied().unwrap_or(0);
        let playlists = self.state.playlists();
        let own_plays = count_in(&self.counts.own);
        let mut own = own_plays.saturating_add(playlists.imported_plays(&self.user, item));
        if playlists.likes(&self.user, item) {
            own = own.saturating_add(LIKE_PLAYS);
        }

        let mut other_listeners = count_in(self.listeners);
        if count_in(&self.counts.shared) > 0 {
            other_listeners = other_listeners.saturating_sub(1);
        }
        if other_listeners < LISTENERS_MIN {
            other_listeners = 0;
        }
        let others = other_listeners.saturating_add(count_in(&self.counts.in_rooms));

        (u64::from(own) << OWN_SHIFT) | u64::from(others)
    }

    /// A saved album or a followed artist counts as a liked song.
    pub fn of_group(&self, group: Group) -> u64 {
        if self.marked.contains(&group) { u64::from(LIKE_PLAYS) << OWN_SHIFT } else { 0 }
    }
}

/// Sums those of a person's plays that may influence the order for others.
fn count_shared(state: &Shard, person: &Author) -> Counts {
    count(state, state.plays().shared_by(state.core(), person, None).into_iter().flatten())
}

/// Sums the plays of each song.
fn count(state: &Shard, plays: impl Iterator<Item = Play>) -> Counts {
    let mut counts = Counts::new();
    for play in plays.filter(Play::counts) {
        // The item may have been merged into another.
        let Some(item) = state.library().item(play.item) else { continue };
        let count = counts.entry(item.id).or_default();
        *count = count.saturating_add(play.listeners);
    }
    counts
}
