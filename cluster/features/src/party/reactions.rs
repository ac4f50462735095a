//! Reactions never reach the log. The leader holds each room's for a few seconds, so a phone and a
//! wall may use different nodes.

use std::collections::VecDeque;
use std::num::NonZeroUsize;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Forwarder, Leader, RequestKind};
use jam_engine::net::peers::classify;
use jam_engine::task::bucket::Bucket;
use jam_engine::time::clock::NodeClock;
use jam_proto::ids::RoomCode;
use jam_proto::wire::peer::v1::reaction_relay_client::ReactionRelayClient;
use jam_proto::wire::peer::v1::reaction_relay_server::ReactionRelay;
use jam_proto::wire::v1::{ReactReply, ReactRequest, Reaction, ReactionList, ReactionsRequest};
use lru::LruCache;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tonic::{Request, Response, Status};

const KINDS: [&str; 6] = ["heart", "fire", "dance", "clap", "laugh", "hello"];
/// A room shows this many at once, and then ten a second. No wall could show more.
const BURST: u32 = 30;
const EVERY: Duration = Duration::from_millis(100);
const KEPT_FOR: Duration = Duration::from_secs(5);
const ROOMS_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");
/// How long a read waits for a reaction.
const HOLD: Duration = Duration::from_secs(1);
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);

pub struct Reactions {
    forwarder: Forwarder,
    clock: Arc<NodeClock>,
    rooms: Mutex<LruCache<RoomCode, watch::Sender<Recent>>>,
}

/// The reactions of one room.
struct Recent {
    budget: Bucket,
    /// The oldest comes first.
    reactions: VecDeque<Received>,
}

struct Received {
    at: Instant,
    reaction: Reaction,
}

impl Reactions {
    pub fn new(forwarder: Forwarder, clock: Arc<NodeClock>) -> Self {
        Self { forwarder, clock, rooms: Mutex::new(LruCache::new(ROOMS_MAX)) }
    }

    pub(super) async fn post_at_leader(&self, asked: ReactRequest) -> Result<ReactReply, ApiError> {
        let attempt = |leader| self.post_to(leader, self.forwarder.links().request(asked.clone()));
        let sent =
            self.forwarder.at_leader(RequestKind::Read, Instant::now() + LEADER_TIMEOUT, attempt);
        timeout(LEADER_TIMEOUT, sent).await.unwrap_or(Err(ApiError::Unknown))
    }

    pub(super) async fn read_at_leader(
        &self,
        asked: ReactionsRequest,
    ) -> Result<ReactionList, ApiError> {
        let attempt =
            |leader| self.read_from(leader, self.forwarder.links().request(asked.clone()));
        let read =
            self.forwarder.at_leader(RequestKind::Read, Instant::now() + LEADER_TIMEOUT, attempt);
        timeout(LEADER_TIMEOUT, read).await.unwrap_or(Err(ApiError::NoLeader))
    }

    async fn post_to(
        &self,
        leader: Leader,
        asked: Request<ReactRequest>,
    ) -> Result<ReactReply, ApiError> {
        let reply = match leader {
            Leader::Here => self.post(asked).await,
            Leader::There(leader) => ReactionRelayClient::new(leader.channel).post(asked).await,
        };
        reply.map(Response::into_inner).map_err(|status| classify(&status))
    }

    async fn read_from(
        &self,
        leader: Leader,
        asked: Request<ReactionsRequest>,
    ) -> Result<ReactionList, ApiError> {
        let reply = match leader {
            Leader::Here => self.read(asked).await,
            Leader::There(leader) => ReactionRelayClient::new(leader.channel).read(asked).await,
        };
        reply.map(Response::into_inner).map_err(|status| classify(&status))
    }

    fn room(&self, room: &str) -> Result<watch::Sender<Recent>, ApiError> {
        let code = RoomCode::parse(room)?;
        let mut rooms = self.rooms.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(rooms.get_or_insert(code, || watch::Sender::new(Recent::new(Instant::now()))).clone())
    }
}

#[tonic::async_trait]
impl ReactionRelay for Reactions {
    async fn post(&self, request: Request<ReactRequest>) -> Result<Response<ReactReply>, Status> {
        let ReactRequest { room, kind, user } = request.into_inner();
        // The id is the shared time, so that a reader's last id still holds at the next leader.
        let reaction = Reaction { id: self.clock.now().as_millis().max(1) as u64, kind, by: user };
        let shown =
            self.room(&room)?.send_if_modified(|recent| recent.add(reaction, Instant::now()));
        Ok(Response::new(ReactReply { shown }))
    }

    async fn read(
        &self,
        request: Request<ReactionsRequest>,
    ) -> Result<Response<ReactionList>, Status> {
        let ReactionsRequest { room, after } = request.into_inner();
        let room = self.room(&room)?;
        let mut recent = room.subscribe();

        let is_empty = recent.borrow_and_update().after(after, Instant::now()).is_empty();
        if is_empty {
            // After a new reaction as after a timeout, it is time to answer.
            let _ = timeout(HOLD, recent.changed()).await;
        }

        let reactions = recent.borrow().after(after, Instant::now());
        Ok(Response::new(ReactionList { reactions }))
    }
}

impl Recent {
    fn new(now: Instant) -> Self {
        Self { budget: Bucket::new(BURST, EVERY, now), reactions: VecDeque::new() }
    }

    /// Returns false, and drops the reaction, if the room has had too many.
    fn add(&mut self, reaction: Reaction, now: Instant) -> bool {
        if !self.budget.take(1, now) {
            return false;
        }

        let id = self.reactions.back().map_or(0, |last| last.reaction.id + 1).max(reaction.id);
        self.reactions.retain(|received| now < received.at + KEPT_FOR);
        self.reactions.push_back(Received { at: now, reaction: Reaction { id, ..reaction } });
        true
    }

    /// The reactions that are newer than `id` and have not expired.
    fn after(&self, id: u64, now: Instant) -> Vec<Reaction> {
        let new = self
            .reactions
            .iter()
            .filter(|received| received.reaction.id > id && now < received.at + KEPT_FOR);
        new.map(|received| received.reaction.clone()).collect()
    }
}

pub(super) fn check_kind(kind: &str) -> Result<(), ApiError> {
    if KINDS.contains(&kind) {
        return Ok(());
    }
    Err(ApiError::bad_request(format!("a reaction must be one of {}", KINDS.join(", "))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crowd_gets_a_burst_of_reactions_and_then_the_rate() {
        let now = Instant::now();
        let heart = || Reaction { id: 100, ..Reaction::default() };
        let mut recent = Recent::new(now);
        assert_eq!((0..200).filter(|_| recent.add(heart(), now)).count(), 30);
        assert_eq!([0, 119, 129].map(|id| recent.after(id, now).len()), [30, 10, 0]);
        assert_eq!((0..200).filter(|_| recent.add(heart(), now + EVERY)).count(), 1);
        assert_eq!(recent.after(0, now + KEPT_FOR).len(), 1);
    }
}
