//! Fetches one song into the store, from where an earlier attempt stopped.

use std::time::Duration;

use http_body_util::{BodyExt, Limited};
use indicatif::ProgressBar;
use jam_link::Backoff;
use jam_proto::error_code::{ErrorCode, ErrorKind, METADATA_KEY};
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::loudness::Gain;
use jam_proto::wire::v1::Loudness;
use tokio::time::{Instant, timeout};
use tonic::body::Body;
use tonic::codegen::http::{Request, Response, StatusCode};

use super::lists::ListedSong;
use super::sealed::{CHUNK_BYTES, stored_bytes};
use super::store::{Info, Sound, Store};
use crate::error::{Failure, malformed};
use crate::net::connection::{ClusterConnection, NodeClient};
use crate::print::text;

/// A node encodes all of a song before it answers. Keep-alive pings detect a node that has stopped
/// much sooner.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1800);
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
const ERROR_BYTES_MAX: usize = 4096;

pub struct Fetch<'a> {
    pub store: &'a Store,
    pub song: &'a ListedSong,
    pub kbps: u32,
    /// The most that its file may take on the disk.
    pub bytes_max: u64,
    pub bar: &'a ProgressBar,
    /// How many bytes came over the network.
    pub received_bytes: u64,
}

impl Fetch<'_> {
    /// Retries, also at other nodes, until it has made no progress for the time `deadline`. Returns
    /// false if the song does not fit.
    pub async fn run(
        &mut self,
        cluster: &mut ClusterConnection,
        deadline: Duration,
    ) -> Result<bool, Failure> {
        let mut backoff = Backoff::default();
        let mut give_up_at = None;
        let mut furthest = 0;
        loop {
            let failure = match self.attempt(cluster.client()).await {
                Ok(None) => return Ok(false),
                Ok(Some(info)) => return self.inspect(info).await.map(|()| true),
                Err(failure) if failure.code().kind() == ErrorKind::Refused => return Err(failure),
                Err(failure) => failure,
            };

            let reached = self.bar.position() / CHUNK_BYTES;
            if reached > furthest {
                furthest = reached;
                give_up_at = None;
            }

            cluster.extend(deadline);
            let until = *give_up_at.get_or_insert_with(|| Instant::now() + deadline);
            let may_retry = backoff.pause_before(until).await;
            let found = cluster.refind().await;
            if !may_retry {
                return found.and(Err(failure));
            }
        }
    }

    /// Downloads the missing part of the song from one node. Returns `None` if the song does not
    /// fit.
    async fn attempt(&mut self, node: NodeClient) -> Result<Option<Info>, Failure> {
        let store = self.store;
        let song = self.song;
        let mut info = Info { sound: None, ..store.info(&song.file) };
        let mut from =
            store.reader(&song.file, info.bytes).map_or(0, |reader| reader.intact_bytes());
        if from > 0 && from == info.bytes {
            return Ok(Some(info));
        }

        let response = self.request(&node, from, &info.etag).await?;
        let length: u32 = header(&response, "content-length").parse().map_err(malformed)?;
        if response.status() != StatusCode::PARTIAL_CONTENT {
            // The node sends the whole song, so the download starts over.
            from = 0;
            info.bytes = length.into();
            info.etag = header(&response, "etag").to_owned();
        } else if from + u64::from(length) != info.bytes {
            return Err(malformed("another range than was asked for"));
        }
        if stored_bytes(info.bytes) > self.bytes_max {
            return Ok(None);
        }
        store.require_space(&song.file, stored_bytes(info.bytes))?;

        let mut writer = store.writer(&song.file, from).map_err(|error| store.failure(error))?;
        store.set_info(&song.file, &info)?;
        self.bar.set_length(info.bytes);

        let mut body = response.into_body();
        while writer.position() < info.bytes {
            let Ok(Some(Ok(frame))) = timeout(IDLE_TIMEOUT, body.frame()).await else {
                return Err(interrupted());
            };
            let bytes = frame.into_data().unwrap_or_default();
            writer.push(&bytes).map_err(|error| store.failure(error))?;
            self.received_bytes += bytes.len() as u64;
            self.bar.set_position(writer.position());
        }
        writer.finish().map_err(|error| store.failure(error))?;
        Ok(Some(info))
    }

    /// Requests the song's sound from the byte `from` on. The range applies only if the file still
    /// has this `etag`.
    async fn request(
        &self,
        node: &NodeClient,
        from: u64,
        etag: &str,
    ) -> Result<Response<Body>, Failure> {
        let mut request = Request::get(match self.song.id.strip_prefix("track-") {
            // An upload that is not in the library is served only as it is.
            Some(hash) => format!("{}{hash}", crate::songs::playlist::AUDIO),
            None => format!("/web/sound/{}?kbps={}", self.song.id, self.kbps),
        });
        if from > 0 {
            request = request.header("range", format!("bytes={from}-")).header("if-range", etag);
        }

        let request = request.body(Body::empty()).map_err(malformed)?;
        let response = timeout(ANSWER_TIMEOUT, node.http(request)).await;
        let response = response.ok().flatten().ok_or_else(interrupted)?;
        // A login that can't be renewed is refused in gRPC's way, with the status 200.
        if response.status().is_success() && header(&response, METADATA_KEY).is_empty() {
            return Ok(response);
        }
        Err(refusal(response).await)
    }

    /// Decodes the whole song, which gives its exact length and its loudness, and marks it as
    /// complete.
    async fn inspect(&self, info: Info) -> Result<(), Failure> {
        let store = self.store;
        let name = &self.song.file;

        let reader = store.reader(name, info.bytes).map_err(|error| store.failure(error))?;
        let source = jam_media::source(reader, info.bytes);
        let limits = jam_media::Limits { secs_max: SONG_SECS_MAX };
        let inspect = move || jam_media::inspect(source, limits).map_err(|why| why.to_string());
        let inspected = tokio::task::spawn_blocking(inspect).await;
        let song = match inspected.unwrap_or_else(|panic| Err(panic.to_string())) {
            Ok(song) => song,
            Err(why) => {
                store.remove_song(name)?;
                return Err(Failure::refused(ErrorCode::Invalid, why));
            }
        };

        let loudness = song.loudness.map(|measured| Loudness {
            integrated: measured.integrated,
            true_peak: measured.true_peak,
        });
        let sound = Sound {
            frames: song.frames,
            sample_rate: song.sample_rate,
            gain_millibels: loudness.map(|loudness| Gain::of(&loudness).0),
            modified: store.modified(name),
        };
        store.set_info(name, &Info { sound: Some(sound), ..info })
    }
}

/// Converts an HTTP response that is not a success into a failure.
async fn refusal(response: Response<Body>) -> Failure {
    let status = response.status();
    let code = match header(&response, METADATA_KEY) {
        "" if status.is_server_error() => ErrorCode::Unavailable,
        "" => ErrorCode::MalformedReply,
        code => ErrorCode::from(code),
    };
    if let Some(grpc) = tonic::Status::from_header_map(response.headers()) {
        return Failure::refused(code, grpc.message());
    }

    // If the body can't be read, the status alone is reported.
    let body =
        timeout(IDLE_TIMEOUT, Limited::new(response.into_body(), ERROR_BYTES_MAX).collect()).await;
    let body = body.ok().and_then(Result::ok).map(|body| body.to_bytes()).unwrap_or_default();
    let mut message = text::clean(&String::from_utf8_lossy(&body));
    if message.is_empty() {
        message = format!("the node answered {status}");
    }
    Failure::refused(code, message)
}

fn header<'a>(response: &'a Response<Body>, name: &str) -> &'a str {
    response.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

fn interrupted() -> Failure {
    Failure::refused(ErrorCode::Unavailable, "the transfer was interrupted")
}
