//! Loads that fetch the same bytes again and again.

use std::net::SocketAddr;
use std::num::NonZeroU64;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::grpc::{Call, Client};
use crate::template::Request;
use crate::timing::{Size, Tally};

const BUFFER_BYTES: usize = 256 << 10;
/// The blank line that ends the head of an HTTP response.
const HEAD_END: &[u8] = b"\r\n\r\n";

#[derive(clap::Args)]
pub(crate) struct Streams {
    #[command(flatten)]
    call: Call,
    #[command(flatten)]
    size: Size,
}

impl Streams {
    /// Lets each client read the whole stream again and again until the time is up, and returns
    /// their figures.
    pub async fn run(self) -> Result<Value> {
        let connections = self.call.connect_all(self.size.clients).await?;
        let window = self.size.start();

        let mut clients = JoinSet::new();
        for mut connection in connections {
            let call = self.call.clone();
            clients.spawn(async move {
                let mut tally = Tally::default();
                while window.is_open() {
                    let began = Instant::now();
                    match read_stream(&mut connection, &call).await {
                        Ok(bytes) => tally.succeed(window, began, bytes),
                        Err(status) => tally.fail(status.message()).await,
                    }
                }
                tally
            });
        }

        let tallies = clients.join_all().await;
        Ok(Tally::report(tallies, self.size.secs, "whole_ms"))
    }
}

/// Reads a stream to its end, and returns the number of bytes.
async fn read_stream(client: &mut Client, call: &Call) -> Result<usize, tonic::Status> {
    let request = Request::default().encode(&call.fields);
    let stays_open = false;
    let mut stream = client.stream(&call.path, request, stays_open).await?;

    let mut bytes = 0;
    while let Some(message) = stream.message().await? {
        bytes += message.len();
    }
    Ok(bytes)
}

#[derive(clap::Args)]
pub(crate) struct Ranges {
    /// The server
    #[arg(long, value_name = "IP:PORT")]
    addr: SocketAddr,
    /// The file
    #[arg(long)]
    path: String,
    /// How many of its first bytes are requested
    #[arg(long)]
    range: NonZeroU64,
    #[command(flatten)]
    size: Size,
}

impl Ranges {
    /// Lets each client request the same range again and again on one HTTP connection, and returns
    /// their figures.
    pub async fn run(self) -> Result<Value> {
        let Self { addr, path, range, size } = self;
        let window = size.start();
        let last = range.get() - 1;

        let mut clients = JoinSet::new();
        for _ in 0..size.clients {
            let request =
                format!("GET {path} HTTP/1.1\r\nHost: {addr}\r\nRange: bytes=0-{last}\r\n\r\n");
            clients.spawn(async move {
                let mut socket = TcpStream::connect(addr).await?;
                socket.set_nodelay(true)?;

                let mut tally = Tally::default();
                let mut buffer = vec![0; BUFFER_BYTES];
                while window.is_open() {
                    let began = Instant::now();
                    socket.write_all(request.as_bytes()).await?;
                    let bytes = read_response(&mut socket, &mut buffer).await?;
                    tally.succeed(window, began, bytes);
                }
                Ok(tally)
            });
        }

        let tallies = clients.join_all().await.into_iter().collect::<Result<_>>()?;
        Ok(Tally::report(tallies, size.secs, "whole_ms"))
    }
}

/// Discards the body, and returns its length. A full HTTP client would take CPU time from the
/// server.
async fn read_response(socket: &mut TcpStream, buffer: &mut [u8]) -> Result<usize> {
    let mut received = 0;
    let head_bytes = loop {
        received += read_some(socket, &mut buffer[received..]).await?;
        let mut windows = buffer[..received].windows(HEAD_END.len());
        if let Some(at) = windows.position(|window| window == HEAD_END) {
            break at + HEAD_END.len();
        }
    };

    let head = String::from_utf8_lossy(&buffer[..head_bytes]).to_ascii_lowercase();
    ensure!(head.starts_with("http/1.1 206"), "the server sent no range: {head}");
    let length = head.lines().find_map(|line| line.strip_prefix("content-length:"));
    let length: usize = length.context("the response has no length")?.trim().parse()?;

    while received - head_bytes < length {
        received += read_some(socket, buffer).await?;
    }
    Ok(length)
}

async fn read_some(socket: &mut TcpStream, buffer: &mut [u8]) -> Result<usize> {
    let bytes = socket.read(buffer).await?;
    ensure!(bytes > 0, "the server closed the connection");
    Ok(bytes)
}
