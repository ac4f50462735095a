//! Moves chunks between nodes.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::net::peers::classify;
use jam_proto::live::chunk;
use jam_proto::phrase::Phrased;
use jam_proto::wire::peer::v1::live_relay_client::LiveRelayClient;
use jam_proto::wire::v1::{ChunkList, FetchChunksRequest, PushChunksRequest};
use tokio::time::{sleep, timeout};

use super::Key;
use super::buffer::{Buffer, POLL_HOLD};
use crate::changes::Changes;

/// Enough to connect to another continent. A later chunk is of little use.
const CALL_TIMEOUT: Duration = Duration::from_secs(1);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
/// The first attempt may find a connection that has broken unnoticed.
const PUSH_ATTEMPTS: usize = 3;
/// A pull starts this many chunks before the one that is due.
const PREROLL_CHUNKS: i64 = 2;

pub fn is_voter(changes: &Changes) -> bool {
    let statuses = changes.group.status_changes();
    let status = statuses.borrow();
    status.members.iter().any(|member| member.voter && member.id == status.id)
}

/// The peer addresses of the voters other than this node.
fn other_voters(changes: &Changes) -> Vec<String> {
    let statuses = changes.group.status_changes();
    let status = statuses.borrow();
    let others = status.members.iter().filter(|member| member.voter && member.id != status.id);
    others.map(|member| member.addresses.peers.clone()).collect()
}

/// Sends a push to every other voter, and waits for none of them.
pub fn pass_on(changes: &Changes, pushed: &PushChunksRequest) {
    for address in other_voters(changes) {
        tokio::spawn(push_with_retries(changes.clone(), address, pushed.clone()));
    }
}

async fn push_with_retries(changes: Changes, address: String, pushed: PushChunksRequest) {
    for _ in 0..PUSH_ATTEMPTS {
        match push(&changes, &address, pushed.clone()).await {
            Ok(()) => return,
            Err(error) => tracing::debug!(address, %error, "could not pass live sound on"),
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn push(changes: &Changes, address: &str, pushed: PushChunksRequest) -> Result<(), ApiError> {
    let links = changes.forwarder.links();
    let mut voter = LiveRelayClient::new(links.to_member(address, is_voter(changes))?);
    let reply = timeout(CALL_TIMEOUT, voter.push(links.request(pushed))).await;
    reply.map_err(|_| ApiError::Unknown)?.map(drop).map_err(|status| classify(&status))
}

/// Fills a buffer for as long as listeners ask for it. It asks two voters at once, so that the
/// death of one delays nothing.
pub async fn pull(changes: Changes, key: Key, buffer: Arc<Buffer>) {
    let is_unwanted = async {
        while buffer.continue_pull() {
            sleep(POLL_HOLD).await;
        }
    };
    tokio::select! {
        biased;
        () = is_unwanted => {}
        () = pull_from_half(&changes, &key, &buffer, 0) => {}
        () = pull_from_half(&changes, &key, &buffer, 1) => {}
    }
}

/// Pulls from one of the voters at the even (`half` is 0) or the odd positions. A voter without
/// chunks may be cut off from the sender, so the next one is asked then.
async fn pull_from_half(changes: &Changes, key: &Key, buffer: &Buffer, half: usize) {
    // Edges begin with different voters.
    let mut turn = changes.group.status().id as usize;
    let mut asked = FetchChunksRequest {
        room: key.room.to_string(),
        stream: key.stream.0,
        epoch: 0,
        from: i64::MIN,
    };

    loop {
        let voters = Vec::from_iter(other_voters(changes).into_iter().skip(half).step_by(2));
        let Some(address) = voters.get(turn % voters.len().max(1)) else {
            sleep(POLL_HOLD).await;
            continue;
        };

        let epoch = changes.clock.epoch();
        let preroll = chunk::number_at(changes.clock.now()) - PREROLL_CHUNKS;
        asked.from = if epoch == asked.epoch { asked.from.max(preroll) } else { preroll };
        asked.epoch = epoch;

        let mut last = None;
        match fetch(changes, address, asked.clone()).await {
            Ok(list) => {
                last = list.chunks.last().map(|chunk| chunk.number);
                buffer.insert(list.chunks, Phrased::from_wire(list.problem, &list.problem_phrase));
            }
            Err(error) => {
                tracing::debug!(address, %error, "could not fetch live sound from a voter");
                sleep(RETRY_PAUSE).await;
            }
        }
        match last {
            Some(last) => asked.from = last.saturating_add(1),
            None => turn = turn.wrapping_add(1),
        }
    }
}

async fn fetch(
    changes: &Changes,
    address: &str,
    asked: FetchChunksRequest,
) -> Result<ChunkList, ApiError> {
    let links = changes.forwarder.links();
    let mut voter = LiveRelayClient::new(links.to_distant(address)?);
    let reply = timeout(POLL_HOLD + CALL_TIMEOUT, voter.fetch(links.request(asked))).await;
    let reply = reply.map_err(|_| ApiError::Unknown)?;
    reply.map(|response| response.into_inner()).map_err(|status| classify(&status))
}
