//! A node with nothing playing lets its disk sleep.

use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::people::Purpose;
use jam_proto::wire::v1::RefreshRequest;
use jam_proto::wire::v1::auth_client::AuthClient;
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::calls::{Session, create, upload};
use crate::cluster::{Cluster, wait};
use crate::disk_calls::CallKind;
use crate::listeners::{at, listen};
use crate::music::Music;
use crate::network::DELAY;
use crate::pages::Socket;
use crate::site::{Site, credentials, settled};
use crate::songs::sawtooth;

const PLAY: Command = Command::Play { entry: Some(EntryId(1)) };
const SCRUBBED: &str = "jam_songs_scrubbed_bytes_total";

/// A browser that shows a room.
struct Page {
    room: Socket,
    time: Socket,
}

impl Page {
    async fn open(cluster: &Cluster, room: &RoomCode) -> Self {
        let hello = json!({"type": "hello", "version": 1, "room": room.as_str(), "user": "Sam"});
        Self {
            room: Socket::greet(cluster, 1, "/web/room", hello.clone()).await,
            time: Socket::greet(cluster, 1, "/web/time", hello).await,
        }
    }

    async fn stay_open(&mut self, time: Duration) {
        let report =
            json!({"type": "report", "device": "phone", "state": "playing", "bound_ns": 700_000});
        let began = Instant::now();
        while began.elapsed() < time {
            self.time.send(report.clone()).await;
            self.time.send(json!({"type": "probe", "seq": 1})).await;
            self.time.until("time").await;
            // Something comes each second.
            self.room.next().await;
        }
    }
}

/// Its song is large enough that a scrub saves its position.
async fn paused_room(cluster: &Cluster, session: &mut Session) -> RoomCode {
    let room = create(cluster, session, 1).await;
    let track = upload(cluster, 1, sawtooth(["Long", "Ann", "Folk"], 150, 40)).await;
    let enqueue = Command::Enqueue { track, next: false, title: String::new() };
    for command in [enqueue, PLAY, Command::Pause { entry: None }] {
        assert_eq!(session.send_until_known(cluster, &room, command).await.rejection, None);
        sleep(Duration::from_secs(2)).await;
    }
    assert!(!cluster.is_playing(&room).await);
    room
}

#[tokio::test(start_paused = true)]
async fn a_paused_lone_node_rests_its_disk_and_syncs_the_next_command_before_it_answers() {
    let music = Music::new();
    music.put("Album/1.wav", 1, "TIT2=One|TPE1=Ann|TALB=Album");
    let cluster = Cluster::start(1, &[&music.flag(), "--scan-every=5m", "--renditions=none"]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = paused_room(&cluster, &mut session).await;
    let _listeners = listen(&at(&cluster, 1), &room, 1);
    let mut page = Page::open(&cluster, &room).await;
    page.stay_open(Duration::from_secs(90)).await;
    assert_ne!(cluster.take_disk_calls(1), []);

    page.stay_open(Duration::from_secs(12 * 60)).await;
    assert_eq!(cluster.take_disk_calls(1), []);

    let scrubbed = cluster.metric(1, SCRUBBED).await.expect("a metric");
    let reply = session.once(&cluster, 1, &room, PLAY).await;
    assert_eq!(reply.expect("an answer").rejection, None);
    let answered_at = Instant::now() - DELAY;
    let mut calls = cluster.take_disk_calls(1);
    calls.retain(|call| call.at <= answered_at);
    calls.retain(|call| call.path.file_stem().is_some_and(|stem| stem == "journal"));
    let kinds = Vec::from_iter(calls.iter().map(|call| call.kind));
    assert!(kinds.ends_with(&[CallKind::Write, CallKind::Sync]), "{calls:?}");

    wait("the scrub", async || (cluster.metric(1, SCRUBBED).await? > scrubbed).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn nothing_is_written_while_a_paused_player_renews_its_access() {
    let site = Site::start(1, &[]).await;
    let asked = credentials("Bob", site.new_invite(&Purpose::Account, 1).await);
    let refresh_token = asked.refresh_token.clone();
    let mut access_token = site.admit(&Purpose::Account, asked).await.expect("a login");
    let extend = async |access_token: String, refresh_token: Vec<u8>| {
        let request = RefreshRequest { refresh_token, access_token, ..Default::default() };
        let auth = AuthClient::new(site.cluster.channel(1));
        settled(async || auth.clone().refresh(request.clone()).await).await
    };
    sleep(Duration::from_secs(5)).await;
    site.create(&RoomCode::from_random(2)).await;
    sleep(Duration::from_secs(5)).await;
    site.cluster.take_disk_calls(1);

    for _ in 0..2 {
        sleep(Duration::from_secs(480)).await;
        access_token =
            extend(access_token, refresh_token.clone()).await.expect("a token").access_token;
    }
    assert_eq!(site.cluster.take_disk_calls(1), []);

    // With a token that is not the device's latest, or after a long pause, only a new refresh token
    // helps.
    let other = [&refresh_token[..16], &[7; 32]].concat();
    let request = RefreshRequest {
        refresh_token: other,
        access_token: access_token.clone(),
        ..Default::default()
    };
    let mut auth = AuthClient::new(site.cluster.channel(1));
    let refusal = auth.refresh(request).await.expect_err("it is not the latest");
    assert_eq!(ErrorCode::of(&refusal), Some(ErrorCode::TokenExpired));
    site.cluster.shift_date(1, 1);
    let request = RefreshRequest { refresh_token, access_token, ..Default::default() };
    let refusal = auth.refresh(request).await.expect_err("it has expired");
    assert_eq!(ErrorCode::of(&refusal), Some(ErrorCode::TokenExpired));
}
