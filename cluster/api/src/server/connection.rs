//! A client's connection: its bytes, as its stay allows.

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

use super::frames::Frames;
use super::proxies::Proxies;
use super::proxy_header;
use super::slots::Full;
use super::tasks::Tasks;
use super::visit::Visit;

/// So many bytes take less time to copy into one buffer than the kernel takes to gather them.
const GATHERED_BYTES_MAX: usize = 1024;

/// A connection. Its place is free when it is dropped.
pub struct Connection {
    stream: jam_world::Stream,
    /// Where it comes from.
    pub from: SocketAddr,
    frames: Frames,
    visit: Arc<Visit>,
    node: Option<NodeName>,
}

/// Who is at the other end of a request's connection.
#[derive(Clone)]
pub struct Caller {
    /// Where it connects from.
    pub from: SocketAddr,
    /// Runs what is done for it.
    pub tasks: Tasks,
    /// Its stay.
    pub visit: Arc<Visit>,
    /// The node whose certificate it has shown.
    pub node: Option<NodeName>,
}

impl Caller {
    /// Who sent a request, if `proxies` may say so. Then it is served by tasks of its own address.
    pub fn of_request(&self, proxies: &Proxies, headers: &HeaderMap) -> Self {
        let client = proxies.client(self.from.ip(), headers);
        let from = SocketAddr::new(client, self.from.port());
        Self { from, tasks: self.tasks.charged_to(from), ..self.clone() }
    }
}

impl Connection {
    /// Of a visit that has begun.
    pub fn new(stream: jam_world::Stream, from: SocketAddr, visit: Arc<Visit>) -> Self {
        Self { stream, from, frames: Frames::new(), visit, node: None }
    }

    /// Has the other end speak TLS.
    ///
    /// # Errors
    /// It does not, or shows no certificate that counts here.
    pub async fn shake_hands(mut self, tls: &Acceptor) -> io::Result<Self> {
        let stream = mem::replace(&mut self.stream, Box::new(empty()));
        let accepted = tls.accept(stream).await?;
        (self.stream, self.node) = (accepted.stream, accepted.node);
        Ok(self)
    }

    /// Has a proxy say for whom it opened the connection.
    ///
    /// # Errors
    /// What it says can't be read, or its client has too many connections.
    pub async fn hear_proxy(mut self) -> io::Result<Self> {
        let stream = mem::replace(&mut self.stream, Box::new(empty()));
        let (stream, client) = proxy_header::read(stream).await?;
        self.stream = stream;
        if let Some(client) = client {
            let full = |Full| io::Error::from(io::ErrorKind::QuotaExceeded);
            self.visit.comes_from(client).map_err(full)?;
            self.from = client;
        }
        Ok(self)
    }

    /// Who is at the other end, for whom `tasks` run.
    pub fn caller(&self, tasks: Tasks) -> Caller {
        Caller { from: self.from, tasks, visit: self.visit.clone(), node: self.node.clone() }
    }

    fn write(
        &mut self,
        context: &mut Context<'_>,
        write: impl FnOnce(Pin<&mut jam_world::Stream>, &mut Context<'_>) -> Poll<io::Result<usize>>,
    ) -> Poll<io::Result<usize>> {
        if !self.visit.may_write(context) {
            return Poll::Ready(Err(cut()));
        }
        let wrote = ready!(write(Pin::new(&mut self.stream), context))?;
        self.visit.wrote(wrote);
        Poll::Ready(Ok(wrote))
    }
}

fn cut() -> io::Error {
    io::ErrorKind::ConnectionAborted.into()
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.visit.leave();
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !ready!(self.visit.poll_open(context)) {
            return Poll::Ready(Err(cut()));
        }
        let filled = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, buffer))?;
        let bytes = &buffer.filled()[filled..];
        let price = self.frames.price(bytes);
        self.visit.read(bytes.len(), price);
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
        if buffers.iter().map(|buffer| buffer.len()).sum::<usize>() > GATHERED_BYTES_MAX {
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

    // By TLS these write, too.
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.visit.may_write(context) {
            return Poll::Ready(Err(cut()));
        }
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.visit.may_write(context) {
            return Poll::Ready(Err(cut()));
        }
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
