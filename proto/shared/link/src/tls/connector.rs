//! TLS for outgoing connections.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use arc_swap::ArcSwap;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_world::{Listener, Net, Stream, World};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio_rustls::TlsConnector;

use super::explain::{explained, speaks_no_tls};
use crate::Address;

/// Performs the TLS handshake of outgoing connections.
#[derive(Debug)]
pub struct Connector {
    config: ArcSwap<ClientConfig>,
    allows_plaintext: bool,
    /// The name that certificates must have, instead of the host that is called.
    name: Option<&'static str>,
}

impl Connector {
    /// With `allows_plaintext`, a server without TLS is used in plaintext.
    pub fn new(config: ClientConfig, allows_plaintext: bool) -> Arc<Self> {
        Arc::new(Self { config: ArcSwap::from_pointee(config), allows_plaintext, name: None })
    }

    /// For a server whose certificate has this name, at whatever address it is called.
    pub fn expecting(config: ClientConfig, name: &'static str) -> Arc<Self> {
        Arc::new(Self {
            config: ArcSwap::from_pointee(config),
            allows_plaintext: false,
            name: Some(name),
        })
    }

    /// Replaces the configuration for new connections.
    pub fn replace(&self, config: ClientConfig) {
        self.config.store(Arc::new(config));
    }

    /// Returns `world` with a network whose outgoing connections all use this connector.
    #[must_use]
    pub fn apply_to(self: Arc<Self>, world: World) -> World {
        World { net: Arc::new(Encrypted { net: world.net, connector: self }), ..world }
    }

    async fn secure(&self, address: &str, stream: Stream) -> io::Result<Option<Stream>> {
        let address = Address::parse(address).map_err(io::Error::other)?;
        let name = ServerName::try_from(self.name.unwrap_or(address.host()).to_owned())
            .map_err(io::Error::other)?;

        let connector = TlsConnector::from(self.config.load_full());
        match connector.connect(name, stream).await {
            Ok(stream) => Ok(Some(Box::new(stream))),
            Err(error) if self.allows_plaintext && speaks_no_tls(&error) => Ok(None),
            Err(error) => Err(explained(error)),
        }
    }
}

/// A network whose connections are encrypted.
#[derive(Debug)]
struct Encrypted {
    net: Arc<dyn Net>,
    connector: Arc<Connector>,
}

impl Net for Encrypted {
    fn lookup(&self, address: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        self.net.lookup(address)
    }

    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        self.net.dial(address)
    }

    fn secure(
        &self,
        address: String,
        stream: Stream,
    ) -> BoxFuture<'static, io::Result<Option<Stream>>> {
        let connector = self.connector.clone();
        async move { connector.secure(&address, stream).await }.boxed()
    }

    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        self.net.listen(at)
    }
}
