//! The address at which other machines on the local network reach this one.

use std::net::IpAddr;
use std::sync::Once;

/// Name prefixes of interfaces that lead to containers, virtual machines and VPNs, where phones are not.
const VIRTUAL: &str =
    "br- bridge cni docker lxc lxd podman tailscale tap tun utun vbox virbr vmnet wg zt";

/// This machine's most likely LAN address, if it has a network. A socket on `0.0.0.0` needs `with_ipv6` to be false.
pub fn address(with_ipv6: bool) -> Option<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().inspect_err(warn_once).ok()?;
    let usable = interfaces.iter().filter(|it| it.is_oper_up() && (with_ipv6 || it.ip().is_ipv4()));
    best(usable.map(|it| (it.name.as_str(), it.is_p2p(), it.ip())))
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

/// Picks the best address, given each interface's name, whether it is point-to-point, and its address. The first wins a tie.
fn best<'a>(interfaces: impl Iterator<Item = (&'a str, bool, IpAddr)>) -> Option<IpAddr> {
    let ranked = interfaces.filter_map(|(name, is_tunnel, ip)| {
        let rank = match ip {
            _ if ip.is_loopback() => return None,
            // A URL can't name the interface that such an address needs.
            IpAddr::V6(ip) if ip.is_unicast_link_local() => return None,
            IpAddr::V4(ip) if ip.is_private() => 0,
            IpAddr::V4(ip) if ip.is_link_local() => 3,
            IpAddr::V4(_) => 1,
            IpAddr::V6(_) => 2,
        };
        Some(((is_tunnel || is_virtual(name, ip), rank), ip))
    });
    ranked.min_by_key(|(rank, _)| *rank).map(|(_, ip)| ip)
}

fn is_virtual(name: &str, ip: IpAddr) -> bool {
    /// Parts of the names that Windows shows. Any other Hyper-V switch may be the machine's way to the LAN.
    const ADAPTERS: &str =
        "(Default Switch),(WSL,(nat),Docker,NordLynx,Tailscale,VirtualBox,VMware,VPN,ZeroTier";
    // On Windows, VirtualBox's adapter has a name such as "Ethernet 2".
    cfg!(windows) && ip == IpAddr::from([192, 168, 56, 1])
        || VIRTUAL.split(' ').any(|prefix| name.starts_with(prefix))
        || ADAPTERS.split(',').any(|part| name.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_virtual_adapters_of_windows_are_known() {
        let names = ["vEthernet (WSL)", "vEthernet (Default Switch)", "vEthernet (LAN)", "Wi-Fi"];
        let found = names.map(|name| is_virtual(name, IpAddr::from([172, 20, 0, 1])));
        assert_eq!(found, [true, true, false, false]);
    }

    #[test]
    fn wifi_is_preferred_to_containers_tunnels_and_loopback() {
        let interfaces = [
            ("lo", false, "127.0.0.1"),
            ("wlan0", false, "fe80::1"),
            ("docker0", false, "172.17.0.1"),
            ("office", true, "10.8.0.2"),
            ("eth0", false, "169.254.3.4"),
            ("wlan0", false, "192.168.1.20"),
        ]
        .map(|(name, is_tunnel, ip)| (name, is_tunnel, ip.parse().expect("an address")));
        let of_first = |count| best(interfaces.into_iter().take(count));
        assert_eq!([2, 4, 6].map(of_first), [None, Some(interfaces[2].2), Some(interfaces[5].2)]);
    }
}
