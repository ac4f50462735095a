//! What a node does for `jam host`: it announces a name on the LAN, and stops with its parent.

use std::io;
use std::net::{IpAddr, SocketAddr};

use jam_world::system;
use mdns_sd::{IfKind, ServiceDaemon, ServiceInfo};

/// Answers mDNS queries for `NAME.local` while the process runs, and follows address changes. A node on loopback sends nothing.
pub fn announce(name: &str, listen: SocketAddr) {
    if !listen.ip().is_loopback()
        && let Err(error) = register(name, listen)
    {
        tracing::warn!(%error, "can't announce {name}.local; use this machine's IP address");
    }
}

fn register(name: &str, listen: SocketAddr) -> mdns_sd::Result<()> {
    let daemon = ServiceDaemon::new()?;
    daemon.disable_interface(vec![IfKind::LoopbackV4, IfKind::LoopbackV6])?;
    if listen.is_ipv4() {
        daemon.disable_interface(IfKind::IPv6)?;
    }
    let fixed: Vec<IpAddr> = [listen.ip()].into_iter().filter(|ip| !ip.is_unspecified()).collect();
    let (host, page) = (format!("{name}.local."), [("path", "/")]);
    let service =
        ServiceInfo::new("_http._tcp.local.", name, &host, &fixed[..], listen.port(), &page[..])?;
    daemon.register(if fixed.is_empty() { service.enable_addr_auto() } else { service })
}

/// Stops the node as SIGTERM does, once standard input closes. A pipe closes however its writer ends.
pub fn exit_with_stdin() -> io::Result<()> {
    let wait = || {
        // An error ends the input too.
        let _ = io::copy(&mut io::stdin(), &mut io::sink());
        system::terminate_self();
    };
    std::thread::Builder::new().name("jamd-stdin".into()).spawn(wait).map(drop)
}
