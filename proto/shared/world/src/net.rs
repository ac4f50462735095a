//! Streams of bytes between machines.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;

use dns_lookup::{AddrInfoHints, LookupError, LookupErrorKind, SockType, getaddrinfo};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, ready};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};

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
            if address.parse::<SocketAddr>().is_ok() {
                return Ok(vec![address]);
            }
            tokio::task::spawn_blocking(move || resolve(&address)).await?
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

/// Resolves `HOST:PORT`. Blocks.
fn resolve(address: &str) -> io::Result<Vec<String>> {
    let (host, port) = address.rsplit_once(':').ok_or(io::ErrorKind::InvalidInput)?;
    let hints = AddrInfoHints { socktype: SockType::Stream.into(), ..AddrInfoHints::default() };
    let found = getaddrinfo(Some(host), Some(port), Some(hints)).map_err(does_not_resolve)?;
    found.map(|info| Ok(info?.sockaddr.to_string())).collect()
}

/// Converts a lookup error. The kind is [`io::ErrorKind::NotFound`] if there is no such name, which
/// distinguishes it from a host that does not answer. Any other kind means a temporary failure.
fn does_not_resolve(error: LookupError) -> io::Error {
    let kind = match error.kind() {
        LookupErrorKind::Again | LookupErrorKind::Memory | LookupErrorKind::System => {
            io::ErrorKind::Other
        }
        _ => io::ErrorKind::NotFound,
    };

    let why = io::Error::from(error).to_string();
    let why = why.trim_start_matches("failed to lookup address information: ");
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

    #[cfg(target_os = "linux")]
    #[test]
    fn an_unknown_name_is_distinguished_from_a_temporary_lookup_failure() {
        // The values of netdb.h on Linux.
        const EAI_NONAME: i32 = -2;
        const EAI_AGAIN: i32 = -3;
        const EAI_SYSTEM: i32 = -11;

        let unknown = does_not_resolve(LookupError::new(EAI_NONAME));
        assert_eq!(unknown.kind(), io::ErrorKind::NotFound);
        assert_eq!(unknown.to_string(), "the name does not resolve: Name or service not known");
        for code in [EAI_AGAIN, EAI_SYSTEM] {
            assert_ne!(does_not_resolve(LookupError::new(code)).kind(), io::ErrorKind::NotFound);
        }
    }

    #[test]
    fn a_name_resolves_with_its_port() {
        let found = resolve("localhost:7701").expect("every machine knows this name");
        assert!(!found.is_empty() && found.iter().all(|it| it.ends_with(":7701")), "{found:?}");
    }
}
