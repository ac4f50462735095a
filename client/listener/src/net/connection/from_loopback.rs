//! Connects to this machine's own addresses from a loopback source address.
//!
//! A node accepts its admin token only from loopback, but its certificate names a host that usually
//! resolves to a LAN address. Choosing the source address satisfies both, also if the node does not
//! listen on loopback.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_world::{Listener, Net, Stream, World};
use tokio::net::TcpSocket;
use tokio::time::timeout;

/// A local connection opens at once, unless a firewall or a container's port mapping drops its
/// packets.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// The real machine, with connections to its own addresses made from loopback. Connections to other
/// machines are unchanged.
pub(crate) fn world() -> World {
    let world = World::real();
    World { net: Arc::new(FromLoopback(world.net)), ..world }
}

#[derive(Debug)]
struct FromLoopback(Arc<dyn Net>);

impl Net for FromLoopback {
    fn lookup(&self, address: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        self.0.lookup(address)
    }

    fn dial(&self, address: String) -> BoxFuture<'static, io::Result<Stream>> {
        let net = self.0.clone();
        async move {
            if let Some(target) = address.parse().ok().filter(is_own)
                && let Ok(Ok(stream)) = timeout(CONNECT_TIMEOUT, connect(target)).await
            {
                return Ok(stream);
            }
            net.dial(address).await
        }
        .boxed()
    }

    fn listen(&self, at: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        self.0.listen(at)
    }
}

/// A socket can be bound only to an address of this machine.
fn is_own(target: &SocketAddr) -> bool {
    UdpSocket::bind((target.ip(), 0)).is_ok()
}

async fn connect(target: SocketAddr) -> io::Result<Stream> {
    let (socket, source) = match target {
        SocketAddr::V4(_) => (TcpSocket::new_v4()?, IpAddr::from(Ipv4Addr::LOCALHOST)),
        SocketAddr::V6(_) => (TcpSocket::new_v6()?, IpAddr::from(Ipv6Addr::LOCALHOST)),
    };
    socket.bind(SocketAddr::new(source, 0))?;
    socket.set_nodelay(true)?;
    Ok(Box::new(socket.connect(target).await?))
}
