//! The addresses that a party and its bridge give out, on machines with several interfaces and with
//! IPv6.

use std::net::Ipv6Addr;

use super::host::{TUNES, last_line, text};
use super::lan::{host, line};
use crate::cluster::wait;
use crate::manual::lan::Lan;

/// Sends a one-shot query (RFC 6762, section 5.1) to a group, for a name and a record type. Prints
/// the response in hex.
const MDNS_QUERY: &str = r#"
import sys
from socket import *
group, name, kind = sys.argv[1:]
mdns = socket(AF_INET6 if ":" in group else AF_INET, SOCK_DGRAM)
mdns.setsockopt(SOL_SOCKET, SO_BINDTODEVICE, b"eth0")
mdns.settimeout(1)
labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
mdns.sendto(bytes(5) + b"\1" + bytes(6) + labels + bytes([0, 0, int(kind), 0, 1]), (group, 5353))
print(mdns.recv(9000).hex())"#;
/// Prints the first search for renderers that arrives by IPv6, and its sender.
const SSDP_LISTENER: &str = r#"
import struct
from socket import *
ssdp = socket(AF_INET6, SOCK_DGRAM)
ssdp.bind(("::", 1900))
ssdp.setsockopt(IPPROTO_IPV6, IPV6_JOIN_GROUP, inet_pton(AF_INET6, "ff02::c") + struct.pack("I", if_nametoindex("eth0")))
ssdp.settimeout(60)
print(ssdp.recvfrom(2048))"#;
const PTR: u8 = 12;
const ANY: u8 = 255;
const OWN_IPV6: Ipv6Addr = Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, 1);

/// Asks from machine 2 until a response has `wanted` in it.
async fn mdns(lan: &Lan, group: &str, name: &str, kind: u8, wanted: &[u8]) -> Vec<u8> {
    let query = format!("python3 -c '{MDNS_QUERY}' {group} {name} {kind}");
    wait(name, async || {
        let response = hex::decode(lan.run(2, &query).stdout.trim()).ok()?;
        position(&response, wanted).map(|_| response)
    })
    .await
}

fn position(bytes: &[u8], part: &[u8]) -> Option<usize> {
    bytes.windows(part.len()).position(|window| window == part)
}

/// Gives machine 1 an interface that leads nowhere.
fn add_interface(lan: &Lan, name: &str, address: &str) {
    lan.done(1, &format!("ip link add name {name} up type veth peer name {name}-end"));
    lan.done(1, &format!("ip link set {name}-end up; ip address add {address} dev {name}"));
}

#[tokio::test]
async fn an_ipv6_only_lan_is_served_and_other_networks_are_not() {
    if !jam_testkit::has_user_namespaces() {
        return;
    }
    let lan = Lan::new();
    for machine in 1..=3 {
        lan.done(machine, "ip -4 address flush dev eth0");
        lan.done(machine, &format!("ip address add fd00::{machine}/64 dev eth0 nodad"));
    }
    add_interface(&lan, "docker0", "172.17.0.1/16");
    add_interface(&lan, "nas0", "10.0.0.1/24");
    lan.done(1, "ip route add default via fd00::2");
    let _founder = host(&lan, 1, &format!("'{TUNES}' --snapcast --stream --upnp"));
    let first = line(&lan, 1, "http://[fd00::1]:7700/j/").await;
    assert_eq!(line(&lan, 1, r#""event":"bridge""#).await["snapcast"], "[fd00::1]:1704");
    let search = lan.done(2, &format!("python3 -c '{SSDP_LISTENER}'"));
    assert!(search.contains("HOST: [ff02::c]:1900") && search.contains("'fd00::1'"), "{search}");
    lan.done(2, &format!("jam join {} --user=sam --output=none --for=0.1", first["link"]));
    let name = text(&first["mdns_link"]).split(['/', ':']).nth(3).expect("a host");
    mdns(&lan, "ff02::fb", name, ANY, &OWN_IPV6.octets()).await;
    let stream = wait("the stream's URL", async || {
        last_line(&lan.run(1, "jam bridge urls --json").stdout, |it| it["url"].is_string())
    })
    .await;
    assert!(text(&stream["url"]).starts_with("http://[fd00::1]:"), "{stream}");

    lan.done(2, "ip address add 2001:db8::2/64 dev eth0 nodad");
    let are_served = |source: &str| {
        ["http://[fd00::1]:7700/livez", text(&stream["url"])].map(|url| {
            lan.run(2, &format!("curl -gfsI -m 30 --interface {source} '{url}'")).code == 0
        })
    };
    assert_eq!(are_served("fd00::2"), [true; 2]);
    assert_eq!(are_served("2001:db8::2"), [false; 2]);
    lan.done(1, "ip address add 2001:db8::1/64 dev eth0 nodad");
    assert_eq!(are_served("2001:db8::2"), [true; 2]);
    lan.done(1, "ip address delete 2001:db8::1/64 dev eth0");
    assert_eq!(are_served("2001:db8::2"), [false; 2]);

    let invite = last_line(&lan.done(1, "jam cluster invite --json"), |_| true).expect("a token");
    assert_eq!(invite["address"], "[fd00::1]:7800");
    let _joiner = host(&lan, 3, &format!("--join {}", invite["token"]));
    assert_eq!(line(&lan, 3, "http://[fd00::3]:7700/j/").await["room"], first["room"]);

    // The host cannot reach this machine's IPv4 address.
    lan.done(2, "ip address add 192.168.9.2/24 dev eth0");
    let invite = last_line(&lan.done(1, "jam cluster invite --json"), |_| true).expect("a token");
    let _dual_stack = host(&lan, 2, &format!("--join {}", invite["token"]));
    assert_eq!(line(&lan, 2, "http://192.168.9.2:7700/j/").await["room"], first["room"]);
}

#[tokio::test]
async fn snapdroid_finds_the_bridge_and_the_link_follows_the_default_route() {
    if !jam_testkit::has_user_namespaces() {
        return;
    }
    let lan = Lan::new();
    for machine in 1..=2 {
        lan.done(machine, "ip -4 address flush dev eth0");
        lan.done(machine, &format!("ip address add 192.168.1.{machine}/24 dev eth0"));
        lan.done(machine, &format!("ip address add fd00::{machine}/64 dev eth0 nodad"));
    }
    add_interface(&lan, "usb0", "10.0.0.1/24");
    lan.done(1, "ip route add default via 192.168.1.2 metric 600");
    let _running = host(&lan, 1, &format!("'{TUNES}' --snapcast"));
    line(&lan, 1, "http://192.168.1.1:7700/j/").await;
    lan.done(2, "curl -gfsS 'http://[fd00::1]:7700/livez'");

    // Snapdroid's NsdHelper resolves only instances that start with "Snapcast", and drops a result
    // with an IPv6 address.
    let group = "224.0.0.251";
    let start = b"\x15Snapcast ";
    let found = mdns(&lan, group, "_snapcast._tcp.local", PTR, start).await;
    let label = &found[position(&found, start).expect("an instance") + start.len()..][..12];
    let name = format!("{}.local", String::from_utf8_lossy(label));
    let resolved = mdns(&lan, group, &name, ANY, &[192, 168, 1, 1]).await;
    assert_eq!(position(&resolved, &OWN_IPV6.octets()), None);
    assert_eq!(position(&resolved, &[0, 4, 10, 0, 0, 1]), None, "another network's address");

    lan.done(1, "ip route add default via 10.0.0.2 metric 100");
    line(&lan, 1, "http://10.0.0.1:7700/j/").await;
}
