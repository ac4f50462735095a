//! What decides between equally good matches: a person's own likes and plays, and then what others
//! play.
//!
//! The order must not tell what somebody plays in private. So the plays of others count only in
//! rooms that the person can look into, or as a number of listeners that is too large to point at
//! anybody.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jam_proto::author::Author;
use jam_proto::library::{Group, ItemId};
use jam_proto::people::Kind;
use jam_proto::playlists::{Mark, User};
use jam_proto::plays::{History, Play, Plays};
use jam_proto::shard::Shard;
use tokio::time::Instant;

/// Other people who must have played a song before their number counts.
const LISTENERS_MIN: u32 = 3;
/// A like counts as so many plays.
const LIKE_PLAYS: u32 = 10;
/// The counts are always current up to so many plays. Each further one lets them lag, so counting
/// takes a small share of a core.
const ALWAYS_CURRENT_PLAYS: usize = 5_000;
const LAG_PER_PLAY: Duration = Duration::from_millis(1);
const PEOPLE_CACHED_MAX: usize = 64;

type Counts = BTreeMap<ItemId, u32>;

/// Sums of the plays.
#[derive(Default)]
pub(super) struct PlayCounts {
    counted: Plays,
    valid_until: Option<Instant>,
    listeners: Counts,
    /// A person's own plays, and all plays in the rooms that are shown to them.
    people: BTreeMap<User, (Counts, Counts)>,
}

/// Those of one person.
pub(super) struct Preferences<'a> {
    state: &'a Shard,
    user: User,
    own: &'a Counts,
    in_rooms: &'a Counts,
    listeners: &'a Counts,
}

impl PlayCounts {
    pub fn follow(&mut self, state: &Shard, now: Instant) {
        let plays = state.plays();
        if self.valid_until.is_some_and(|until| now < until) || self.counted == *plays {
            return;
        }
        *self = Self { counted: plays.clone(), ..Self::default() };
        let mut total = 0_usize;
        for person in plays.listeners().collect::<BTreeSet<_>>() {
            let histories = plays.of(person).into_iter().map(|(_, history)| history);
            total += histories.clone().map(|history| history.iter().count()).sum::<usize>();
            for item in count(state, histories).into_keys() {
                *self.listeners.entry(item).or_default() += 1;
            }
        }
        self.valid_until =
            Some(now + LAG_PER_PLAY * total.saturating_sub(ALWAYS_CURRENT_PLAYS) as u32);
    }

    pub fn of<'a>(&'a mut self, state: &'a Shard, person: &Author) -> Preferences<'a> {
        let (user, plays) = (User::of(person), state.plays());
        if self.people.len() >= PEOPLE_CACHED_MAX && !self.people.contains_key(&user) {
            self.people.pop_first();
        }
        let (own, in_rooms) = self.people.entry(user.clone()).or_insert_with(|| {
            // The key without a name holds the plays of all deleted accounts.
            let own = plays.of(person).into_iter().filter(|_| *person != Author::default());
            // Guests do not see what was played before they came.
            let is_guest = person
                .id()
                .and_then(|id| state.people().get(id))
                .is_some_and(|it| it.kind == Kind::Guest);
            let rooms = state.rooms_shown_to(person.id()).filter_map(|(code, _)| plays.room(code));
            let shared =
                rooms.filter(|room| !room.is_personal && !is_guest).flat_map(|it| it.histories());
            (count(state, own.map(|(_, history)| history)), count(state, shared))
        });
        Preferences { state, user, own, in_rooms, listeners: &self.listeners }
    }
}

impl Preferences<'_> {
    /// That of its most preferred encoding. Higher is better.
    pub fn of_song(&self, item: ItemId) -> u64 {
        let best = self.state.library().encodings_of(item).map(|id| self.of_file(id)).max();
        best.unwrap_or_else(|| self.of_file(item))
    }

    /// As [`Self::of_song`], but the plays of others count as much as the person's own.
    pub fn plays_of(&self, item: ItemId) -> u64 {
        let preference = self.of_song(item);
        (preference >> 32) + (preference & u64::from(u32::MAX))
    }

    fn of_file(&self, item: ItemId) -> u64 {
        let of = |counts: &Counts| counts.get(&item).copied().unwrap_or(0);
        let (lists, plays) = (self.state.playlists(), of(self.own));
        let own = plays
            .saturating_add(lists.imported_plays(&self.user, item))
            .saturating_add(LIKE_PLAYS * u32::from(lists.likes(&self.user, item)));
        let others = of(self.listeners).saturating_sub(plays.min(1));
        let others = if others >= LISTENERS_MIN { others } else { 0 };
        u64::from(own) << 32 | u64::from(others.saturating_add(of(self.in_rooms)))
    }

    /// A saved album or a followed artist counts as a liked song.
    pub fn of_group(&self, group: Group) -> u64 {
        let is_marked = self.state.playlists().has_mark(&self.user, &Mark::Group(group));
        u64::from(LIKE_PLAYS * u32::from(is_marked)) << 32
    }
}

fn count<'a>(state: &Shard, histories: impl Iterator<Item = &'a History>) -> Counts {
    let mut counts = Counts::new();
    for play in histories.flat_map(History::iter).filter(Play::counts) {
        // The item may have been merged into another.
        let Some(item) = state.library().item(play.item) else { continue };
        let count = counts.entry(item.id).or_default();
        *count = count.saturating_add(play.listeners);
    }
    counts
}
