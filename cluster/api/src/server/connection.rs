//! The byte stream of a connection, subject to the limits of its [`Visit`].

use std::io::{self, Write};
use std::mem;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use http::HeaderMap;
use jam_certs::NodeName;
use jam_link::tls::Acceptor;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf, empty};

use super::frames::FrameParser;
use super::proxies::Proxies;
use super::proxy_header;
use super::slots::Full;
use super::tasks::Tasks;
use super::visit::Visit;

/// Up to this size, copying a vectored write into one buffer is faster than letting the kernel
/// gather it.
const GATHERED_BYTES_MAX: usize = 1024;

/// An accepted connection. Dropping it frees its slot.
pub struct Connection {
    stream: jam_world::Stream,
    /// The peer's address, or the client's once a PROXY header has been read.
    pub from: SocketAddr,
    frames: FrameParser,
    visit: Arc<Visit>,
    node: Option<NodeName>,
}

/// The sender of a request.
#[derive(Clone)]
pub struct Caller {
    /// The sender's address.
    pub from: SocketAddr,
    /// Runs work that is charged to the sender.
    pub tasks: Tasks,
    /// The authentication state and the rate limits of the connection.
    pub visit: Arc<Visit>,
    /// The node whose certificate the peer has presented.
    pub node: Option<NodeName>,
}

impl Caller {
    /// Returns the original sender of a request, as far as the trusted `proxies` report it. Its
    /// tasks are charged to its own address.
    pub fn of_request(&self, proxies: &Proxies, headers: &HeaderMap) -> Self {
        let client = proxies.client(self.from.ip(), headers);
        let from = SocketAddr::new(client, self.from.port());
        Self { from, tasks: self.tasks.charged_to(from), ..self.clone() }
    }
}

impl Connection {
    /// Wraps a stream that the limiter has registered as `visit`.
    pub fn new(stream: jam_world::Stream, from: SocketAddr, visit: Arc<Visit>) -> Self {
        Self { stream, from, frames: FrameParser::new(), visit, node: None }
    }

    /// Performs the server's side of the TLS handshake.
    ///
    /// # Errors
    /// The peer does not speak TLS, or presents no acceptable certificate.
    pub async fn accept_tls(mut self, tls: &Acceptor) -> io::Result<Self> {
        let stream = mem::replace(&mut self.stream, Box::new(empty()));
        let accepted = tls.accept(stream).await?;
        self.stream = accepted.stream;
        self.node = accepted.node;
        Ok(self)
    }

    /// Reads the PROXY protocol header, if there is one, and takes the client's address from it.
    ///
    /// # Errors
    /// The header is invalid, or the client has too many connections.
    pub async fn read_proxy_header(mut self) -> io::Result<Self> {
        let stream = mem::replace(&mut self.stream, Box::new(empty()));
        let (stream, client) = proxy_header::read(stream).await?;
        self.stream = stream;

        if let Some(client) = client {
            let full = |Full| io::Error::from(io::ErrorKind::QuotaExceeded);
            self.visit.set_client_address(client).map_err(full)?;
            self.from = client;
        }
        Ok(self)
    }

    /// Returns the peer as a [`Caller`] whose work runs in `tasks`.
    pub fn caller(&self, tasks: Tasks) -> Caller {
        Caller { from: self.from, tasks, visit: self.visit.clone(), node: self.node.clone() }
    }

    /// Runs a write operation unless the connection has been aborted, and counts its bytes.
    fn write(
        &mut self,
        context: &mut Context<'_>,
        write: impl FnOnce(Pin<&mut jam_world::Stream>, &mut Context<'_>) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        if !self.visit.may_write(context) {
            return Poll::Ready(Err(aborted()));
        }
        let written = ready!(write(Pin::new(&mut self.stream), context))?;
        self.visit.record_write(written);
        Poll::Ready(Ok(written))
    }
}

fn aborted() -> io::Error {
    io::ErrorKind::ConnectionAborted.into()
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.visit.release();
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !ready!(self.visit.poll_open(context)) {
            return Poll::Ready(Err(aborted()));
        }

        let filled = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;

        let bytes = &buffer.filled()[filled..];
        let cost = self.frames.cost(bytes);
        self.visit.record_read(bytes.len(), cost);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.write(context, |stream, context| stream.poll_write(context, buffer))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffers: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let total_bytes: usize = buffers.iter().map(|buffer| buffer.len()).sum();
        if total_bytes > GATHERED_BYTES_MAX {
            return self
                .write(context, |stream, context| stream.poll_write_vectored(context, buffers));
        }

        let mut gathered = [0; GATHERED_BYTES_MAX];
        let length = gathered.as_mut_slice().write_vectored(buffers)?;
        self.poll_write(context, &gathered[..length])
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    // With TLS, flushing and shutting down also write.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.visit.may_write(context) {
            return Poll::Ready(Err(aborted()));
        }
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.visit.may_write(context) {
            return Poll::Ready(Err(aborted()));
        }
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
