//! Fetches the chunks of a room's live sound for the player.
//!
//! A listener holds only a few seconds of live sound, too little to wait until a node counts as
//! dead. So when a chunk is overdue, other nodes are asked as well, and the first one that has it
//! is used.

use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::{ArcSwap, ArcSwapOption};
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use jam_audio::live::{LiveChunks, StreamKey};
use jam_audio::{ClockView, PlayerStatus};
use jam_link::Address;
use jam_proto::ids::RoomCode;
use jam_proto::live::{DELAY_MS_MAX, chunk};
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::live_chunks_client::LiveChunksClient;
use jam_proto::wire::v1::{ChunkList, FetchChunksRequest, LiveChunk};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use crate::net::connection::nodes::NodeDirectory;
use crate::print::live::LiveDetails;

/// A chunk comes every 0.5 s, so the next node is asked after a little more than that.
const PATIENCE_MIN: Duration = Duration::from_millis(700);
/// A listener with a larger buffer waits for the buffer's length divided by this, because a
/// station's chunks may come in bursts.
const PATIENCE_DIVISOR: u32 = 4;
/// How many nodes are asked at once.
const NODES_MAX: usize = 3;
/// A node answers within a second, also if it has no chunk.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(2_500);
/// After its last node was asked, a round waits this long before the next round asks the failed
/// nodes again, and other ones. That is enough for a request to time out.
const ROUND_TIMEOUT: Duration = Duration::from_secs(2);
/// The least time between two requests to a node that has no chunk.
const RETRY_AFTER: Duration = Duration::from_millis(250);
/// A node that was faster than the best one is asked first for this long, and second from then on.
const DETOUR_FOR: Duration = Duration::from_secs(10);
/// Chunks are kept for 2 s after they were due: as preroll, and for an output that is early.
const PAST_CHUNKS: i64 = 4;
/// Live sound counts as available with this much of it buffered. The shortest delay leaves less
/// than a second.
const HERE_MS: u32 = 200;
/// The furthest that a sender can be ahead of the current time.
const AHEAD_MAX: Flicks = Flicks::from_millis(DELAY_MS_MAX as i64 + 10_000);

/// What the fetcher needs of a cluster.
pub(super) trait Relays {
    /// The nodes, best first.
    fn nodes(&self) -> Vec<Address>;
    /// Shared time, if it is known in this epoch.
    fn now(&self, epoch: u64) -> Option<SharedTime>;
    /// Makes one long poll. Returns `None` if it fails.
    fn fetch(&self, node: Address, key: StreamKey, from: i64) -> BoxFuture<'_, Option<ChunkList>>;
}

/// The nodes and the clock of a listener.
pub(super) struct RoomRelays {
    pub nodes: Arc<NodeDirectory>,
    pub view: Arc<ArcSwapOption<ClockView>>,
    pub room: RoomCode,
}

impl Relays for RoomRelays {
    fn nodes(&self) -> Vec<Address> {
        self.nodes.best_first()
    }

    fn now(&self, epoch: u64) -> Option<SharedTime> {
        let machine = &self.nodes.dialer().world().clock;
        let view = self.view.load_full()?;
        (view.epoch == epoch && view.holds(machine.as_ref())).then(|| view.map.at(machine.raw_ns()))
    }

    fn fetch(&self, node: Address, key: StreamKey, from: i64) -> BoxFuture<'_, Option<ChunkList>> {
        let room = self.room.to_string();
        let request = FetchChunksRequest { room, stream: key.stream.0, epoch: key.epoch, from };
        let mut client = self.nodes.sound_client(&node).service(LiveChunksClient::new);

        async move {
            match timeout(ANSWER_TIMEOUT, client.fetch(request)).await {
                Ok(Ok(list)) => return Some(list.into_inner()),
                Ok(Err(status)) => tracing::debug!(%node, %status, "a node gave no live sound"),
                Err(_) => self.nodes.close_sound(&node),
            }
            None
        }
        .boxed()
    }
}

/// The stream that a listener with this room and clock fetches.
pub(super) fn wanted(room: Option<&Room>, clock: Option<&ClockView>) -> Option<StreamKey> {
    let live = room?.live().filter(|live| live.is_relayed())?;
    Some(StreamKey { stream: live.stream, epoch: clock?.epoch })
}

/// Whether the player plays the `wanted` stream, and has buffered what comes next.
pub(super) fn is_here(wanted: Option<StreamKey>, status: &PlayerStatus) -> bool {
    wanted.is_some_and(|key| status.entry == Some(key.stream)) && status.buffer_ms >= HERE_MS
}

/// Keeps the player's chunks filled.
pub(super) struct LiveFetcher<R> {
    relays: R,
    chunks: Arc<LiveChunks>,
    /// Why the sender has no sound. Empty if no reason is known.
    problem: ArcSwap<String>,
}

/// Chunks, and the node that had them.
struct Fetched {
    node: Address,
    chunks: Vec<LiveChunk>,
}

/// The last node that was faster than the one that was asked first.
struct Detour {
    node: Address,
    until: Instant,
}

impl<R: Relays> LiveFetcher<R> {
    pub fn new(relays: R, chunks: Arc<LiveChunks>) -> Self {
        Self { relays, chunks, problem: ArcSwap::default() }
    }

    /// Fetches whichever stream is wanted, until the sender of `wanted` is dropped.
    pub async fn run(self: Arc<Self>, mut wanted: watch::Receiver<Option<StreamKey>>) {
        loop {
            let key = *wanted.borrow_and_update();
            self.problem.store(Arc::default());
            tokio::select! {
                never = self.follow(key) => match never {},
                changed = wanted.changed() => if changed.is_err() { return },
            }
        }
    }

    /// The title that is due now, and the sender's problem.
    pub fn details(&self, key: StreamKey) -> LiveDetails {
        let number = self.relays.now(key.epoch).map(chunk::number_at);
        let due = number.and_then(|number| self.chunks.last_up_to(key, number));
        LiveDetails {
            title: due.map(|chunk| chunk.title.clone()).unwrap_or_default(),
            problem: String::clone(&self.problem.load_full()),
        }
    }

    /// Keeps fetching the chunks of a live stream, and drops old ones. If another node than the
    /// first choice delivers, it becomes a detour for a while. Without a stream, this waits
    /// forever.
    async fn follow(&self, key: Option<StreamKey>) -> Infallible {
        let Some(key) = key else { pending().await };
        let mut next = i64::MIN;
        let mut detour = None;
        let mut failed_rounds = 0;
        loop {
            let Some(now) = self.relays.now(key.epoch) else {
                sleep(RETRY_AFTER).await;
                continue;
            };
            let current = chunk::number_at(now);
            self.chunks.keep_only(key, current - PAST_CHUNKS);
            // The chunk before the current one is its preroll.
            next = next.max(current - 1);

            let held_ns = chunk::due(next).since(now).as_nanos().max(0).unsigned_abs();
            let patience = PATIENCE_MIN.max(Duration::from_nanos(held_ns) / PATIENCE_DIVISOR);
            let nodes = choose(self.relays.nodes(), detour.as_ref(), failed_rounds);
            let again_at = Instant::now() + RETRY_AFTER;
            let Some(fetched) = self.race(&nodes, key, next, patience).await else {
                failed_rounds += 1;
                sleep_until(again_at).await;
                continue;
            };

            failed_rounds = 0;
            if nodes.first() != Some(&fetched.node) {
                detour = Some(Detour { node: fetched.node, until: Instant::now() + DETOUR_FOR });
            }
            for chunk in fetched.chunks {
                next = next.max(chunk.number + 1);
                self.chunks.insert(key.stream, chunk);
            }
        }
    }

    /// Asks one more of `nodes` whenever `patience` has passed or a node has failed. Returns the
    /// first chunks that come.
    async fn race(
        &self,
        nodes: &[Address],
        key: StreamKey,
        from: i64,
        patience: Duration,
    ) -> Option<Fetched> {
        let mut polls = FuturesUnordered::new();
        for node in nodes {
            polls.push(self.poll(node, key, from));
            if let Ok(Some(Some(fetched))) = timeout(patience, polls.next()).await {
                return Some(fetched);
            }
        }

        let give_up_at = Instant::now() + ROUND_TIMEOUT;
        while let Ok(Some(ended)) = timeout_at(give_up_at, polls.next()).await {
            if ended.is_some() {
                return ended;
            }
        }
        None
    }

    /// Polls one node until it has chunks. Returns `None` if the node fails.
    async fn poll(&self, node: &Address, key: StreamKey, from: i64) -> Option<Fetched> {
        loop {
            let again_at = Instant::now() + RETRY_AFTER;
            let list = self.relays.fetch(node.clone(), key, from).await?;

            let last = chunk::number_at(self.relays.now(key.epoch)? + AHEAD_MAX);
            let is_valid = |received: &LiveChunk| {
                received.epoch == key.epoch
                    && (from..=last).contains(&received.number)
                    && chunk::check(received).is_ok()
            };
            if !list.chunks.iter().all(is_valid) {
                tracing::warn!(%node, "a node sent invalid live sound");
                return None;
            }

            // A node that is cut off knows neither chunks nor problems.
            if !list.chunks.is_empty() || !list.problem.is_empty() {
                self.problem.store(Arc::new(list.problem));
            }
            if !list.chunks.is_empty() {
                return Some(Fetched { node: node.clone(), chunks: list.chunks });
            }
            sleep_until(again_at).await;
        }
    }
}

/// The nodes for one round: the first choice, and spares that change with each round that fails.
fn choose(mut nodes: Vec<Address>, detour: Option<&Detour>, failed_rounds: usize) -> Vec<Address> {
    if let Some(detour) = detour
        && let Some(index) = nodes.iter().position(|node| *node == detour.node)
    {
        // The faster node comes first while the detour lasts, and second afterwards.
        let rank = if Instant::now() < detour.until { 0 } else { 1 };
        nodes[rank.min(index)..=index].rotate_right(1);
    }

    if nodes.len() > NODES_MAX {
        let spares = &mut nodes[1..];
        let turn = failed_rounds * (NODES_MAX - 1) % spares.len();
        spares.rotate_left(turn);
    }
    nodes.truncate(NODES_MAX);
    nodes
}

#[cfg(test)]
mod tests;
