//! Finds a node that sends a room's events: the first of several that is up to date.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use jam_link::{ATTEMPT_DELAY, Address, KeepAlive, Options};
use jam_proto::error_code::ErrorKind;
use jam_proto::node_id;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::watch_message::Kind;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tonic::Streaming;

use super::freshness::Freshness;
use crate::error::Failure;
use crate::error::call_error::{CallError, Reason};
use crate::listener::clock::Commits;
use crate::net::connection::nodes::NodeDirectory;
use crate::net::connection::{NodeClient, OPTIONS, SNAPSHOT_BYTES_MAX};
use crate::net::news::Outdated;

/// The room's stream shows whether the node is alive, so pings are rare.
const HOME: Options = Options { keep_alive: Some(KeepAlive::millis(15_000, 4000)), ..OPTIONS };
/// After an outdated node has answered, the search waits this long for a better one.
const BETTER_NODE_TIMEOUT: Duration = Duration::from_secs(1);
/// A node may wait this long for a room that was made a moment ago elsewhere.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

/// A node's stream of a room's events, after its hello.
pub(super) struct Watch {
    pub address: Address,
    pub client: NodeClient,
    pub node: u64,
    pub cluster: Vec<u8>,
    pub freshness: Freshness,
    pub stream: Streaming<wire::WatchMessage>,
}

/// Why a stream ended or could not be opened.
pub(super) enum Ended {
    /// The node failed, so another one should be tried.
    Lost(String),
    /// The room does not exist, or access to it was denied.
    Refused(Failure),
}

/// A search for a node that sends the room.
pub(super) struct Search {
    pub nodes: Arc<NodeDirectory>,
    pub commits: Arc<Commits>,
    /// The request that is sent to every node.
    pub request: wire::WatchRequest,
    /// The address that sent the room last.
    pub last: Option<Address>,
}

impl Search {
    /// Returns the first node that is up to date, or else one that answers at all.
    pub async fn any(self) -> Result<Watch, Ended> {
        let (found, fallbacks) =
            self.ask_in_order(self.nodes.best_first(), BETTER_NODE_TIMEOUT).await;
        match (found, fallbacks) {
            (Some(watch), _) => Ok(watch),
            (None, Fallbacks { outdated: Some(watch), .. }) => Ok(watch),
            (None, Fallbacks { refused: Some(failure), .. }) => Err(Ended::Refused(failure)),
            (None, Fallbacks { lost, .. }) => {
                Err(Ended::Lost(lost.unwrap_or_else(|| "no node is known".to_owned())))
            }
        }
    }

    /// The first node other than `current` that is up to date.
    pub async fn better_than(self, current: Address) -> Option<Watch> {
        let mut order = self.nodes.best_first();
        order.retain(|address| *address != current);
        let (found, _) = self.ask_in_order(order, FIRST_ANSWER_TIMEOUT).await;
        found
    }

    /// Asks the nodes in order, with staggered starts. Gives up `grace` after the first answer from
    /// an outdated node.
    async fn ask_in_order(
        &self,
        order: Vec<Address>,
        grace: Duration,
    ) -> (Option<Watch>, Fallbacks) {
        let mut fallbacks = Fallbacks::default();
        let mut until: Option<Instant> = None;
        let mut waiting = order.into_iter();
        let mut asking = FuturesUnordered::new();

        loop {
            if let Some(address) = waiting.next() {
                asking.push(self.ask(address));
            }

            // If no answer comes within the delay, the next node is asked as well.
            let next = async {
                match until {
                    Some(until) => timeout_at(until, asking.next()).await.ok().flatten(),
                    None => asking.next().await,
                }
            };
            let answer = tokio::select! {
                biased;
                answer = next => answer,
                () = sleep(ATTEMPT_DELAY), if waiting.len() > 0 => continue,
            };
            let Some(answer) = answer else { return (None, fallbacks) };

            match answer {
                Ok(watch) => match watch.freshness.outdated(self.commits.due(Instant::now())) {
                    None => return (Some(watch), fallbacks),
                    Some(why) => {
                        until.get_or_insert(Instant::now() + grace);
                        fallbacks.keep_outdated(watch, why, &self.nodes);
                    }
                },
                Err(Ended::Lost(why)) => fallbacks.lost = Some(why),
                Err(Ended::Refused(failure)) => fallbacks.refused = Some(failure),
            }
        }
    }

    /// Whether a member's machine now runs a cluster of its own, which must not end the music
    /// during an outage. Another cluster at the address that sent the room has replaced this one,
    /// as after a restore.
    fn has_left(&self, address: &Address, refusal: &tonic::Status) -> bool {
        let is_elsewhere = self.last.as_ref().is_some_and(|last| last != address);
        is_elsewhere && CallError::of(refusal).reason == Some(Reason::OtherCluster)
    }

    /// Opens a watch of the room at one node, and reads its greeting, which must come from the
    /// room's cluster.
    async fn ask(&self, address: Address) -> Result<Watch, Ended> {
        let dialed = self.nodes.dialer().dial_stream(&address, HOME).await;
        let (connection, client) =
            dialed.map_err(|no_answer| Ended::Lost(no_answer.to_string()))?;

        let greeted = async {
            let mut rooms =
                RoomsClient::new(connection).max_decoding_message_size(SNAPSHOT_BYTES_MAX);
            let mut stream = rooms.watch(self.request.clone()).await?.into_inner();
            let first = stream.message().await?;
            Ok::<_, tonic::Status>((first, stream))
        };
        let (first, stream) = match timeout(FIRST_ANSWER_TIMEOUT, greeted).await {
            Ok(Ok(greeted)) => greeted,
            Ok(Err(status)) if self.has_left(&address, &status) => {
                return Err(Ended::Lost(format!("{address} now belongs to another cluster")));
            }
            Ok(Err(status)) => return Err(ended(&status)),
            Err(_) => return Err(Ended::Lost("the node does not answer".into())),
        };

        let Some(wire::WatchMessage { kind: Some(Kind::Hello(hello)) }) = first else {
            return Err(Ended::Lost("the node does not say which cluster it belongs to".into()));
        };
        let wanted_cluster = &self.request.cluster_id;
        let node = node_id::of(hello.node);
        if !wanted_cluster.is_empty() && *wanted_cluster != hello.cluster_id {
            let why = format!("node {node} belongs to another cluster than the room");
            return Err(Ended::Lost(why));
        }

        let freshness = Freshness::of_hello(hello.stale_ms, hello.applied);
        Ok(Watch { address, client, node, cluster: hello.cluster_id, freshness, stream })
    }
}

/// Answers that were not good enough.
#[derive(Default)]
struct Fallbacks {
    outdated: Option<Watch>,
    refused: Option<Failure>,
    lost: Option<String>,
}

impl Fallbacks {
    fn keep_outdated(&mut self, watch: Watch, why: Outdated, nodes: &NodeDirectory) {
        nodes.shun(&watch.address);
        // A node that hears the leader catches up by itself.
        if self.outdated.is_none() || why == Outdated::Lags {
            self.outdated = Some(watch);
        }
    }
}

/// Classifies the error that ended a stream.
pub(super) fn ended(status: &tonic::Status) -> Ended {
    let error = CallError::of(status);
    match error.kind() {
        ErrorKind::Refused => Ended::Refused(error.into()),
        ErrorKind::Retryable | ErrorKind::Unknown => Ended::Lost(error.message),
    }
}
