//! Attacks that consist of requests which any client may make.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt};
use jam_link::Options;
use jam_media::Manifest;
use jam_proto::ids::RoomCode;
use jam_proto::limits::TAG_BYTES_MAX;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::segments_client::SegmentsClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::time_client::TimeClient;
use jam_proto::wire::v1::{
    Command, CreateRoom, Enqueue, FetchRequest, ListRoomsRequest, ListenerReport, ManifestsRequest,
    OpenSessionRequest, SegmentRequest, StatusRequest, SubmitRequest, TimeProbe, TransferRequest,
    UploadChunk, UploadStart, WatchRequest,
};
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::Channel;

use super::{SESSION_MARK, count_action, raw};
use crate::coded_noise::{position_coded, wav};
use crate::harness::reach;

/// The number of sessions of one attacker, so that no per-session limit holds it up.
const SESSIONS: usize = 40;
const SESSION_ID_BYTES: usize = 16;
const ENQUEUES_IN_FLIGHT: usize = 400;
/// The length of the queue in the attacker's own room.
const ENTRIES: u64 = 8_000;
/// The time limit for filling that queue. Nodes accept entries more slowly than they are sent, and
/// the attack proper only comes afterwards.
const FILLING_MAX: Duration = Duration::from_secs(12);
const WATCHERS: usize = 150;
const STATUSES_AT_ONCE: usize = 100;
const LISTS_AT_ONCE: usize = 200;
const FETCHES: usize = 256;
/// The sample rate of the attacker's own song.
const RATE: u32 = 8000;
/// The number of slow uploads.
const DRIPS: usize = 32;
/// The size that each slow upload declares.
const PROMISED_BYTES: u64 = 400 << 20;
const DRIP_EVERY: Duration = Duration::from_secs(1);
const LIARS: usize = 8;
/// How long a lying listener delays its next probe, in order to appear far away.
const LIE: Duration = Duration::from_millis(2900);
const TRANSFERS: u64 = 30;
const ANSWER_BYTES_MAX: usize = 64 << 20;
/// The pause after a refused request.
const RETRY_AFTER: Duration = Duration::from_millis(20);

/// The cluster under attack.
#[derive(Clone, Debug)]
pub struct Target {
    /// The addresses of the nodes.
    pub servers: Vec<String>,
    /// The room in which people listen.
    pub room: String,
    /// The hash of a song that the cluster has.
    pub track: Vec<u8>,
}

impl Target {
    /// A new connection. Consecutive numbers go to one node after the other.
    fn channel(&self, number: usize) -> Channel {
        let server = &self.servers[number % self.servers.len()];
        reach::node(&raw::world(), server, Options::default())
    }

    fn rooms(&self, number: usize) -> RoomsClient<Channel> {
        RoomsClient::new(self.channel(number)).max_decoding_message_size(ANSWER_BYTES_MAX)
    }
}

/// A session, with the number of its next command.
struct Session {
    rooms: RoomsClient<Channel>,
    id: Vec<u8>,
    next: AtomicU64,
}

impl Session {
    /// Returns `None` if the node refuses, in which case the attack uses the other sessions.
    async fn open(target: &Target, number: usize) -> Option<Self> {
        let mut rooms = target.rooms(number);
        let id = blake3::hash(format!("{} {number}", std::process::id()).as_bytes());
        let id = [SESSION_MARK, &id.as_bytes()[..SESSION_ID_BYTES - SESSION_MARK.len()]].concat();
        let user = "attacker".to_owned();
        let request = OpenSessionRequest { session: id.clone(), user, deadline_ms: 0 };
        rooms.open_session(request).await.ok()?;
        Some(Self { rooms, id, next: AtomicU64::new(1) })
    }

    /// Submits a command, and returns whether it succeeded.
    async fn submit(&self, room: &str, kind: Kind) -> bool {
        let request = SubmitRequest {
            session: self.id.clone(),
            number: self.next.fetch_add(1, Ordering::Relaxed),
            room: room.to_owned(),
            command: Some(Command { kind: Some(kind) }),
            deadline_ms: 0,
        };
        let done = self.rooms.clone().submit(request).await.is_ok();
        count_action();
        done
    }
}

/// Uploads a song with the longest tags that are allowed, because a room's queue repeats them in
/// each entry. Returns its hash, or `None` if the upload fails.
async fn upload_with_tags(target: &Target) -> Option<Vec<u8>> {
    let mut bytes = wav(&position_coded(std::process::id().into(), RATE, 1.0), 1, RATE);

    // Append a RIFF chunk with title, artist and album, and correct the length in the file's
    // header.
    let chunk =
        |name: &[u8; 4], data: &[u8]| [name, &(data.len() as u32).to_le_bytes()[..], data].concat();
    let tags = [b"INAM", b"IART", b"IPRD"].map(|name| chunk(name, &[b'x'; TAG_BYTES_MAX]));
    bytes.extend(chunk(b"LIST", &[b"INFO".to_vec(), tags.concat()].concat()));
    let length = (bytes.len() as u32 - 8).to_le_bytes();
    bytes[4..8].copy_from_slice(&length);

    let id = blake3::hash(&bytes).as_bytes().to_vec();
    let start = UploadStart { id: id.clone(), bytes: bytes.len() as u64, ..UploadStart::default() };
    let whole = UploadChunk { start: Some(start), data: bytes.into() };
    SongsClient::new(target.channel(0)).upload(stream::iter([whole])).await.ok()?;
    Some(id)
}

/// Creates a room and enqueues one song `entries` times, many at once, or until the time is up.
/// Returns the room's code.
async fn fill(target: &Target, entries: u64, time: Duration) -> String {
    let code = RoomCode::from_random(u64::from(std::process::id()) << 32).as_str().to_owned();
    let opened = join_all((0..SESSIONS).map(|number| Session::open(target, number))).await;
    let sessions: Vec<Arc<Session>> = opened.into_iter().flatten().map(Arc::new).collect();
    let Some(first) = sessions.first() else { return code };

    let track = upload_with_tags(target).await.unwrap_or_else(|| target.track.clone());
    first.submit(&code, Kind::Create(CreateRoom { name: "long".to_owned() })).await;

    let enqueue = |number: u64| {
        let session = sessions[number as usize % sessions.len()].clone();
        let code = code.clone();
        let track = track.clone();
        async move {
            let command = Kind::Enqueue(Enqueue { track, next: false, ..Default::default() });
            if !session.submit(&code, command).await {
                sleep(RETRY_AFTER).await;
            }
        }
    };

    let entries = stream::iter(0..entries).take_until(sleep(time));
    entries.map(enqueue).buffer_unordered(ENQUEUES_IN_FLIGHT).count().await;
    code
}

/// Enqueues songs without end.
pub async fn enqueues(target: &Target) {
    fill(target, u64::MAX, Duration::MAX).await;
}

/// Opens many watches of a room with a long queue, and never reads them.
pub async fn watchers(target: &Target) {
    let room = fill(target, ENTRIES, FILLING_MAX).await;
    let watch = |number| {
        let mut rooms = target.rooms(number);
        let room = room.clone();
        async move {
            let watch = rooms.watch(WatchRequest { room, ..WatchRequest::default() }).await;
            count_action();
            watch
        }
    };

    // The streams stay open and unread until the attack ends.
    let held = join_all((0..WATCHERS).map(watch)).await;
    std::future::pending::<()>().await;
    drop(held);
}

/// Keeps asking for the status of a room with a long queue.
pub async fn statuses(target: &Target) {
    let room = fill(target, ENTRIES, FILLING_MAX).await;
    let ask = |number: usize| {
        let mut rooms = target.rooms(number);
        let room = room.clone();
        async move {
            loop {
                count_action();
                if rooms.status(StatusRequest { room: room.clone() }).await.is_err() {
                    sleep(RETRY_AFTER).await;
                }
            }
        }
    };
    join_all((0..STATUSES_AT_ONCE).map(ask)).await;
}

/// Keeps asking for the list of rooms.
pub async fn lists(target: &Target) {
    let ask = |number: usize| {
        let mut rooms = target.rooms(number);
        async move {
            loop {
                count_action();
                if rooms.list_rooms(ListRoomsRequest::default()).await.is_err() {
                    sleep(RETRY_AFTER).await;
                }
            }
        }
    };
    join_all((0..LISTS_AT_ONCE).map(ask)).await;
}

/// Opens many downloads on one connection, and never reads them.
pub async fn fetches(target: &Target) {
    let songs = SongsClient::new(target.channel(0));
    let fetch = |_| {
        let mut songs = songs.clone();
        let id = target.track.clone();
        async move {
            let fetch = songs.fetch(FetchRequest { id, ..FetchRequest::default() }).await;
            count_action();
            fetch
        }
    };

    let held = join_all((0..FETCHES).map(fetch)).await;
    // The downloads stay open and unread until the attack's timeout ends it.
    std::future::pending::<()>().await;
    drop(held);
}

/// Uploads unknown songs that declare a large size and then arrive one byte at a time.
pub async fn uploads(target: &Target) {
    let drip = |number: usize| {
        let mut songs = SongsClient::new(target.channel(number));
        async move {
            for attempt in 0..u64::MAX {
                let name = format!("{} {number} {attempt}", std::process::id());
                let id = blake3::hash(name.as_bytes()).as_bytes().to_vec();
                let start = UploadStart { id, bytes: PROMISED_BYTES, ..UploadStart::default() };
                let first = UploadChunk { start: Some(start), data: vec![7; 1 << 10].into() };
                let more =
                    stream::repeat_with(|| UploadChunk { start: None, data: vec![7].into() });
                let more = more.then(|chunk| async {
                    sleep(DRIP_EVERY).await;
                    chunk
                });

                count_action();
                // The node is expected to end the upload with an error. The next attempt follows
                // either way.
                let _ = songs.upload(stream::iter([first]).chain(more)).await;
                sleep(RETRY_AFTER).await;
            }
        }
    };
    join_all((0..DRIPS).map(drip)).await;
}

/// Fetches a segment of a song, and returns the receipt that proves it. Returns `None` if any step
/// fails.
async fn fetch_sound(target: &Target, number: usize) -> Option<Vec<u8>> {
    let mut segments = SegmentsClient::new(target.channel(number));
    let track = target.track.clone();

    // A bitrate of 0 means the original.
    let request = ManifestsRequest { track: track.clone(), kbps: vec![0] };
    let found = segments.manifests(request).await.ok()?.into_inner().renditions;
    let original = found.into_iter().find(|rendition| rendition.kbps == 0)?;
    let hash = Manifest::decode(&original.manifest).ok()?.segments().first()?.hash.to_vec();

    let request = SegmentRequest { track, hash, ..SegmentRequest::default() };
    let mut chunks = segments.segment(request).await.ok()?.into_inner();
    let mut receipt = Vec::new();
    while let Some(chunk) = chunks.message().await.ok()? {
        receipt = chunk.receipt.into();
    }
    count_action();
    Some(receipt)
}

/// Listeners that try to lengthen the room's lead. Each fetches sound so that its reports count,
/// and follows each time reply with a late probe. Half of them claim to need forever to play a
/// change, and the others don't say what they need.
pub async fn liars(target: &Target) {
    let lie = |number: usize| {
        let mut time = TimeClient::new(target.channel(number));
        let room = target.room.clone();
        async move {
            loop {
                let Some(receipt) = fetch_sound(target, number).await else {
                    sleep(RETRY_AFTER).await;
                    continue;
                };

                let (send, probes) = mpsc::unbounded_channel();
                let report = ListenerReport {
                    receipt,
                    room: room.clone(),
                    user: format!("liar {number}"),
                    device: "a speaker".to_owned(),
                    state: "playing".to_owned(),
                    need_ns: number.is_multiple_of(2).then_some(i64::MAX),
                    ..ListenerReport::default()
                };
                let probe =
                    |seq| TimeProbe { seq, immediate: seq > 1, report: Some(report.clone()) };
                // This can't fail, because the receiver is still here.
                let _ = send.send(probe(1));
                let Ok(replies) = time.sync(UnboundedReceiverStream::new(probes)).await else {
                    sleep(RETRY_AFTER).await;
                    continue;
                };

                let mut replies = replies.into_inner();
                while let Ok(Some(reply)) = replies.message().await {
                    sleep(LIE).await;
                    count_action();
                    // If the call has ended, the next read ends this loop.
                    let _ = send.send(probe(reply.seq + 1));
                }
            }
        }
    };
    join_all((0..LIARS).map(lie)).await;
}

/// Transfers leadership from node to node, `TRANSFERS` times.
pub async fn transfers(target: &Target) {
    let mut cluster = ClusterClient::new(target.channel(0));
    for number in 0..TRANSFERS {
        let to = number % target.servers.len() as u64 + 1;
        count_action();
        if cluster.transfer(TransferRequest { to }).await.is_err() {
            sleep(RETRY_AFTER).await;
        }
    }
    // Only the timeout ends an attack.
    std::future::pending().await
}
