//! Client calls to a cluster, whether its nodes are processes or run inside the test.

use std::time::Duration;

use bytes::Bytes;
use futures_util::stream;
use jam_proto::command::{Command as Edit, Reply, RoomCommand};
use jam_proto::ids::{RoomCode, SessionId, TrackId};
use jam_proto::level::FeatureLevel;
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{
    ClusterStatusReply, ClusterStatusRequest, OpenSessionRequest, UploadChunk, UploadStart,
    WatchMessage, WatchRequest,
};
use jam_testkit::poll_pause;
use serde_json::Value;
use tokio::time::{Instant, sleep};
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use crate::cluster::Cluster;

/// Far longer than any call takes. It only ends a test that hangs.
pub const TIMEOUT: Duration = Duration::from_secs(60);

impl Cluster {
    pub fn rooms(&self, node: usize) -> RoomsClient<Channel> {
        RoomsClient::new(self.channel(node))
    }

    pub async fn status(&self, node: usize) -> Result<ClusterStatusReply, Status> {
        let mut client = ClusterClient::new(self.channel(node));
        Ok(client.status(ClusterStatusRequest {}).await?.into_inner())
    }

    /// Waits until a running node leads and its clock epoch is in force. Returns the node and the
    /// epoch.
    pub async fn leader(&self) -> (usize, u64) {
        wait("a leader", async || {
            for node in self.up() {
                let Ok(status) = self.status(node).await else { continue };
                let leader = status.leader as usize;
                if status.epoch > 0 && self.up().contains(&leader) && self.ready(leader).await {
                    return Some((leader, status.epoch));
                }
            }
            None
        })
        .await
    }

    /// Whether a linearizable read succeeds, which shows that the leader is ready.
    async fn ready(&self, node: usize) -> bool {
        self.rooms(node).list_rooms(jam_proto::wire::v1::ListRoomsRequest {}).await.is_ok()
    }

    pub async fn wait_until_ready(&self, node: usize) {
        wait("a node that serves", async || self.ready(node).await.then_some(())).await;
    }
}

/// Polls until `look` returns a value.
pub async fn wait<T>(what: &str, look: impl AsyncFn() -> Option<T>) -> T {
    let began = Instant::now();
    loop {
        let looked = Instant::now();
        if let Some(found) = look().await {
            return found;
        }
        assert!(began.elapsed() < TIMEOUT, "timed out waiting for {what}");
        sleep(poll_pause(began.elapsed(), looked.elapsed())).await;
    }
}

/// A client's session: numbers its commands, and repeats one whose outcome is unknown.
pub struct Session {
    id: SessionId,
    number: u64,
}

impl Session {
    pub async fn open(cluster: &Cluster, node: usize, seed: u8) -> Self {
        let id = SessionId([seed; 16]);
        wait("a session", async || {
            let request = OpenSessionRequest {
                session: id.to_wire(),
                user: format!("user {seed}"),
                deadline_ms: 0,
            };
            cluster.rooms(node).open_session(request).await.ok()
        })
        .await;
        Self { id, number: 0 }
    }

    /// Sends the next command once.
    pub async fn once(
        &mut self,
        cluster: &Cluster,
        node: usize,
        room: &RoomCode,
        command: Edit,
    ) -> Result<Reply, Status> {
        self.number += 1;
        self.again(cluster, node, room, command).await
    }

    /// Takes the next number, without sending anything.
    pub fn advance(&mut self) {
        self.number += 1;
    }

    /// Sends a command with the last sequence number again.
    pub async fn again(
        &self,
        cluster: &Cluster,
        node: usize,
        room: &RoomCode,
        command: Edit,
    ) -> Result<Reply, Status> {
        self.within(cluster, node, room, command, 0).await
    }

    /// Like `again`, with a deadline. A deadline of 0 selects the node's default.
    pub async fn within(
        &self,
        cluster: &Cluster,
        node: usize,
        room: &RoomCode,
        command: Edit,
        deadline_ms: u32,
    ) -> Result<Reply, Status> {
        let (session, number, room) = (self.id, self.number, room.clone());
        let request = RoomCommand { session, number, room, command }.to_request(deadline_ms);
        let reply = cluster.rooms(node).submit(request).await?.into_inner();
        Ok(Reply::from_wire(&reply).expect("a reply that can be read"))
    }

    /// Sends the next command, to any running node, until its outcome is known.
    pub async fn send_until_known(
        &mut self,
        cluster: &Cluster,
        room: &RoomCode,
        command: Edit,
    ) -> Reply {
        self.number += 1;
        wait("an outcome", async || {
            for node in cluster.up() {
                if let Ok(reply) = self.again(cluster, node, room, command.clone()).await {
                    return Some(reply);
                }
            }
            None
        })
        .await
    }
}

/// Creates a room.
pub async fn create(cluster: &Cluster, session: &mut Session, bits: u64) -> RoomCode {
    let room = RoomCode::from_random(bits);
    let reply =
        session.send_until_known(cluster, &room, Edit::Create { name: "a room".to_owned() }).await;
    assert_eq!(reply.rejection, None);
    room
}

/// Reads until the revision `until`, and checks that the messages are consistent.
pub async fn read(stream: &mut Streaming<WatchMessage>, known: &mut u64, until: u64) -> bool {
    let mut snapshot = false;
    while *known < until {
        let message = stream.message().await.expect("a stream that goes on").expect("a message");
        match message.kind.expect("a kind") {
            Kind::Snapshot(room) => {
                assert!(room.revision >= *known, "never rewound");
                *known = room.revision;
                snapshot = true;
            }
            Kind::Events(events) => {
                for event in events.events {
                    *known += 1;
                    assert_eq!(event.revision, *known, "each once and in order");
                }
            }
            Kind::Progress(progress) => assert_eq!(progress.revision, *known),
            Kind::Hello(hello) => assert_eq!(hello.cluster_id.len(), 16),
        }
    }
    snapshot
}

pub async fn watch(
    cluster: &Cluster,
    node: usize,
    room: &RoomCode,
    after_revision: u64,
) -> Streaming<WatchMessage> {
    let request = || WatchRequest {
        cluster_id: Vec::new(),
        room: room.as_str().to_owned(),
        after_revision,
        level: FeatureLevel::CURRENT.0,
    };
    wait("a watch", async || cluster.rooms(node).watch(request()).await.ok()).await.into_inner()
}

/// Uploads a song through a node, and repeats that until it is accepted.
pub async fn upload(cluster: &Cluster, node: usize, song: Vec<u8>) -> TrackId {
    let id = TrackId(*blake3::hash(&song).as_bytes());
    let chunks = upload_chunks(song);
    wait("an upload", async || {
        SongsClient::new(cluster.channel(node)).upload(stream::iter(chunks.clone())).await.ok()
    })
    .await;
    id
}

pub fn upload_chunks(song: Vec<u8>) -> Vec<UploadChunk> {
    let start = UploadStart {
        id: blake3::hash(&song).as_bytes().to_vec(),
        bytes: song.len() as u64,
        offset: 0,
        file_name: "A Song.wav".to_owned(),
    };
    let data = Bytes::from(song);

    let mut chunks = vec![UploadChunk { start: Some(start), data: Bytes::new() }];
    for chunk in data.chunks(CHUNK_BYTES_MAX) {
        chunks.push(UploadChunk { start: None, data: data.slice_ref(chunk) });
    }
    chunks
}

/// The value of a sample, by its name with its labels.
pub fn metric_value(page: &str, sample: &str) -> Option<f64> {
    page.lines().find_map(|line| line.strip_prefix(sample)?.strip_prefix(' ')?.parse().ok())
}

/// The code of an HTTP response.
pub fn status(response: &str) -> &str {
    response.split(' ').nth(1).unwrap_or(response)
}

/// The body of a response.
pub fn json_of(response: &str) -> Value {
    serde_json::from_str(response.split_once("\r\n\r\n").expect(response).1).expect(response)
}
