//! Guests in browsers, through the web API.

use std::time::Duration;

use futures_util::future::join_all;
use futures_util::{SinkExt, StreamExt};
use jam_proto::command::Command;
use jam_proto::limits::MEMBERS_MAX;
use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{StatusReply, StatusRequest};
use jam_world::Stream;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{WebSocketStream, client_async};

use crate::calls::TIMEOUT;
use crate::cluster::Cluster;
use crate::jam::{Jam, text};
use crate::music::{Music, song};
use crate::site::{Site, settled};

/// So many guests arrive together.
const GROUP: usize = 25;

pub struct Socket(WebSocketStream<Stream>);

impl Socket {
    async fn open(site: &Site, node: usize, path: &str, token: &str) -> Self {
        let room = site.room.as_str();
        let hello = json!({"type": "hello", "version": 1, "room": room, "token": token});
        Self::greet(&site.cluster, node, path, hello).await
    }

    pub async fn greet(cluster: &Cluster, node: usize, path: &str, hello: Value) -> Self {
        let stream = cluster.connect(node).await.expect("a connection");
        let opened = client_async(format!("ws://localhost{path}"), stream).await;
        let mut socket = Self(opened.expect("a WebSocket").0);
        socket.send(hello).await;
        socket
    }

    pub async fn send(&mut self, message: Value) {
        self.0.send(Message::text(message.to_string())).await.expect("sent");
    }

    pub async fn next(&mut self) -> Value {
        loop {
            let next = timeout(TIMEOUT, self.0.next()).await.expect("a message in time");
            if let Message::Text(text) = next.expect("an open socket").expect("a message") {
                return text.parse().expect("JSON");
            }
        }
    }

    pub async fn until(&mut self, kind: &str) -> Value {
        loop {
            let message = self.next().await;
            assert_ne!(message["type"], "bye", "{message}");
            if message["type"] == kind {
                return message;
            }
        }
    }
}

async fn guest(site: &Site, name: &str) -> String {
    site.invite(name, Purpose::Room(site.room.clone(), Role::Guest)).await
}

async fn follower(site: &Site) -> usize {
    status(site).await.leader as usize % 3 + 1
}

async fn status(site: &Site) -> StatusReply {
    let node = RoomsClient::new(site.at(1, &site.operator));
    let request = StatusRequest { room: site.room.to_string() };
    settled(async || node.clone().status(request.clone()).await).await.expect("a status")
}

/// `count` guests come by one new link, without a second try after a rate limit.
async fn crowd(site: &Site, count: usize) {
    let purpose = Purpose::Room(site.room.clone(), Role::Guest);
    let secret = &hex::encode(site.new_invite(&purpose, 1000).await);
    let enter = async |number: &usize| {
        let attempt = format!("{secret}{number:032x}");
        let body =
            json!({"action": "enter", "name": "Guest", "invite": secret, "attempt": attempt});
        let response = site.cluster.http(1, "POST /web/session", "", &body.to_string()).await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    };
    for group in Vec::from_iter(0..count).chunks(GROUP) {
        join_all(group.iter().map(enter)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn guests_from_one_address_fill_a_room_and_evict_only_an_idle_guest() {
    let site = Site::start(3, &[]).await;
    let connected = guest(&site, "Connected").await;
    let idle = guest(&site, "Idle").await;
    for count in [500, 500, 500, MEMBERS_MAX - 1502] {
        crowd(&site, count).await;
    }
    let mut page = Socket::open(&site, follower(&site).await, "/web/room", &connected).await;
    // The answer to the call that tells the leader of this guest.
    page.until("here").await;
    crowd(&site, 1).await;

    for (token, expected) in [(connected, "HTTP/1.1 200"), (idle, "HTTP/1.1 401")] {
        let bearer = format!("Authorization: Bearer {token}\r\n");
        let response = site.cluster.http(1, "POST /web/rooms", &bearer, "{}").await;
        assert!(response.starts_with(expected), "{response}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_guest_whose_page_has_closed_is_away_for_half_an_hour() {
    let site = Site::start(3, &[]).await;
    let token = guest(&site, "Sam").await;
    let node = follower(&site).await;
    let mut host = Socket::open(&site, node, "/web/room", &site.operator).await;
    let mut time = Socket::open(&site, node, "/web/time", &token).await;
    time.send(json!({"type": "report", "device": "phone", "state": "remote", "bound_ns": null}))
        .await;

    let mut here = host.until("here").await;
    while here["people"] != 1 {
        here = host.until("here").await;
    }
    assert_eq!(here["away"], 0);

    drop(time);
    let left_at = Instant::now();
    let here = host.until("here").await;
    assert_eq!(here["people"], 0);
    assert_eq!(here["away_names"], json!(["Sam"]));

    assert_eq!(host.until("here").await["away"], 0);
    assert_eq!(left_at.elapsed().as_secs() / 60, 30);
}

#[tokio::test(start_paused = true)]
async fn a_guest_who_never_listened_is_away() {
    let site = Site::start(1, &[]).await;
    guest(&site, "Sam").await;
    let mut host = Socket::open(&site, 1, "/web/room", &site.operator).await;
    assert_eq!(host.until("here").await["away"], 1);
}

#[tokio::test(start_paused = true)]
async fn a_page_on_a_follower_keeps_its_room_playing_for_five_minutes() {
    let site = Site::start(3, &[]).await;
    let token = guest(&site, "Sam").await;
    assert_eq!(site.send(&site.operator, &site.room, Command::Play { entry: None }).await, Ok(()));
    let follower = follower(&site).await;
    let mut room = Socket::open(&site, follower, "/web/room", &token).await;
    let mut time = Socket::open(&site, follower, "/web/time", &token).await;

    let began = Instant::now();
    let mut here = Value::Null;
    while began.elapsed() < Duration::from_secs(300) {
        let report =
            json!({"type": "report", "device": "phone", "state": "playing", "bound_ns": 700_000});
        time.send(report).await;
        time.send(json!({"type": "probe", "seq": 1})).await;
        time.until("time").await;
        // Something comes each second.
        here = Some(room.next().await).filter(|message| message["type"] == "here").unwrap_or(here);
    }
    let heard = status(&site).await;
    assert!(heard.room.expect("the room").playing);
    assert_eq!(heard.listeners[0].user, "Sam");
    let sam = json!({"user": "Sam", "device": "phone", "state": "playing", "bound_ns": 1_000_000, "must_upgrade": true, "cannot_fade": true});
    assert_eq!(here["listeners"], json!([sam]));

    drop(time);
    sleep(Duration::from_secs(70)).await;
    assert!(!status(&site).await.room.expect("the room").playing);
}

#[tokio::test(start_paused = true)]
async fn a_song_that_outlasts_its_list_is_not_shown_as_a_request() {
    let music = Music::new();
    for sound in 1..=2 {
        music.write(format!("{sound}.wav"), &song(sound, 60, ""));
    }
    let cluster = Cluster::start_with_first(1, &["--renditions=none"], &[&music.flag()]).await;
    cluster.wait_for_log("scanned a music folder").await;
    let jam = Jam::at(&cluster, &[1]);
    let created = jam.done("create Kitchen").await;

    jam.done("play --all").await;
    sleep(Duration::from_secs(5)).await;
    jam.done("clear").await;

    let room = text(&created, "room");
    let hello = json!({"type": "hello", "version": 1, "room": room, "user": "sam"});
    let shown = Socket::greet(&cluster, 1, "/web/room", hello).await.until("room").await;
    assert_eq!(shown["list"], Value::Null);
    assert_eq!(shown["from_list"], true, "{shown}");

    for command in ["status", "queue"] {
        let shown = jam.typed(command).await;
        assert!(shown.contains("  from ") && !shown.contains("added by"), "{shown}");
    }
}
