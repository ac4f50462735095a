//! Which speakers are alive. Each node collects heartbeats and relays them in one call a second;
//! the leader removes the silent.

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

const INTERVAL: Duration = Duration::from_secs(1);
/// Rounds of the leader without a heartbeat after which a speaker is dead. A leader that stalls
/// counts none, and blames nobody.
const SILENT_ROUNDS_MAX: u32 = 5;
/// A borrowed speaker loses its room with its place in the list, so it gets the time to reconnect.
const BORROWED_SILENT_ROUNDS_MAX: u32 = 30;
/// A heartbeat is up to so old when the leader counts it.
const RELAY_MS: i64 = 2_000;
/// How long a personal room plays on for a speaker that may only have lost its connection.
const BOOKMARK_AFTER_MS: i64 = 60_000;

type Key = (PersonId, String);

/// The heartbeats that this node has not passed on yet.
#[derive(Default)]
pub struct Liveness {
    /// Of its own clients.
    local: Mutex<BTreeSet<Key>>,
    /// What has reached it as the leader.
    relayed: Mutex<BTreeSet<Key>>,
}

impl Liveness {
    pub fn note(&self, person: PersonId, speaker: String) {
        self.local.lock().unwrap_or_else(PoisonError::into_inner).insert((person, speaker));
    }

    /// Runs for as long as the node does.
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
            forward::Leader::There(it) => HeartbeatsClient::new(it.channel).relay(beats).await,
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
        let key = |it: SpeakerHeartbeat| Some((PersonId::from_wire(&it.person).ok()?, it.speaker));
        let keys = request.into_inner().speakers.into_iter().filter_map(key);
        self.relayed.lock().unwrap_or_else(PoisonError::into_inner).extend(keys);
        Ok(Response::new(HeartbeatsReply {}))
    }
}

/// Removes dead speakers, and returns abandoned personal rooms to their bookmarks.
pub struct DropDeadSpeakers {
    liveness: Arc<Liveness>,
    bridges: Arc<BridgesService>,
    /// For each speaker: the rounds without a heartbeat, and the shared time in ms before them.
    silent: BTreeMap<Key, (u32, i64)>,
    term: Option<u64>,
}

impl DropDeadSpeakers {
    pub fn new(liveness: Arc<Liveness>, bridges: Arc<BridgesService>) -> Self {
        Self { liveness, bridges, silent: BTreeMap::new(), term: None }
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
        let term = state.epoch().term;
        let (mut before, now_ms) =
            (std::mem::take(&mut self.silent), leader.clock.now().as_millis());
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
                let (rounds, seen_ms) = before.remove(&key).unwrap_or((0, now_ms - RELAY_MS));
                if rounds < rounds_max {
                    self.silent.insert(key, (rounds + 1, seen_ms));
                } else {
                    let dead = DropSpeaker { person: person.to_wire(), speaker: key.1, seen_ms };
                    due.push((person, Kind::Drop(dead)));
                }
            }
            if account.bookmark.is_some_and(|it| it.seen_ms <= now_ms - BOOKMARK_AFTER_MS) {
                due.push((person, Kind::Rewind(person.to_wire())));
            }
        }
        drop(state);
        let bridges = &*self.bridges;
        let propose = move |(person, kind): (PersonId, Kind)| async move {
            let is_bridged = bridges.plays_personal_room(person).await;
            leader.group.propose(operation(None, kind, is_bridged), INTERVAL).await
        };
        if let Some(error) =
            join_all(due.into_iter().map(propose)).await.into_iter().find_map(Result::err)
        {
            tracing::debug!(%error, "could not remove a dead speaker");
        }
    }
}

pub(super) fn operation(caller: Option<Caller>, kind: Kind, is_bridged: bool) -> Op {
    Op::Speakers(Box::new(SpeakersChange { caller, kind: Some(kind), is_bridged }))
}

fn take(keys: &Mutex<BTreeSet<Key>>) -> BTreeSet<Key> {
    std::mem::take(&mut keys.lock().unwrap_or_else(PoisonError::into_inner))
}
