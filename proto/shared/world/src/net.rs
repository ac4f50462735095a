//! Streams of bytes between machines.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream, lookup_host};

/// A bidirectional byte stream.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// A connection.
pub type Stream = Box<dyn Duplex>;

/// A network.
pub trait Net: Debug + Send + Sync {
    /// Resolves `HOST:PORT`, best address first. A network that dials machines by name returns it
    /// unchanged.
    fn lookup(&self, address: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        ready(Ok(vec![address])).boxed()
    }

    /// Connects to one address.
    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>>;

    /// Performs the TLS handshake with `HOST:PORT` on a new connection, if this network encrypts.
    /// `None` means that the server has no TLS and that plaintext is allowed. The caller must then
    /// connect again, and use that connection as it is.
    fn secure(
        &self,
        _address: String,
        stream: Stream,
    ) -> BoxFuture<'static, io::Result<Option<Stream>>> {
        ready(Ok(Some(stream))).boxed()
    }

    /// Starts to listen on an address.
    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>>;
}

/// A listening socket.
pub trait Listener: Debug + Send + Sync {
    /// The next connection, and the address that it comes from.
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>>;
}

/// The operating system's TCP, with Nagle's algorithm off so that small messages leave at once.
#[derive(Debug)]
pub(crate) struct Tcp;

impl Net for Tcp {
    fn lookup(&self, address: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        async move {
            let found = lookup_host(address).await.map_err(|error| does_not_resolve(&error))?;
            Ok(found.map(|address| address.to_string()).collect())
        }
        .boxed()
    }

    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        async move { TcpStream::connect(address).await.map(without_delay) }.boxed()
    }

    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        async move {
            let listener: Box<dyn Listener> = Box::new(TcpListener::bind(at).await?);
            Ok(listener)
        }
        .boxed()
    }
}

impl Listener for TcpListener {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>> {
        async move {
            let (stream, from) = self.accept().await?;
            Ok((without_delay(stream), from))
        }
        .boxed()
    }
}

/// Converts a lookup error. The kind is [`io::ErrorKind::NotFound`] if there is no such name, which
/// distinguishes it from a host that does not answer. Any other kind means a temporary failure.
fn does_not_resolve(error: &io::Error) -> io::Error {
    let why = error.to_string();
    let why = why.trim_start_matches("failed to lookup address information: ");

    // EAI_SYSTEM has the system's own error. EAI_AGAIN can be recognized only by its text, in glibc
    // and in musl.
    let is_temporary = error.raw_os_error().is_some()
        || ["Temporary failure", "Try again"].iter().any(|text| why.starts_with(text));
    let kind = if is_temporary { io::ErrorKind::Other } else { io::ErrorKind::NotFound };
    io::Error::new(kind, format!("the name does not resolve: {why}"))
}

fn without_delay(stream: TcpStream) -> Stream {
    // This is only an optimization, and the connection works without it.
    let _ = stream.set_nodelay(true);
    Box::new(stream)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_name_is_distinguished_from_a_temporary_lookup_failure() {
        let failed = |why: &str| {
            does_not_resolve(&io::Error::other(format!(
                "failed to lookup address information: {why}"
            )))
        };
        let none = failed("Name or service not known");
        assert_eq!(none.kind(), io::ErrorKind::NotFound);
        assert_eq!(none.to_string(), "the name does not resolve: Name or service not known");
        for why in ["Temporary failure in name resolution", "Try again"] {
            assert_ne!(failed(why).kind(), io::ErrorKind::NotFound, "{why}");
        }
        let no_files = io::Error::from_raw_os_error(24);
        assert_ne!(does_not_resolve(&no_files).kind(), io::ErrorKind::NotFound);
    }
}
