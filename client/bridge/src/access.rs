//! Which addresses may connect, and how often.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use if_addrs::{IfAddr, Interface};
use ipnet::IpNet;
use socket2::{Domain, SockRef, Socket, Type};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

use crate::config::Config;
use crate::error::Error;

/// For each port.
const CONNECTIONS_MAX: usize = 64;
pub(crate) const CONNECTIONS_PER_ADDRESS_MAX: usize = 32;
/// For a connection's first message, and for each write.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);
/// The system's own limit would hide a stalled reader for minutes.
const SEND_BUFFER_BYTES: usize = 64 << 10;

/// This machine's addresses with their prefixes, without tunnels. Read each time, because a laptop changes networks.
pub(crate) fn subnets() -> Vec<IpNet> {
    let mut interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    interfaces.retain(|interface| !interface.is_loopback() && !interface.is_p2p());
    interfaces.sort_by_key(|interface| (!interface.is_oper_up(), interface.index));
    let subnet = |interface: Interface| match interface.addr {
        IfAddr::V4(address) => IpNet::new(address.ip.into(), address.prefixlen).ok(),
        IfAddr::V6(address) => IpNet::new(address.ip.into(), address.prefixlen).ok(),
    };
    interfaces.into_iter().filter_map(subnet).collect()
}

fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => address.is_private() || address.is_link_local(),
        IpAddr::V6(address) => address.is_unique_local() || address.is_unicast_link_local(),
    }
}

/// A public subnet is not trusted: a rented server shares it with strangers.
pub(crate) fn is_allowed(config: &Config, subnets: &[IpNet], peer: IpAddr) -> bool {
    let peer = peer.to_canonical();
    let within = |networks: &[IpNet]| networks.iter().any(|network| network.contains(&peer));
    peer.is_loopback() || within(&config.allow_networks) || (is_private(peer) && within(subnets))
}

/// The address at which devices most likely reach this machine.
pub(crate) fn own_address(bind: IpAddr) -> IpAddr {
    if !bind.is_unspecified() {
        return bind;
    }
    let addresses = subnets().into_iter().map(|subnet| subnet.addr()).filter(IpAddr::is_ipv4);
    addresses.min_by_key(|address| !is_private(*address)).unwrap_or(Ipv4Addr::LOCALHOST.into())
}

/// Listens on `port`. For 0, the last run's port is preferred to any other.
pub(crate) fn listen(address: IpAddr, port: u16, last: Option<u16>) -> Result<TcpListener, Error> {
    if let (0, Some(last)) = (port, last) {
        match listen(address, last, None) {
            Ok(listener) => return Ok(listener),
            Err(_) => tracing::warn!("port {last} is taken, so players need the new address"),
        }
    }
    let address = SocketAddr::new(address, port);
    let bind = || {
        let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
        // On Windows this would let two programs share the port.
        socket.set_reuse_address(cfg!(unix))?;
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        socket.listen(128)?;
        TcpListener::from_std(socket.into())
    };
    bind().map_err(|error| Error::Listen(address, error))
}

/// Serves each permitted connection in a task, and closes the others unread.
pub(crate) async fn accept<F>(
    listener: TcpListener,
    config: &Config,
    serve: impl Fn(TcpStream) -> F,
) where
    F: Future<Output = std::io::Result<()>> + Send + 'static,
{
    let mut open: Vec<(IpAddr, JoinHandle<()>)> = Vec::new();
    let mut warned = false;
    loop {
        let Ok((socket, peer)) = listener.accept().await else {
            // Out of file descriptors, most likely.
            tokio::time::sleep(Duration::from_millis(100)).await;
            continue;
        };
        let peer = peer.ip();
        open.retain(|(_, task)| !task.is_finished());
        let full = open.len() >= CONNECTIONS_MAX
            || open.iter().filter(|(ip, _)| *ip == peer).count() >= CONNECTIONS_PER_ADDRESS_MAX;
        if full || !is_allowed(config, &subnets(), peer) {
            if !std::mem::replace(&mut warned, true) {
                let why = if full { "too many connections" } else { "its network is not allowed" };
                tracing::warn!("refused {peer}: {why}; further refusals are not logged");
            }
            continue;
        }
        let tuned = SockRef::from(&socket).set_send_buffer_size(SEND_BUFFER_BYTES);
        if tuned.and(socket.set_nodelay(true)).is_ok() {
            let served = serve(socket);
            let task = tokio::spawn(async move {
                match served.await {
                    Err(error) if error.kind() == std::io::ErrorKind::TimedOut => {
                        tracing::warn!("disconnected {peer}: it fell behind or did not respond");
                    }
                    Err(error) => tracing::debug!(%peer, %error, "a device's connection ended"),
                    Ok(()) => {}
                }
            });
            open.push((peer, task));
        }
    }
}
