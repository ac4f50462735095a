//! Watchers of a room: event streams, each on its own connection.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use futures_util::{StreamExt, TryStreamExt, stream};
use jam_link::Bearer;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{WatchMessage, WatchRequest};
use jam_world::World;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tonic::Streaming;

use super::load::{dial, seek};
use super::stage::Stage;

/// The number of watchers in a room whose commands are timed.
pub const WATCHERS: usize = 100;
/// The number of commands whose delivery to the watchers is timed.
const WATCHED_COMMANDS: u64 = 200;
/// Connections that are opened at a time.
const OPENING_MAX: usize = 32;
/// Longer than any event takes, even on a loaded machine.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Watchers of one room. Dropping it ends them.
pub struct Audience {
    watchers: JoinSet<()>,
    deliveries: UnboundedReceiver<Delivery>,
}

/// A watcher received a revision.
struct Delivery {
    revision: u64,
    at: Instant,
}

impl Audience {
    /// Starts `count` watchers, spread over the nodes, and waits until each has received the room.
    pub async fn gather(
        world: &World,
        token: &Bearer,
        addresses: &[String],
        room: &str,
        count: usize,
    ) -> anyhow::Result<Self> {
        let (sender, deliveries) = unbounded_channel();
        let streams: Vec<_> = stream::iter(addresses.iter().cycle().take(count))
            .map(|address| watch(world, token, address, room))
            .buffer_unordered(OPENING_MAX)
            .try_collect()
            .await?;

        let mut watchers = JoinSet::new();
        for stream in streams {
            watchers.spawn(listen(stream, sender.clone()));
        }

        let mut audience = Self { watchers, deliveries };
        for _ in 0..count {
            audience.next().await?;
        }
        Ok(audience)
    }

    /// Waits until every watcher has received `revision`, which must be new to all of them. Returns
    /// when the last one did.
    async fn wait_for_all(&mut self, revision: u64) -> anyhow::Result<Instant> {
        let mut waiting = self.watchers.len();
        let mut last = None;
        while waiting > 0 {
            let delivery = self.next().await?;
            if delivery.revision == revision {
                waiting -= 1;
            }
            last = last.max(Some(delivery.at));
        }
        last.context("nobody watches")
    }

    async fn next(&mut self) -> anyhow::Result<Delivery> {
        tokio::select! {
            delivery = self.deliveries.recv() => delivery.context("nobody watches any more"),
            Some(_) = self.watchers.join_next() => bail!("a watcher's stream ended"),
            () = tokio::time::sleep(TIMEOUT) => bail!("a watcher did not hear of an event"),
        }
    }

    /// Times commands in `room` until every watcher has received them. Returns sorted milliseconds.
    pub async fn time_commands(
        &mut self,
        stage: &mut Stage,
        room: &str,
    ) -> anyhow::Result<Vec<f64>> {
        let client = stage.clients.first_mut().context("nobody sends commands")?;
        let mut taken_ms = Vec::new();
        for count in 0..WATCHED_COMMANDS {
            let sent = Instant::now();
            let revision = client.submit(room, seek(count)).await?.revision;
            let delivered = self.wait_for_all(revision).await?;
            taken_ms.push(delivered.duration_since(sent).as_secs_f64() * 1e3);
        }

        taken_ms.sort_unstable_by(f64::total_cmp);
        Ok(taken_ms)
    }
}

/// Watches a room from its snapshot on, over a new connection.
async fn watch(
    world: &World,
    token: &Bearer,
    address: &str,
    room: &str,
) -> anyhow::Result<Streaming<WatchMessage>> {
    let request = WatchRequest {
        cluster_id: Vec::new(),
        room: room.to_owned(),
        after_revision: 0,
        level: FeatureLevel::CURRENT.0,
    };
    let mut rooms = RoomsClient::with_interceptor(dial(world, address).await?, token.clone());
    let stream = rooms.watch(request).await?;
    Ok(stream.into_inner())
}

/// Reports each revision that the stream delivers, including that of the initial snapshot.
async fn listen(mut stream: Streaming<WatchMessage>, deliveries: UnboundedSender<Delivery>) {
    while let Ok(Some(message)) = stream.message().await {
        let at = Instant::now();
        let revision = match message.kind {
            Some(Kind::Snapshot(room)) => room.revision,
            Some(Kind::Events(events)) => events.events.last().map_or(0, |last| last.revision),
            Some(Kind::Hello(_) | Kind::Progress(_)) | None => continue,
        };
        if deliveries.send(Delivery { revision, at }).is_err() {
            return;
        }
    }
}

/// Times commands in `room` until [`WATCHERS`] new watchers have received them. Returns sorted
/// milliseconds.
pub async fn time_commands(
    stage: &mut Stage,
    token: &Bearer,
    room: &str,
) -> anyhow::Result<Vec<f64>> {
    let nodes = stage.cluster.running();
    let addresses: Vec<String> = nodes.map(|node| stage.cluster.address(node)).collect();
    let mut audience =
        Audience::gather(&stage.cluster.world, token, &addresses, room, WATCHERS).await?;
    audience.time_commands(stage, room).await
}
