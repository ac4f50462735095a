//! Reads the default routes and the state of IPv6 addresses, which the list of interfaces lacks.
//!
//! Linux has both in `/proc/net`. Other systems are only asked which address they would send from.

use std::fs::read_to_string;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use socket2::{Domain, Socket, Type};

use crate::interfaces::Address;

/// `RTF_REJECT` in `linux/route.h`.
const REJECT: u32 = 0x200;
// `IFA_F_*` in `linux/if_addr.h`.
const TEMPORARY: u32 = 0x01;
const OPTIMISTIC: u32 = 0x04;
const DUPLICATE: u32 = 0x08;
const DEPRECATED: u32 = 0x20;
const TENTATIVE: u32 = 0x40;
/// Documentation addresses (RFC 5737, RFC 3849), which only a default route covers.
const ELSEWHERE: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(203, 0, 113, 1)),
    IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0xffff, 0xffff, 0, 0, 0, 1)),
];

/// A default route.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Route {
    pub interface: String,
    /// `None` if it has none, or the system does not say.
    pub gateway: Option<IpAddr>,
    pub metric: u32,
}

/// The state of an IPv6 address (RFC 4862, RFC 8981).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State {
    Stable,
    /// It is replaced within a day.
    Temporary,
    /// Its prefix is being withdrawn.
    Deprecated,
    /// It takes no connections, because another machine has it or may have it.
    Unusable,
}

pub(crate) fn default_routes(addresses: &[Address]) -> Vec<Route> {
    let Ok(ipv4) = read_to_string("/proc/net/route") else {
        return ELSEWHERE.into_iter().filter_map(|target| route_to(target, addresses)).collect();
    };

    // A kernel without IPv6 has no such file.
    let ipv6 = read_to_string("/proc/net/ipv6_route").unwrap_or_default();
    ipv4.lines().filter_map(ipv4_route).chain(ipv6.lines().filter_map(ipv6_route)).collect()
}

/// Empty on other systems than Linux.
pub(crate) fn ipv6_states() -> Vec<(Ipv6Addr, State)> {
    let table = read_to_string("/proc/net/if_inet6").unwrap_or_default();
    table.lines().filter_map(ipv6_state).collect()
}

/// Connecting a UDP socket looks the route up, and sends nothing.
fn route_to(target: IpAddr, addresses: &[Address]) -> Option<Route> {
    const DISCARD_PORT: u16 = 9;

    let target = SocketAddr::new(target, DISCARD_PORT);
    let socket = Socket::new(Domain::for_address(target), Type::DGRAM, None).ok()?;
    socket.connect(&target.into()).ok()?;

    let source = socket.local_addr().ok()?.as_socket()?.ip();
    let address = addresses.iter().find(|address| address.ip() == source)?;
    Some(Route { interface: address.interface.clone(), gateway: None, metric: 0 })
}

/// Parses a row of `/proc/net/route`, if it is a default route: one whose mask is zero.
fn ipv4_route(row: &str) -> Option<Route> {
    let columns: Vec<&str> = row.split_whitespace().collect();
    let [interface, _, gateway, flags, _, _, metric, "00000000", ..] = columns[..] else {
        return None;
    };

    // The kernel prints the bytes of the address as a number in its own byte order.
    let gateway = Ipv4Addr::from(hex(gateway)?.to_ne_bytes());
    route(interface, gateway.into(), hex(flags)?, metric.parse().ok()?)
}

/// Parses a row of `/proc/net/ipv6_route`, if it is a default route: one whose prefix length is
/// zero.
fn ipv6_route(row: &str) -> Option<Route> {
    let columns: Vec<&str> = row.split_whitespace().collect();
    let [_, "00", _, _, gateway, metric, _, _, flags, interface] = columns[..] else {
        return None;
    };
    route(interface, ipv6(gateway)?.into(), hex(flags)?, hex(metric)?)
}

fn route(interface: &str, gateway: IpAddr, flags: u32, metric: u32) -> Option<Route> {
    if flags & REJECT != 0 {
        return None;
    }

    let gateway = if gateway.is_unspecified() { None } else { Some(gateway) };
    Some(Route { interface: interface.to_owned(), gateway, metric })
}

/// Parses a row of `/proc/net/if_inet6`.
fn ipv6_state(row: &str) -> Option<(Ipv6Addr, State)> {
    let columns: Vec<&str> = row.split_whitespace().collect();
    let [address, _, _, _, flags, _] = columns[..] else { return None };
    let flags = hex(flags)?;
    let has = |flag: u32| flags & flag != 0;

    let state = if has(DUPLICATE) || (has(TENTATIVE) && !has(OPTIMISTIC)) {
        State::Unusable
    } else if has(DEPRECATED) {
        State::Deprecated
    } else if has(TEMPORARY) {
        State::Temporary
    } else {
        State::Stable
    };
    Some((ipv6(address)?, state))
}

fn hex(digits: &str) -> Option<u32> {
    u32::from_str_radix(digits, 16).ok()
}

fn ipv6(digits: &str) -> Option<Ipv6Addr> {
    u128::from_str_radix(digits, 16).ok().map(Ipv6Addr::from_bits)
}

/// Checks what must hold for any row of a kernel table. The property test and the fuzz target share
/// this.
pub fn check_parsers(row: &str) {
    for route in [ipv4_route(row), ipv6_route(row)].into_iter().flatten() {
        assert!(row.split_whitespace().any(|column| column == route.interface));
        assert!(route.gateway.is_none_or(|gateway| !gateway.is_unspecified()));
    }
    assert!(ipv6_state(row).is_none() || row.split_whitespace().count() == 6);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn via(gateway: &str, metric: u32) -> Route {
        Route { interface: "eth0".to_owned(), gateway: gateway.parse().ok(), metric }
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn half_routes_and_unreachable_routes_are_no_ipv4_defaults() {
        let table = "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n\
                     tun0\t00000000\t00000000\t0001\t0\t0\t0\t00000080\t0\t0\t0\n\
                     eth0\t00000000\t0101A8C0\t0003\t0\t0\t600\t00000000\t0\t0\t0\n\
                     eth0\t00000000\t00000000\t0001\t0\t0\t1002\t00000000\t0\t0\t0\n\
                     *\t00000000\t00000000\t0201\t0\t0\t9000\t00000000\t0\t0\t0\n\
                     eth0\t0001A8C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n";
        let routes: Vec<Route> = table.lines().filter_map(ipv4_route).collect();
        assert_eq!(routes, [via("192.168.1.1", 600), via("none", 1002)]);
    }

    #[test]
    fn only_a_reachable_route_without_a_prefix_is_an_ipv6_default() {
        let any = "0".repeat(32);
        let router = "fe800000000000000000000000000001";
        let row = |bits: &str, flags: &str| {
            format!("{any} {bits} {any} 00 {router} 00000400 00000001 00000000 {flags}     eth0")
        };
        assert_eq!(ipv6_route(&row("00", "00000003")), Some(via("fe80::1", 1024)));
        assert_eq!(ipv6_route(&row("01", "00000003")), None);
        assert_eq!(ipv6_route(&row("00", "00200200")), None);
    }

    #[test]
    fn the_flags_of_an_ipv6_address_give_its_state() {
        let address: Ipv6Addr = "fd00::20".parse().expect("an address");
        for (flags, state) in [
            ("82", State::Stable),
            ("44", State::Stable),
            ("01", State::Temporary),
            ("a2", State::Deprecated),
            ("41", State::Unusable),
            ("c8", State::Unusable),
        ] {
            let row = format!("fd000000000000000000000000000020 03 40 00 {flags}     eth0");
            assert_eq!(ipv6_state(&row), Some((address, state)), "{flags}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_row_is_skipped_or_usable(row in "((00|00000000|[0-9a-f]{1,33}|[!-~]{1,4}) ){5,12}") {
            check_parsers(&row);
        }
    }
}
