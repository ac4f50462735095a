//! Three nodes with real services on loopback, and a registry that stands in for the log.

mod registry;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use axum::middleware::map_response;
use bytes::Bytes;
use futures_util::stream;
use jam_api::services::songs;
use jam_engine::disk::space::DiskRoom;
use jam_engine::metrics::Page;
use jam_engine::net::responses::put_in_place;
use jam_engine::net::send_budget::SendBudgets;
use jam_link::{Address, Options};
use jam_media::{Manifest, SegmentDecoder};
use jam_proto::ids::TrackId;
use jam_proto::wire::v1::segments_client::SegmentsClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::{
    DoubtRequest, FetchRequest, HaveReply, HaveRequest, ManifestsRequest, SegmentRequest, Track,
    UploadChunk, UploadStart,
};
use jam_songs::blobs::{Blobs, Mirror, MirrorStore, MirrorTiming, Neighbour, Pace, peer_service};
use jam_songs::packs::{LOOSE_BYTES_MAX, PackStore};
use jam_songs::segments::{self, Segments};
use jam_world::World;
use registry::Fake;
pub use registry::Registry;
use tempfile::TempDir;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::Status;
use tonic::service::Routes;
use tonic::transport::{Channel, Server};

/// The id of their cluster.
pub const CLUSTER: &str = "three of a kind";
/// The receipt that is sent with the last bytes of a segment.
const RECEIPT: &[u8] = b"sound was fetched";

pub struct Node {
    pub blobs: Arc<Blobs>,
    pub client: SongsClient<Channel>,
    segments_client: SegmentsClient<Channel>,
    tasks: Vec<JoinHandle<()>>,
    pub data: TempDir,
}

/// The addresses and settings of the three nodes.
pub struct Nodes {
    pub registry: Arc<Registry>,
    /// The pace of their scrubs.
    pub pace: Pace,
    /// The external song store, if any.
    pub mirror: Option<Arc<dyn MirrorStore>>,
    /// The timing of their use of that store.
    pub rhythm: MirrorTiming,
    /// Whether songs of ordinary size start without a pack, as in jamd.
    pub packs_only_large_songs: bool,
    listeners: Vec<Option<TcpListener>>,
    members: Vec<Neighbour>,
}

impl Nodes {
    /// Reserves three addresses. None answers before its node is started.
    pub async fn three() -> Self {
        let mut listeners = Vec::new();
        let mut members = Vec::new();
        for id in 1..=3 {
            let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
            let address: SocketAddr = listener.local_addr().expect("its address");
            members.push(Neighbour {
                id,
                address: address.to_string(),
                voter: true,
                is_replaced: false,
            });
            listeners.push(Some(listener));
        }
        // The pause is effectively endless, because most tests need at most the first scrub.
        let pace = Pace { bytes_per_s: 1 << 30, pause: Duration::from_secs(3600) };
        let rhythm = MirrorTiming {
            look_every: Duration::from_millis(5),
            pause_min: Duration::from_millis(5),
            pause_max: Duration::from_millis(5),
            slowest_bytes_per_s: 1 << 30,
            ..MirrorTiming::default()
        };
        Self {
            registry: Arc::default(),
            pace,
            mirror: None,
            rhythm,
            packs_only_large_songs: false,
            listeners,
            members,
        }
    }

    /// Replaces a node in the membership that nodes get when they are started from now on.
    pub fn replace(&mut self, id: usize) {
        self.members[id - 1].is_replaced = true;
    }

    pub fn close(&mut self, id: usize) {
        self.listeners[id - 1] = None;
    }

    pub async fn start(&mut self, id: usize) -> Node {
        self.start_in(id, World::real()).await
    }

    /// Starts all three nodes.
    pub async fn start_all(&mut self) -> [Node; 3] {
        [self.start(1).await, self.start(2).await, self.start(3).await]
    }

    /// Stops a node's process.
    pub async fn stop(&mut self, node: &mut Node) {
        for task in node.tasks.drain(..) {
            task.abort();
            assert!(task.await.is_err_and(|ended| ended.is_cancelled()), "it ran until now");
        }
        let gone = node.blobs.clone();
        self.registry.nodes.lock().expect("no panic").retain(|blobs| !Arc::ptr_eq(blobs, &gone));
    }

    /// Starts a new process on a node's folder.
    pub async fn restart(&mut self, id: usize, node: &mut Node) {
        self.stop(node).await;
        let empty = tempfile::tempdir().expect("a folder");
        let data = std::mem::replace(&mut node.data, empty);
        *node = self.start_with(id, World::real(), data).await;
    }

    /// Starts a node in its own world.
    pub async fn start_in(&mut self, id: usize, world: World) -> Node {
        self.start_with(id, world, tempfile::tempdir().expect("a folder")).await
    }

    async fn start_with(&mut self, id: usize, world: World, data: TempDir) -> Node {
        let listener = match self.listeners[id - 1].take() {
            Some(listener) => listener,
            None => TcpListener::bind(&self.members[id - 1].address).await.expect("the port again"),
        };

        let cluster =
            Fake { id: id as u64, members: self.members.clone(), registry: self.registry.clone() };
        let room = DiskRoom::new(&world, data.path());
        let loose_bytes_max = if self.packs_only_large_songs { LOOSE_BYTES_MAX } else { 0 };
        let packs =
            PackStore::open(&world, data.path(), 1 << 30, loose_bytes_max, room).expect("opens");

        let mirror = self.mirror.clone().map(|mirror| Mirror::new(mirror, CLUSTER, self.rhythm));
        let cluster = Arc::new(cluster);
        let blobs = Blobs::open(&world, data.path(), cluster, packs.clone(), self.pace, mirror);
        let blobs = blobs.expect("opens");
        let segments = Segments::new(&world, blobs.clone(), packs, 1 << 20);
        self.registry.nodes.lock().expect("no panic").push(blobs.clone());

        let (send_budgets, receipt) =
            (Arc::<SendBudgets>::default(), Arc::new(|| RECEIPT.to_vec()));
        let routes = Routes::new(songs::service(blobs.clone(), send_budgets.clone()))
            .add_service(peer_service(blobs.clone()))
            .add_service(segments::service(segments, receipt, send_budgets))
            .into_axum_router()
            .layer(map_response(put_in_place));
        let server = Server::builder()
            .add_routes(Routes::from(routes))
            .serve_with_incoming(TcpListenerStream::new(listener));

        let tasks = vec![
            tokio::spawn(async move { server.await.expect("serves") }),
            tokio::spawn(blobs.clone().run()),
        ];

        let address = Address::parse(&self.members[id - 1].address).expect("an address");
        let channel = jam_link::channel(&World::real(), &address, Options::default());
        let segments_client = SegmentsClient::new(channel.clone());
        let client = SongsClient::new(channel);
        Node { blobs, client, segments_client, tasks, data }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Node {
    pub async fn have(&self, id: TrackId) -> HaveReply {
        let request = HaveRequest { id: id.to_wire() };
        self.client.clone().have(request).await.expect("answers").into_inner()
    }

    /// Sends a song from `offset` on, but no more than `limit` bytes of it.
    pub async fn send(&self, song: &[u8], offset: usize, limit: usize) -> Result<Track, Status> {
        self.send_as(id_of(song), song, offset, limit).await
    }

    pub async fn send_as(
        &self,
        id: TrackId,
        song: &[u8],
        offset: usize,
        limit: usize,
    ) -> Result<Track, Status> {
        let start = UploadStart {
            id: id.to_wire(),
            bytes: song.len() as u64,
            offset: offset as u64,
            file_name: "A Song.wav".to_owned(),
        };
        let mut messages = vec![UploadChunk { start: Some(start), data: Bytes::new() }];
        let end = song.len().min(offset.saturating_add(limit));
        for chunk in song[offset..end].chunks(64 << 10) {
            messages.push(UploadChunk { start: None, data: Bytes::copy_from_slice(chunk) });
        }
        let reply = self.client.clone().upload(stream::iter(messages)).await?;
        Ok(reply.into_inner().track.expect("a track"))
    }

    pub async fn fetch(&self, id: TrackId, offset: u64, length: u64) -> Result<Vec<u8>, Status> {
        let request = FetchRequest { id: id.to_wire(), offset, length };
        let mut chunks = self.client.clone().fetch(request).await?.into_inner();
        let mut bytes = Vec::new();
        while let Some(chunk) = chunks.message().await? {
            bytes.extend_from_slice(&chunk.data);
        }
        Ok(bytes)
    }

    /// The manifest of a song's segments.
    pub async fn manifest(&self, id: TrackId) -> Result<Manifest, Status> {
        let request = ManifestsRequest { track: id.to_wire(), kbps: vec![0] };
        let reply = self.segments_client.clone().manifests(request).await?.into_inner();
        Ok(Manifest::decode(&reply.renditions[0].manifest).expect("a manifest"))
    }

    /// A segment's bytes, from an offset on.
    pub async fn segment(
        &self,
        id: TrackId,
        index: usize,
        hash: &[u8; 32],
        offset: u32,
    ) -> Result<Vec<u8>, Status> {
        let request = SegmentRequest {
            track: id.to_wire(),
            kbps: 0,
            index: index as u32,
            hash: hash.to_vec(),
            offset,
        };
        let mut chunks = self.segments_client.clone().segment(request).await?.into_inner();
        let (mut bytes, mut receipts) = (Vec::new(), Vec::new());
        while let Some(chunk) = chunks.message().await? {
            bytes.extend_from_slice(&chunk.data);
            receipts.push(chunk.receipt);
        }
        let with_the_last = receipts.pop();
        assert!(with_the_last.is_none_or(|receipt| receipt == RECEIPT));
        assert!(receipts.iter().all(|receipt| receipt.is_empty()), "before all of it was given");
        Ok(bytes)
    }

    /// The song's samples, from its segments.
    pub async fn play(&self, id: TrackId) -> Result<Vec<f32>, Status> {
        let manifest = Arc::new(self.manifest(id).await?);
        let mut decoder = SegmentDecoder::new(manifest.clone()).expect("a decoder");
        let mut samples = vec![0.0; manifest.frames() as usize * 2];
        let mut done = 0;
        for (index, info) in manifest.segments().iter().enumerate() {
            let bytes = self.segment(id, index, &info.hash, 0).await?;
            decoder.take(index, bytes).expect("that segment");
            done += decoder.read(&mut samples[done * 2..]);
        }
        assert_eq!(done as u64, manifest.frames());
        Ok(samples)
    }

    /// Whether it holds a song, whole and durable.
    pub fn has(&self, id: TrackId) -> bool {
        self.blobs.holds_every([&id.into()])
    }

    /// The path of the node's copy of a song.
    pub fn file(&self, id: TrackId) -> PathBuf {
        let name = id.to_string();
        self.data.path().join("songs").join(&name[..2]).join(name)
    }

    /// The value of one of the node's metrics.
    pub fn metric(&self, name: &str) -> u64 {
        let mut page = Page::default();
        self.blobs.tell(&mut page);
        let text = page.text();
        let found = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        found.expect("there is such a figure").parse().expect("a number")
    }

    /// Waits until a metric has this value.
    pub async fn until(&self, name: &str, value: u64) {
        while self.metric(name) != value {
            tokio::task::yield_now().await;
        }
    }

    pub async fn report_corrupt(&self, id: TrackId) {
        let request = DoubtRequest { id: id.to_wire() };
        self.client.clone().doubt(request).await.expect("answers");
    }

    pub async fn until_complete(&self, id: TrackId) {
        while !self.has(id) {
            tokio::task::yield_now().await;
        }
    }
}

pub fn id_of(song: &[u8]) -> TrackId {
    TrackId(*blake3::hash(song).as_bytes())
}

/// Four seconds of a saw tooth, 16-bit stereo.
pub fn song(seed: u32) -> Vec<u8> {
    let frames = 4 * 44_100u32;
    let mut wav =
        b"RIFF\0\0\0\0WAVEfmt \x10\0\0\0\x01\0\x02\0\x44\xac\0\0\x10\xb1\x02\0\x04\0\x10\0data"
            .to_vec();
    wav[4..8].copy_from_slice(&(36 + frames * 4).to_le_bytes());
    wav.extend_from_slice(&(frames * 4).to_le_bytes());
    for n in 0..frames * 2 {
        wav.extend_from_slice(&((n * (101 + seed)) as u16).to_le_bytes());
    }
    wav
}

pub fn error_of(status: &Status) -> Option<&str> {
    status.metadata().get("jam-error").and_then(|code| code.to_str().ok())
}
