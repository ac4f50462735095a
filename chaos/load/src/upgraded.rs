//! A server stream on a connection that was upgraded to `jam-stream`.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use http::uri::PathAndQuery;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

/// Ends the request, and later shows that the client is alive.
const END: [u8; 5] = [0x80, 0, 0, 0, 0];
const ALIVE_EVERY: Duration = Duration::from_secs(10);

pub(crate) struct Upgraded {
    socket: BufReader<TcpStream>,
    message: Vec<u8>,
    written: Instant,
}

impl Upgraded {
    /// Upgrades a new HTTP/1.1 connection to `jam-stream`, and sends the call's only request.
    pub async fn call(address: SocketAddr, path: &PathAndQuery, request: &[u8]) -> Result<Self> {
        let mut socket = BufReader::new(TcpStream::connect(address).await?);
        let head = format!(
            "POST {path} HTTP/1.1\r\nhost: {address}\r\ncontent-type: application/grpc\r\n\
             connection: upgrade\r\nupgrade: jam-stream\r\n\r\n"
        );
        let length = u32::try_from(request.len())?.to_be_bytes();
        // The message is framed as in gRPC: a zero for "not compressed", and its length.
        socket.write_all(&[head.as_bytes(), &[0], &length, request, &END].concat()).await?;

        let mut line = String::new();
        socket.read_line(&mut line).await?;
        ensure!(line.contains(" 101 "), "{address} answered {line}");
        // Skips the headers, up to the blank line.
        while socket.read_line(&mut line).await? > "\r\n".len() {}
        Ok(Self { socket, message: Vec::new(), written: Instant::now() })
    }

    /// The next message. A server sends at least one each second.
    pub async fn message(&mut self) -> Result<&[u8]> {
        if self.written.elapsed() >= ALIVE_EVERY {
            self.written = Instant::now();
            self.socket.write_all(&END).await?;
        }

        let flags = self.socket.read_u8().await?;
        ensure!(flags == 0, "the server ended a watch");
        let length = self.socket.read_u32().await?;
        self.message.resize(length as usize, 0);
        self.socket.read_exact(&mut self.message).await?;
        Ok(&self.message)
    }
}
