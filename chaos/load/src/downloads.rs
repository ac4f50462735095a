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

#[derive(clap::Args)]
pub(crate) struct Streams {
    #[command(flatten)]
    call: Call,
    #[command(flatten)]
    size: Size,
}

impl Streams {
    pub async fn run(self) -> Result<Value> {
        let connections = self.call.connect_all(self.size.clients).await?;
        let (window, mut clients) = (self.size.start(), JoinSet::new());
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
        Ok(Tally::report(clients.join_all().await, self.size.secs, "whole_ms"))
    }
}

async fn read_stream(client: &mut Client, call: &Call) -> Result<usize, tonic::Status> {
    let request = Request::default().encode(&call.fields);
    let (mut stream, mut bytes) = (client.stream(&call.path, request, false).await?, 0);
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
    pub async fn run(self) -> Result<Value> {
        let Self { addr, path, range, size } = self;
        let (window, mut clients, last) = (size.start(), JoinSet::new(), range.get() - 1);
        for _ in 0..size.clients {
            let request =
                format!("GET {path} HTTP/1.1\r\nHost: {addr}\r\nRange: bytes=0-{last}\r\n\r\n");
            clients.spawn(async move {
                let mut socket = TcpStream::connect(addr).await?;
                socket.set_nodelay(true)?;
                let (mut tally, mut buffer) = (Tally::default(), vec![0; 256 << 10]);
                while window.is_open() {
                    let began = Instant::now();
                    socket.write_all(request.as_bytes()).await?;
                    tally.succeed(window, began, read_response(&mut socket, &mut buffer).await?);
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
        if let Some(at) = buffer[..received].windows(4).position(|it| it == b"\r\n\r\n") {
            break at + 4;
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
