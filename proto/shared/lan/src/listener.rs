//! The IPv6 socket beside a port on `0.0.0.0`.

use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::Once;

use futures_util::future::BoxFuture;
use ipnet::IpNet;
use jam_world::{Listener, Stream};
use socket2::{Domain, Socket, Type};
use tokio::net::TcpListener;

use crate::interfaces::addresses;

/// A browser opens six connections at once, and a party's guests arrive together.
const BACKLOG: i32 = 1024;

/// Listens on all IPv6 addresses and on none of IPv4. The caller checks the peers. Needs a Tokio
/// runtime.
///
/// `None`: the machine has no IPv6, or another program has that port. IPv4 works without it.
pub fn listen_ipv6(port: u16) -> Option<TcpListener> {
    let bind = || {
        let socket = Socket::new(Domain::IPV6, Type::STREAM, None)?;
        socket.set_only_v6(true)?;
        // On Windows this would let two programs share the port.
        socket.set_reuse_address(cfg!(unix))?;
        socket.set_nonblocking(true)?;
        socket.bind(&SocketAddr::from((Ipv6Addr::UNSPECIFIED, port)).into())?;
        socket.listen(BACKLOG)?;
        TcpListener::from_std(socket.into())
    };

    let report = |error: &io::Error| match error.kind() {
        io::ErrorKind::AddrInUse => {
            tracing::warn!("another program has IPv6 port {port}; stop it and restart to use IPv6");
        }
        _ => tracing::info!(%error, "port {port} accepts only IPv4"),
    };
    bind().inspect_err(report).ok()
}

/// Adds local IPv6 to a listener on `0.0.0.0` and this port. Needs a Tokio runtime.
pub fn with_local_ipv6(ipv4: Box<dyn Listener>, port: u16) -> Box<dyn Listener> {
    match listen_ipv6(port) {
        Some(ipv6) => Box::new(BothFamilies { ipv4, ipv6 }),
        None => ipv4,
    }
}

#[derive(Debug)]
struct BothFamilies {
    ipv4: Box<dyn Listener>,
    ipv6: TcpListener,
}

impl BothFamilies {
    /// Closes the connections of other peers unread.
    async fn accept_local_ipv6(&self) -> io::Result<(Stream, SocketAddr)> {
        static WARNED: Once = Once::new();
        loop {
            let (stream, from) = Listener::accept(&self.ipv6).await?;
            if is_neighbor(from.ip(), addresses().iter().map(|address| address.subnet)) {
                return Ok((stream, from));
            }

            WARNED.call_once(|| {
                tracing::warn!(
                    "refused {from}, which is on none of this machine's IPv6 networks; --listen '[::]:PORT' accepts \
                     everybody. Further refusals are not logged"
                );
            });
        }
    }
}

impl Listener for BothFamilies {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Stream, SocketAddr)>> {
        Box::pin(async move {
            tokio::select! {
                accepted = self.ipv4.accept() => accepted,
                accepted = self.accept_local_ipv6() => accepted,
            }
        })
    }
}

/// Whether a peer uses IPv6, and is this machine itself, on its link, or in one of `subnets`.
pub fn is_neighbor(peer: IpAddr, mut subnets: impl Iterator<Item = IpNet>) -> bool {
    let IpAddr::V6(ip) = peer else { return false };
    ip.is_loopback() || ip.is_unicast_link_local() || subnets.any(|subnet| subnet.contains(&peer))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_private_address_of_another_network_is_no_neighbor() {
        let subnets: [IpNet; 3] = ["fd00::5/64", "2001:db8::5/64", "10.0.0.5/8"]
            .map(|text| text.parse().expect("a subnet"));
        let is_near = |ip: &str| is_neighbor(ip.parse().expect("an address"), subnets.into_iter());
        assert_eq!(["::1", "fe80::9", "fd00::9", "2001:db8::9"].map(is_near), [true; 4]);
        assert_eq!(["fd00:1::9", "2001:db8:0:1::9", "::ffff:127.0.0.1"].map(is_near), [false; 3]);
    }
}
