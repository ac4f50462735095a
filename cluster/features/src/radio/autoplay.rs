//! The leader keeps a few songs waiting in each room that has a radio or autoplay.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_engine::time::presence::Presence;
use jam_proto::author::{AUTOPLAY, Author};
use jam_proto::event::Entry;
use jam_proto::ids::RoomCode;
use jam_proto::library::Selection;
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_recommend::Taste;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep};

use super::picking::{Criteria, recent_entries};
use super::reasons::Basis;
use super::similar::seeds;
use super::{Recommender, tastes};
use crate::changes::NO_CALLER;
use crate::library::catalog::SmartLists;

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The pause after a round that found no song.
const BACKOFF: Duration = Duration::from_secs(1);
/// A room that nobody hears gets this many picks, and then none until somebody comes. It would
/// otherwise copy the whole library.
const UNHEARD_PICKS_MAX: u64 = 200;
/// Without any taste, autoplay continues from this many of the room's last songs.
const ROOM_SEEDS: usize = 10;

/// Picks for each room in a task of its own, so that a slow source holds up no other room.
pub struct PickSongs {
    picker: Picker,
    tasks: JoinSet<()>,
    running: BTreeMap<RoomCode, AbortHandle>,
    /// For each room without listeners, how many picks it had when the last one left.
    unheard_from: BTreeMap<RoomCode, u64>,
}

#[derive(Clone)]
struct Picker {
    recommender: Recommender,
    presence: Arc<Presence>,
}

impl PickSongs {
    pub fn new(recommender: Recommender, presence: Arc<Presence>) -> Self {
        Self {
            picker: Picker { recommender, presence },
            tasks: JoinSet::new(),
            running: BTreeMap::new(),
            unheard_from: BTreeMap::new(),
        }
    }
}

impl Job for PickSongs {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    fn clean_up(&mut self) {
        while self.tasks.try_join_next().is_some() {}
        self.running.retain(|_, task| !task.is_finished());
    }

    async fn run(&mut self, leader: &Leader) {
        let state = leader.group.read(Shard::clone);
        let now = leader.clock.now();
        let earlier = std::mem::take(&mut self.unheard_from);

        for (code, radio) in state.library().radio().rooms() {
            let is_on = radio.autoplay || radio.station.is_some();
            if !is_on || state.evenings().are_requests_closed(code) {
                continue;
            }

            if self.picker.presence.count(code) == 0 {
                let from = earlier.get(code).copied().unwrap_or(radio.picks);
                self.unheard_from.insert(code.clone(), from);
                if radio.picks >= from + UNHEARD_PICKS_MAX {
                    continue;
                }
            }

            if state.room(code).is_some_and(|room| radio.needs_pick(room, now)) {
                self.running
                    .entry(code.clone())
                    .or_insert_with(|| self.tasks.spawn(self.picker.clone().run(code.clone())));
            }
        }
    }
}

impl Picker {
    async fn run(self, code: RoomCode) {
        match self.pick(code).await {
            Ok(true) => return,
            Ok(false) => {}
            Err(error) => tracing::debug!(%error, "could not pick a song"),
        }
        sleep(BACKOFF).await;
    }

    /// Returns whether a song was queued.
    async fn pick(&self, code: RoomCode) -> Result<bool, ApiError> {
        let changes = &self.recommender.queueing.changes;
        let state = changes.group.read(Shard::clone);
        let now = changes.clock.now();
        let Some(room) = state.room(&code).cloned() else { return Ok(false) };
        // A new leader waits for the listeners' reports, unless the music is about to end.
        if self.presence.people(&code, Instant::now()).is_none() && room.queue_len_at(now) > 1 {
            return Ok(false);
        }

        let present = self.present(&state, &room, now);
        let smart = self.recommender.smart.clone();
        let wanted =
            changes.compute(move || criteria(&smart, &state, &room, &present, now)).await?;
        let Some(criteria) = wanted else { return Ok(false) };
        let queued = self.recommender.queue_pick(NO_CALLER, criteria).await?;
        Ok(queued.is_some())
    }

    /// The listeners, and the connected guests who have added songs: at a party, most phones stay
    /// silent.
    fn present(&self, state: &Shard, room: &Room, now: SharedTime) -> BTreeSet<Author> {
        let adders = recent_entries(room, now).into_iter().map(|entry| entry.added_by);
        let connected = adders.filter(|adder| {
            adder.id().is_some_and(|id| !self.presence.is_idle(id, Instant::now()))
        });
        let named = |person: Author| {
            let known = person.id().and_then(|id| state.people().get(id));
            known.map_or(person, |known| known.author.clone())
        };
        self.presence.authors(room.code()).into_iter().map(named).chain(connected).collect()
    }
}

/// The criteria for a room's next pick, or `None` if it gets no pick now.
fn criteria(
    smart: &SmartLists,
    state: &Shard,
    room: &Room,
    present: &BTreeSet<Author>,
    now: SharedTime,
) -> Option<Criteria> {
    let code = room.code();
    let radio = state.library().radio().room(code)?;
    let viewer = state.library().radio().radio_viewer(state.view(), code)?;
    if radio.station.is_none() && state.orders().has_unqueued_songs(state.view(), code, now) {
        return None;
    }

    let seed = radio.station.as_ref().and_then(|station| Selection::parse(&station.seed));
    let seed = seed.filter(|seed| *seed != Selection::Library);
    // A radio whose seed was deleted continues like autoplay.
    let (taste, basis) = match seed.and_then(|seed| seeds(smart, state, &viewer, seed).ok()) {
        Some(items) => (Taste::of(items.iter().map(|item| item.id.0)), Basis::Seed),
        None => taste_in_turn(state, room, &known_entries(state, room, now), present, radio.picks),
    };
    Some(Criteria::new(state, room, now, viewer, taste, basis))
}

/// A room's recent entries. While others may read the reasons for its picks, these leave out what
/// it played as a personal room.
fn known_entries(state: &Shard, room: &Room, now: SharedTime) -> Vec<Entry> {
    if tastes::has_only_its_owner(room) {
        return recent_entries(room, now);
    }
    let seen = state.guest_access().room_seen_by(state.core(), None, room.code());
    seen.map(|seen| recent_entries(&seen, now)).unwrap_or_default()
}

/// The taste of the person whose turn it is, or else that of the room's last songs. The turn
/// follows from the replicated number of picks, so a new leader continues the round.
fn taste_in_turn(
    state: &Shard,
    room: &Room,
    recent: &[Entry],
    present: &BTreeSet<Author>,
    picks: u64,
) -> (Taste, Basis) {
    let has_added = |person: &Author| recent.iter().any(|entry| entry.added_by == *person);
    let known: Vec<&Author> = present
        .iter()
        .filter(|person| has_added(person) || tastes::is_known(state, person))
        .collect();
    if let Some(&person) = known.get(picks as usize % known.len().max(1)) {
        let mut taste = tastes::in_room(state, person, room);
        let added = recent.iter().filter(|entry| entry.added_by == *person);
        for song in tastes::songs_of(state, added) {
            taste.list(song);
        }
        if !taste.is_empty() {
            return (taste, Basis::People);
        }
    }

    let chosen = recent.iter().rev().filter(|entry| entry.added_by.name() != AUTOPLAY);
    (Taste::of(tastes::songs_of(state, chosen.take(ROOM_SEEDS))), Basis::Room)
}
