//! Minimal clients that a bridge accepts as devices. The stage `speakers` uses real players.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::cluster::TIMEOUT;

const WIRE_CHUNK: u16 = 2;
const SERVER_SETTINGS: u16 = 3;
const TIME: u16 = 4;
const HELLO: u16 = 5;

#[derive(Clone, Default)]
pub struct Received {
    /// The HTTP status, or the last settings of a Snapcast client.
    pub reported: Value,
    /// Chunks that were not silent.
    pub loud: usize,
    pub is_closed: bool,
}

/// Reads in the background.
pub struct Player(watch::Receiver<Received>);

impl Player {
    /// Needs `--snapcast-codec pcm`.
    pub async fn snapcast(address: &str, name: &str) -> Self {
        let stream = TcpStream::connect(address).await.expect("a bridge");
        let (mut reader, mut writer) = stream.into_split();

        let hello =
            json!({"ID": name, "HostName": name, "SnapStreamProtocolVersion": 2}).to_string();
        let hello = [&(hello.len() as u32).to_le_bytes()[..], hello.as_bytes()].concat();
        writer.write_all(&message(HELLO, &hello)).await.expect("it is sent");

        let (seen, received) = watch::channel(Received::default());
        tokio::spawn(async move {
            while writer.write_all(&message(TIME, &[0; 8])).await.is_ok() {
                sleep(Duration::from_secs(1)).await;
            }
        });

        tokio::spawn(async move {
            let mut head = [0; 22];
            while reader.read_exact(&mut head).await.is_ok() {
                let Ok(length) = reader.read_u32_le().await else { break };
                let mut body = vec![0; length as usize];
                let Ok(_) = reader.read_exact(&mut body).await else { break };
                seen.send_modify(|seen| match u16::from_le_bytes([head[0], head[1]]) {
                    SERVER_SETTINGS => {
                        seen.reported = serde_json::from_slice(&body[4..]).expect("JSON")
                    }
                    WIRE_CHUNK => seen.loud += usize::from(is_loud(&body[12..])),
                    _ => {}
                });
            }
            seen.send_modify(|seen| seen.is_closed = true);
        });

        Self(received)
    }

    /// Opens a WAV stream, and closes it when it is dropped.
    pub async fn stream(url: &str) -> Self {
        let (address, path) = url.trim_start_matches("http://").split_once('/').expect("a URL");
        let mut stream = TcpStream::connect(address).await.expect("a bridge");
        let request = format!("GET /{path} HTTP/1.1\r\nHost: {address}\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("it is sent");
        let mut status = [0; 12];
        stream.read_exact(&mut status).await.expect("a response");
        let reported = json!(String::from_utf8_lossy(&status[9..]));
        let (seen, received) = watch::channel(Received { reported, ..Received::default() });
        tokio::spawn(async move {
            let mut chunk = [0; 3840];
            while stream.read_exact(&mut chunk).await.is_ok() && !seen.is_closed() {
                seen.send_modify(|seen| seen.loud += usize::from(is_loud(&chunk)));
            }
            seen.send_modify(|seen| seen.is_closed = true);
        });
        Self(received)
    }

    pub fn received(&self) -> Received {
        self.0.borrow().clone()
    }

    pub async fn until(&mut self, what: &str, is_so: impl Fn(&Received) -> bool) {
        assert!(matches!(timeout(TIMEOUT, self.0.wait_for(is_so)).await, Ok(Ok(_))), "{what}");
    }

    pub async fn hears_music(&mut self) {
        let before = self.received().loud;
        self.until("music", |received| received.loud > before + 10).await;
    }
}

fn message(kind: u16, body: &[u8]) -> Vec<u8> {
    [&kind.to_le_bytes()[..], &[0; 20], &(body.len() as u32).to_le_bytes(), body].concat()
}

/// The bytes of silence and of dither are all near 0 or 255.
fn is_loud(samples: &[u8]) -> bool {
    samples.iter().filter(|byte| (16..240).contains(*byte)).count() > samples.len() / 4
}
