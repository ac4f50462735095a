//! Pushes each chunk to two nodes, so that listeners hear no gap if one node fails.
//!
//! Each of two lanes keeps a connection to its own node. After any failure a lane switches to
//! another node, and sends it all chunks that are not due yet. No refusal is final here, because
//! the room's events say when the stream is over.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use jam_listener::error::call_error::CallError;
use jam_listener::net::connection::nodes::{NodeDirectory, Ranked};
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::live::chunk::{PUSHED_MAX, clean_text, number_at};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::live_chunks_client::LiveChunksClient;
use jam_proto::wire::v1::{LiveChunk, PushChunksRequest};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// Nodes expect a push at least once a second.
const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(900);
/// The timeout of connecting and of each push. Meanwhile the other lane delivers.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// An election or the restart of one node never leaves both lanes without an answer for this long.
const WARN_AFTER: Duration = Duration::from_secs(4);

pub(super) struct Pusher {
    nodes: Arc<NodeDirectory>,
    /// The fields that all requests share.
    template: PushChunksRequest,
    /// The chunks that can still be heard, oldest first. They all have the same clock epoch.
    recent: watch::Sender<VecDeque<LiveChunk>>,
    /// The node of each lane.
    lanes: RefCell<[Option<Ranked>; 2]>,
    /// When a node last acknowledged a push.
    acknowledged: Cell<Instant>,
    last_error: RefCell<String>,
    /// Why the source is muted, which the room shows.
    problem: RefCell<String>,
}

/// Identifies a chunk within a stream.
#[derive(Clone, Copy)]
struct ChunkId {
    epoch: u64,
    number: i64,
}

impl Pusher {
    pub(super) fn new(
        nodes: Arc<NodeDirectory>,
        room: &RoomCode,
        stream: EntryId,
        user: String,
    ) -> Self {
        let room = room.to_string();
        Self {
            nodes,
            template: PushChunksRequest { room, stream: stream.0, user, ..Default::default() },
            recent: watch::Sender::default(),
            lanes: RefCell::default(),
            acknowledged: Cell::new(Instant::now()),
            last_error: RefCell::default(),
            problem: RefCell::default(),
        }
    }

    /// Queues a chunk for both lanes, and drops the chunks that can no longer be heard.
    pub(super) fn add(&self, chunk: LiveChunk, now: SharedTime) {
        self.recent.send_modify(|recent| {
            recent.retain(|old| old.epoch == chunk.epoch && old.number >= number_at(now));
            recent.push_back(chunk);
        });
    }

    pub(super) async fn run(&self, output: Output) -> Infallible {
        tokio::select! {
            never = self.run_lane(0) => match never {},
            never = self.run_lane(1) => match never {},
            never = self.warn_while_unacknowledged(output) => match never {},
        }
    }

    /// Tells the user and the room why the source is muted, whenever that changes.
    pub(super) async fn report_muting(
        &self,
        mut reasons: watch::Receiver<String>,
        output: Output,
    ) -> Infallible {
        while reasons.changed().await.is_ok() {
            let reason = reasons.borrow_and_update().clone();
            if reason.is_empty() {
                self.problem.borrow_mut().clear();
            } else {
                let problem = format!("muted: {reason}");
                output.warn(&problem);
                self.problem.replace(clean_text(&problem));
            }
        }
        std::future::pending().await
    }

    async fn run_lane(&self, lane: usize) -> Infallible {
        loop {
            if let Some(node) = self.choose(lane) {
                let Err(why) = self.push_to(&node).await;
                tracing::debug!(address = %node.address, why, "a node takes no live sound");
                self.nodes.shun(&node.address);
                self.last_error.replace(why);
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// The best node that the other lane does not use.
    fn choose(&self, lane: usize) -> Option<Ranked> {
        let mut lanes = self.lanes.borrow_mut();
        let other = lanes[1 - lane].as_ref();
        let is_free = |node: &Ranked| other.is_none_or(|other| !other.is_same_node(node));

        let mut nodes = self.nodes.ranked();
        // An address without an id may be another name of the other lane's node.
        nodes.sort_by_key(|node| (node.is_shunned, node.id.is_none()));
        let chosen = nodes.into_iter().find(is_free);
        lanes[lane].clone_from(&chosen);
        chosen
    }

    /// Pushes until that fails, and returns the reason.
    async fn push_to(&self, node: &Ranked) -> Result<Infallible, String> {
        let no_answer = || format!("{} does not answer", node.address);
        let dialed = timeout(ANSWER_TIMEOUT, self.nodes.dialer().dial(&node.address)).await;
        let Ok(Ok(connection)) = dialed else { return Err(no_answer()) };
        let mut client = connection.service(LiveChunksClient::new);

        let mut recent = self.recent.subscribe();
        let mut last = None;
        loop {
            // If no chunk comes in time, an empty push is the heartbeat.
            let chunks = unsent(&recent.borrow_and_update(), last);
            if chunks.is_empty() && timeout(HEARTBEAT_INTERVAL, recent.changed()).await.is_ok() {
                continue;
            }

            if let Some(chunk) = chunks.last() {
                last = Some(ChunkId { epoch: chunk.epoch, number: chunk.number });
            }
            let problem = self.problem.borrow().clone();
            let request = PushChunksRequest { chunks, problem, ..self.template.clone() };
            let answer =
                timeout(ANSWER_TIMEOUT, client.push(request)).await.map_err(|_| no_answer())?;
            answer.map_err(|status| CallError::of(&status).message)?;

            self.acknowledged.set(Instant::now());
        }
    }

    /// Warns once when no node acknowledges the pushes, and once when a node does so again.
    async fn warn_while_unacknowledged(&self, output: Output) -> Infallible {
        let mut was_stalled = false;
        loop {
            sleep(HEARTBEAT_INTERVAL).await;
            let is_stalled = self.acknowledged.get().elapsed() > WARN_AFTER;
            if is_stalled && !was_stalled {
                output.warn(&self.stall_warning());
            } else if was_stalled && !is_stalled {
                output.warn("a node takes the sound again");
            }
            was_stalled = is_stalled;
        }
    }

    /// There is no reason before the first failure, as when this process was suspended.
    fn stall_warning(&self) -> String {
        let why = text::clean(&self.last_error.borrow());
        if why.is_empty() {
            return "no node takes the sound; still trying".to_owned();
        }
        format!("no node takes the sound ({why}); still trying")
    }
}

/// The chunks for the next push, given the last chunk that was sent on this connection.
fn unsent(recent: &VecDeque<LiveChunk>, last: Option<ChunkId>) -> Vec<LiveChunk> {
    let is_new = |chunk: &&LiveChunk| {
        last.is_none_or(|last| chunk.epoch != last.epoch || chunk.number > last.number)
    };
    recent.iter().filter(is_new).take(PUSHED_MAX).cloned().collect()
}

#[cfg(test)]
mod tests {
    use jam_link::{Address, Bearer};
    use jam_listener::net::connection::Dialer;
    use jam_proto::live::chunk::due;
    use jam_world::World;

    use super::*;

    fn pusher(nodes: usize) -> Pusher {
        let address = |node| Address::parse(&format!("node{node}:7800")).expect("an address");
        let dialer = Dialer::new(World::real(), Bearer::default());
        let nodes = NodeDirectory::new(dialer, (0..nodes).map(address).collect());
        Pusher::new(nodes, &RoomCode::from_random(1), EntryId(1), String::new())
    }

    #[test]
    fn the_lanes_use_different_nodes_and_leave_one_that_failed() {
        let three = pusher(3);
        let address = |lane| three.choose(lane).expect("a free node").address;
        let first = address(0);
        let second = address(1);
        three.nodes.shun(&first);
        let third = address(0);
        assert!(first != second && third != first && third != second);

        let one = pusher(1);
        assert!(one.choose(0).is_some() && one.choose(1).is_none());
    }

    #[test]
    fn the_warning_gives_a_reason_only_if_there_is_one() {
        let pusher = pusher(1);
        assert_eq!(pusher.stall_warning(), "no node takes the sound; still trying");

        pusher.last_error.replace("it is busy".to_owned());
        assert_eq!(pusher.stall_warning(), "no node takes the sound (it is busy); still trying");
    }

    #[test]
    fn a_new_connection_gets_the_chunks_that_can_still_be_heard() {
        let pusher = pusher(1);
        let add = |epoch, number: i64| {
            pusher.add(LiveChunk { epoch, number, ..Default::default() }, due(number - 4));
        };
        let next = |last| -> Vec<i64> {
            unsent(&pusher.recent.borrow(), last).iter().map(|chunk| chunk.number).collect()
        };
        let sent = |number| Some(ChunkId { epoch: 1, number });

        for number in 10..=20 {
            add(1, number);
        }
        assert_eq!(next(None), [16, 17, 18]);
        assert_eq!(next(sent(18)), [19, 20]);
        assert!(next(sent(20)).is_empty());

        add(2, 5);
        assert_eq!(next(sent(20)), [5]);
    }
}
