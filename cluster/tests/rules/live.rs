//! Live sound reaches listeners at every node, is checked on its way in, and ends when its sender
//! is gone.

use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::live::chunk;
use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::live_chunks_client::LiveChunksClient;
use jam_proto::wire::v1::live_client::LiveClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{
    FetchChunksRequest, LiveChunk, PushChunksRequest, RoomSnapshot, ShowLiveRequest,
    StartLiveRequest, StatusReply, StatusRequest, WatchRequest,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep};

use crate::calls::{Session, create};
use crate::cluster::Cluster;
use crate::listeners::at;
use crate::site::{Signed, Site, settled};

/// The creator of a room without logins.
const DJ: &str = "user 1";
const DELAY_MS: u32 = 2500;
/// 20 ms of stereo silence, as libopus encodes it.
const SILENCE: [u8; 3] = [0xfc, 0xff, 0xfe];

/// A stream, with a clock for its sender.
struct Stream {
    room: RoomCode,
    id: u64,
    epoch: u64,
    began: Instant,
    began_shared: SharedTime,
}

impl Stream {
    async fn start(node: &Signed, room: &RoomCode) -> Self {
        let id = start(node, room, "pipe", "").await.expect("a stream");
        let status = status(node, room).await;
        let began_shared = SharedTime(status.shared_time);
        Self { room: room.clone(), id, epoch: status.epoch, began: Instant::now(), began_shared }
    }

    /// The chunk that a sender would push now.
    fn next_chunk(&self) -> LiveChunk {
        let passed = Flicks::from_millis(self.began.elapsed().as_millis() as i64);
        let number = chunk::number_at(self.began_shared + passed + Flicks::from_secs(2));
        let packets = vec![SILENCE.to_vec(); chunk::PACKETS];
        LiveChunk { epoch: self.epoch, number, packets, title: "<b>Blue</b>".to_owned() }
    }

    async fn push(&self, node: &Signed, chunks: Vec<LiveChunk>) -> Result<(), ErrorCode> {
        let pushed = PushChunksRequest {
            room: self.room.to_string(),
            stream: self.id,
            user: DJ.to_owned(),
            chunks,
            problem: String::new(),
            ..Default::default()
        };
        let node = LiveChunksClient::new(node.clone());
        settled(async || node.clone().push(pushed.clone()).await).await.map(drop)
    }

    async fn fetch(&self, node: &Signed, from: i64) -> Result<Vec<LiveChunk>, ErrorCode> {
        let room = self.room.to_string();
        let asked = FetchChunksRequest { room, stream: self.id, epoch: self.epoch, from };
        let node = LiveChunksClient::new(node.clone());
        Ok(settled(async || node.clone().fetch(asked.clone()).await).await?.chunks)
    }
}

async fn start(node: &Signed, room: &RoomCode, kind: &str, url: &str) -> Result<u64, ErrorCode> {
    let asked = StartLiveRequest {
        room: room.to_string(),
        kind: kind.to_owned(),
        url: url.to_owned(),
        delay_ms: DELAY_MS,
        user: DJ.to_owned(),
        request: hex::encode(rand::random::<[u8; 8]>()),
        ..StartLiveRequest::default()
    };
    let node = LiveClient::new(node.clone());
    Ok(settled(async || node.clone().start(asked.clone()).await).await?.stream)
}

async fn status(node: &Signed, room: &RoomCode) -> StatusReply {
    let node = RoomsClient::new(node.clone());
    let asked = StatusRequest { room: room.to_string() };
    settled(async || node.clone().status(asked.clone()).await).await.expect("a status")
}

async fn snapshot(node: &Signed, room: &RoomCode) -> RoomSnapshot {
    status(node, room).await.room.expect("the room")
}

async fn playing_room(cluster: &Cluster) -> RoomCode {
    let mut session = Session::open(cluster, 1, 1).await;
    let room = create(cluster, &mut session, 1).await;
    session.send_until_known(cluster, &room, Command::Play { entry: None }).await;
    room
}

/// The head and the body of a response that may not be text.
async fn get(site: &Site, path: &str, token: &str) -> (String, Vec<u8>) {
    let mut stream = site.cluster.connect(1).await.expect("a connection");
    let headers = format!("Host: localhost\r\nConnection: close\r\nAuthorization: Bearer {token}");
    let request = format!("GET {path} HTTP/1.1\r\n{headers}\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("sent");
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await.expect("a response");
    let end = response.windows(4).position(|part| part == b"\r\n\r\n").expect("a head");
    (String::from_utf8_lossy(&response[..end]).into_owned(), response[end + 4..].to_vec())
}

#[tokio::test(start_paused = true)]
async fn every_chunk_reaches_a_voter_and_an_edge_through_the_death_of_the_leader() {
    let mut cluster = Cluster::start(3, &[]).await;
    let edge = cluster.add_edge(&[]).await;
    let room = playing_room(&cluster).await;
    let (leader, _) = cluster.leader().await;
    let entry = at(&cluster, leader % 3 + 1);
    let exits = [at(&cluster, (leader + 1) % 3 + 1), at(&cluster, edge)];
    let stream = Stream::start(&entry, &room).await;

    // Longer than a sender may be gone, so the new leader must hear of this one.
    for round in 0..50 {
        if round == 5 {
            cluster.kill(leader);
        }
        let sent = stream.next_chunk();
        assert_eq!(stream.push(&entry, vec![sent.clone()]).await, Ok(()));
        for exit in &exits {
            let got = stream.fetch(exit, sent.number).await.expect("an answer");
            assert_eq!(got.first(), Some(&sent), "round {round}");
        }
        sleep(Duration::from_millis(500)).await;
    }
    let asked = ShowLiveRequest { room: room.to_string() };
    let shown = settled(async || LiveClient::new(exits[1].clone()).show(asked.clone()).await).await;
    assert_eq!(shown.expect("an answer").title, "<b>Blue</b>");
}

#[tokio::test(start_paused = true)]
async fn the_queue_continues_after_15_s_without_the_sender_and_an_older_player_follows() {
    let cluster = Cluster::start(1, &[]).await;
    let room = playing_room(&cluster).await;
    let node = at(&cluster, 1);
    let after_revision = snapshot(&node, &room).await.revision;
    let older =
        WatchRequest { room: room.to_string(), after_revision, level: 16, ..Default::default() };
    let mut watch = cluster.rooms(1).watch(older).await.expect("a watch").into_inner();
    let mut is_playing = async || loop {
        match watch.message().await.expect("an open stream").expect("a message").kind {
            Some(Kind::Snapshot(room)) => return room.playing,
            Some(Kind::Events(events)) => panic!("an older player got {events:?}"),
            _ => {}
        }
    };
    let stream = Stream::start(&node, &room).await;
    assert!(!is_playing().await);

    sleep(Duration::from_secs(10)).await;
    assert_eq!(stream.push(&node, Vec::new()).await, Ok(()));
    let last_push = Instant::now();
    assert!(is_playing().await);
    assert!((14..=17).contains(&last_push.elapsed().as_secs()), "{:?}", last_push.elapsed());
    assert_eq!(stream.push(&node, Vec::new()).await, Err(ErrorCode::NotCurrent));
    assert_eq!(stream.fetch(&node, 0).await, Err(ErrorCode::NotCurrent));
}

#[tokio::test(start_paused = true)]
async fn chunks_are_checked_and_only_members_hear_them_while_they_are_not_paused() {
    let site = Site::start(1, &[]).await;
    let sender = site.at(1, &site.operator);
    let member = site.invite("Sam", Purpose::Room(site.room.clone(), Role::Dj)).await;
    let other_room = RoomCode::from_random(2);
    site.create(&other_room).await;
    let outsider = site.invite("Eve", Purpose::Room(other_room, Role::Guest)).await;
    let guest = site.at(1, &member);
    let refusal = start(&guest, &site.room, "station", "http://radio.invalid/").await;
    assert!(refusal.is_err(), "a guest makes the node fetch nothing");
    let stream = Stream::start(&sender, &site.room).await;

    let good = stream.next_chunk();
    assert_eq!(stream.push(&guest, vec![good.clone()]).await, Err(ErrorCode::NotAllowed));
    for bad in [
        vec![LiveChunk { number: good.number + 20, ..good.clone() }],
        vec![LiveChunk { packets: vec![vec![0xfc; 900]; chunk::PACKETS], ..good.clone() }],
        vec![LiveChunk { title: "\u{1b}[2J".to_owned(), ..good.clone() }],
        vec![good.clone(); chunk::PUSHED_MAX + 1],
    ] {
        assert_eq!(stream.push(&sender, bad).await, Err(ErrorCode::Invalid));
    }
    assert_eq!(stream.push(&sender, vec![good.clone()]).await, Ok(()));

    let path = format!("/web/live/{}/{}/{}/{}", site.room, stream.id, stream.epoch, good.number);
    let mut expected = Vec::new();
    chunk::write_for_page(&good, &good.packets, &mut expected);
    assert_eq!(get(&site, &format!("{path}/opus"), &member).await.1, expected);
    let (_, pcm) = get(&site, &format!("{path}/pcm"), &member).await;
    assert_eq!(pcm.len(), 8 + 4 + good.title.len() + 4 + 4 * chunk::FRAMES);
    assert!(get(&site, &format!("{path}/mp3"), &member).await.0.starts_with("HTTP/1.1 400"));
    assert!(get(&site, &format!("{path}/opus"), &outsider).await.0.starts_with("HTTP/1.1 403"));

    assert_eq!(site.send(&site.operator, &site.room, Command::Pause { entry: None }).await, Ok(()));
    assert_eq!(stream.push(&sender, vec![stream.next_chunk()]).await, Ok(()));
    assert_eq!(stream.fetch(&guest, good.number).await, Ok(Vec::new()));
}
