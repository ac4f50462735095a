//! Recognizes the origins that a removed member may have had. Nothing records them, and a node that
//! has joined since has never known them.

use std::net::{IpAddr, SocketAddr};

/// Whether `origin` is another machine in a member's network, with that member's scheme and port.
pub(crate) fn is_beside_members(origin: &str, members: &[String]) -> bool {
    let Some(page) = Origin::parse(origin) else { return false };
    let members: Vec<Origin> = members.iter().filter_map(|member| Origin::parse(member)).collect();

    // Browsers send a host's cookies to all of its ports.
    let is_on_member = members.iter().any(|member| member.address.ip() == page.address.ip());
    !is_on_member && members.iter().any(|member| page.is_beside(member))
}

struct Origin<'a> {
    scheme: &'a str,
    address: SocketAddr,
}

impl<'a> Origin<'a> {
    fn parse(origin: &'a str) -> Option<Self> {
        let (scheme, address) = origin.split_once("://")?;
        Some(Self { scheme, address: address.parse().ok()? })
    }

    /// A network is the first half of an address: 16 bits in IPv4, and 64 in IPv6.
    fn is_beside(&self, other: &Self) -> bool {
        let shares_network = match (self.address.ip(), other.address.ip()) {
            (own, _) if own.is_loopback() => false,
            (IpAddr::V4(own), IpAddr::V4(other)) => own.octets()[..2] == other.octets()[..2],
            (IpAddr::V6(own), IpAddr::V6(other)) => own.octets()[..8] == other.octets()[..8],
            _ => false,
        };
        shares_network && self.scheme == other.scheme && self.address.port() == other.address.port()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_machine_in_a_members_network_and_on_its_port_may_have_been_a_member() {
        let members = [
            "http://192.168.1.2:7700",
            "http://192.168.1.3:7701",
            "http://[fd00::2]:7700",
            "http://127.0.0.1:7700",
        ];
        let members = members.map(str::to_owned);

        for origin in
            ["http://192.168.1.9:7700", "http://192.168.4.9:7701", "http://[fd00::9]:7700"]
        {
            assert!(is_beside_members(origin, &members), "{origin}");
        }
        for origin in [
            "http://192.168.1.9:8080",
            "https://192.168.1.9:7700",
            "http://203.0.113.9:7700",
            "http://[fd00:1::9]:7700",
            "http://192.168.1.2:7701",
            "http://127.0.0.2:7700",
            "http://example.com:7700",
            "null",
        ] {
            assert!(!is_beside_members(origin, &members), "{origin}");
        }
    }
}
