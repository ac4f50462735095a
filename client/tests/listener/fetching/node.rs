//! A song, and a node that serves its segments, with optional faults.

use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use futures_util::{Stream, StreamExt, stream};
use jam_link::Address;
use jam_listener::songs::plan::WantedTrack;
use jam_media::{Decoder, Manifest, Refusal};
use jam_proto::event::{self, Entry};
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::loudness::Gain;
use jam_proto::wire::v1 as wire;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status};
use wire::segments_server::{Segments, SegmentsServer};

const RATE: u32 = 44_100;
pub const FRAMES: u64 = 12 * RATE as u64 + 345;

/// The receipt that a node sends with the last bytes of a segment.
pub const RECEIPT: &[u8] = b"sound was fetched";

/// A song, whole and in segments.
pub struct Song {
    whole: Vec<u8>,
    pub manifest: Manifest,
    pub segments: Vec<Vec<u8>>,
}

impl Song {
    pub fn new() -> Arc<Self> {
        let mut whole = std::io::Cursor::new(Vec::new());
        let spec = hound::WavSpec {
            channels: 2,
            sample_rate: RATE,
            bits_per_sample: 16,
            sample_format: hound::SampleFormat::Int,
        };
        let mut writer = hound::WavWriter::new(&mut whole, spec).expect("a cursor takes all");
        for frame in 0..FRAMES as i64 {
            writer.write_sample((frame * 7 % 30_011) as i16).expect("a cursor takes all");
            writer.write_sample((frame * 13 % 20_011) as i16).expect("a cursor takes all");
        }
        writer.finalize().expect("a cursor takes all");
        let whole = whole.into_inner();
        let source = jam_media::source(std::io::Cursor::new(whole.clone()), whole.len() as u64);
        let mut segments = Vec::new();
        let manifest = jam_media::cut(source, FRAMES, RATE, |_, bytes| {
            segments.push(bytes);
            Ok::<_, Refusal>(())
        });
        Arc::new(Self { whole, manifest: manifest.expect("a song"), segments })
    }

    pub fn track(&self) -> TrackId {
        TrackId(*blake3::hash(&self.whole).as_bytes())
    }

    pub fn wish(&self, frame: u64) -> WantedTrack {
        WantedTrack { track: self.track(), frame, frames: FRAMES, rate: RATE }
    }

    pub fn entry(&self) -> Entry {
        Entry {
            id: EntryId(1),
            song: Arc::new(event::Song {
                track: self.track(),
                title: "song".into(),
                artist: String::new(),
                album: String::new(),
                album_artist: String::new(),
                frames: FRAMES,
                sample_rate: RATE,
                own_gain: None,
                titled: false,
            }),
            added_by: "ann".into(),
            gain: Gain(0),
        }
    }

    pub fn samples(&self, from: u64) -> Vec<f32> {
        let whole = std::io::Cursor::new(self.whole.clone());
        let source = jam_media::source(whole, self.whole.len() as u64);
        let mut decoder = Decoder::open(source, FRAMES, RATE).expect("a song");
        decoder.seek(from);
        read_all(|out| decoder.read(out))
    }
}

pub fn read_all(mut read: impl FnMut(&mut [f32]) -> usize) -> Vec<f32> {
    let (mut all, mut some) = (Vec::new(), [0.0; 2 * 1000]);
    loop {
        let count = read(&mut some);
        if count == 0 {
            return all;
        }
        all.extend_from_slice(&some[..count * 2]);
    }
}

/// How a node responds to a request for a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behavior {
    Healthy,
    /// The connection breaks in the middle.
    Breaks,
    /// The node sends some bytes and then stalls.
    Stalls,
    /// The node sends corrupt bytes.
    Corrupts,
}

#[derive(Clone)]
pub struct Node {
    song: Arc<Song>,
    behavior: Arc<Mutex<Behavior>>,
    asked: Arc<AtomicUsize>,
}

impl Node {
    pub async fn start(song: &Arc<Song>, behavior: Behavior) -> (Self, Address) {
        let node = Self {
            song: song.clone(),
            behavior: Arc::new(Mutex::new(behavior)),
            asked: Arc::default(),
        };
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        let server = tonic::transport::Server::builder()
            .add_service(SegmentsServer::new(node.clone()))
            .serve_with_incoming(TcpListenerStream::new(listener));
        tokio::spawn(server);
        (node, Address::parse(&address).expect("an address"))
    }

    pub fn asked(&self) -> usize {
        self.asked.load(Ordering::SeqCst)
    }
}

type Chunks = Pin<Box<dyn Stream<Item = Result<wire::SegmentChunk, Status>> + Send>>;

#[tonic::async_trait]
impl Segments for Node {
    type SegmentStream = Chunks;

    async fn manifests(
        &self,
        request: Request<wire::ManifestsRequest>,
    ) -> Result<Response<wire::ManifestsReply>, Status> {
        if request.get_ref().track != self.song.track().to_wire() {
            let mut gone = Status::not_found("there is no such song");
            gone.metadata_mut().insert("jam-error", "song_not_found".parse().expect("ascii"));
            return Err(gone);
        }
        let manifest = self.song.manifest.encode();
        let rendition = wire::Rendition {
            kbps: 0,
            hash: blake3::hash(&manifest).as_bytes().to_vec(),
            bytes: self.song.whole.len() as u64,
            manifest: manifest.into(),
        };
        Ok(Response::new(wire::ManifestsReply { renditions: vec![rendition] }))
    }

    async fn segment(
        &self,
        request: Request<wire::SegmentRequest>,
    ) -> Result<Response<Chunks>, Status> {
        let request = request.get_ref();
        self.asked.fetch_add(1, Ordering::SeqCst);

        let mut bytes = self.song.segments[request.index as usize].clone();
        let behavior = *self.behavior.lock().expect("held shortly");
        if behavior == Behavior::Corrupts {
            bytes[1000] ^= 1;
        }

        let half = if matches!(behavior, Behavior::Breaks | Behavior::Stalls) {
            20_000
        } else {
            bytes.len()
        };
        let chunks: Vec<_> = bytes[..half]
            .chunks(10_000)
            .map(|data| {
                let is_last = data.as_ptr_range().end == bytes.as_ptr_range().end;
                let receipt = if is_last { RECEIPT } else { b"" };
                Ok(wire::SegmentChunk {
                    data: data.to_vec().into(),
                    receipt: Bytes::from_static(receipt),
                })
            })
            .collect();

        let chunks = stream::iter(chunks);
        Ok(Response::new(match behavior {
            Behavior::Healthy | Behavior::Corrupts => Box::pin(chunks),
            Behavior::Breaks => {
                Box::pin(chunks.chain(stream::iter([Err(Status::unavailable("it broke"))])))
            }
            Behavior::Stalls => Box::pin(chunks.chain(stream::pending())),
        }))
    }
}
