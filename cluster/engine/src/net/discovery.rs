//! Announces this node's peer port by mDNS, and collects those of its cluster. Announcements are
//! not authenticated.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};

use ipnet::IpNet;
use jam_lan::NODE_SERVICE;
use mdns_sd::{IfKind, Receiver, ServiceDaemon, ServiceEvent, ServiceInfo};

/// The number of most recent announcements that are kept.
const FOUND_MAX: usize = 32;
/// The TXT key under which the founder of a recovered or restored cluster announces its family.
const FAMILY_KEY: &str = "family";

/// Announces and browses on the interface of one address, until it is dropped.
pub struct Discovery {
    daemon: ServiceDaemon,
    events: Receiver<ServiceEvent>,
    /// The prefix of this cluster's instance names.
    prefix: String,
    own: SocketAddr,
    subnet: Option<IpNet>,
    found: VecDeque<SocketAddr>,
    /// Nodes of other clusters that have announced a family.
    others: VecDeque<(SocketAddr, String)>,
}

impl Discovery {
    /// Announces `own` and starts browsing, on the interface of `own` only. The names of a
    /// cluster's nodes share a prefix that is derived from its CA.
    pub fn start(
        ca_fingerprint: &str,
        own: SocketAddr,
        family: Option<&str>,
    ) -> mdns_sd::Result<Self> {
        let prefix = format!("jam-{}-", &blake3::hash(ca_fingerprint.as_bytes()).to_hex()[..12]);
        // A new name each time, so that no cache has an old address for it.
        let name = format!("{prefix}{:08x}", rand::random::<u32>());
        let host = format!("{name}.local.");
        let mut text = vec![("txtvers", "1")];
        text.extend(family.map(|family| (FAMILY_KEY, family)));
        let service =
            ServiceInfo::new(NODE_SERVICE, &name, &host, own.ip(), own.port(), &text[..])?;
        let daemon = ServiceDaemon::new()?;
        daemon.disable_interface(IfKind::All)?;
        daemon.enable_interface(IfKind::Addr(own.ip()))?;
        daemon.register(service)?;
        let events = daemon.browse(NODE_SERVICE)?;
        Ok(Self {
            daemon,
            events,
            prefix,
            own,
            subnet: subnet(own.ip()),
            found: VecDeque::new(),
            others: VecDeque::new(),
        })
    }

    /// The addresses in this machine's subnet that were announced for this cluster.
    pub fn found(&mut self) -> Vec<String> {
        for event in self.events.try_iter() {
            let ServiceEvent::ServiceResolved(service) = event else { continue };
            for ip in &service.addresses {
                let address = SocketAddr::new(ip.to_ip_addr(), service.port);
                if address == self.own || !self.subnet.is_some_and(|it| it.contains(&address.ip()))
                {
                    continue;
                }
                if service.fullname.starts_with(&self.prefix) {
                    remember(&mut self.found, address);
                } else if let Some(family) = service.get_property_val_str(FAMILY_KEY) {
                    remember(&mut self.others, (address, family.to_owned()));
                }
            }
        }
        self.found.iter().map(SocketAddr::to_string).collect()
    }

    /// The addresses that other clusters had announced with this family by the last call of
    /// [`Self::found`].
    pub fn of_family(&self, family: &str) -> Vec<String> {
        let related = self.others.iter().filter(|(_, announced)| announced == family);
        related.map(|(address, _)| address.to_string()).collect()
    }
}

fn remember<T: PartialEq>(recent: &mut VecDeque<T>, item: T) {
    recent.retain(|it| *it != item);
    recent.push_front(item);
    recent.truncate(FOUND_MAX);
}

impl Drop for Discovery {
    fn drop(&mut self) {
        if let Err(error) = self.daemon.shutdown() {
            tracing::debug!(%error, "mDNS did not stop");
        }
    }
}

fn subnet(own: IpAddr) -> Option<IpNet> {
    jam_lan::addresses().into_iter().find(|it| it.ip() == own).map(|it| it.subnet)
}
