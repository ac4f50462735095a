//! A listener follows a room while nodes come and go.

use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use arc_swap::ArcSwapOption;
use futures_util::{Stream, StreamExt, stream};
use jam_link::{Address, Bearer};
use jam_listener::listener::clock::{BEHIND_MAX, Commits};
use jam_listener::listener::follow::{FollowConfig, Follower, Way};
use jam_listener::net::connection::Dialer;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::news::{News, Outdated, Reporter};
use jam_proto::event::{Event, EventKind};
use jam_proto::ids::{Revision, RoomCode};
use jam_proto::people::Denial;
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use jam_world::World;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status};
use wire::rooms_server::{Rooms, RoomsServer};
use wire::watch_message::Kind;

/// A node that answers each watch request with the next scripted response.
#[derive(Clone, Default)]
struct Scripted {
    /// Whether streams stay open after the last scripted message.
    stays: bool,
    /// The answer to a watch request for which no response is scripted.
    denial: Option<Denial>,
    watches: Arc<Mutex<VecDeque<Vec<Kind>>>>,
    asked_after: Arc<Mutex<Vec<u64>>>,
}

impl Scripted {
    async fn start(self) -> Address {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        let server = tonic::transport::Server::builder()
            .add_service(RoomsServer::new(self))
            .serve_with_incoming(TcpListenerStream::new(listener));
        tokio::spawn(server);
        Address::parse(&address).expect("an address")
    }
}

type Answers<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl Rooms for Scripted {
    type WatchStream = Answers<wire::WatchMessage>;

    async fn watch(
        &self,
        request: Request<wire::WatchRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        self.asked_after.lock().expect("held shortly").push(request.into_inner().after_revision);
        let script = self.watches.lock().expect("held shortly").pop_front();
        let script = script.ok_or_else(|| match self.denial {
            Some(denial) => denial.code().status(denial.to_string()),
            None => Status::unavailable("nothing more to say"),
        })?;
        let said = script.into_iter().map(|kind| Ok(wire::WatchMessage { kind: Some(kind) }));
        let said = stream::iter(said);
        Ok(Response::new(match self.stays {
            true => Box::pin(said.chain(stream::pending())),
            false => Box::pin(said),
        }))
    }

    async fn open_session(
        &self,
        _: Request<wire::OpenSessionRequest>,
    ) -> Result<Response<wire::OpenSessionReply>, Status> {
        Err(Status::unimplemented("not in this script"))
    }

    async fn submit(
        &self,
        _: Request<wire::SubmitRequest>,
    ) -> Result<Response<wire::SubmitReply>, Status> {
        Err(Status::unimplemented("not in this script"))
    }

    async fn list_rooms(
        &self,
        _: Request<wire::ListRoomsRequest>,
    ) -> Result<Response<wire::ListRoomsReply>, Status> {
        Err(Status::unimplemented("not in this script"))
    }

    async fn stale_rooms(
        &self,
        _: Request<wire::ListRoomsRequest>,
    ) -> Result<Response<wire::ListRoomsReply>, Status> {
        Err(Status::unimplemented("not in this script"))
    }

    async fn stale_status(
        &self,
        _: Request<wire::StatusRequest>,
    ) -> Result<Response<wire::StatusReply>, Status> {
        Err(Status::unimplemented("not in this script"))
    }

    async fn status(
        &self,
        _: Request<wire::StatusRequest>,
    ) -> Result<Response<wire::StatusReply>, Status> {
        Err(Status::unimplemented("not in this script"))
    }
}

fn event(revision: u64) -> Event {
    let kind = match revision {
        1 => EventKind::Created { code: code(), name: "Friday".into() },
        even if even % 2 == 0 => EventKind::Played,
        _ => EventKind::Paused { nobody_listening: false },
    };
    let at = SharedTime(revision as i64 * 1000);
    Event { revision: Revision(revision), stamp: at, effective_at: at, by: "ann".into(), kind }
}

fn code() -> RoomCode {
    RoomCode::from_random(42)
}

fn hello(cluster: u8) -> Kind {
    Kind::Hello(wire::WatchHello { cluster_id: vec![cluster], node: 1, ..Default::default() })
}

fn snapshot(revision: u64) -> Kind {
    Kind::Snapshot(room_at(revision).to_wire())
}

fn room_at(revision: u64) -> Room {
    let mut room = Room::begin(&event(1)).expect("a created event");
    (2..=revision).for_each(|next| room.apply(&event(next)).expect("in order"));
    room
}

fn events(revisions: std::ops::RangeInclusive<u64>) -> Kind {
    let events = revisions.map(|one| event(one).to_wire()).collect();
    Kind::Events(wire::Events { events, index: 0 })
}

async fn revisions_until(news: &mut mpsc::Receiver<News>, revision: u64) -> Vec<u64> {
    let mut reported = Vec::new();
    while reported.last() != Some(&revision) {
        if let News::Happened(event) = news.recv().await.expect("the follower lives") {
            reported.push(event.revision.0);
        }
    }
    reported
}

#[tokio::test]
async fn a_room_is_followed_through_lost_connections_without_gap_repeat_or_rewind() {
    let node = Scripted::default();
    let scripts = [
        vec![hello(1), snapshot(2), events(3..=3)],
        // The follower resumes where it was, and does not report repeated events.
        vec![hello(1), events(2..=4), events(5..=6)],
        // A node that is behind, and one of another cluster, change nothing.
        vec![hello(1), snapshot(4), events(5..=5)],
        vec![hello(2), snapshot(2)],
        // After a gap, the events are not applied and a snapshot is requested.
        vec![hello(1), events(8..=8)],
        vec![hello(1), snapshot(8), events(9..=9)],
    ];
    node.watches.lock().expect("held shortly").extend(scripts);
    let asked_after = node.asked_after.clone();
    let nodes =
        NodeDirectory::new(Dialer::new(World::real(), Bearer::default()), vec![node.start().await]);
    let (reporter, mut news) = Reporter::new();
    let room: Arc<ArcSwapOption<Room>> = Arc::default();
    let follower = Follower::new(FollowConfig {
        nodes,
        cluster: Vec::new(),
        code: code(),
        room: room.clone(),
        followed: Arc::default(),
        commits: Arc::default(),
        way: way(),
        reporter,
        songs: None,
    });
    let following = tokio::spawn(follower.run());
    assert_eq!(revisions_until(&mut news, 9).await, [3, 4, 5, 6, 9]);
    assert_eq!(room.load().as_deref(), Some(&room_at(9)));
    assert_eq!(asked_after.lock().expect("held shortly")[..6], [0, 3, 6, 6, 6, 0]);
    following.abort();
}

/// Follows a node that sends the room once, beside a second node, until `is_done`. Returns the
/// failure that ended it sooner.
async fn outage(home: Scripted, other: Scripted, is_done: impl Fn() -> bool) -> Option<String> {
    home.watches.lock().expect("held shortly").push_back(vec![hello(1), snapshot(2)]);
    let addresses = vec![home.start().await, other.start().await];
    let (reporter, _news) = Reporter::new();
    let follower = Follower::new(FollowConfig {
        nodes: NodeDirectory::new(Dialer::new(World::real(), Bearer::default()), addresses),
        cluster: Vec::new(),
        code: code(),
        room: Arc::default(),
        followed: Arc::default(),
        commits: Arc::default(),
        way: way(),
        reporter,
        songs: None,
    });
    let done = async {
        let mut poll = tokio::time::interval(std::time::Duration::from_millis(10));
        while !is_done() {
            poll.tick().await;
        }
    };
    tokio::select! {
        failure = follower.run() => Some(failure.code().to_string()),
        () = done => None,
    }
}

#[tokio::test]
async fn a_member_that_now_runs_another_cluster_does_not_end_the_room() {
    let refusing = |denial| Scripted { denial: Some(denial), ..Scripted::default() };
    let left = refusing(Denial::OtherCluster);
    let asked = left.asked_after.clone();
    let is_asked_again = || asked.lock().expect("held shortly").len() > 2;
    assert_eq!(outage(Scripted::default(), left, is_asked_again).await, None);

    let restored = outage(refusing(Denial::OtherCluster), Scripted::default(), || false).await;
    assert_eq!(restored.as_deref(), Some("logged_out"));
    let revoked = outage(Scripted::default(), refusing(Denial::LoggedOut), || false).await;
    assert_eq!(revoked.as_deref(), Some("logged_out"));
}

/// Shared time is unknown in these tests.
fn way() -> Arc<Way> {
    Arc::new(Way::new(World::real().clock, Arc::default()))
}

/// The greeting of a node that has applied its log up to `applied`.
fn hello_of(node: u64, stale_ms: Option<u64>, applied: u64) -> Kind {
    Kind::Hello(wire::WatchHello { cluster_id: vec![1], node, stale_ms, applied })
}

fn progress(revision: u64, applied: u64, stale_ms: Option<u64>) -> Kind {
    Kind::Progress(wire::Progress { revision, applied, stale_ms, sent: 0 })
}

/// Follows a node that sends `first`, and soon learns of a node that sends `other`. Returns the
/// events up to the one that matches `until`.
async fn news_until(
    first: Vec<Kind>,
    other: Vec<Kind>,
    commits: Commits,
    until: impl Fn(&News) -> bool,
) -> Vec<String> {
    let node = |script: &[Kind]| {
        let watches = Arc::new(Mutex::new(std::iter::repeat_n(script.to_vec(), 9).collect()));
        Scripted { stays: true, watches, ..Scripted::default() }.start()
    };

    let dialer = Dialer::new(World::real(), Bearer::default());
    let nodes = NodeDirectory::new(dialer, vec![node(&first).await]);
    let (reporter, mut news) = Reporter::new();
    let follower = Follower::new(FollowConfig {
        nodes: nodes.clone(),
        cluster: Vec::new(),
        code: code(),
        room: Arc::default(),
        followed: Arc::default(),
        commits: Arc::new(commits),
        way: way(),
        reporter,
        songs: None,
    });

    let following = tokio::spawn(follower.run());
    let mut reported = Vec::new();
    loop {
        let next = news.recv().await.expect("the follower lives");
        match &next {
            News::Snapshot { .. } => nodes.learn(node(&other).await),
            other => reported.push(format!("{other:?}")),
        }
        if until(&next) {
            following.abort();
            return reported;
        }
    }
}

#[tokio::test]
async fn a_node_that_is_cut_off_is_left_for_one_that_is_not() {
    let cut_off = vec![hello_of(1, None, 5), snapshot(2), progress(2, 5, Some(1200))];
    let healthy = vec![hello_of(2, None, 6), events(3..=3)];
    let heard = |news: &News| matches!(news, News::Happened(_));
    let reported = news_until(cut_off, healthy, Commits::default(), heard).await;
    assert_eq!(reported[0], format!("{:?}", News::Following { node: 1, again: false }));
    let changed = News::Changed { from: 1, to: 2, why: Outdated::CutOff };
    assert!(reported.contains(&format!("{changed:?}")), "{reported:?}");
}

#[tokio::test]
async fn a_lagging_node_is_left_for_a_current_one() {
    let commits = Commits::default();
    commits.name(9, Instant::now() - BEHIND_MAX);
    let late = vec![hello_of(1, None, 5), snapshot(2), progress(2, 8, None)];
    let prompt = vec![hello_of(2, None, 9), events(3..=3)];
    let reported =
        news_until(late, prompt, commits, |news| matches!(news, News::Happened(_))).await;
    let changed = News::Changed { from: 1, to: 2, why: Outdated::Lags };
    assert!(reported.contains(&format!("{changed:?}")), "{reported:?}");
}

#[tokio::test]
async fn the_follower_stays_with_its_node_if_no_other_is_better() {
    let cut_off = vec![hello_of(1, Some(1200), 5), snapshot(2)];
    let as_well = vec![hello_of(2, Some(1300), 6), events(3..=3)];
    let stays = |news: &News| matches!(news, News::Outdated { .. });
    let reported = news_until(cut_off, as_well, Commits::default(), stays).await;
    let outdated = News::Outdated { node: 1, why: Outdated::CutOff };
    assert_eq!(reported.last(), Some(&format!("{outdated:?}")));
    assert!(!reported.iter().any(|news| news.starts_with("Happened")), "{reported:?}");
}
