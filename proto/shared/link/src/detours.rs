//! Redirects connections to other addresses, for tunnels and forwarded ports.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use jam_world::{Listener, Net, Stream, World};

use crate::Address;

/// Where to connect instead of some addresses. Written `HOST:PORT=HOST:PORT,…`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Detours(BTreeMap<String, String>);

impl Detours {
    /// Returns `world` with a network that applies these redirections.
    #[must_use]
    pub fn apply_to(self, world: World) -> World {
        if self.0.is_empty() {
            return world;
        }
        World { net: Arc::new(Detoured { net: world.net, detours: self }), ..world }
    }
}

impl FromStr for Detours {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
        let detour = |item: &str| {
            let (address, instead) = item.split_once('=')?;
            let parse = |end| Address::parse(end).ok().map(|address| address.to_string());
            Some((parse(address)?, parse(instead)?))
        };

        let detours = items.map(|item| {
            detour(item).ok_or_else(|| {
                format!(
                    "'{item}' must look like 10.0.0.1:7701=127.0.0.1:9901, an address and where to connect instead"
                )
            })
        });
        detours.collect::<Result<_, _>>().map(Self)
    }
}

/// A network with detours.
#[derive(Debug)]
struct Detoured {
    net: Arc<dyn Net>,
    detours: Detours,
}

impl Net for Detoured {
    fn lookup(&self, address: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        let instead = self.detours.0.get(&address).cloned();
        self.net.lookup(instead.unwrap_or(address))
    }

    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        self.net.dial(address)
    }

    fn secure(
        &self,
        address: String,
        stream: Stream,
    ) -> BoxFuture<'static, io::Result<Option<Stream>>> {
        self.net.secure(address, stream)
    }

    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        self.net.listen(at)
    }
}
