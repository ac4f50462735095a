//! Tests of connections, with an in-memory network and virtual time.

mod addresses;
mod dialling;
mod pool;
mod probes;
mod tls;

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, pending, ready};
use jam_link::Address;
use jam_world::{Listener, Net, Stream, World};
use tokio::io::{DuplexStream, duplex};

/// A network that resolves every name to `addresses`, or to itself if there are none. Connections
/// are accepted and never answered.
#[derive(Debug)]
struct Mute {
    addresses: &'static [&'static str],
    /// Packets to these are dropped.
    dropped: &'static [&'static str],
    /// The dialled addresses in order, each with the far end of its connection.
    dialled: Mutex<Vec<(String, DuplexStream)>>,
}

impl Mute {
    fn new(addresses: &'static [&'static str], dropped: &'static [&'static str]) -> Arc<Self> {
        Arc::new(Self { addresses, dropped, dialled: Mutex::default() })
    }

    fn world(self: &Arc<Self>) -> World {
        World { net: self.clone(), ..World::real() }
    }

    fn dialled(&self) -> Vec<String> {
        let dialled = self.dialled.lock().unwrap_or_else(PoisonError::into_inner);
        dialled.iter().map(|(address, _)| address.clone()).collect()
    }
}

impl Net for Mute {
    fn lookup(&self, name: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        let found: Vec<String> = self.addresses.iter().map(|one| (*one).to_owned()).collect();
        ready(Ok(if found.is_empty() { vec![name] } else { found })).boxed()
    }

    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        let is_dropped = self.dropped.contains(&address.as_str());
        let (here, there) = duplex(64 << 10);
        self.dialled.lock().unwrap_or_else(PoisonError::into_inner).push((address, there));
        if is_dropped {
            return pending().boxed();
        }
        let stream: Stream = Box::new(here);
        ready(Ok(stream)).boxed()
    }

    fn listen(&self, _: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        ready(Err(io::ErrorKind::Unsupported.into())).boxed()
    }
}

fn address(text: &str) -> Address {
    Address::parse(text).expect("an address")
}
