//! Shared time, listeners, and the token.

use jam_link::{Bearer, ProbeStream};
use jam_proto::command::Command;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::time_client::TimeClient;
use jam_proto::wire::v1::{ListRoomsRequest, ListenerReport, StatusRequest, TimeProbe, TimeReply};
use jam_world::World;
use tonic::{Code, Request};

use crate::cluster::{Cluster, Session, TIMEOUT, create, wait};

struct Listener {
    probes: ProbeStream,
    room: RoomCode,
    /// Whether there was an answer that the next probe follows at once.
    is_answered: bool,
}

impl Listener {
    async fn join(cluster: &Cluster, node: usize, room: &RoomCode) -> Self {
        let mut client = TimeClient::new(cluster.channel(node));
        let opened =
            ProbeStream::open(
                World::real().clock,
                |probes| async move { client.sync(probes).await },
            );
        Self { probes: opened.await.expect("a stream"), room: room.clone(), is_answered: false }
    }

    async fn probe(&mut self) -> TimeReply {
        self.probe_on("virtual").await
    }

    async fn probe_on(&mut self, device: &str) -> TimeReply {
        let report = Some(ListenerReport {
            room: self.room.as_str().to_owned(),
            user: "ann".to_owned(),
            device: device.to_owned(),
            state: "playing".to_owned(),
            ..Default::default()
        });
        let immediate = std::mem::replace(&mut self.is_answered, true);
        let probe = TimeProbe { immediate, report, ..TimeProbe::default() };
        let (_, reply) = self.probes.exchange(probe, TIMEOUT).await.expect("a reply");
        assert!(reply.received <= reply.sent);
        assert_eq!(reply.leads, reply.commit_index > 0, "only a leader says what is committed");
        reply
    }
}

#[tokio::test]
async fn no_device_name_disconnects_a_listener() {
    let cluster = Cluster::start(1, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let mut listener = Listener::join(&cluster, 1, &room).await;
    for (name, shown) in [
        (String::new(), "no device".to_owned()),
        ("音".repeat(100), "音".repeat(21)),
        (" \n".to_owned(), "no device".to_owned()),
        (" ".repeat(70) + "USB\nAudio", "USB Audio".to_owned()),
    ] {
        listener.probe_on(&name).await;
        let request = StatusRequest { room: room.as_str().to_owned() };
        let status = cluster.rooms(1).status(request).await.expect("a status").into_inner();
        assert_eq!(status.listeners[0].device, shown);
    }
}

#[tokio::test]
async fn listeners_are_seen_and_a_room_that_nobody_hears_is_paused() {
    let cluster = Cluster::start(3, &["--pause-idle-ms", "300"]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let (leader, epoch) = cluster.leader().await;
    let follower = leader % 3 + 1;
    let status = async || {
        let request = StatusRequest { room: room.as_str().to_owned() };
        cluster.rooms(follower).status(request).await.ok().map(|status| status.into_inner())
    };

    let mut listener = Listener::join(&cluster, leader, &room).await;
    let (first, second) = (listener.probe().await, listener.probe().await);
    assert!(first.sent <= second.received, "time goes forward");
    assert_eq!((second.leads, second.epoch, second.error_bound_ns), (true, epoch, 0));
    session.send_until_known(&cluster, &room, Command::Play { entry: None }).await;
    let seen = status().await.expect("a status");
    assert_eq!(seen.listeners.len(), 1);
    assert_eq!(seen.listeners[0].user, "ann");
    assert!(seen.listeners[0].rtt_ns > 0, "measured by the leader");
    assert!(seen.room.expect("the room").playing);

    drop(listener);
    wait("a pause", async || {
        let seen = status().await?;
        assert!(seen.listeners.is_empty());
        let last = seen.room?.last_action?;
        (last.what == "paused_nobody_listening").then_some(())
    })
    .await;
}

#[tokio::test]
async fn followers_keep_the_leaders_time() {
    let cluster = Cluster::start(3, &[]).await;
    let (leader, epoch) = cluster.leader().await;
    let nowhere = RoomCode::from_random(1);
    let mut reference = Listener::join(&cluster, leader, &nowhere).await;
    for node in cluster.up().into_iter().filter(|node| *node != leader) {
        let mut follower = Listener::join(&cluster, node, &nowhere).await;
        // This is not a test of accuracy, because a loaded machine can delay a process for any
        // time. Only the order counts.
        let (before, between) = loop {
            let before = reference.probe().await;
            let between = follower.probe().await;
            if between.epoch == epoch {
                break (before, between);
            }
        };
        let after = reference.probe().await;
        let slack = jam_proto::time::Flicks::from_nanos(between.error_bound_ns).0;
        assert!(!between.leads);
        assert!(between.received + slack >= before.sent, "node {node} is behind");
        assert!(between.sent - slack <= after.received, "node {node} is ahead");
    }
}

#[tokio::test]
async fn a_token_keeps_unauthenticated_clients_out() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("token");
    std::fs::write(&file, "open-sesame\n").expect("written");
    let flags = ["--token-file", file.to_str().expect("UTF-8")];
    let cluster = Cluster::start_without_waiting(1, &flags);
    let list = async |token: Option<&str>| {
        let mut request = Request::new(ListRoomsRequest {});
        Bearer::new(token).expect("ASCII").sign(request.metadata_mut());
        cluster.rooms(1).list_rooms(request).await
    };
    wait("a cluster of one", async || list(Some("open-sesame")).await.ok()).await;
    for (wrong, said) in [
        (None, "this cluster has a token; "),
        (Some("open"), "the token is wrong; "),
        (Some("open-sesame-2"), "the token is wrong; "),
    ] {
        let status = list(wrong).await.expect_err("turned away");
        assert_eq!(status.code(), Code::Unauthenticated);
        assert!(status.message().starts_with(said), "{}", status.message());
        assert_eq!(status.metadata().get("jam-error").expect("a code"), "unauthenticated");
    }
    assert!(cluster.page(1, "/livez").starts_with("HTTP/1.1 200"));
    assert!(cluster.page(1, "/readyz?verbose").ends_with("\r\n\r\nready\n"));
    assert!(cluster.page(1, "/metrics").starts_with("HTTP/1.1 401"));
}
