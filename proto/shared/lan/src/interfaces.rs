//! The addresses of this machine's network interfaces.

use std::net::IpAddr;
use std::sync::Once;

use if_addrs::{IfAddr, Interface};
use ipnet::IpNet;

/// The length of a LAN's IPv6 prefix (RFC 7421).
const LAN_PREFIX_BITS: u8 = 64;

/// One address of one interface.
#[derive(Clone, Debug)]
pub struct Address {
    /// The address, with the length of the prefix that its neighbors share.
    pub subnet: IpNet,
    /// The interface's index, which IPv6 multicast needs.
    pub index: u32,
    /// Whether the interface is point-to-point.
    pub is_p2p: bool,
    pub(crate) interface: String,
    pub(crate) is_up: bool,
    pub(crate) has_mac: bool,
}

impl Address {
    /// The address alone.
    pub fn ip(&self) -> IpAddr {
        self.subnet.addr()
    }

    /// Converts one address from the system's list of interfaces. Returns `None` if its prefix
    /// length is invalid.
    fn of(interface: &Interface) -> Option<Self> {
        let bits = match &interface.addr {
            IfAddr::V4(address) => address.prefixlen,
            IfAddr::V6(address) => ipv6_prefix_bits(address.prefixlen, interface.is_p2p()),
        };

        // Linux lists an alias such as `eth0:1` without the MAC address of its interface.
        let aliased = interface.name.split_once(':').map(|(name, _)| name);
        Some(Self {
            subnet: IpNet::new(interface.ip(), bits).ok()?,
            index: interface.index.unwrap_or_default(),
            is_p2p: interface.is_p2p(),
            interface: aliased.unwrap_or(&interface.name).to_owned(),
            is_up: interface.is_oper_up(),
            has_mac: aliased.is_some() || interface.mac_addr.is_some(),
        })
    }
}

/// All addresses of this machine, except loopback and IPv6 link-local ones.
pub fn addresses() -> Vec<Address> {
    let interfaces = if_addrs::get_if_addrs().inspect_err(warn_once).unwrap_or_default();
    interfaces.iter().filter(|interface| !interface.is_loopback()).filter_map(Address::of).collect()
}

/// DHCPv6 assigns an address without its prefix, as a /128. A length of 0 is unknown, and must not
/// admit the whole internet.
fn ipv6_prefix_bits(listed: u8, is_p2p: bool) -> u8 {
    match listed {
        1..=127 => listed,
        _ if is_p2p => 128,
        _ => LAN_PREFIX_BITS,
    }
}

/// Warns only once, because a node polls its address for as long as it runs.
fn warn_once(error: &std::io::Error) {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        tracing::warn!(
            %error,
            "can't list the network interfaces, so links work only on this machine; set --advertise, or add AF_NETLINK to \
             RestrictAddressFamilies in the systemd unit"
        );
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_without_a_prefix_has_that_of_a_lan_except_in_a_tunnel() {
        assert_eq!([0, 56, 112, 128].map(|bits| ipv6_prefix_bits(bits, false)), [64, 56, 112, 64]);
        assert_eq!([0, 64, 128].map(|bits| ipv6_prefix_bits(bits, true)), [128, 64, 128]);
    }
}
