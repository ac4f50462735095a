//! Follows the room, to learn when its live sound ends and why.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Fuse};
use jam_listener::error::Failure;
use jam_listener::listener::follow::{FollowConfig, Follower, Way};
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::news::{News, Reporter};
use jam_listener::options::target::Target;
use jam_proto::event::EventKind;
use jam_proto::ids::EntryId;
use jam_proto::live::Change;
use jam_proto::room::Room;
use tokio::sync::mpsc;
use tokio::time::timeout;

/// A subscription to a room's events, which does not count as a listener. It makes progress only
/// while one of its methods is awaited.
pub(super) struct FollowedRoom {
    room: Arc<ArcSwapOption<Room>>,
    following: Fuse<BoxFuture<'static, Failure>>,
    news: mpsc::Receiver<News>,
}

/// How a stream ended.
pub(super) enum Ending {
    /// An event of the room ended it.
    Changed {
        change: Change,
        /// The reason, if the stream failed.
        problem: String,
    },
    /// A later stream has started.
    Replaced,
    /// It ended while no node was sending the room's events.
    Missed,
}

impl FollowedRoom {
    /// Waits until the room is known, so that no later event is missed.
    pub(super) async fn open(
        target: &Target,
        nodes: Arc<NodeDirectory>,
        deadline: Duration,
    ) -> Result<Self, Failure> {
        let (reporter, news) = Reporter::new();
        let room: Arc<ArcSwapOption<Room>> = Arc::default();
        let way = Arc::new(Way::new(nodes.dialer().world().clock.clone(), Arc::default()));
        let follower = Follower::new(FollowConfig {
            nodes,
            cluster: target.cluster.id().to_vec(),
            code: target.room.clone(),
            room: room.clone(),
            followed: Arc::default(),
            commits: Arc::default(),
            way,
            reporter,
            songs: None,
        });
        let mut followed = Self { room, following: follower.run().boxed().fuse(), news };

        let first_snapshot = async {
            while !matches!(followed.next().await?, News::Snapshot { .. }) {}
            Ok::<(), Failure>(())
        };
        let unreachable = Failure::Unreachable { tried: "none sends the room".to_owned() };
        timeout(deadline, first_snapshot).await.map_err(|_| unreachable)??;
        Ok(followed)
    }

    /// Waits until the stream ends. Fails if the room is closed, or the user may no longer be in
    /// it.
    pub(super) async fn ending(&mut self, stream: EntryId) -> Result<Ending, Failure> {
        loop {
            match self.next().await? {
                News::Happened(event) => {
                    let EventKind::LiveChanged { change, live, problem } = event.kind else {
                        continue;
                    };
                    if live.stream > stream {
                        return Ok(Ending::Replaced);
                    }
                    if live.stream == stream && change.is_end() {
                        return Ok(Ending::Changed { change, problem });
                    }
                }
                News::Snapshot { .. }
                    if self.room.load_full().is_some_and(|room| room.has_ended(stream)) =>
                {
                    return Ok(Ending::Missed);
                }
                _ => {}
            }
        }
    }

    /// Drives the follower until it has news, or fails.
    async fn next(&mut self) -> Result<News, Failure> {
        tokio::select! {
            biased;
            Some(news) = self.news.recv() => Ok(news),
            refused = &mut self.following => Err(refused),
        }
    }
}
