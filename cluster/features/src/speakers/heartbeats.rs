//! Tracks which speakers are alive. Each node collects heartbeats and relays them in one call a
//! second. The leader removes the speakers that send none.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{self, Forwarder, RequestKind};
use jam_engine::net::peers::classify;
use jam_engine::task::poll;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::ids::PersonId;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::speakers_change::Kind;
use jam_proto::wire::log::v1::{Caller, DropSpeaker, SpeakersChange};
use jam_proto::wire::peer::v1::heartbeats_client::HeartbeatsClient;
use jam_proto::wire::peer::v1::heartbeats_server::Heartbeats;
use jam_proto::wire::peer::v1::{HeartbeatsReply, HeartbeatsRequest, SpeakerHeartbeat};
use tokio::time::{Instant, timeout};
use tonic::{Request, Response, Status};

use crate::bridges::BridgesService;
use crate::changes::NO_CALLER;

const INTERVAL: Duration = Duration::from_secs(1);
/// A speaker is dead after this many rounds of the leader without a heartbeat. A leader that stalls
/// counts no rounds, so it removes nobody by mistake.
const SILENT_ROUNDS_MAX: u32 = 5;
/// A borrowed speaker loses its room when it is removed from the list, so it gets time to
/// reconnect.
const BORROWED_SILENT_ROUNDS_MAX: u32 = 30;
/// A heartbeat is at most this old when the leader counts it.
const RELAY_MS: i64 = 2_000;
/// How long a personal room plays on for a speaker that may only have lost its connection.
const BOOKMARK_AFTER_MS: i64 = 60_000;

/// An account, and the id of one of its speakers.
type Key = (PersonId, String);

/// The heartbeats that this node has not passed on yet.
#[derive(Default)]
pub struct Liveness {
    /// Those of this node's own clients.
    local: Mutex<BTreeSet<Key>>,
    /// Those that have reached this node as the leader.
    relayed: Mutex<BTreeSet<Key>>,
}

impl Liveness {
    pub fn note(&self, person: PersonId, speaker: String) {
        self.local.lock().unwrap_or_else(PoisonError::into_inner).insert((person, speaker));
    }

    /// Sends the local heartbeats to the leader every second, for as long as the node runs.
    pub async fn relay_to_leader(self: Arc<Self>, forwarder: Forwarder) {
        loop {
            poll::pause(INTERVAL).await;

            let beat = |(person, speaker): Key| SpeakerHeartbeat {
                person: person.to_wire().into(),
                speaker,
            };
            let beats =
                HeartbeatsRequest { speakers: take(&self.local).into_iter().map(beat).collect() };
            if beats.speakers.is_empty() {
                continue;
            }

            let attempt = |leader| self.send(leader, forwarder.links().request(beats.clone()));
            let sent = forwarder.at_leader(RequestKind::Read, Instant::now() + INTERVAL, attempt);
            if let Err(error) = timeout(INTERVAL, sent).await.unwrap_or(Err(ApiError::Unknown)) {
                tracing::debug!(%error, "could not relay the heartbeats of speakers");
            }
        }
    }

    async fn send(
        &self,
        leader: forward::Leader,
        beats: Request<HeartbeatsRequest>,
    ) -> Result<(), ApiError> {
        let sent = match leader {
            forward::Leader::Here => self.relay(beats).await,
            forward::Leader::There(leader) => {
                HeartbeatsClient::new(leader.channel).relay(beats).await
            }
        };
        sent.map(drop).map_err(|status| classify(&status))
    }
}

#[tonic::async_trait]
impl Heartbeats for Liveness {
    async fn relay(
        &self,
        request: Request<HeartbeatsRequest>,
    ) -> Result<Response<HeartbeatsReply>, Status> {
        // A heartbeat with a malformed person id belongs to no speaker.
        let key =
            |beat: SpeakerHeartbeat| Some((PersonId::from_wire(&beat.person).ok()?, beat.speaker));
        let keys = request.into_inner().speakers.into_iter().filter_map(key);
        self.relayed.lock().unwrap_or_else(PoisonError::into_inner).extend(keys);
        Ok(Response::new(HeartbeatsReply {}))
    }
}

/// Removes dead speakers, and returns abandoned personal rooms to their bookmarks.
pub struct DropDeadSpeakers {
    liveness: Arc<Liveness>,
    bridges: Arc<BridgesService>,
    silent: BTreeMap<Key, Silence>,
    /// The term in which `silent` was counted.
    term: Option<u64>,
}

/// How long a speaker has sent no heartbeat.
struct Silence {
    rounds: u32,
    /// The shared time before those rounds.
    seen_ms: i64,
}

impl DropDeadSpeakers {
    pub fn new(liveness: Arc<Liveness>, bridges: Arc<BridgesService>) -> Self {
        Self { liveness, bridges, silent: BTreeMap::new(), term: None }
    }

    /// Counts one round for each speaker, and returns the changes that are due, each with its
    /// account.
    fn count_round(&mut self, state: &Shard, now_ms: i64) -> Vec<(PersonId, Kind)> {
        let term = state.epoch().term;
        let mut before = std::mem::take(&mut self.silent);
        if self.term.replace(term) != Some(term) {
            before.clear();
        }

        let mut due = Vec::new();
        for (person, account) in state.speakers().accounts() {
            for speaker in &account.speakers {
                let key = (person, speaker.id.clone());
                let is_lent =
                    speaker.is_borrowed && state.speakers().is_lent(state.core(), &speaker.house);
                let rounds_max =
                    if is_lent { BORROWED_SILENT_ROUNDS_MAX } else { SILENT_ROUNDS_MAX };

                let fresh = Silence { rounds: 0, seen_ms: now_ms - RELAY_MS };
                let Silence { rounds, seen_ms } = before.remove(&key).unwrap_or(fresh);
                if rounds < rounds_max {
                    self.silent.insert(key, Silence { rounds: rounds + 1, seen_ms });
                } else {
                    let dead = DropSpeaker {
                        person: person.to_wire(),
                        speaker: speaker.id.clone(),
                        seen_ms,
                    };
                    due.push((person, Kind::Drop(dead)));
                }
            }

            if account
                .bookmark
                .is_some_and(|bookmark| bookmark.seen_ms <= now_ms - BOOKMARK_AFTER_MS)
            {
                due.push((person, Kind::Rewind(person.to_wire())));
            }
        }
        due
    }
}

impl Job for DropDeadSpeakers {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    fn clean_up(&mut self) {
        for alive in take(&self.liveness.relayed) {
            self.silent.remove(&alive);
        }
    }

    async fn run(&mut self, leader: &Leader) {
        let state = leader.group.read(Shard::clone);
        let due = self.count_round(&state, leader.clock.now().as_millis());
        drop(state);

        let bridges = &*self.bridges;
        let propose = move |(person, kind): (PersonId, Kind)| async move {
            let is_bridged = bridges.plays_personal_room(person).await;
            leader.group.propose(operation(NO_CALLER, kind, is_bridged), INTERVAL).await
        };
        let results = join_all(due.into_iter().map(propose)).await;
        if let Some(error) = results.into_iter().find_map(Result::err) {
            tracing::debug!(%error, "could not remove a dead speaker");
        }
    }
}

/// For a change on which bridges have no effect.
pub(super) fn unbridged(caller: Option<Caller>, kind: Kind) -> Op {
    Op::Speakers(Box::new(SpeakersChange { caller, kind: Some(kind), is_bridged: false }))
}

pub(super) fn operation(caller: Option<Caller>, kind: Kind, is_bridged: bool) -> Op {
    Op::Speakers(Box::new(SpeakersChange { caller, kind: Some(kind), is_bridged }))
}

fn take(keys: &Mutex<BTreeSet<Key>>) -> BTreeSet<Key> {
    std::mem::take(&mut keys.lock().unwrap_or_else(PoisonError::into_inner))
}
