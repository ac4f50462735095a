//! Connections that are upgraded from HTTP to another protocol.

use axum::extract::Request;
use axum::response::Response;
use hyper::upgrade;
use tokio::io::{copy, split};
use tokio::time::sleep;

use super::*;

/// RFC 8441, 3.
const ENABLE_CONNECT_PROTOCOL: u16 = 8;

/// Upgrades the connection. On `/echo` it echoes what it receives, and on any other path it writes
/// forever without reading.
pub async fn respond(mut request: Request) -> Response {
    let tasks = request.extensions().get::<Tasks>().expect("an upgrade request has tasks").clone();
    let upgrading = upgrade::on(&mut request);
    let echoes = request.uri().path() == "/echo";

    tokio::spawn(tasks.task(async move {
        let stream = TokioIo::new(upgrading.await.expect("another protocol"));
        let (mut read, mut write) = split(stream);
        if echoes {
            // An error also means that the connection is closed.
            let _ = copy(&mut read, &mut write).await;
        }
        while write.write_all(&[7; 4096]).await.is_ok() {}
    }));

    let response = Response::builder().status(StatusCode::SWITCHING_PROTOCOLS);
    let response = response.header("connection", "upgrade").header("upgrade", "test");
    response.body(Body::empty()).expect("a response")
}

/// Opens an authenticated connection and upgrades it.
async fn upgraded(server: &TestServer, path: &str) -> Stream {
    let request = format!(
        "GET {path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: {AUTHORIZATION}\r\n\
         Connection: upgrade\r\nUpgrade: test\r\n\r\n"
    );
    let mut stream = server.raw(request.as_bytes()).await;

    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(stream.read_u8().await.expect("a response"));
    }
    assert!(head.starts_with(b"HTTP/1.1 101 "), "{}", String::from_utf8_lossy(&head));
    stream
}

async fn echoes(stream: &mut Stream) -> bool {
    let mut back = [0; 5];
    stream.write_all(b"hello").await.is_ok()
        && stream.read_exact(&mut back).await.is_ok()
        && back == *b"hello"
}

#[tokio::test(start_paused = true)]
async fn one_port_serves_grpc_and_upgraded_connections() {
    let server = TestServer::new();
    let client = server.client();
    assert!(is_served(&client).await);
    let mut stream = upgraded(&server, "/echo").await;
    assert!(echoes(&mut stream).await && is_served(&client).await && echoes(&mut stream).await);

    // A browser that was offered extended CONNECT would open its WebSockets over HTTP/2.
    let mut stream = server.raw(&[PREFACE, &frame(SETTINGS, 0, 0, &[])].concat()).await;
    let mut head = [0; 9];
    stream.read_exact(&mut head).await.expect("a frame");
    assert_eq!(head[3], SETTINGS);
    let mut settings = vec![0; head[2].into()];
    stream.read_exact(&mut settings).await.expect("a whole frame");
    for setting in settings.chunks(6) {
        assert_ne!(u16::from_be_bytes([setting[0], setting[1]]), ENABLE_CONNECT_PROTOCOL);
    }
}

#[tokio::test(start_paused = true)]
async fn an_upgraded_connection_has_a_budget_of_bytes() {
    let server = TestServer::new();
    let mut modest = upgraded(&server, "/echo").await;
    let (mut read, mut write) = split(upgraded(&server, "/echo").await);
    let reading = tokio::spawn(async move { read.read_to_end(&mut Vec::new()).await });

    let mut sent = 0;
    while sent < 100 << 20 && write.write_all(&[7; 1024]).await.is_ok() {
        sent += 1024;
    }
    assert!((1 << 20..2 << 20).contains(&sent), "{sent} bytes");
    // An error also means that the connection is closed.
    let _ = reading.await.expect("read");

    // A connection that stays at 100 KB per second is not affected.
    for _ in 0..100 {
        assert!(modest.write_all(&[7; 10_000]).await.is_ok());
        assert!(modest.read_exact(&mut [0; 10_000]).await.is_ok());
        sleep(Duration::from_millis(100)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_upgraded_connection_is_closed() {
    let server = TestServer::new();
    let mut active = upgraded(&server, "/echo").await;
    let mut silent = upgraded(&server, "/echo").await;

    let began = Instant::now();
    let silent = tokio::spawn(async move {
        // An error also means that the connection is closed.
        let _ = silent.read_to_end(&mut Vec::new()).await;
        began.elapsed().as_secs()
    });

    // The server does not read from this connection, and the client does not read what the server
    // writes.
    let mut stuck = upgraded(&server, "/pour").await;
    for _ in 0..12 {
        sleep(Duration::from_secs(300)).await;
        assert!(echoes(&mut active).await);
    }

    assert_eq!(silent.await.expect("read"), 600);
    assert!(stuck.write_all(b"is anybody there?").await.is_err(), "it is closed");
}
