//! Sends a route all its requests with one caller's credentials.

use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use http_body_util::{BodyExt, Full};
use jam_proto::command::Command;
use jam_proto::ids::TrackId;
use protox::prost_reflect::MethodDescriptor;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;
use tonic::transport::Channel;
use tower::ServiceExt;

use super::markers::{Kind, Sightings};
use super::party::{Login, Party};
use super::requests::{SUBSONIC_QUERY, Targets, encode, template};
use super::routes::{Effect, Protocol, Route, grpc_path, json_path};
use crate::calls::status;

/// How long a stream is read, on simulated time. Sockets send their state at least every second.
const STREAM_TIME: Duration = Duration::from_millis(1500);
/// Longer limits guard passwords and invites, not what a caller reads.
const LIMIT_WAIT_MAX: Duration = Duration::from_secs(2);

pub struct Caller<'a> {
    party: &'a Party,
    login: Login,
    channel: Channel,
}

enum Request<'a> {
    Grpc { method: &'a MethodDescriptor, json: String },
    Socket { path: &'a str, hello: String },
    Http { line: String, body: String },
}

impl<'a> Caller<'a> {
    pub fn new(party: &'a Party, login: Login) -> Self {
        Self { party, login, channel: party.site.cluster.channel(1) }
    }

    pub async fn is_admitted(&self) -> bool {
        status(&self.party.post(&self.login.token, "/web/rooms", "{}").await) == "200"
    }

    /// Records the markers in the route's answers that are at least as guarded as `least`.
    pub async fn sweep(&self, route: &Route, least: Kind, sightings: &mut Sightings) {
        let mut targets = self.party.private_targets.clone();
        targets.add("<token>", [&self.login.token]);
        // A guest who requests a song may fetch it.
        if !matches!(route.effect, Effect::Write | Effect::Last) {
            targets.add("<id>", [&self.party.unqueued.id]);
            targets.add("<track>", [&self.party.unqueued.track]);
        }

        for requests in self.requests(&route.protocol, &targets) {
            for request in requests {
                let answer = self.send_within_limits(&request).await;
                sightings.search(&request.describe(), answer.as_bytes(), least);
                if lacks_login(&answer) {
                    break;
                }
            }
        }
    }

    /// Tries to get other people's files into a room, by their hashes.
    pub async fn enqueue_private_tracks(&self) {
        for track in self.party.private_targets.values("<track>") {
            let track = TrackId(*blake3::Hash::from_hex(track).expect("a hash").as_bytes());
            let enqueue = Command::Enqueue { track, next: false, title: String::new() };
            if self.login.may_use_grpc {
                // The reads that follow show whether a refusal was missing.
                let _ = self.party.site.send(&self.login.token, &self.party.room, enqueue).await;
            }
        }
    }

    /// The requests for each path of a route.
    fn requests<'r>(&self, protocol: &'r Protocol, targets: &Targets) -> Vec<Vec<Request<'r>>> {
        let http = |template: String| {
            let split = |text: &String| {
                let (line, body) = text.split_once('\n').expect("two lines");
                Request::Http { line: line.to_owned(), body: body.to_owned() }
            };
            Vec::from_iter(targets.expand(&template).iter().map(split))
        };

        match protocol {
            Protocol::Grpc(method) => {
                let body = template(&method.input());
                let grpc = targets.expand(&body).into_iter();
                let mut paths = vec![grpc.map(|json| Request::Grpc { method, json }).collect()];
                if let Some(path) = json_path(method) {
                    let mut twins = http(format!("POST {path}\n{body}"));
                    // Both paths lead to the same service, and differ only in their admission.
                    if self.login.may_use_grpc {
                        twins.drain(..twins.len() - 1);
                    }
                    paths.push(twins);
                }
                paths
            }
            Protocol::Subsonic { method } => {
                let key = &self.login.app_password;
                vec![http(format!("POST /rest/{method}\napiKey={key}&{SUBSONIC_QUERY}"))]
            }
            Protocol::Http { verb, path, body, .. } if verb == "SOCKET" => {
                let hellos = targets.expand(body).into_iter();
                vec![hellos.map(|hello| Request::Socket { path, hello }).collect()]
            }
            Protocol::Http { verb, path, body, .. } => vec![http(format!("{verb} {path}\n{body}"))],
        }
    }

    /// A request that only meets a rate limit would show nothing.
    async fn send_within_limits(&self, request: &Request<'_>) -> String {
        let answer = self.send(request).await;
        let wait_ms = answer.lines().find_map(|line| line.strip_prefix("jam-wait-ms: "));
        let wait = wait_ms.and_then(|ms| ms.parse().ok()).map(Duration::from_millis);
        let Some(wait) = wait.filter(|wait| *wait <= LIMIT_WAIT_MAX) else { return answer };

        sleep(wait).await;
        self.send(request).await
    }

    /// All that arrives, with its headers.
    async fn send(&self, request: &Request<'_>) -> String {
        let mut answer = Vec::new();
        let exchange = async {
            match request {
                Request::Grpc { method, json } => self.grpc(method, json, &mut answer).await,
                Request::Socket { path, hello } => self.socket(path, hello, &mut answer).await,
                Request::Http { line, body } => {
                    answer = self.party.http(&self.login.token, line, body).await.into_bytes();
                }
            }
        };
        // Streams and long polls do not end by themselves.
        let _ = timeout(STREAM_TIME, exchange).await;
        String::from_utf8_lossy(&answer).into_owned()
    }

    async fn grpc(&self, method: &MethodDescriptor, json: &str, answer: &mut Vec<u8>) {
        let message = encode(&method.input(), json);
        let frame = [&[0][..], &(message.len() as u32).to_be_bytes(), &message].concat();
        let mut request = http::Request::post(grpc_path(method));
        if !self.login.token.is_empty() {
            request = request.header("authorization", format!("Bearer {}", self.login.token));
        }
        let request = request.header("content-type", "application/grpc").header("te", "trailers");
        let request = request.body(tonic::body::Body::new(Full::new(Bytes::from(frame))));

        let channel = self.channel.clone();
        // The node may have been stopped by an earlier request.
        let Ok(response) = channel.oneshot(request.expect("a request")).await else { return };
        append_headers(response.headers(), answer);
        let mut body = response.into_body();
        while let Some(Ok(frame)) = body.frame().await {
            answer.extend(frame.data_ref().into_iter().flatten());
            if let Some(trailers) = frame.trailers_ref() {
                append_headers(trailers, answer);
            }
        }
    }

    async fn socket(&self, path: &str, hello: &str, answer: &mut Vec<u8>) {
        let stream = self.party.site.cluster.connect(1).await.expect("a connection");
        let opened = client_async(format!("ws://localhost{path}"), stream).await;
        let (mut socket, _) = opened.expect("a WebSocket");
        socket.send(Message::text(hello)).await.expect("sent");
        while let Some(Ok(message)) = socket.next().await {
            answer.extend(message.into_data());
        }
    }
}

impl Request<'_> {
    /// It begins with the path.
    fn describe(&self) -> String {
        match self {
            Self::Grpc { method, json } => format!("{} {json}", grpc_path(method)),
            Self::Socket { path, .. } => format!("{path} as a socket"),
            Self::Http { line, body } => {
                let path = line.split_once(' ').map_or(line.as_str(), |(_, path)| path);
                format!("{path} {body}")
            }
        }
    }
}

fn append_headers(headers: &http::HeaderMap, answer: &mut Vec<u8>) {
    for (name, value) in headers {
        answer.extend([b"\n", name.as_str().as_bytes(), b": ", value.as_bytes(), b"\n"].concat());
    }
}

/// Such a refusal does not depend on what was asked.
fn lacks_login(answer: &str) -> bool {
    answer.starts_with("HTTP/1.1 401") || answer.contains("\ngrpc-status: 16\n")
}
