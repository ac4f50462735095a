//! The networks of households, and the address that each gives out.

use super::*;

/// Addresses are `INTERFACE ADDRESS/BITS [REMARK]`, oldest first. Default routes are
/// `INTERFACE GATEWAY METRIC`.
fn network(addresses: &str, routes: &str) -> Network {
    let mut network = Network { addresses: Vec::new(), routes: Vec::new(), states: Vec::new() };
    for item in addresses.split_terminator(',') {
        let words: Vec<&str> = item.split_whitespace().collect();
        let remark = words.get(2).copied().unwrap_or_default();
        let address = Address {
            subnet: words[1].parse().expect("a subnet"),
            index: 0,
            is_p2p: remark == "p2p",
            interface: words[0].replace('_', " "),
            is_up: true,
            has_mac: remark != "no-mac",
        };
        let state = match remark {
            "temporary" => State::Temporary,
            "deprecated" => State::Deprecated,
            "tentative" => State::Unusable,
            _ => State::Stable,
        };
        if let IpAddr::V6(ip) = address.ip() {
            network.states.push((ip, state));
        }
        network.addresses.push(address);
    }
    for item in routes.split_terminator(',') {
        let words: Vec<&str> = item.split_whitespace().collect();
        network.routes.push(Route {
            interface: words[0].to_owned(),
            gateway: words[1].parse().ok(),
            metric: words[2].parse().expect("a metric"),
        });
    }
    network
}

/// The last address is the right one, so that no tie hides a missing rule.
#[track_caller]
fn assert_last_wins(addresses: &str, routes: &str) {
    let network = network(addresses, routes);
    let last = network.addresses.last().map(Address::ip);
    assert_eq!(network.best(), last, "{addresses}; {routes}");
}

#[test]
fn the_lan_with_the_default_route_wins_whatever_its_name() {
    for older in ["docker0", "hassio", "eth1", "unheard-of"] {
        for lan in ["wlan0", "bridge0", "br-lan", "lxcbr0"] {
            let addresses = format!("{older} 10.0.0.1/24, {lan} 192.168.1.20/24");
            assert_last_wins(&addresses, &format!("{lan} 192.168.1.1 600"));
            assert_last_wins(&addresses, &format!("{lan} none 0"));
        }
    }
}

#[test]
fn the_metric_and_the_gateway_decide_between_lans() {
    let both = "wlan0 192.168.1.20/24, eth0 192.168.2.20/24";
    assert_last_wins(both, "wlan0 192.168.1.1 600, eth0 192.168.2.1 100");
    assert_last_wins(both, "wlan0 fe80::1 100, eth0 192.168.2.1 600");
    assert_last_wins("eth0 10.0.0.5/24, eth0 192.168.1.20/24", "eth0 192.168.1.1 0");
    assert_last_wins("eth0 169.254.3.4/16, wlan0 192.168.1.20/24", "eth0 none 1002");
}

#[test]
fn a_vpn_with_the_default_route_is_no_lan() {
    for vpn in ["office 10.8.0.2/24 p2p", "home 10.8.0.2/24 no-mac", "tap0 10.8.0.2/24"] {
        let name = vpn.split(' ').next().expect("a name");
        assert_last_wins(&format!("{vpn}, wlan0 192.168.1.20/24"), &format!("{name} 10.8.0.1 0"));
    }
    let all = "unheard-of 10.8.0.2/24, eth1 10.0.0.1/24, wlan0 192.168.1.20/24";
    assert_last_wins(all, "unheard-of none 50, wlan0 192.168.1.1 600");
    assert_last_wins("docker0 172.17.0.1/16, wg0 10.8.0.2/24", "");
}

#[test]
fn without_a_default_route_names_and_subnets_decide() {
    for older in [
        "docker0 172.17.0.1/16",
        "br-3f2a9c01d2e4 172.18.0.1/16",
        "virbr0 192.168.122.1/24",
        "hassio 172.30.32.1/23",
        "bridge100 192.168.64.1/24",
        "vEthernet_(WSL) 172.20.0.1/20",
        "vEthernet_(Default_Switch) 172.20.0.1/20",
        "eth0 169.254.3.4/16",
    ] {
        for lan in ["wlan0", "bridge0", "vEthernet_(LAN)"] {
            assert_last_wins(&format!("{older}, {lan} 192.168.1.20/24"), "");
        }
    }
    assert_last_wins("bridge0 10.0.0.1/24, eth1 10.1.0.1/30, wlan0 192.168.1.20/24", "");
}

#[test]
fn a_public_uplink_yields_to_a_private_network_and_public_wifi_does_not() {
    let server = "eth0 203.0.113.5/24, eth0 2001:db8::5/64, eth1 10.0.0.5/24";
    assert_last_wins(server, "eth0 203.0.113.1 0, eth0 fe80::1 0");
    assert_last_wins("docker0 172.17.0.1/16, eth0 203.0.113.5/24", "eth0 203.0.113.1 0");
    assert_last_wins("eth1 10.0.0.5/24, wlan0 203.0.113.5/24", "wlan0 203.0.113.1 0");
    assert_last_wins("eth1 10.0.0.5/24, eth0 100.64.0.5/24", "eth0 100.64.0.1 0");
}

#[test]
fn the_most_lasting_address_of_the_lan_wins() {
    let mut addresses = String::from("docker0 172.17.0.1/16, eth1 10.0.0.1/24");
    for better in [
        "fd00:1::20/64 deprecated",
        "2001:db8::abcd/64 temporary",
        "2001:db8::20/64",
        "fd00::20/64",
        "192.168.1.20/24",
    ] {
        addresses += &format!(", wlan0 {better}");
        assert_last_wins(&addresses, "wlan0 fe80::1 600");
    }
    assert_last_wins("docker0 172.17.0.1/16, wlan0 169.254.3.4/16, wlan0 fd00::20/64", "");
}

#[test]
fn an_address_that_nobody_can_use_is_never_given_out() {
    let useless = "en0 fe80::20/64, en0 fd00::20/64 tentative, en0 192.0.0.2/32";
    let network = network(useless, "en0 192.0.0.1 0");
    assert_eq!(network.best(), None);
    assert!(network.per_network().is_empty());
}

#[test]
fn ipv6_is_announced_only_on_a_network_without_ipv4() {
    let addresses = "eth0 fd00::20/64, eth0 192.168.1.20/24, eth0 10.0.0.5/24, \
                     wlan0 2001:db8::abcd/64 temporary, wlan0 2001:db8::20/64";
    let used = network(addresses, "eth0 192.168.1.1 0").per_network();
    let used: Vec<String> = used.iter().map(|address| address.ip().to_string()).collect();
    assert_eq!(used, ["192.168.1.20", "10.0.0.5", "2001:db8::20"]);
}
