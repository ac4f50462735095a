//! Trusted proxies, and the client addresses that they report.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;

use http::HeaderMap;
use ipnet::IpNet;

/// The header to which each proxy appends the address that it received the request from.
const FORWARDED_FOR: &str = "x-forwarded-for";
/// Stands for all clients whose proxy reports no valid address. Together they count as one client.
pub(super) const UNKNOWN: IpAddr = IpAddr::V4(Ipv4Addr::UNSPECIFIED);

/// The networks of the proxies that are trusted to report a client's address.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proxies(Vec<IpNet>);

impl Proxies {
    /// Whether `address` belongs to a trusted proxy.
    pub fn trusts(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.0.iter().any(|network| network.contains(&address))
    }

    /// Returns the client address of a request that arrived from `from`: the last hop that is not a
    /// trusted proxy. Earlier hops are ignored, because an untrusted party reported them.
    pub fn client(&self, from: IpAddr, headers: &HeaderMap) -> IpAddr {
        let lines = headers.get_all(FORWARDED_FOR).iter().rev();
        // A line that is not ASCII counts as one invalid hop.
        let mut hops = lines.flat_map(|line| line.to_str().unwrap_or_default().rsplit(','));

        let mut client = from;
        while self.trusts(client) {
            client = match hops.next().map(address) {
                Some(Some(hop)) => hop,
                Some(None) => return UNKNOWN,
                // The request is the proxy's own.
                None => return client,
            };
        }
        client
    }
}

/// Parses the address of a hop, which may include a port.
fn address(hop: &str) -> Option<IpAddr> {
    let hop = hop.trim();
    let with_port = || hop.parse().ok().map(|address: SocketAddr| address.ip());
    let bare = hop.strip_prefix('[').and_then(|hop| hop.strip_suffix(']')).unwrap_or(hop);
    bare.parse().ok().or_else(with_port)
}

impl FromStr for Proxies {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
        let network = |item: &str| {
            let single_address = || item.parse::<IpAddr>().ok().map(IpNet::from);
            item.parse().ok().or_else(single_address).ok_or_else(|| {
                format!(
                    "'{item}' must be an address such as 10.0.0.5, or a network such as 10.0.0.0/24"
                )
            })
        };
        items.map(network).collect::<Result<_, _>>().map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_trusted_proxies_supply_client_addresses() {
        let proxies: Proxies = "10.0.0.0/24, 127.0.0.1,2001:db8::/64".parse().expect("networks");
        for (from, lines, client) in [
            // The header of an untrusted peer is ignored.
            ("192.0.2.1", &[][..], "192.0.2.1"),
            ("192.0.2.1", &["198.51.100.7"], "192.0.2.1"),
            ("::1", &["198.51.100.7"], "::1"),
            // The peer is a trusted proxy. The first two requests are its own.
            ("127.0.0.1", &[], "127.0.0.1"),
            ("127.0.0.1", &["127.0.0.1"], "127.0.0.1"),
            ("127.0.0.1", &["198.51.100.7"], "198.51.100.7"),
            ("::ffff:127.0.0.1", &["198.51.100.7"], "198.51.100.7"),
            // The client has forged the hops before its own address.
            ("127.0.0.1", &["127.0.0.1, 198.51.100.7"], "198.51.100.7"),
            ("127.0.0.1", &["127.0.0.1", "10.0.0.1,198.51.100.7"], "198.51.100.7"),
            // A proxy behind another one.
            ("10.0.0.1", &["1.2.3.4, 198.51.100.7, 10.0.0.2"], "198.51.100.7"),
            ("10.0.0.1", &["198.51.100.7", "2001:db8::5"], "198.51.100.7"),
            ("10.0.0.1", &["198.51.100.7:4711"], "198.51.100.7"),
            ("10.0.0.1", &["[2001:db8:1::7]:4711"], "2001:db8:1::7"),
            ("10.0.0.1", &["[2001:db8:1::7]"], "2001:db8:1::7"),
            ("10.0.0.1", &["198.51.100.7, unknown"], "0.0.0.0"),
            ("10.0.0.1", &["127.0.0.1,"], "0.0.0.0"),
            ("10.0.0.1", &["caf\u{e9}"], "0.0.0.0"),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append(FORWARDED_FOR, line.as_bytes().try_into().expect("a header"));
            }
            let found = proxies.client(from.parse().expect("an address"), &headers);
            assert_eq!(found, client.parse::<IpAddr>().expect("an address"), "{from} {lines:?}");
        }
    }

    #[test]
    fn loopback_is_not_trusted_by_itself() {
        let empty: Proxies = "".parse().expect("none");
        assert!(!empty.trusts([127, 0, 0, 1].into()) && empty == Proxies::default());
        for wrong in ["10.0.0.0/33", "proxy.example.net", "10.0.0.1:80"] {
            let refusal = wrong.parse::<Proxies>().expect_err(wrong);
            assert!(refusal.contains("10.0.0.0/24"), "{refusal}");
        }
    }
}
