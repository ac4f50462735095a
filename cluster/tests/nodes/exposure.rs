//! A loopback node that a proxy exposes serves nothing without credentials.

use std::fs;

use futures_util::{SinkExt, StreamExt};
use jam_proto::wire::peer::v1::HelloRequest;
use jam_proto::wire::peer::v1::peer_client::PeerClient;
use serde_json::json;
use tokio::net::TcpStream;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tonic::{Code, Request};

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;

const PUBLIC: &str = "--public-url=https://jam.example.net";
const DIRECT: &str = "x-unrelated";
const FORWARDING: [&str; 5] =
    ["forwarded", "x-forwarded-for", "x-forwarded-proto", "x-real-ip", "via"];

async fn start(size: usize, flags: &[&str]) -> Cluster {
    let cluster = Cluster::start_without_waiting(size, flags);
    let is_ready = |node| cluster.page(node, "/readyz").starts_with("HTTP/1.1 200");
    wait("ready nodes", async || (1..=size).all(is_ready).then_some(())).await;
    cluster
}

/// Tries HTTP, a node call and a WebSocket, with this header and no credentials.
async fn assert_open(cluster: &Cluster, header: &'static str, is_open: bool) {
    let headers = format!("Host: localhost\r\n{header}: 192.0.2.1\r\n");
    for request in ["GET /metrics", "POST /web/rooms"] {
        let page = cluster.http(1, request, &headers, b"");
        assert_eq!(&page[9..12], if is_open { "200" } else { "401" }, "{header}: {page}");
    }
    let resume = json!({"action": "resume", "salt": "0".repeat(64)}).to_string();
    let page = cluster.http(1, "POST /web/session", &headers, resume.as_bytes());
    assert!(page.contains(&format!("\"needs_login\":{}", !is_open)), "{header}: {page}");

    let mut hello = Request::new(HelloRequest::default());
    hello.metadata_mut().insert(header, "192.0.2.1".parse().expect("ASCII"));
    let refusal = PeerClient::new(cluster.channel(1)).hello(hello).await.err().map(|it| it.code());
    assert_eq!(refusal != Some(Code::Unauthenticated), is_open, "{header}: {refusal:?}");

    let mut upgrade = "ws://localhost/web/room".into_client_request().expect("a URL");
    upgrade.headers_mut().insert(header, "192.0.2.1".parse().expect("ASCII"));
    let stream = TcpStream::connect(cluster.address(1)).await.expect("a connection");
    let (mut socket, _) = client_async(upgrade, stream).await.expect("a WebSocket");
    let hello = json!({"type": "hello", "version": 1, "room": "MJZV-XMKN-EKAA", "user": "ann"});
    socket.send(hello.to_string().into()).await.expect("sent");
    let answer = socket.next().await.expect("an answer").expect("a message").to_string();
    assert_eq!(!answer.contains("unauthenticated"), is_open, "{header}: {answer}");
}

#[tokio::test]
async fn a_public_url_requires_a_login() {
    let cluster = start(1, &[PUBLIC]).await;
    assert_open(&cluster, DIRECT, false).await;
    assert!(cluster.log(1).contains("--open-access"));
    let jam = Jam::at(&cluster, &[1]);
    for words in [&["create", "Friday"][..], &["cluster", "backup", "all.jam"]] {
        assert_eq!(jam.refusal(words).0, "unauthenticated");
    }
    wait("a claim", async || fs::copy(cluster.data(1).join("claim"), jam.path("claim")).ok()).await;
    fs::write(jam.path("password"), "correct horse").expect("a file");
    jam.done(&["register", "ann", "--invite-file=claim", "--password-file=password"]).await;
    jam.done(&["create", "Friday"]).await;
}

#[tokio::test]
async fn forwarded_requests_require_credentials() {
    let cluster = start(1, &["--public-url=http://localhost:8080"]).await;
    for header in FORWARDING {
        assert_open(&cluster, header, false).await;
    }
    assert_open(&cluster, DIRECT, true).await;
    wait("a warning", async || cluster.log(1).contains("--open-access").then_some(())).await;
}

#[tokio::test]
async fn the_client_token_still_admits_clients_and_nodes() {
    let token = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&token, "sesame").expect("written");
    let flag = format!("--token-file={}", token.path().display());
    let cluster = start(2, &[PUBLIC, &flag]).await;
    assert_open(&cluster, DIRECT, false).await;
    Jam::at(&cluster, &[1]).done(&["create", "Friday", &flag]).await;
    let headers = "Host: localhost\r\nVia: 1.1 proxy\r\nAuthorization: Bearer sesame\r\n";
    assert!(cluster.http(1, "GET /metrics", headers, b"").starts_with("HTTP/1.1 200"));
}

#[tokio::test]
async fn a_flag_restores_open_access() {
    let cluster = start(1, &[PUBLIC, "--open-access"]).await;
    assert_open(&cluster, DIRECT, true).await;
    assert_open(&cluster, "x-forwarded-for", true).await;
}
