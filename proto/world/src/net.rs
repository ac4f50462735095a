//! Streams of bytes between machines.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream, lookup_host};

/// Bytes both ways.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

/// A connection.
pub type Stream = Box<dyn Duplex>;

/// A network.
pub trait Net: Debug + Send + Sync {
    /// The addresses that `HOST:PORT` stands for; the system puts the best one first. A network
    /// that knows machines by their names leaves it as it is.
    fn lookup(&self, address: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        ready(Ok(vec![address])).boxed()
    }
    /// Connects to one address.
    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>>;
    /// Agrees with `HOST:PORT` on how a new connection is encrypted, if connections are. `None`:
    /// what listens there encrypts nothing, which is allowed; it has to be connected to once more,
    /// and is then spoken with as it is.
    fn secure(
        &self,
        _address: String,
        stream: Stream,
    ) -> BoxFuture<'static, io::Result<Option<Stream>>> {
        ready(Ok(Some(stream))).boxed()
    }
    /// Takes connections from now on.
    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>>;
}

/// Where connections come in.
pub trait Listener: Debug + Send + Sync {
    /// The next connection, and the address that it comes from.
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>>;
}

/// The operating system's. Small messages never wait for each other.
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
        async move { TcpStream::connect(address).await.map(eager) }.boxed()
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
            Ok((eager(stream), from))
        }
        .boxed()
    }
}

/// [`io::ErrorKind::NotFound`] if there is no such name, by which that is told from a host that
/// does not answer. Any other kind: it could not be looked up now.
fn does_not_resolve(error: &io::Error) -> io::Error {
    let why = error.to_string();
    let why = why.trim_start_matches("failed to lookup address information: ");
    // EAI_SYSTEM has the system's own error. EAI_AGAIN is told from the rest by its text alone, in
    // glibc and in musl.
    let is_temporary = error.raw_os_error().is_some()
        || ["Temporary failure", "Try again"].iter().any(|text| why.starts_with(text));
    let kind = if is_temporary { io::ErrorKind::Other } else { io::ErrorKind::NotFound };
    io::Error::new(kind, format!("the name does not resolve: {why}"))
}

fn eager(stream: TcpStream) -> Stream {
    // Only a hint.
    let _ = stream.set_nodelay(true);
    Box::new(stream)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_is_not_there_is_told_from_one_that_can_not_be_looked_up() {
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
