//! Announces a port by mDNS. Each network gets only the address that it can reach.

use std::net::IpAddr;

use mdns_sd::{IfKind, IfPredicate, ServiceDaemon, ServiceInfo};

use crate::scope::Scope;

/// A service to announce (RFC 6763).
#[derive(Clone, Copy, Debug)]
pub struct Service<'a> {
    /// Such as `_http._tcp`.
    pub kind: &'a str,
    /// The name that browsers list.
    pub instance: &'a str,
    /// The host name, without `.local`.
    pub host: &'a str,
    /// The TCP port.
    pub port: u16,
    /// The keys and values of the TXT record.
    pub text: &'a [(&'a str, &'a str)],
}

/// Answers queries until it is dropped, and follows address changes.
pub struct Announcement(ServiceDaemon);

impl Announcement {
    /// Starts to announce. Returns `None` if the port is on loopback, where nothing is sent.
    ///
    /// # Errors
    /// If a name is invalid, or the system has no socket or thread left.
    pub fn start(service: Service<'_>, scope: Scope) -> mdns_sd::Result<Option<Self>> {
        if scope.fixed.is_some_and(|ip| ip.is_loopback()) {
            return Ok(None);
        }

        let kind = format!("{}.local.", service.kind);
        let host = format!("{}.local.", service.host);
        let info =
            ServiceInfo::new(&kind, service.instance, &host, (), service.port, service.text)?;

        let announcement = Self(ServiceDaemon::new()?);
        // The daemon asks again for each address every few seconds.
        let unused = IfPredicate::new(move |interface| !is_announced(scope, interface.ip()));
        announcement.0.disable_interface(IfKind::Predicate(unused))?;
        announcement.0.register(info.enable_addr_auto())?;
        Ok(Some(announcement))
    }
}

impl Drop for Announcement {
    fn drop(&mut self) {
        if let Err(error) = self.0.shutdown() {
            tracing::debug!(%error, "can't end the mDNS announcement");
        }
    }
}

fn is_announced(scope: Scope, ip: IpAddr) -> bool {
    match (scope.fixed, ip) {
        (Some(fixed), _) => fixed == ip,
        // Every container adds one of these, so they are ruled out without reading the interfaces.
        (None, IpAddr::V6(ip)) if ip.is_unicast_link_local() => false,
        (None, _) => scope.per_network().iter().any(|address| address.ip() == ip),
    }
}
