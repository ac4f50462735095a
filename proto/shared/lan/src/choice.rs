//! Which of this machine's addresses the other devices of a household most likely reach.

use std::net::{IpAddr, Ipv6Addr};

use crate::interfaces::{self, Address};
use crate::kernel::{self, Route, State};

/// Name prefixes of interfaces that lead to containers and virtual machines. macOS numbers their
/// bridges from 100.
const CONTAINERS: &str = "bridge10 cni docker hassio incus lxc lxd podman vbox virbr vmnet";
/// Parts of the names that Windows shows for those. Any other Hyper-V switch may be the machine's
/// way to the LAN.
const CONTAINER_ADAPTERS: &str = "(default switch),(wsl,(nat),docker,virtualbox,vmware";
/// Name prefixes of VPNs and mobile modems. Some of them look like Ethernet.
const TUNNELS: &str = "ipv6leak tap tun utun wg ww zt";
const TUNNEL_ADAPTERS: &str = "nordlynx,tailscale,vpn,zerotier";
/// A subnet with at most this many host bits connects only two machines.
const LINK_HOST_BITS_MAX: u8 = 2;

/// The machine's network at one moment.
pub(crate) struct Network {
    addresses: Vec<Address>,
    routes: Vec<Route>,
    states: Vec<(Ipv6Addr, State)>,
}

/// The lowest rank is the best. Each field only breaks the ties of those before it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    kind: Kind,
    class: Class,
    is_apart_from_gateway: bool,
    /// `u32::MAX` without a default route.
    metric: u32,
    /// Its name suggests a bridge for virtual machines, or its subnet a cable to one other machine.
    is_unlikely_lan: bool,
}

/// Where an interface leads, best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    LanWithGateway,
    /// It has a default route without a gateway, as a VPN of an unknown name may have too.
    LanWithRoute,
    Other,
    Tunnel,
    Container,
}

/// Kinds of addresses, best first. More devices have IPv4, and a unique local address outlasts a
/// change of the provider's prefix.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Class {
    PrivateV4,
    PublicV4,
    UniqueLocalV6,
    GlobalV6,
    TemporaryV6,
    DeprecatedV6,
    LinkLocalV4,
}

impl Network {
    /// Reads the addresses that are up, and that a port `serves`.
    pub fn read(serves: impl Fn(IpAddr) -> bool) -> Self {
        let mut addresses = interfaces::addresses();
        let routes = kernel::default_routes(&addresses);
        addresses.retain(|address| address.is_up && serves(address.ip()));
        Self { addresses, routes, states: kernel::ipv6_states() }
    }

    /// The one address to give out.
    pub fn best(&self) -> Option<IpAddr> {
        self.best_of(self.addresses.iter())
    }

    /// The addresses to use for multicast, each on its own network: all of IPv4, and the best of
    /// each interface that has only IPv6. Snapdroid ignores a server whose name resolves to an IPv6
    /// address.
    pub fn per_network(&self) -> Vec<Address> {
        let is_used = |address: &&Address| match address.ip() {
            IpAddr::V4(_) => self.class(address).is_some(),
            IpAddr::V6(_) => self.best_of(self.on_interface_of(address)) == Some(address.ip()),
        };
        self.addresses.iter().filter(is_used).cloned().collect()
    }

    /// The best of these addresses. The first wins a tie.
    fn best_of<'a>(&self, addresses: impl Iterator<Item = &'a Address>) -> Option<IpAddr> {
        let ranked = addresses.filter_map(|address| Some((self.rank(address)?, address.ip())));
        ranked.min_by(|(one, _), (other, _)| one.cmp(other)).map(|(_, ip)| ip)
    }

    fn on_interface_of<'a>(&'a self, address: &'a Address) -> impl Iterator<Item = &'a Address> {
        self.addresses.iter().filter(move |other| other.interface == address.interface)
    }

    /// Ranks an address by how likely it is to be on the home network, judging by its interface and
    /// that interface's routes. Returns `None` if the address has no usable class.
    fn rank(&self, address: &Address) -> Option<Rank> {
        let class = self.class(address)?;
        let routes: Vec<&Route> =
            self.routes.iter().filter(|route| route.interface == address.interface).collect();
        let gateways: Vec<IpAddr> = routes.iter().filter_map(|route| route.gateway).collect();

        let kind = if is_tunnel(address) {
            Kind::Tunnel
        } else if routes.is_empty() && is_for_containers(address) {
            Kind::Container
        } else if routes.is_empty() || class == Class::LinkLocalV4 || self.is_uplink(address) {
            Kind::Other
        } else if gateways.is_empty() {
            Kind::LanWithRoute
        } else {
            Kind::LanWithGateway
        };

        let is_beside_gateway = gateways.iter().any(|gateway| address.subnet.contains(gateway));
        let host_bits = address.subnet.max_prefix_len() - address.subnet.prefix_len();
        Some(Rank {
            kind,
            class,
            is_apart_from_gateway: !is_beside_gateway,
            metric: routes.iter().map(|route| route.metric).min().unwrap_or(u32::MAX),
            is_unlikely_lan: address.interface.starts_with("br") || host_bits <= LINK_HOST_BITS_MAX,
        })
    }

    /// Classifies an address. Returns `None` if no other machine can use it.
    fn class(&self, address: &Address) -> Option<Class> {
        match address.ip() {
            IpAddr::V4(ip) => Some(match ip.octets() {
                // With this, a machine on an IPv6-only network translates its own IPv4 traffic (RFC
                // 7335).
                [192, 0, 0, 0..=7] => return None,
                // Behind a provider's NAT (RFC 6598).
                [100, 64..=127, ..] => Class::PrivateV4,
                _ if ip.is_private() => Class::PrivateV4,
                _ if ip.is_link_local() => Class::LinkLocalV4,
                _ => Class::PublicV4,
            }),
            // A URL can't name the interface that such an address needs.
            IpAddr::V6(ip) if ip.is_unicast_link_local() => None,
            IpAddr::V6(ip) => {
                let listed = self.states.iter().find(|(other, _)| *other == ip);
                match listed.map_or(State::Stable, |(_, state)| *state) {
                    State::Stable if ip.is_unique_local() => Some(Class::UniqueLocalV6),
                    State::Stable => Some(Class::GlobalV6),
                    State::Temporary => Some(Class::TemporaryV6),
                    State::Deprecated => Some(Class::DeprecatedV6),
                    State::Unusable => None,
                }
            }
        }
    }

    /// A router or a rented server has its default route on a public interface, and its LAN on
    /// another. Wi-Fi is always a LAN.
    fn is_uplink(&self, address: &Address) -> bool {
        let best = self.on_interface_of(address).filter_map(|other| self.class(other)).min();
        best == Some(Class::PublicV4) && !is_named(address, "wl", "wi-fi")
    }
}

fn is_tunnel(address: &Address) -> bool {
    address.is_p2p || !address.has_mac || is_named(address, TUNNELS, TUNNEL_ADAPTERS)
}

fn is_for_containers(address: &Address) -> bool {
    let docker_network = address.interface.strip_prefix("br-");
    docker_network.is_some_and(|id| id.bytes().all(|digit| digit.is_ascii_hexdigit()))
        || is_named(address, CONTAINERS, CONTAINER_ADAPTERS)
        // On Windows, VirtualBox's adapter has a name such as "Ethernet 2".
        || (cfg!(windows) && address.ip() == IpAddr::from([192, 168, 56, 1]))
}

/// Whether the interface's name starts with one of the space-separated `prefixes`, or contains one
/// of the comma-separated `parts`.
fn is_named(address: &Address, prefixes: &str, parts: &str) -> bool {
    let name = address.interface.to_ascii_lowercase();
    prefixes.split(' ').any(|prefix| name.starts_with(prefix))
        || parts.split(',').any(|part| name.contains(part))
}

#[cfg(test)]
mod tests;
