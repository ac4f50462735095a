//! The addresses at which a port takes connections.

use std::net::IpAddr;

use socket2::{Domain, Socket, Type};

use crate::choice::Network;
use crate::interfaces::Address;

/// One address of this machine, or all of one or both families.
#[derive(Clone, Copy, Debug)]
pub struct Scope {
    pub(crate) fixed: Option<IpAddr>,
    has_ipv4: bool,
    has_ipv6: bool,
}

impl Scope {
    /// The scope of a port that is bound to `ip`. `local_ipv6` applies only to `0.0.0.0`.
    pub fn new(ip: IpAddr, local_ipv6: bool) -> Self {
        let fixed = Some(ip).filter(|ip| !ip.is_unspecified());
        let has_ipv4 = ip.is_ipv4() || (fixed.is_none() && ipv6_sockets_take_ipv4());
        Self { fixed, has_ipv4, has_ipv6: ip.is_ipv6() || local_ipv6 }
    }

    /// The part of this scope that a machine without IPv4 can reach.
    #[must_use]
    pub fn without_ipv4(self) -> Self {
        Self { has_ipv4: false, ..self }
    }

    /// The address to give to other devices. `None`: the port is on no network.
    pub fn address(self) -> Option<IpAddr> {
        self.fixed.or_else(|| self.network().best())
    }

    /// The addresses from which to announce or search by multicast, each on its own network.
    pub fn per_network(self) -> Vec<Address> {
        self.network().per_network()
    }

    fn network(self) -> Network {
        Network::read(|ip| self.serves(ip))
    }

    fn serves(self, ip: IpAddr) -> bool {
        match self.fixed {
            Some(fixed) => fixed == ip,
            None if ip.is_ipv4() => self.has_ipv4,
            None => self.has_ipv6,
        }
    }
}

/// Whether an IPv6 socket also accepts IPv4. It does not on Windows, or with
/// `net.ipv6.bindv6only=1`.
fn ipv6_sockets_take_ipv4() -> bool {
    let socket = Socket::new(Domain::IPV6, Type::STREAM, None);
    socket.and_then(|socket| socket.only_v6()).is_ok_and(|is_only_v6| !is_only_v6)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_ipv6_widens_only_the_ipv4_wildcard() {
        let ip = |text: &str| text.parse::<IpAddr>().expect("an address");
        let served = |bound: &str, local_ipv6: bool| {
            let scope = Scope::new(ip(bound), local_ipv6);
            ["10.0.0.1", "10.0.0.2", "fd00::1"].map(|own| scope.serves(ip(own)))
        };
        assert_eq!(served("0.0.0.0", true), [true, true, true]);
        assert_eq!(served("0.0.0.0", false), [true, true, false]);
        assert_eq!(served("10.0.0.1", true), [true, false, false]);
        assert_eq!(served("fd00::1", false), [false, false, true]);
    }
}
