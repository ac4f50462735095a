//! TLS for incoming connections.

use std::io::{self, Cursor};
use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption};
use jam_certs::{Contents, NodeName};
use jam_world::Stream;
use rustls::ServerConfig;
use rustls::server::ClientHello;
use tokio::io::{AsyncReadExt, AsyncWriteExt, join, split};
use tokio_rustls::LazyConfigAcceptor;

use super::explain::explained;

/// The first byte of every TLS handshake (RFC 8446, 5.1). HTTP begins with a letter.
const HANDSHAKE: u8 = 22;
/// The start of the HTTP/2 preface. Such a client can't read an HTTP/1 response, and gets a TLS
/// alert.
const HTTP2: [u8; 2] = *b"PR";
const USE_HTTPS: &[u8] =
    b"HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n\r\n\
    This port requires TLS: use https:// instead of http://.\n";
/// Enough for a browser's request.
const REQUEST_BYTES_MAX: usize = 4096;

/// Performs the TLS handshake of incoming connections.
#[derive(Debug)]
pub struct Acceptor {
    config: ArcSwap<ServerConfig>,
    alternative: ArcSwapOption<ServerConfig>,
    allows_plaintext: bool,
}

/// An accepted connection.
pub struct Accepted {
    /// The decrypted stream.
    pub stream: Stream,
    /// The node whose certificate the other side has presented.
    pub node: Option<NodeName>,
}

impl Acceptor {
    /// With `allows_plaintext`, connections without TLS are accepted too.
    pub fn new(config: ServerConfig, allows_plaintext: bool) -> Self {
        Self {
            config: ArcSwap::from_pointee(config),
            alternative: ArcSwapOption::empty(),
            allows_plaintext,
        }
    }

    /// Replaces the configuration for new connections.
    pub fn replace(&self, config: ServerConfig) {
        self.config.store(Arc::new(config));
    }

    /// Sets the configuration for clients that offer one of its ALPN protocols, such as an ACME
    /// challenge.
    pub fn set_alternative(&self, config: Option<ServerConfig>) {
        self.alternative.store(config.map(Arc::new));
    }

    fn config_for(&self, hello: &ClientHello<'_>) -> Arc<ServerConfig> {
        let alternative = self.alternative.load_full().filter(|config| {
            let mut offered = hello.alpn().into_iter().flatten();
            offered.any(|protocol| config.alpn_protocols.iter().any(|own| own == protocol))
        });
        alternative.unwrap_or_else(|| self.config.load_full())
    }

    /// Performs the handshake.
    ///
    /// # Errors
    /// If the other side speaks no TLS, or has no trusted certificate.
    pub async fn accept(&self, mut stream: Stream) -> io::Result<Accepted> {
        if self.allows_plaintext {
            // Peek at the first byte: read it, and put it back in front of the stream.
            let first = stream.read_u8().await?;
            let (rest, out) = split(stream);
            stream = Box::new(join(Cursor::new([first]).chain(rest), out));
            if first != HANDSHAKE {
                return Ok(Accepted { stream, node: None });
            }
        }

        let mut start = [0; HTTP2.len()];
        stream.read_exact(&mut start).await?;
        if start.iter().all(u8::is_ascii_uppercase) && start != HTTP2 {
            ask_for_https(stream).await?;
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "it sent plain HTTP to a TLS port",
            ));
        }

        let mut reader = rustls::server::Acceptor::default();
        reader.read_tls(&mut &start[..])?;
        let started = LazyConfigAcceptor::new(reader, stream).await.map_err(explained)?;
        let config = self.config_for(&started.client_hello());
        let stream = started.into_stream(config).await.map_err(explained)?;

        // The handshake has verified the certificate, so it is only parsed here.
        let (_, session) = stream.get_ref();
        let certificate = session.peer_certificates().and_then(|chain| chain.first());
        let node = certificate.and_then(|der| NodeName::named_by(&Contents::parse(der)?));
        Ok(Accepted { stream: Box::new(stream), node })
    }
}

async fn ask_for_https(mut stream: Stream) -> io::Result<()> {
    // Closing a connection with unread data resets it, and the client may lose the response.
    stream.read_buf(&mut Vec::with_capacity(REQUEST_BYTES_MAX)).await?;
    stream.write_all(USE_HTTPS).await?;
    stream.shutdown().await
}
